/** Tells finished work from interrupted work, on screens that the real agents drew. */
import { expect, test } from "bun:test";
import { conversationOn } from "../../../../src/agents/screen/conversation.ts";
import { parseScreen } from "../../../../src/agents/screen/screen.ts";
import { edited, recorded } from "../../../fixtures/tmux/screens.ts";

const read = (name: string, captured = recorded(name)) =>
  conversationOn(parseScreen(captured), name.split("-")[0]);
const labelOf = ({ failure, activity }) => failure ?? activity;

/** Model-labelled, by what was done to each agent. */
const LABELS = {
  idle: `claude-plan-rejected codex-compact-limit codex-compact-limit-draft
    codex-complaints-in-answer codex-interrupted-narrow codex-older-complaints-in-answer
    codex-paste-after-answer codex-tool-answer-compact-limit codex-tool-answer-mcp
    codex-tool-paste-in-answer gemini-truncated-answered codex-tool-long-paste
    codex-tool-answer-fills-24 codex-tool-answer-fills-36`,
  limited: `claude-background-limit codex-compact-limit-30 codex-goal-draft codex-goal-esc
    codex-goal-plan codex-goal-w38 codex-goal-w60 codex-older-goal-plan
    codex-question-then-limit`,
  lasting: `claude-background-400 codex-blocked codex-no-credit codex-older-blocked
    gemini-overflow gemini-truncated`,
  transient: `codex-tool-final-error gemini-empty`,
  working: `claude-background-a codex-complaint-streaming gemini-sleep-b gemini-stopping
    claude-reader-working claude-transcript-working codex-long-answer-streaming
    codex-queued-working codex-older-queued-working`,
  asking: `claude-auto-notice claude-auto-permission claude-scrolled-dialog
    claude-scrolled-dialog-30 claude-transcript-dialog codex-question-pending`,
  // The output of a slash command has pushed a limit off the screen.
  unknown: `codex-limit-behind-mcp codex-limit-behind-mcp-verbose codex-older-limit-behind-config
    codex-older-limit-behind-status-18`,
};

test.each(
  Object.entries(LABELS).flatMap(([label, all]) => all.split(/\s+/).map((name) => [name, label])),
)("%s is %s", (name, label) => {
  expect(labelOf(read(name))).toBe(label);
});

test.each([
  ["codex-complaints-in-answer", "Failed to paste", "Could not attach", "idle"],
  ["codex-paste-after-answer", /Failed to paste/g, "Could not attach", "idle"],
  ["codex-tool-paste-in-answer", "Failed to paste", "Could not attach", "idle"],
  ["codex-complaints-in-answer", /■/g, "◈", "idle"],
  ["codex-compact-limit", /.*Worked for.*/, "Worked for 1s\n\na message in raw mode", "limited"],
  ["codex-blocked", /ⓘ.*/, "◈ Overloaded, so your limit resets 3pm", "lasting"],
  ["codex-tool-answer-fills-24", " for shortcuts", " for something new", "unknown"],
  ["codex-tool-answer-fills-24", /.*›.*fix the checkout/, "  More", "unknown"],
  ["codex-tool-answer-fills-24", "  Changes", "the end of an error", "unknown"],
  ["codex-tool-long-paste", "Failed to paste", "Connection failed", "transient"],
  ["codex-blocked", "ⓘ", "🚫", "lasting"],
  ["codex-default-limit-bad-command", /■(?=.*No saved)/, "◈", "limited"],
  ["gemini-truncated", "truncated due to token limits", "timed out, quota", "lasting"],
  [
    "gemini-truncated-answered",
    "All done.",
    "All done.\n✕ Automatic update failed. Please try updating manually:",
    "idle",
  ],
  ["gemini-truncated-answered", "All done.", "All done.\n✕ Something new.", "lasting"],
  ["gemini-truncated", "I will edit", "I will\n ⠋ Thinking... (esc to cancel, 2s)", "working"],
  ["gemini-truncated", "I will edit", "I will\n✕ [API Error: Quota exceeded.]", "limited"],
])("%s with %p as %j is %s", (name, text, replacement, label) => {
  expect(labelOf(read(name, edited(name, text, replacement)))).toBe(label);
});

test("an answer that fills the screen cancels a ping", () => {
  const { state, answered } = read("codex-tool-answer-fills-24");
  expect([state, answered]).toEqual(["answered", expect.stringMatching(/Nothingelseisneeded$/)]);
});

test("a footer without a status line does not show that Codex has no goal", () => {
  expect(read("codex-older-goal-unshown").activity).toBe("limited");
});

test.each(LABELS.limited.match(/\S*goal\S*/g))(
  "the limit on %s counts although the start of the goal has left the screen",
  (name) => {
    expect(read(name, edited(name, /.*Goal active.*/, "")).activity).toBe("limited");
  },
);

test.each([
  ["gemini-reply-read-limit", recorded("gemini-reply-read-limit"), false],
  ["gemini-reply-read-stopped", recorded("gemini-reply-read-stopped"), false],
  ["that without the tool", edited("gemini-reply-read-stopped", /.*ReadFile.*/, ""), true],
  [
    "a question without a question mark",
    edited("gemini-limit-after-question", /✦.*\?.*/g, "✦ Let me know if I should drop them."),
    true,
  ],
  [
    "a ping after an unfinished answer",
    edited("gemini-limit-after-question", /✦.*\?.*/g, "$&\n✕ [API Error: terminated]"),
    false,
  ],
])("Gemini CLI loses only a reply that has started no tool: %s", (_, captured, isLost) => {
  expect(read("gemini", captured).hasLostReply).toBe(isLost);
});

test.each([
  ["claude-limit-cleared", true],
  ["claude-older-limit-cleared", true],
  ["codex-cleared", true],
  ["gemini-cleared", true],
  ["claude-session-list", false],
  ["claude-default-interrupted", false],
  ["codex-older-limit-behind-status", false],
  ["codex-limit-pushed-off", false],
  ["gemini-default-limit-compact", false],
])("that the conversation on %s is empty is %p", (name, isEmpty) => {
  expect(read(name).isEmpty === true).toBe(isEmpty);
});

test.each([
  ["claude-scrolled-idle", false],
  ["claude-scrolled-24", false],
  ["claude-scrolled-working", true],
  ["claude-scrolled-news", true],
  ["claude-older-scrolled-news", true],
  ["claude-scrolled-dialog", true],
  ["codex-scrolled", false],
  ["codex-scrolled-working", true],
  ["codex-scrolled-news", true],
  ["codex-scrolled-news-30", true],
  ["claude-background-a", undefined],
  ["codex-long-answer", undefined],
])("that %s is scrolled back from news or work is %p", (name, hasNews) => {
  expect(read(name).scrolled?.hasNews).toBe(hasNews);
});
