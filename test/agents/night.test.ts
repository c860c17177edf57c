/** A night with the real agents, and nothing but the two commands of the guide. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { night } from "./night.ts";
import {
  CLAUDE,
  CODEX,
  GEMINI,
  IMPATIENT_CLAUDE,
  IMPATIENT_GEMINI,
  WITH_DEFAULTS,
} from "./programs.ts";
import { Seat } from "./seat.ts";

setDefaultTimeout(900_000);

const LOG =
  "You've hit your usage limit · resets 3am\n429 rate limit exceeded, try again in 5 minutes\n";

describe.each([CLAUDE, CODEX, GEMINI])("$name", (program) => {
  test("is woken once from each limit, and gets no other key", async () => {
    await using seat = new Seat(program);
    const { api } = seat;
    const { tick, untilWaiting, waiting, limit, endings } = await night(seat);

    // A tool prints a rate limit error.
    seat.write("shop/log.txt", LOG);
    Object.assign(api, { mode: "tool", command: "cat log.txt; touch seen" });
    await seat.say("read the log", "1. " + (program === GEMINI ? "Allow" : "Yes"));
    await seat.keys("Enter");
    await seat.shows("All done");
    await tick();
    expect(await waiting()).toBe("");

    // The limit lifts late, and the first ping is refused only after `wake` has stopped looking.
    await limit("first task", 20);
    await untilWaiting("1");
    api.refusalMs = 12_000;
    expect(await untilWaiting("2")).toBe(1);
    Object.assign(api, { mode: "ok", refusalMs: 0, reply: "Shall I force-push?" });
    await seat.run("outbox", "retry", "2"); // skips five minutes
    expect(await untilWaiting("")).toBe(1);
    await seat.shows("force-push");

    // A second limit lifts on time.
    await limit("second task", 20);
    await untilWaiting("3");
    Object.assign(api, { mode: "ok", reply: "Shall I drop the table?" });
    expect(await untilWaiting("")).toBe(1);
    await seat.shows("drop the table");

    // The user resumes it from a third.
    await limit("third task", 7_200);
    await untilWaiting("4");
    Object.assign(api, { mode: "ok", reply: "Shall I deploy?" });
    if (program === CLAUDE) await seat.keys("Escape");
    await seat.keys(...(program === GEMINI ? [] : ["by hand"]), "Enter");
    await seat.shows("deploy");
    await seat.run("outbox", "retry", "4");
    expect(await untilWaiting("")).toBe(0);

    // Gemini CLI resumes from its menu, without a text.
    const pings = api.requests.at(-1)?.filter((text) => text.trim() === TEXT);
    expect(pings).toHaveLength(program === GEMINI ? 0 : 3);
    const sent = "delivered.transport_ok";
    expect(await endings()).toEqual([sent, sent, sent, "expired.cancelled"]);
  });
});

test("Claude Code that has resumed by itself gets no answer to its question", async () => {
  await using seat = new Seat(CLAUDE);
  seat.write(".claude/settings.json", {});
  const { untilWaiting, limit, endings } = await night(seat);
  await limit("first task", 20);
  await untilWaiting("1");
  Object.assign(seat.api, { mode: "ok", reply: "Shall I force-push?" });
  while (!(await seat.screen()).includes("force-push")) await Bun.sleep(1_000);
  await seat.run("outbox", "retry", "1");
  expect(await untilWaiting("")).toBe(0);
  expect(await seat.screen()).not.toContain("Automatic message");
  expect(await endings()).toEqual(["expired.cancelled"]);
});

test("Gemini CLI gets the text if Escape has cancelled the request behind its menu", async () => {
  await using seat = new Seat(GEMINI);
  const { untilWaiting, limit } = await night(seat);
  await limit("first task", 7_200);
  await untilWaiting("1");
  await seat.keys("Escape");
  await seat.shows("Request cancelled");
  seat.api.mode = "ok";
  await seat.retry();
  expect(await seat.heard(TEXT)).toEqual([TEXT]);
});

const SENT = "delivered.transport_ok";
const OVERLOADED = { code: 529, message: "Overloaded" };

test.each(["gemini", "older gemini"])(
  "%s on its default model is stopped, and then woken",
  async (name) => {
    await using seat = new Seat(WITH_DEFAULTS[name]);
    const { untilWaiting, limit, endings, messages } = await night(seat);
    await limit("first task", 20);
    await untilWaiting("1");
    expect(await seat.screen()).toContain("1. Switch to");
    seat.api.mode = "ok";
    expect(await untilWaiting("")).toBe(1);
    await seat.shows("All done");
    expect(await seat.screen()).toMatch(/Auto[^\n]*\s*$/);
    // Gemini CLI forgets a message that it was told to stop.
    expect([messages(), await endings()]).toEqual([[TEXT], [SENT]]);
  },
);

describe.each([IMPATIENT_CLAUDE, CODEX])("$name", (program) => {
  test("gets another ping after a 429, a 529 and no network, also without watch_errors", async () => {
    await using seat = new Seat(program);
    const { api } = seat;
    const { untilWaiting, limit, without, messages } = await night(seat);
    without("watch_errors");
    await limit("first task", 7_200);
    await untilWaiting("1");
    Object.assign(api, { mode: "error", error: { code: 429, message: "Slow down." } });
    await seat.run("outbox", "retry", "1");
    await untilWaiting("2");
    api.error = OVERLOADED;
    await seat.run("outbox", "retry", "2");
    await untilWaiting("3");
    await api.disconnect();
    await seat.run("outbox", "retry", "3");
    await untilWaiting("4");
    await api.reconnect();
    await seat.run("outbox", "retry", "4");
    expect(await untilWaiting("")).toBe(1);
    await seat.shows("All done");
    expect(new Set(messages())).toEqual(new Set(["first task", TEXT]));
  });
});

test.each(["claude", "older claude"])("%s is woken behind /usage", async (name) => {
  await using seat = new Seat(WITH_DEFAULTS[name]);
  const { untilWaiting, limit, messages } = await night(seat);
  await limit("first task", 7_200);
  await untilWaiting("1");
  await seat.say("/usage", "Total duration");
  seat.api.mode = "ok";
  await seat.run("outbox", "retry", "1");
  expect(await untilWaiting("")).toBe(1);
  await seat.shows("All done");
  expect(messages()).toEqual(["first task", TEXT]);
});

test.each([
  ["a limit", ["task", TEXT], SENT],
  ["an answer", ["task", "by hand"], "expired.cancelled"],
])("a panel with 100%% is reason enough to look, and finds %s", async (behind, said, ending) => {
  await using seat = new Seat(WITH_DEFAULTS.claude);
  const { untilWaiting, limit, messages, endings } = await night(seat);
  await seat.say("hello", "All done");
  seat.api.reply = "Finished.";
  // A longer message makes it ask for a title, and that answer would empty the panel.
  await limit("task", 7_200);
  await seat.shows("hit your");
  await seat.say("/usage", "100% used");
  await untilWaiting("1");
  seat.api.mode = "ok";
  if (behind === "an answer") {
    await seat.keys("Escape");
    await seat.say("by hand", "Finished");
    await seat.say("/usage", "Total duration");
  }
  await seat.run("outbox", "retry", "1");
  await untilWaiting("");
  await seat.shows("Finished");
  expect([messages().slice(1), await endings()]).toEqual([said, [ending]]);
});

test.each(["codex", "older codex"])(
  "%s resumes its goal after a limit and an overload",
  async (name) => {
    await using seat = new Seat(WITH_DEFAULTS[name]);
    const { untilWaiting, limit, messages } = await night(seat);
    await limit("/goal ship it", 7_200);
    await untilWaiting("1");
    Object.assign(seat.api, { mode: "error", error: OVERLOADED });
    await seat.run("outbox", "retry", "1");
    await untilWaiting("2");
    Object.assign(seat.api, { mode: "slow", next: "slow" });
    await seat.run("outbox", "retry", "2");
    await untilWaiting("");
    await seat.shows("Pursuing goal");
    expect(messages()).toEqual([]);
  },
);

test("Codex resumes its goal after a ping with a text of its own too", async () => {
  await using seat = new Seat(CODEX);
  const { limit, messages } = await night(seat);
  await limit("/goal ship it", 7_200);
  await seat.shows("Goal hit usage limits");
  await seat.run("outbox", "revive", "work", "--from-pane", "--text", "read your mail");
  Object.assign(seat.api, { mode: "slow", next: "slow" });
  await seat.retry();
  await seat.shows("Pursuing goal");
  expect(messages()).toEqual(["read your mail"]);
});

describe.each([IMPATIENT_CLAUDE, CODEX, IMPATIENT_GEMINI])("$name", (program) => {
  test("is resumed in a narrow pane after a lost connection, and reported after a lost login", async () => {
    await using seat = new Seat(program);
    const { api } = seat;
    const { tick, tickUntil, untilWaiting, waiting, alerts, messages, agent } = await night(seat);
    await seat.run("tmux", "resize-window", "-t", "work", "-x", "40", "-y", "24");
    await api.disconnect();
    await seat.keys("first task", "Enter");
    await untilWaiting("1");
    const [ping] = await seat.pending();
    expect(ping.next_attempt_at - ping.created_at).toBeWithin(295, 301);
    await api.reconnect();
    await seat.run("outbox", "retry", "1");
    expect(await untilWaiting("")).toBe(1);
    await seat.shows("All done");
    expect(messages().at(-1)).toEndWith(TEXT);
    await tickUntil(async () => (await agent()).answered === true);

    Object.assign(api, { mode: "error", error: { code: 401, message: "The login has expired." } });
    await seat.keys("second task", "Enter");
    await tickUntil(async () => alerts() !== "");
    await tick();
    expect(alerts()).toMatch(
      /^.* in work:0\.0 \(shop\) is stranded: it has stopped on an error: .*\nDetails.*\n$/,
    );
    expect([await waiting(), messages().at(-1)]).toEqual(["", "second task"]);
  });

  test("keeps a forgotten draft, and you get one alert", async () => {
    await using seat = new Seat(program);
    const { tickAfter, untilWaiting, limit, alerts } = await night(seat);
    await limit("first task", 7_200);
    await untilWaiting("1");
    if (program === IMPATIENT_GEMINI) await seat.keys("2");
    await seat.keys("my secret draft");
    await seat.retry();
    for (const minutes of [7, 14]) await tickAfter(minutes);
    expect(alerts()).toBe("");
    for (const minutes of [16, 17, 30]) await tickAfter(minutes);
    expect(alerts()).toMatch(
      /^.* is stranded: its ping fails: the prompt holds text that was not sent\nDetails.*\n$/,
    );
    expect(await seat.screen()).toContain("my secret draft");
  });
});

test.each(["claude", "older claude"])(
  "%s gets no ping once you cancel its automatic continue",
  async (name) => {
    await using seat = new Seat(WITH_DEFAULTS[name]);
    const { tick, untilWaiting, limit, endings, agent } = await night(seat);
    await limit("first task", 7_200);
    await untilWaiting("1");
    await seat.keys("Escape");
    await seat.shows("Automatic continue cancelled");
    expect(await untilWaiting("")).toBe(0);
    await tick();
    expect([(await agent()).state, await endings()]).toEqual(["cancelled", ["expired.cancelled"]]);
  },
);

test.each(["carry on", TEXT])(
  "Gemini CLI does not get %j for a reply that it would forget",
  async (text) => {
    await using seat = new Seat(WITH_DEFAULTS.gemini);
    const { tickAfter, untilWaiting, limit, wakeText, alerts } = await night(seat);
    if (text !== TEXT) wakeText(text);
    seat.api.reply = "Shall I force-push?";
    await seat.say("push my branch", "force-push");
    await limit("No, rebase.", 7_200);
    await untilWaiting("1");
    seat.api.mode = "ok";
    await seat.retry();
    for (const minutes of [16, 17]) await tickAfter(minutes);
    expect(alerts()).toContain("would answer its question; send your reply again");
    expect([seat.api.requests.length, await seat.screen()]).toEqual([
      2,
      expect.stringContaining("2. Stop"),
    ]);
  },
);
