/** How the screen of a program without a profile is read. */
import { describe, expect, test } from "bun:test";
import { recognise } from "../../../../src/agents/screen/agents.ts";
import { parseScreen } from "../../../../src/agents/screen/screen.ts";
import { readScreen } from "../../../../src/agents/screen/reading.ts";
import {
  box,
  claude,
  codex,
  drawn,
  gemini,
  LIMIT_MENU,
  LIMIT_MENUS,
  PERMISSION,
  PROMPTS,
  QUESTIONS,
} from "../../../fixtures/tmux/screens.ts";

/** @param pasted the state before the paste, if there was one */
function read(screen: string, text = "go on", pasted = ""): string {
  const parsed = parseScreen(drawn(screen));
  const { state, quote } = readScreen(parsed, recognise(parsed), text, {
    before: pasted,
    shown: "",
  });
  return `${state} ${quote}`;
}

const stateOf = (...args: Parameters<typeof read>): string => read(...args).split(" ")[0] ?? "";

/** Without colour, only a paste can tell such a placeholder from a draft. */
const PLAIN_PLACEHOLDER = /█\w|Type your message/;

/** Wraps as a terminal does, in the middle of a word. */
const narrow = (screen: string): string => screen.replaceAll(/.{24}(?=.)/gu, "$&\n");

describe.each([
  ["limit", LIMIT_MENUS],
  ["question", QUESTIONS],
  ["ready", PROMPTS],
])("%s", (state, screens) => {
  test.each(Object.entries(screens))("%s", (_, screen) => {
    const variants = {
      alone: screen,
      "below a notice": `> go on\nUsage limit reached. Upgrade your plan or stop and wait.\n\n${screen}`,
      "below an old limit menu": `${LIMIT_MENU}\n${screen}`,
      "below an old permission": `${PERMISSION}\n${screen}`,
      ...(!screen.includes("╭") && state !== "ready" && { narrow: narrow(screen) }),
    };
    const wrong = Object.entries(variants)
      .map(([name, variant]) => `${name}: ${stateOf(variant)}`)
      .filter((result) => !result.endsWith(PLAIN_PLACEHOLDER.test(screen) ? "unsure" : state));
    expect(wrong).toEqual([]);
  });
});

test("the question is quoted", () => {
  expect(read(PERMISSION)).toBe("question Do you want to proceed?");
});

test.each([
  ["an empty screen", ""],
  ["an answered question", "Continue? [y/N] y\nDone.\n█"],
  ["an old menu", `${PERMISSION}\n${"output\n".repeat(9)}█`],
])("a program without a prompt is ready after %s", (_, screen) => {
  expect(stateOf(screen)).toBe("ready");
});

test.each([
  ["draft", claude("half a thou█")],
  ["draft", claude("[Pasted text #1 +9 lines]")],
  ["shell", gemini("  Type your message", "!")],
  ["typed", claude("go on█")],
  // A suggestion looks like input, but the cursor is in front of it.
  ["unsure", claude("█go on")],
  ["ready", "go on\n█"],
])("before a paste, %s is read from %j", (state, screen) => {
  expect(stateOf(screen)).toBe(state);
});

const LONG = "read the failing test, fix the cause and then run the whole suite again";

test.each([
  ["a prompt", "go on", claude("go on")],
  [
    "a box",
    LONG,
    box("> read the failing test, fix the cause and\n  then run the whole suite again"),
  ],
  ["a terminal", LONG, narrow(`agent: ${LONG}█`)],
  ["a scrolled input", LONG, claude("the whole suite again")],
  ["a full screen", LONG.repeat(9), narrow(LONG)],
  ["several lines", "a\n> b\n\n1. Yes\n2. No (y/n)", codex("a\n  > b\n\n  1. Yes\n  2. No (y/n)█")],
  ["a numbered line", "1. Yes", claude("1. Yes█")],
  ["a question", "done? (y/n)", "agent: done? (y/n)█"],
  ["a footer", "go on", "> go on\n  gpt-5 high"],
  ["a command with a hint", "/compact", claude("/compact█ <instructions>")],
  ["other scripts", "続けて 😀", claude("続けて")],
  ["only emoji", "👍", claude("👍")],
  ["Claude Code's marker", LONG, claude("[Pasted text #1 +3 lines]")],
  ["Codex's wrapped marker", LONG, codex("[Pasted Content 2011\n  chars]")],
  ["Gemini CLI's marker", LONG, gemini("[Pasted Text: 10 lines]")],
])("pasted text is found in %s", (_, text, screen) => {
  expect(stateOf(screen, text, "ready")).toBe("typed");
});

test.each([
  ["ready", "go on", `❯ go on\n● Done.\n${claude("█")}`],
  ["ready", LONG, `❯ [Pasted text #1]\n● Done.\n${claude("█")}`],
  ["draft", LONG, claude("read the failing█")],
  ["question", "go on", `${claude("go on")}\n${PERMISSION}`],
  ["question", "go on", `${claude("go on")}\n  Allow this action?`],
  ["question", "continue", "Press Enter to continue█"],
  ["question", "Yes", "❯ Yes\n  No"],
  ["question", "No", "  Yes\n❯ No"],
  ["question", "No", PERMISSION],
  ["question", "amend", PERMISSION],
  ["question", "continue", "Tests failed\n  Abort\n❯ Just continue"],
  ["draft", "y", "Delete? [y/N] y█"],
  ["question", "go on", "Delete? [y/N] go on█"],
  ["limit", "go on", `❯ go on\n${LIMIT_MENU}`],
])("after a paste, %s and not %j is read from %j", (state, text, screen) => {
  expect(stateOf(screen, text, "ready")).toBe(state);
});

test("an earlier echo does not pass for the paste", () => {
  expect(stateOf("go on\n█", "go on", "ready")).toBe("ready");
  expect(stateOf("go on\ngo on█", "go on", "ready")).toBe("typed");
});
