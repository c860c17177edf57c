/** Every verb goes through its dialog, and changes what the dialog has said. */
import { expect, test } from "bun:test";
import { addDead, browserOfFile, REFUSING, scene, seqsIn } from "./scene.ts";
import { CANCEL, DEAD, LIST, PURGE, RETRY } from "./views.ts";

const browser = await browserOfFile();
const WAITING = `${LIST}&status=pending&to=ann`;

test.each([
  ["retry 1", "?id=1", RETRY, "1 message", "pending", [1, 4, 5]],
  ["retry --", `${DEAD}&to=ann`, RETRY, "2 messages", "pending", [1, 2, 4, 5]],
  ["retry --", "", /^Retry dead letters/, "3 messages", "pending", [1, 2, 3, 4, 5]],
  ["cancel 5", "?id=5", CANCEL, "1 message", "expired", [5]],
  ["cancel --", WAITING, CANCEL, "1 message", "expired", [4]],
  ["purge 2", "?id=2", PURGE, "1 message", "dead_letter", [1, 3]],
])("%s from the view %p", async (command, query, button, count, status, seqs) => {
  await using shown = await scene(browser, query);
  const { tab, home } = shown;
  const before = home.rows();
  await tab.ask(button);
  expect(await tab.text("dialog h2")).toStartWith(`${count} `);
  expect(await tab.text("dialog code")).toStartWith(`outbox ${command}`);
  expect(home.rows()).toEqual(before);
  await tab.confirm();
  expect(seqsIn(home, status)).toEqual(seqs);
  expect(new URL(tab.page.url()).search).toBe(query);
});

test.each(["", `${LIST}&to=ann`, WAITING, `${LIST}&search=needle`, `${LIST}&failing`])(
  "the view %p retries a failing message, and leaves the scheduled ones",
  async (query) => {
    await using shown = await scene(browser, query);
    const { tab, home } = shown;
    expect(await tab.text()).not.toContain("Retry failing");
    await home.enqueue({ deliver_to: "ann", body: { text: "needle" } });
    await home.runUnchecked(["run", "--once"]);
    const scheduled = [home.row(4), home.row(5)];
    await tab.page.reload();
    await tab.ask(/^Retry failing/);
    expect(await tab.text("dialog h2")).toStartWith("1 message ");
    expect(await tab.text("dialog code")).toStartWith("outbox retry --failing");
    await tab.confirm();
    expect(home.row(6).reason_code).toBe("dispatch.pending.operator_retry");
    expect([home.row(4), home.row(5)]).toEqual(scheduled);
  },
);

test("the filter bar selects scheduled messages, and a retry of them warns", async () => {
  await using shown = await scene(browser, `${LIST}&reason=max_attempts&to=ann`);
  const { tab } = shown;
  await tab.page.select("select[name=waiting]", "scheduled");
  await tab.shows("1 message", "#total");
  expect(await tab.text(".statuses [aria-current]")).toBe("Pending 1");
  await tab.ask(/^Retry now/);
  await tab.shows("1 scheduled message will be sent early", "dialog");
  await tab.page.keyboard.press("Escape");
  await tab.dialogClosed();
  await tab.page.select("select[name=waiting]", "failing");
  await tab.shows("No messages match");
  await tab.click(/^Dead/);
  await tab.shows("2 messages", "#total");
});

test("a hold begins in the list and ends in the overview", async () => {
  await using shown = await scene(browser, WAITING);
  const { tab, home } = shown;
  const holds = () => home.sql("SELECT deliver_to, actor FROM dispatch_holds");
  await tab.ask(/^Hold/);
  await tab.confirm();
  expect(holds()).toEqual([{ deliver_to: "ann", actor: expect.stringContaining("web") }]);
  await tab.click(/^Overview/, "header");
  await tab.ask(/^End hold/);
  await tab.confirm();
  expect(holds()).toEqual([]);
});

test("a double click runs a paused schedule once, and leads to its message", async () => {
  await using shown = await scene(browser);
  const { tab, home } = shown;
  const standup = { cron: "0 9 * * mon-fri", kind: "reminder", to: "team", paused: true };
  home.settings({ dispatch: REFUSING, schedules: { standup } });
  await tab.shows("paused", ".schedules");
  await tab.ask(/^Run now/);
  await tab.shows(/1 to team.*outbox schedules run standup/, "dialog");
  await tab.page.click("dialog [type=submit]", { count: 2 });
  await tab.click(/^Show message 6/, ".report");
  await tab.shows("reminder to team");
  expect(home.rows()).toHaveLength(6);
  expect(tab.complaints).toEqual([]);
});

test("a list of messages that are due soon shows its filter, and cancels only those", async () => {
  await using shown = await scene(browser, `${LIST}&due-before=1d`);
  const { tab, home } = shown;
  await home.runUnchecked(["retry", "5", "--delay=7d"]);
  await tab.shows("1 message", "#total");
  expect(await tab.text(".statuses [aria-current]")).toBe("Pending 2");
  for (const choice of ["scheduled", ""]) {
    await tab.page.select("select[name=waiting]", choice);
    await tab.painted();
    await tab.shows("due before: 1d", ".chip");
  }
  await tab.ask(CANCEL);
  await tab.confirm();
  expect(seqsIn(home, "pending")).toEqual([5]);
});

test("dead letters that are marked as seen are no longer a problem", async () => {
  await using shown = await scene(browser);
  await shown.tab.unfold();
  await shown.tab.ask(/^Mark as seen/);
  await shown.tab.confirm();
  await shown.tab.shows("All is well");
  expect(seqsIn(shown.home, "dead_letter")).toEqual([1, 2, 3]);
});

test("several messages are purged only after their number is typed", async () => {
  await using shown = await scene(browser, `${DEAD}&to=ann`);
  const { tab, home } = shown;
  await tab.ask(PURGE);
  await tab.page.keyboard.type("\n3\n");
  await tab.shows("Purge 2", "dialog button:disabled");
  expect(tab.requests.join()).not.toContain("api/change");
  await tab.page.keyboard.press("Backspace");
  await tab.page.keyboard.type("2");
  await tab.confirm();
  expect(home.rows().map(({ seq }) => seq)).toEqual([3, 4, 5]);
});

test("a message that is dead-lettered while the dialog is open is neither counted nor changed", async () => {
  await using shown = await scene(browser, DEAD);
  const { tab, home } = shown;
  await tab.ask(RETRY);
  await addDead(home, "ann");
  await tab.shows("1 newer");
  expect(await tab.text("dialog h2")).toStartWith("3 messages");
  await tab.confirm();
  expect(seqsIn(home, "dead_letter")).toEqual([6]);
});

test("a change that comes too late is not reported as done", async () => {
  await using shown = await scene(browser, "?id=1");
  const { tab, home } = shown;
  await tab.ask(PURGE);
  await home.runUnchecked(["retry", "1"]);
  await tab.page.click("dialog [type=submit]");
  await tab.shows(/not/i, "dialog [role=alert] h2");
  expect(await tab.text(".report")).toBe("");
  expect(home.row(1).status).toBe("pending");
});
