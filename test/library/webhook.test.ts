/** What `webhook` sends, and what it makes of a response. test:integrations runs this on Node too. */
import { describe, expect } from "bun:test";
import { Webhook } from "standardwebhooks";
import { type Message, Permanent, Snooze, webhook, type WebhookTarget } from "../../src/index.ts";
import { type Answer, batch, customers, ignore, keyOf } from "../fixtures/customers.ts";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";

const QUIET = { on_event: ignore };

/** Makes one attempt, and returns the stored message. */
async function attempt(lookup: () => unknown, kind = {}, engine: "memory" | "postgres" = "memory") {
  await using app = await application(engine);
  const outbox = app.outbox({ event: kind });
  await outbox.enqueue(app.db, "event", {}, { deliver_to: "acme" });
  await outbox.drain({ event: webhook(lookup as () => WebhookTarget) }, QUIET);
  return await outbox.get(1);
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("each attempt looks up its target, and posts the stored body with its signatures", async () => {
    await using app = await application(engine);
    using server = await customers(({ customer }) =>
      customer === "1" ? 500 : [200, {}, "thanks"],
    );
    const outbox = app.outbox({ event: {} });
    const body = { text: "é😀 {id} ${HOME}" };
    const { id } = await outbox.enqueue(app.db, "event", body, { deliver_to: "acme" });
    const event = webhook(async ({ attempt }) => ({
      url: `${server.origin}/{id}/${attempt}`,
      sign: attempt === 1 ? keyOf(1) : [keyOf(2), keyOf(1)],
      headers: { "X-Note": "é😀 {id} ${HOME}" },
      allow_private: true,
    }));
    const counts = await outbox.drain({ event }, { skip_waits: true, ...QUIET });
    expect(counts).toMatchObject({ retried: 1, delivered: 1 });
    expect(server.requests.map(({ url }) => url)).toEqual(["/%7Bid%7D/1", "/%7Bid%7D/2"]);
    const verified = (key: string) =>
      Promise.all(
        server.requests.map((it) => errorOf(() => new Webhook(key).verify(it.body, it.headers))),
      );
    expect(await verified(keyOf(1))).toEqual(["no error", "no error"]);
    expect(await verified(keyOf(2))).toEqual([expect.stringMatching(/signature/), "no error"]);
    const { headers = {}, body: sent } = server.requests[1] ?? {};
    expect([sent, headers["webhook-id"]]).toEqual([JSON.stringify(body), id]);
    expect(Buffer.from(headers["x-note"] ?? "", "latin1").toString()).toBe(body.text);
    expect(JSON.parse((await outbox.get(id))?.metadata ?? "")).toMatchObject({
      status: 200,
      head: "thanks",
    });
  });

  rareTest(
    "no part of the target is stored or logged, even if the receiver echoes it",
    async () => {
      await using app = await application(engine);
      using printed = output();
      using server = await customers(({ url, headers, customer }) => {
        const echo = JSON.stringify([
          url,
          headers["host"],
          headers["authorization"],
          "qqqq",
          keyOf(65),
        ]);
        const location = `http://${headers["host"]?.split(":")[0]}:1${url}`;
        return [
          Number(customer),
          customer === "302" ? { location } : {},
          `${headers["x-key"]} ${echo}`,
        ];
      });
      const outbox = app.outbox();
      const fates = ["200", "302", "400", "429", "500", "refused", "private", "invalid"];
      await outbox.enqueueMany(
        app.db,
        batch("event", fates.length, (n) => String(fates[n])),
      );
      const event = webhook(({ dispatch: { deliver_to: to } }) => ({
        url: `${to === "refused" ? "http://127.0.0.1:1" : server.origin}/qqqq/${to}?t=QQQQ`.replace(
          "//",
          to === "invalid" ? "" : "//me:qQqQ@",
        ),
        sign: keyOf(65),
        headers: { "X-Key": "Bearer QqQq" },
        allow_private: to !== "private",
      }));
      const worker = outbox.work({ event });
      await until(() => printed.logs.length >= fates.length - 1 && server.to("200").length === 1);
      await worker.stop();
      const stored = await Promise.all(fates.map((_, n) => outbox.get(n + 1)));
      const all = JSON.stringify([stored, printed]);
      expect(all).toContain("[hidden]");
      expect(printed.logs.join()).not.toContain("    at ");
      expect(all).not.toMatch(/qqqq|QUFB|bWU6|127\.0\.0\.1|success_statuses/i);
    },
  );
});

test.each<[Answer, object, object]>([
  [204, {}, { status: "delivered" }],
  [500, {}, { status: "pending", attempt: 1, last_error: "HTTP 500" }],
  [[404, {}, "no such hook"], {}, { status: "pending", last_error: "HTTP 404: no such hook" }],
  [404, { permanent_statuses: [404] }, { reason_code: "dispatch.dead_letter.rejected" }],
  [400, {}, { status: "pending", attempt: 1, last_error: "HTTP 400" }],
  [400, { permanent_statuses: [400] }, { reason_code: "dispatch.dead_letter.rejected" }],
  [410, {}, { reason_code: "dispatch.dead_letter.rejected" }],
  [410, { permanent_statuses: [] }, { status: "pending" }],
  [
    [307, { location: "/b" }],
    {},
    { last_error: expect.stringMatching(/redirect .* not followed/) },
  ],
  [
    [429, { "retry-after": "20" }],
    {},
    { attempt: 0, reason_summary: expect.stringMatching(/20s/) },
  ],
  [[500, { "retry-after": "7200" }], {}, { reason_summary: expect.stringMatching(/in 2h/) }],
])("the response %j with %j follows the rules of a route", async (answer, more, expected) => {
  using server = await customers(() => answer);
  const stored = await attempt(() => ({ url: server.origin, allow_private: true, ...more }));
  expect(stored).toMatchObject(expected);
  expect(server.requests).toHaveLength(1);
});

test("a request that outlasts the kind's timeout is closed, and fails the attempt", async () => {
  using server = await customers(() => "hang");
  const target = { url: server.origin, allow_private: true };
  expect(await attempt(() => target, { timeout: "50ms" })).toMatchObject({
    status: "pending",
    last_error: "timed out after 50ms",
  });
  await until(() => server.requests.every(({ response }) => response.destroyed));
});

rareTest.each([
  ["http://127.0.0.1:PORT/", /^the URL's host is a private/],
  ["http://0x7f.1:PORT/", /is a private/],
  ["http://[::1]:PORT/", /is a private/],
  ["http://localhost:PORT/", /^the URL's host resolves to a private/],
  ...["", "acme", "127.0.0.1:PORT", "ftp://127.0.0.1:PORT", "http://127.0.0.1:PORT/\na"].map(
    (url): [string, RegExp] => [url, /url is not an http/],
  ),
])("the URL %j is dead-lettered without a request", async (url, error) => {
  using server = await customers();
  const stored = await attempt(() => ({ url: url.replace("PORT", new URL(server.origin).port) }));
  expect(stored).toMatchObject({ status: "dead_letter", last_error: expect.stringMatching(error) });
  expect(server.requests).toEqual([]);
});

rareTest.each([" URL", "URL\r\n", "\t\u00a0URL "])(
  "the pasted URL %j is delivered",
  async (pasted) => {
    using server = await customers();
    const url = pasted.replace("URL", `${server.origin}/in`);
    expect(await attempt(() => ({ url, allow_private: true }))).toMatchObject({
      status: "delivered",
    });
    expect(server.requests).toMatchObject([{ url: "/in" }]);
  },
);

rareTest.each<[object, RegExp]>([
  ...[undefined, null, "", []].map((sign): [object, RegExp] => [{ sign }, /sign is empty/]),
  [{ sign: [keyOf(1), undefined] }, /sign must be a string/],
  [{ sign: [keyOf(1), ""] }, /sign must be whsec_/],
  [{ sign: "whsec_QQQQ" }, /sign must be whsec_/],
  [{ secret: "QQQQ" }, /unknown key "secret".*as sign/],
  [{ secret: undefined }, /unknown key "secret"/],
  [{ method: "PUT" }, /unknown key "method".*calls fetch/],
  [{ id: 7 }, /unknown key "id".*valid keys: url, sign/],
  [{ url: undefined }, /url must be a string/],
  [{ headers: { A: "QQQQ\r\nB: 1" } }, /header A must be one line/],
  [{ headers: { A: undefined } }, /string for A, not undefined/],
  [{ headers: { "QQQQ QQQQ": "" } }, /invalid name/],
  [{ headers: { Host: "QQQQ" } }, /cannot have Host/],
  [{ headers: { "Webhook-Signature": "QQQQ" } }, /cannot have Webhook-Signature/],
  [{ headers: new Headers({ a: "QQQQ" }) }, /plain object/],
  [{ allow_private: "false" }, /must be a boolean/],
  [{ permanent_statuses: [200] }, /from 300 to 599/],
])("a target with %j fails the attempt, and nothing is sent", async (wrong, error) => {
  using server = await customers();
  const stored = await attempt(() => ({ url: server.origin, allow_private: true, ...wrong }));
  expect(stored).toMatchObject({ status: "pending", attempt: 1 });
  expect(stored?.last_error).toMatch(error);
  expect([server.requests, JSON.stringify(stored).includes("QQQQ")]).toEqual([[], false]);
});

test("a key that a getter does not find fails the attempt too", async () => {
  using server = await customers();
  const target = Object.assign(Object.create({ sign: undefined }), { url: server.origin });
  expect((await attempt(() => target))?.last_error).toMatch(/sign is empty/);
});

rareTest.each<[unknown, object]>([
  [
    undefined,
    { attempt: 1, last_error: expect.stringMatching(/must return an object with a url/) },
  ],
  [new Error("no database"), { status: "pending", attempt: 1, last_error: "no database" }],
  [new Permanent("deleted"), { status: "dead_letter", last_error: "deleted" }],
  [new Snooze("1h"), { status: "pending", attempt: 0 }],
])("a lookup that ends with %s acts like a handler", async (ending, expected) => {
  expect(await attempt(() => ending && Promise.reject(ending))).toMatchObject(expected);
});

test("a lookup that ends after the timeout sends nothing", async () => {
  using server = await customers();
  const late = async ({ signal }: Message) => {
    await until(() => signal.aborted);
    return { url: server.origin, allow_private: true };
  };
  expect(await attempt(late as () => unknown, { timeout: "1ms" })).toMatchObject({
    attempt: 1,
    last_error: "timed out after 1ms",
  });
  expect(server.requests).toEqual([]);
});

test("webhook() refuses anything but a function", async () => {
  expect(await errorOf(() => webhook({ url: "" } as never))).toMatch(
    /takes a function, not an obj/,
  );
});

describe("warnings", () => {
  async function warningsOf(to: string | undefined, handlerOf: (hook: Hook) => Hook, options = {}) {
    await using app = await application("memory");
    using printed = output();
    using server = await customers();
    const outbox = app.outbox({ event: {} });
    for (let n = 0; n < 3; n += 1) {
      await outbox.enqueue(app.db, "event", {}, { deliver_to: to });
      await outbox.drain({ event: handlerOf(server.hook()) }, options);
    }
    expect(server.requests).toHaveLength(3);
    return printed.warnings;
  }
  type Hook = (message: Message) => unknown;
  const wrapped = (hook: Hook) => async (message: Message) => void (await hook({ ...message }));

  rareTest("a wrapped webhook and a missing deliver_to are each reported once", async () => {
    const [isWrapped, lacksTo] = [/is wrapped.*around/, /without deliver_to/].map((pattern) =>
      expect.stringMatching(pattern),
    );
    expect(await warningsOf("acme", wrapped)).toEqual([isWrapped]);
    expect(await warningsOf(undefined, (hook) => hook)).toEqual([lacksTo]);
    expect(await warningsOf(undefined, wrapped)).toEqual([isWrapped, lacksTo]);
  });

  test("around wraps a webhook without a warning", async () => {
    const around = (_: Message, run: () => unknown) => run();
    expect(await warningsOf("acme", (hook) => hook, { around })).toEqual([]);
  });
});

rareTest("a customer's 2xx is a delivery, whatever its body says", async () => {
  for (const status of [200, 201]) {
    using server = await customers(() => [status, {}, '{"ok":false,"errcode":1}']);
    const message = await attempt(() => ({ url: server.origin, allow_private: true }));
    expect(message?.status).toBe("delivered");
  }
});
