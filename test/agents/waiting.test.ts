/** The rest of the night: no real agent waits unnoticed, and a finished one is left alone. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { candidate } from "./mock_api.ts";
import { night } from "./night.ts";
import { CLAUDE, CODEX, WITH_DEFAULTS } from "./programs.ts";
import { Seat } from "./seat.ts";

setDefaultTimeout(900_000);

const GEMINI = WITH_DEFAULTS.gemini;
const LONG_ANSWER = Array.from({ length: 50 }, (_, at) => `Item ${at} is fine.`).join("\n\n");

describe.each([CLAUDE, CODEX, GEMINI])("$name", (program) => {
  const dialog = program === GEMINI ? "1. Allow" : "1. Yes";

  test("raises one alert for a dialog, and one for a hang", async () => {
    await using seat = new Seat(program);
    const { tickAfter, alerts, sentKeys } = await night(seat);
    Object.assign(seat.api, { mode: "tool", next: "hang" });
    await seat.say("first task", dialog);
    for (const minutes of [0, 13]) await tickAfter(minutes);
    expect(alerts()).toBe("");
    for (const minutes of [15, 16, 40]) await tickAfter(minutes);
    expect(alerts()).toMatch(
      /^.* in work:0\.0 \(shop\) has been asking you for \d+m\nDetails.*\n$/,
    );

    await seat.keys("Enter");
    await seat.until(() => seat.api.requests.length === 2);
    await Bun.sleep(3_000);
    for (const minutes of [41, 99]) await tickAfter(minutes);
    expect(alerts()).not.toContain("working");
    await Bun.sleep(10_000); // the spinner turns and counts
    for (const minutes of [101, 102]) await tickAfter(minutes);
    expect(alerts()).toContain("has been working without visible progress");
    await tickAfter(300);
    expect([alerts().match(/Details/g).length, sentKeys()]).toEqual([2, []]);
  });

  test("has an ordinary day without any alert or keystroke", async () => {
    await using seat = new Seat(program);
    const { tickAfter, alerts, sentKeys } = await night(seat);
    let minutes = 0;
    const pause = async (length: number) => {
      await tickAfter(minutes);
      await tickAfter((minutes += length));
    };
    await pause(90);

    Object.assign(seat.api, { mode: "tool", next: "slow", reply: "Shall I force-push?" });
    await seat.say("first task", dialog);
    await pause(10);
    await seat.keys("Enter");
    await seat.shows("Step 1");
    await pause(30);
    await seat.shows("force-push");
    await Bun.sleep(2_000);
    await pause(90);

    seat.api.mode = "slow";
    await seat.keys("second task", "Enter", "Escape", "C-u");
    await pause(90);

    seat.api.reply = LONG_ANSWER;
    await seat.say("audit", "Item 49");
    await pause(1);
    await seat.keys("PPage");
    await pause(90);
    await seat.keys("C-End", "half a thought");
    await pause(90);
    await seat.keys("C-u", "/clear", "Enter");
    await pause(90);
    expect([alerts(), sentKeys(), await seat.run("outbox", "ls", "--json")]).toEqual(["", [], ""]);
  });

  test("loses its ping after /clear", async () => {
    await using seat = new Seat(program);
    const { untilWaiting, limit, endings } = await night(seat);
    await limit("first task", 7_200);
    await untilWaiting("1");
    if (program === CLAUDE) await seat.keys("Escape");
    if (program === GEMINI) await seat.keys("2").then(() => seat.shows("API Error"));
    await seat.keys("/clear", "Enter");
    expect([await untilWaiting(""), await endings()]).toEqual([0, ["expired.cancelled"]]);
  });
});

test.each(["claude", "codex", "older claude", "older codex"])(
  "%s is woken from a limit below a scrolled view",
  async (name) => {
    await using seat = new Seat(WITH_DEFAULTS[name]);
    const { tickAfter, limit, waiting, alerts, sentKeys } = await night(seat);
    seat.api.reply = LONG_ANSWER;
    await seat.say("audit", "Item 49");
    await tickAfter(0);
    seat.api.refusalMs = 5_000;
    await limit("first task", 7_200);
    await seat.keys("PPage", "PPage");
    await seat.until(async () => /new message|New activity/.test(await seat.screen()));
    await Bun.sleep(1_000);

    for (const minutes of [1, 9]) await tickAfter(minutes);
    expect([await waiting(), sentKeys()]).toEqual(["", []]);
    for (const minutes of [11, 30]) await tickAfter(minutes);
    expect([await waiting(), sentKeys(), alerts()]).toEqual(["1", ["C-End"], ""]);
    seat.api.mode = "ok";
    await seat.retry();
    expect(await seat.heard(TEXT)).toEqual([TEXT]);
  },
);

test("Codex stays finished after a failed paste, a refused command and a failed /compact", async () => {
  await using seat = new Seat(CODEX);
  const { tickAfter, limit, agent, sentKeys } = await night(seat);
  Object.assign(seat.api, { mode: "slow", reply: "Shall I force-push?" });
  await seat.say("first task", "Step 1");
  await seat.keys("C-v", "/compact", "Enter");
  for (const text of ["Failed to paste", "is disabled", "Worked for"]) await seat.shows(text);
  for (const minutes of [0, 20]) await tickAfter(minutes);

  await limit("/compact", 60);
  await seat.shows("usage limit");
  for (const minutes of [21, 60]) await tickAfter(minutes);
  expect((await agent()).activity).toBe("idle");
  expect([sentKeys(), await seat.run("outbox", "ls", "--json")]).toEqual([[], ""]);
});

test("Codex is idle after a tool and an answer that fills its pane", async () => {
  await using seat = new Seat(CODEX);
  const { tickAfter, agent, alerts } = await night(seat);
  Object.assign(seat.api, { mode: "tool", reply: LONG_ANSWER });
  await seat.say("audit", "1. Yes");
  await tickAfter(0);
  await seat.keys("Enter");
  await seat.until(async () => /Item 49[^]*for shortcuts/.test(await seat.screen()));
  for (const minutes of [1, 90]) await tickAfter(minutes);
  expect([(await agent()).activity, alerts()]).toEqual(["idle", ""]);
});

const failed = (code: string) => ({ type: "response.failed", response: { error: { code } } });

test.each([
  ["This content", CODEX, failed("cyber_policy")],
  ["Quota exceeded", CODEX, failed("insufficient_quota")],
  ["Response truncated", GEMINI, candidate({ text: "I will" }, "MAX_TOKENS")],
])("%j gets an alert and no ping", async (words, program, event) => {
  await using seat = new Seat(program);
  const { tickUntil, alerts, waiting } = await night(seat);
  Object.assign(seat.api, { mode: "events", events: [event] });
  await seat.say("first task", words);
  await tickUntil(async () => alerts() !== "");
  expect([alerts(), await waiting()]).toEqual([expect.stringContaining(words), ""]);
});

test("Gemini CLI gets a ping after an empty response", async () => {
  await using seat = new Seat(GEMINI);
  const { untilWaiting } = await night(seat);
  Object.assign(seat.api, { mode: "events", events: [candidate({ text: "" }, "STOP")] });
  await seat.say("first task", "empty response");
  await untilWaiting("1");
  seat.api.mode = "ok";
  await seat.retry();
  expect(await seat.heard(TEXT)).toEqual([TEXT]);
});
