/** When an agent counts as stalled, on screens that the real agents drew. */
import { expect, test } from "bun:test";
import { activityAfter, isLeftScrolled, stallOf } from "../../../../src/agents/watch/stalls.ts";
import { conversationOn } from "../../../../src/agents/screen/conversation.ts";
import { parseScreen } from "../../../../src/agents/screen/screen.ts";
import { edited, recorded } from "../../../fixtures/tmux/screens.ts";

const MINUTE_MS = 60_000;
const TIMES = { asking: 15 * MINUTE_MS, unknown: 15 * MINUTE_MS, working: 60 * MINUTE_MS };
const WITH_IDLE = { ...TIMES, idle: 5 * MINUTE_MS };

const IDLE = "claude-light-rgb-answer";
const ASKING = "claude-auto-permission";
const WORKING = "claude-hang-a";
const HIDDEN = "claude-help";

const variant = (name, text, replacement) => ({ name, captured: edited(name, text, replacement) });

/**
 * Looks once a minute for three hours. Returns the minutes of each new stall, and the first minute
 * at which the view would be scrolled to its end.
 * @param screens what the pane shows from each minute on
 */
function watch(screens, times = TIMES) {
  const stalls = new Map();
  let record = null;
  let pane;
  let scrolledAt;
  for (let minute = 0; minute < 180; minute++) {
    if (minute in screens) {
      const given =
        typeof screens[minute] === "string" ? { name: screens[minute] } : screens[minute];
      const { name, captured = recorded(name), pid = "1", keystroke = 0 } = given;
      const conversation = conversationOn(parseScreen(captured), name.split("-")[0]);
      pane = { agent: { pid }, conversation, keystroke };
    }
    record = JSON.parse(JSON.stringify(activityAfter(record, pane, pane.keystroke, minute * 60)));
    const stall = stallOf(record, times, minute * 60);
    if (stall !== null && !stalls.has(stall.id)) stalls.set(stall.id, minute);
    if (isLeftScrolled(record, pane.conversation, minute * 60)) scrolledAt ??= minute;
  }
  return { stalls: [...stalls.values()], scrolledAt };
}

test.each([
  ["a dialog", { 0: ASKING }, [15]],
  ["a second dialog", { 0: ASKING, 20: variant(ASKING, /print/g, "exit") }, [15, 35]],
  ["typing at a dialog", { 0: ASKING, 10: { name: ASKING, keystroke: 7 }, 12: ASKING }, [25]],
  ["typing after the alert", { 0: ASKING, 20: { name: ASKING, keystroke: 7 } }, [15]],
  ["a restart", { 0: ASKING, 10: { name: ASKING, pid: "2" } }, [25]],
  ["a resize", { 0: ASKING, 20: variant(ASKING, /^120([^]*)print/, "121$1pri") }, [15]],
  ["a spinner that turns", { 0: WORKING, 30: "claude-hang-b" }, [60]],
  ["a tip that changes", { 0: WORKING, 30: variant(WORKING, "plan mode", "more") }, [60]],
  ["a clock in the footer", { 0: WORKING, 30: variant(WORKING, "mode on", "at 10:31") }, [60]],
  ["a top row that is pushed off", { 0: WORKING, 30: variant(WORKING, /\n.*/, "\nx") }, [60]],
  [
    "a tool's duration",
    {
      0: variant(WORKING, "Did not run", "(59s)"),
      30: variant(WORKING, "Did not run", "(1h 2m 7s)"),
    },
    [60],
  ],
  ["a tool's output", { 0: "gemini-count-a", 30: "gemini-count-b" }, [90]],
  ["a background agent that hangs", { 0: "claude-background-a", 30: "claude-background-b" }, [60]],
  [
    "a background agent that works",
    { 0: "claude-background-a", 30: variant("claude-background-b", "9s", "9s · ↑ 9 tokens") },
    [90],
  ],
  ["a hidden conversation", { 0: HIDDEN }, [15]],
  ["that after work", { 0: IDLE, 1: WORKING, 2: HIDDEN }, [17]],
  ["that after an answer", { 0: WORKING, 1: IDLE, 2: HIDDEN, 3: "claude-model" }, []],
  ["an answer", { 0: WORKING, 1: IDLE }, []],
  ["a limit and an error", { 0: "claude-default-limit", 90: "claude-default-400" }, []],
])("with the recommended times, %s", (_, screens, minutes) => {
  expect(watch(screens).stalls).toEqual(minutes);
});

test.each([
  ["an agent that was never seen to work", { 0: HIDDEN, 1: IDLE }, []],
  ["each finished task", { 0: WORKING, 1: IDLE, 20: WORKING, 21: IDLE }, [6, 26]],
  ["work between two looks", { 0: "claude-default-fresh", 1: IDLE }, [6]],
  ["a look at the help afterwards", { 0: WORKING, 1: IDLE, 20: HIDDEN, 21: IDLE }, [6]],
  ["a cleared conversation", { 0: WORKING, 1: "claude-limit-cleared" }, []],
  [
    "a draft",
    { 0: "codex-working", 1: "codex-compact-limit", 4: "codex-compact-limit-draft" },
    [9],
  ],
])("with idle, %s", (_, screens, minutes) => {
  expect(watch(screens, WITH_IDLE).stalls).toEqual(minutes);
});

const NEWS = "claude-scrolled-news";

test.each([
  ["after work", { 0: WORKING, 30: "claude-scrolled-idle" }, 40],
  ["after an answer", { 0: IDLE, 1: "claude-scrolled-idle" }, undefined],
  ["after an answer, but with news", { 0: IDLE, 1: NEWS }, 11],
  ["while the user types", { 0: NEWS, 9: { name: NEWS, keystroke: 7 } }, 19],
  ["while the view moves", { 0: NEWS, 9: variant(NEWS, "Item 44", "Item 4") }, 19],
  ["while news arrive", { 0: NEWS, 9: variant(NEWS, "1 new message", "2 new messages") }, 10],
  ["behind the help", { 0: HIDDEN }, undefined],
])("the minute at which a view is scrolled to its end %s", (_, screens, minute) => {
  expect(watch(screens).scrolledAt).toBe(minute);
});
