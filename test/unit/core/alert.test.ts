/** What an alert says about the message that was lost. */
import { expect, test } from "bun:test";
import { alertsOf } from "../../../src/core/alert.ts";

const OPTIONS = { to: "me", maxAttempts: 3, naming: { source: null, flags: "" } };
const LOST = {
  seq: 7,
  id: "a",
  kind: "invoice",
  deliver_to: "me",
  attempt: 1,
  reason_code: "dispatch.dead_letter.rejected",
  last_error: null,
};
const REPORT_KEY = "exec:0123456789abcdef";

function bodiesOf(more: object, body: unknown = { title: "Rent is due", text: "secret" }) {
  const { first, more: second } = alertsOf(
    { ...LOST, payload: JSON.stringify({ body }), ...more },
    0,
    OPTIONS,
  );
  return [JSON.parse(first.body), JSON.parse(second.body)];
}

test.each([
  ["went to alerts.to", {}, '"Rent is due"'],
  ["is a report of exec", { deliver_to: "ops", dedup_key: REPORT_KEY }, '"Rent is due"'],
  [
    "says that a job is overdue",
    { deliver_to: "x", dedup_key: `${REPORT_KEY}:overdue` },
    '"Rent is due"',
  ],
  ["went to a customer", { deliver_to: "acme" }, "invoice"],
  [
    "has a key that only begins like a report's",
    { deliver_to: "x", dedup_key: "exec:7" },
    "invoice",
  ],
  ["has an invalid envelope", { payload: "{" }, "invoice"],
])("both alerts name a message that %s", (_, more, subject) => {
  for (const reason_code of [LOST.reason_code, "dispatch.expired.deadline"]) {
    const [first, second] = bodiesOf({ ...more, reason_code });
    expect(first.text).toStartWith(`Message 7 (${subject}) to `);
    expect(second.text).toContain(`message 7 (${subject})`);
    expect(first.title).toMatch(/^A message (was dead-lettered|has expired)$/);
    expect(second.title).toMatch(/^More messages (were dead-lettered|have expired)$/);
    expect(JSON.stringify([first, second])).not.toContain("secret");
    expect(JSON.stringify([first, second]).includes("Rent")).toBe(subject !== "invoice");
  }
});

test("the second alert, which no erasure finds, lacks the title of a tenant's message", () => {
  const [first, second] = bodiesOf({ tenant_id: "acme" });
  expect(first.text).toContain("Rent is due");
  expect(second.text).toContain("message 7 (invoice)");
});

test.each([
  [" \n", "invoice"],
  [7, "invoice"],
  ["one\ntwo\u001B[2J", '"one two [2J"'],
  ["😀".repeat(200), `"${"😀".repeat(200)}"`],
  ["😀".repeat(100_000), `"${"😀".repeat(200)}…"`],
  ["half \uD83D", '"half \uFFFD"'],
])("a title is quoted on one line and within a limit (%#)", (title, subject) => {
  expect(bodiesOf({}, { title, text: "secret" })[0].text).toStartWith(`Message 7 (${subject}) to`);
});

test("an expiry's alert shows how to read the message before it is retried", () => {
  const [first] = bodiesOf({ reason_code: "dispatch.expired.deadline" }, {});
  expect(first.text).toBe(
    "Message 7 (invoice) to me expired. Details: outbox show 7\n" +
      "Retry: outbox retry 7 --expires-in 1h",
  );
});

test.each([
  [LOST.reason_code, "dead-lettered", "dead_letter"],
  ["dispatch.expired.deadline", "marked as expired", "expired"],
])("the second alert names its hour in UTC (%s)", (reason_code, verb, status) => {
  const options = { ...OPTIONS, naming: { source: "shop", flags: "" } };
  const now = Date.parse("2030-12-31T23:59:59.5Z") / 1_000;
  expect(JSON.parse(alertsOf({ ...LOST, reason_code }, now, options).more.body).text).toBe(
    `More messages were ${verb} in the hour from 2030-12-31 23:00 UTC, starting with message ` +
      `shop:7 (invoice). List them: outbox ls --status ${status} ` +
      "--since 2030-12-31T22:59:00Z --before 2031-01-01T00:01:00Z --source shop",
  );
});
