/** How the recorded screens of the four agents are read. */
import { expect, test } from "bun:test";
import { recognise } from "../../../../src/agents/screen/agents.ts";
import { parseScreen } from "../../../../src/agents/screen/screen.ts";
import { readScreen } from "../../../../src/agents/screen/reading.ts";
import { drawn, recorded } from "../../../fixtures/tmux/screens.ts";

function stateOf(captured: string, text = "go on", before = ""): string {
  const screen = parseScreen(captured);
  return readScreen(screen, recognise(screen), text, { before, shown: "" }).state;
}

const STATES = {
  ready: `claude-idle claude-named claude-queued claude-no-color claude-tinted claude-limit
    codex-idle codex-no-color codex-tinted codex-limit codex-near
    gemini-idle gemini-no-color gemini-yolo gemini-vim-normal gemini-tiny
    opencode-idle opencode-wide opencode-tinted opencode-limit`,
  draft: `claude-no-color-draft claude-pasted-multi claude-pasted-tiny codex-tinted-draft
    codex-pasted-huge codex-pasted-scrolled gemini-no-color-draft gemini-pasted-lines
    opencode-tinted-draft opencode-pasted-multi`,
  shell: "claude-pasted-bang codex-pasted-bang",
  limit: "gemini-limit gemini-daily gemini-limit-stop-selected",
  question:
    "claude-search claude-model codex-search codex-agents codex-side codex-rename codex-model",
  elsewhere: "claude-session-list claude-session-reply claude-help gemini-search opencode-palette",
};

test.each(
  Object.entries(STATES).flatMap(([state, names]) =>
    names.split(/\s+/).map((name) => [name, state]),
  ),
)("%s is %s", (name, state) => {
  expect(stateOf(recorded(name))).toBe(state);
});

test.each([
  ["claude", 2],
  ["codex", 2],
  ["gemini", 3],
  ["opencode", 26],
])("in %s, text is the ping only if nothing else is in the box", (agent, start) => {
  const screen = recorded(`${agent}-pasted-short`);
  const atStart = screen.replace(/ \d+/, ` ${start}`);
  expect([stateOf(screen), stateOf(atStart)]).toEqual(["typed", "typed"]);
  for (const text of ["on", "go", "please go on"])
    expect([stateOf(screen, text, "ready"), stateOf(atStart, text)]).toEqual(["draft", "draft"]);
});

const LINES = Array.from({ length: 50 }, (_, line) => `line ${line}`).join("\n");

test.each([
  ["claude-pasted-multi", LINES],
  ["claude-pasted-tiny", `${"word ".repeat(28)}end`],
  ["codex-pasted-huge", LINES],
  ["codex-pasted-scrolled", LINES],
  ["gemini-pasted-lines", LINES],
  ["opencode-pasted-multi", LINES],
])("%s is the ping only after a paste", (name, text) => {
  expect(stateOf(recorded(name), text, "ready")).toBe("typed");
  expect(stateOf(recorded(name), text)).toBe("draft");
});

test("a hint behind a command is no input, and a ping may ask for shell mode", () => {
  expect(stateOf(recorded("claude-pasted-slash"), "/compact", "ready")).toBe("typed");
  expect(stateOf(recorded("claude-pasted-bang"), "!echo hi", "ready")).toBe("typed");
  expect(stateOf(recorded("claude-pasted-bang"), "echo hi", "ready")).toBe("shell");
});

test("a single character under the cursor, a space and a line break are drafts", () => {
  const rule = "─".repeat(80);
  const box = (input: string): string => drawn(`${rule}\n❯\u00a0${input}\n${rule}`);
  expect(["█x", " █", "\n  █", "█\n  x", "█"].map((input) => stateOf(box(input)))).toEqual([
    ...Array.from({ length: 4 }, () => "draft"),
    "ready",
  ]);
});

test("Gemini CLI may put blank rows around its box", () => {
  const padded = (name: string): string => recorded(name).replace(/[▄▀]/g, "");
  expect(stateOf(padded("gemini-idle"))).toBe("ready");
  expect(stateOf(padded("gemini-pasted-short"), "on")).toBe("draft");
});

test("Codex has no footer while it starts, once its box holds text", () => {
  const screen = recorded("codex-pasted-short").split("\n").slice(0, -3).join("\n");
  expect(stateOf(`${screen}\n\n`, "on")).toBe("draft");
  expect(
    recognise(parseScreen(`${screen}\n\n`))?.profile.findBox(parseScreen(screen)),
  ).toBeTruthy();
});

test("a line-based program with the prompt of Codex keeps the rules for any program", () => {
  const prompt = "\u001b[1m›\u001b[0m ";
  expect(recognise(parseScreen(`80 2 2 1\n${prompt}hello\n\n${prompt}\n\n`))).toBeNull();
});
