/** How a conversation ends, on recorded screens, and how the rules treat other text in their place. */
import { expect, test } from "bun:test";
import { limitOf, progressSince } from "../../../../src/agents/watch/limits.ts";
import { conversationOn, endsAt, markOf } from "../../../../src/agents/screen/conversation.ts";
import { parseScreen } from "../../../../src/agents/screen/screen.ts";
import { drawn, edited, recorded } from "../../../fixtures/tmux/screens.ts";

const NOTICE = "  ⎿  You've hit your 5-hour limit · resets 10:04pm (UTC)";
const ERROR = "429 rate limit exceeded, try again in 5 minutes";
const RULE = "─".repeat(80);
const TASKS = `\n\n✻ Brewed for 3m\n\n  90 tasks (0 done)${"\n  ◻ Fix the rate limit".repeat(90)}`;

function claude(conversation: string, { footer = "  ? for shortcuts", isAlternate = 0 } = {}) {
  const text = `${"\n".repeat(24)}${conversation}\n\n${RULE}\n❯\u00a0\n${RULE}\n${footer}`;
  return conversationOn(parseScreen(`80 2 21 0 24 ${isAlternate}\n${text}`), "claude");
}

const STATES = {
  limited: `claude-limit claude-limit-again claude-auto-wait claude-limit-after-tool
    claude-limit-model-changed claude-reader-limit claude-reader-limit-closed codex-limit
    codex-limit-after-tool codex-limit-model-changed gemini-limit gemini-daily
    gemini-limit-after-tool gemini-limit-closed opencode-limit codex-limit-commands
    gemini-limit-escaped pi-limit codex-limit-review codex-limit-forked codex-limit-compacted`,
  answered: `claude-auto-resumed claude-long-answer claude-permission claude-shell-output
    claude-reader-limit-answered codex-near codex-long-answer codex-permission codex-shell-output
    gemini-resumed gemini-permission gemini-tool-output opencode-idle claude-recap-refused
    codex-reviewed claude-answer-like-report codex-older-goal-resumed`,
  working: "claude-working claude-queued codex-working gemini-retrying",
  unclear: `claude-cleared claude-scrolled claude-session-list claude-help codex-scrolled
    codex-agents gemini-shell-output`,
};

test.each(
  Object.entries(STATES).flatMap(([state, all]) => all.split(/\s+/).map((name) => [name, state])),
)("%s is %s", (name, state) => {
  expect(conversationOn(parseScreen(recorded(name)), name.split("-")[0]).state).toBe(state);
});

test.each([
  [`● Bash(curl api)\n  ⎿  ${ERROR}\n\n● Shall I wait?`, "answered"],
  [`● Bash(cat log)\n${NOTICE}`, "answered"],
  [`● Update(a.ts)\n  ⎿  Added 1 line\n      3 +  "Usage limit reached · resets 3pm"`, "answered"],
  [`● Done.\n\n! cat log\n${NOTICE}\n     ${ERROR}`, "answered"],
  [`● The banner reads:\n\n${NOTICE}\n\n  Shall I match it?`, "answered"],
  ["● You've hit your usage limit · resets 3pm is what it prints.", "answered"],
  [`❯ work\n${NOTICE}\n\n● Shall I force-push?`, "answered"],
  [`❯ work\n${NOTICE}\n\n❯ other work\n  ⎿  Interrupted · What now?`, "unanswered"],
  ["❯ work\n  ⎿  Context limit reached · /compact to continue", "unanswered"],
  ["❯ work\n  ⎿  You've used 90% of your limit · resets 11pm", "unanswered"],
  [`❯ work\n${NOTICE}\n\n ▐▛███▛█   Claude Code v2.1.358`, "unclear"],
  [`● Bash(make)\n  ⎿  ok\n${NOTICE}`, "limited"],
  [`● Agent "tests" failed: API error\n${NOTICE}${TASKS}`, "limited"],
  [`❯ /review\n${NOTICE}\n\n● How is Claude doing this session? (optional)`, "limited"],
  ["❯ work\n  ⎿  You're out of extra usage · resets 3pm", "limited"],
  ["❯ work\n  ⎿  You've hit your\n     weekly limit", "limited"],
  [`❯ work\n${NOTICE}\n\n● Background command "make" completed (exit code 0)`, "limited"],
])("without colours, %j is %s", (conversation, state) => {
  const screen = edited("claude-no-color-answer", /❯ do work[^]*✻.*/, conversation);
  expect(conversationOn(parseScreen(screen), "claude").state).toBe(state);
});

test("behind a full-screen agent the scrollback does not count, but its own footer does", () => {
  const pushedOff = `❯ work\n${NOTICE}${TASKS}`;
  expect(claude(pushedOff).notice?.time).toBe("resets 10:04pm (UTC)");
  expect(claude(pushedOff, { isAlternate: 1 }).state).toBe("unclear");
  const footer = "  ⚠ Usage limit reached · limit resets 8:53pm";
  expect(claude(pushedOff, { isAlternate: 1, footer }).notice?.time).toBe("resets 8:53pm");
});

test.each([
  ["• Permission selection requested: Approve for me", "limited"],
  [">> Code review started: bugs <<\n\n• Review was interrupted. Please re-run", "unanswered"],
  ["• Context compacted\n\n• Done.\n\n  Worked for 3s", "answered"],
  ["• Theme set to dark", "limited"],
  ["• Theme set to dark\n\n  Worked for 3s", "answered"],
  ["• Shall I force-push?", "answered"],
  ["• Ran make\n  └ ok", "limited"],
  ["• Ran make; echo $?\n  └ 0", "limited"],
  ["• Ran make. Shall I push?", "answered"],
  ["• Ran make\n  └ ok\n\n  Worked for 3s", "answered"],
  ["› again\n\n• Done.", "answered"],
])("Codex with %j below its notice is %s", (later, state) => {
  const screen = edited("codex-no-color-limit", /try again at.*/, `$&\n\n${later}`);
  expect(conversationOn(parseScreen(screen), "codex").state).toBe(state);
});

test("a program that does not mark its turns is waiting only until it prints more", () => {
  const [before, after] = ["pi-limit", "pi-answered"].map((name) => ({
    pane: "%0",
    agent: { pid: "1", program: "pi", holder: "1" },
    conversation: conversationOn(parseScreen(recorded(name)), "pi"),
  }));
  const limit = limitOf(before, { epochS: 0, slackS: 0 });
  expect([before, after].map((it) => progressSince(limit, it, 0))).toEqual(["waiting", "unclear"]);
});

test("in any other program, a later row of the model is an answer", () => {
  const stateOf = (later: string) =>
    conversationOn(parseScreen(drawn(`${ERROR}\n${later}\n> █`)), "bot").state;
  expect(["", "● Done."].map(stateOf)).toEqual(["limited", "answered"]);
});

test("a place in the conversation outlasts wrapping and its notice, but not an answer", () => {
  const mark = markOf(claude(`❯ fix the build\n\n● I will run it.\n${NOTICE}`).said);
  const ends = (conversation: string) => endsAt(claude(conversation).said, mark);
  expect(ends("❯ fix the\n  build\n\n● I will\n  run it.")).toBe(true);
  expect(ends("❯ fix the build\n\n● I will run it.\n\n● I will run it.")).toBe(false);
  expect(ends("● I will run it.")).toBeUndefined();
});
