/** What an agent is doing, on screens that the agents of `npm run test:agents` drew. */
import { expect, test } from "bun:test";
import { recognise } from "../../../../src/agents/screen/agents.ts";
import { conversationOn } from "../../../../src/agents/screen/conversation.ts";
import { isTransient } from "../../../../src/agents/screen/error_words.ts";
import { namesLimit } from "../../../../src/agents/screen/limit_words.ts";
import { readScreen } from "../../../../src/agents/screen/reading.ts";
import { parseScreen } from "../../../../src/agents/screen/screen.ts";
import { edited, recorded } from "../../../fixtures/tmux/screens.ts";

const read = (name: string, captured = recorded(name)) =>
  conversationOn(parseScreen(captured), name.split("-")[0]);

/** Model-labelled, by what was done to each agent. */
const ACTIVITIES = {
  limited: `claude-default-429 claude-default-limit claude-default-limit-compact
    claude-default-limit-vim claude-hook-limit claude-limit-queued claude-no-color-limit
    claude-older-429 claude-older-dark-ansi-limit claude-older-light-limit
    claude-older-limit claude-older-limit-above-commands claude-older-limit-compact
    claude-older-limit-vim
    claude-older-no-color-goal-limit claude-older-no-color-limit claude-reader-limit-waiting
    claude-tool-then-limit codex-banner-429-beside-warning codex-banner-limit
    codex-default-429 codex-default-limit-bad-command codex-default-limit-vim
    codex-inline-limit-late-tool codex-limit-goal-edited codex-limit-goal-edited-narrow
    codex-limit-late-tool codex-limit-late-tool-like-question codex-limit-queued
    codex-no-color-limit codex-older-429 codex-older-limit-bad-command codex-older-limit-vim
    codex-owner-closed codex-owner-limit codex-switched-limit gemini-default-limit
    gemini-default-limit-vim gemini-older-limit gemini-older-limit-vim gemini-reader-limit`,
  failed: `claude-dark-ansi-400 claude-dark-daltonized-400 claude-default-400
    claude-default-context claude-init-no-credit claude-inline-tool-then-400
    claude-light-400 claude-light-daltonized-rgb-400 claude-light-rgb-400
    claude-no-color-400 claude-older-400 claude-older-context claude-older-dark-ansi-400
    claude-older-light-400 claude-older-light-ansi-400 claude-older-light-rgb-400
    claude-older-no-color-400 claude-older-no-color-404 claude-older-no-color-413
    claude-path-revoked
    claude-reader-400 claude-shell-no-credit codex-compact-failed codex-default-400
    codex-default-context codex-no-color-400 codex-older-400 codex-older-context
    codex-rgb-400 gemini-404-menu gemini-ayu-400 gemini-default-400 gemini-default-context
    gemini-light-rgb-400 gemini-no-color-400 gemini-older-400 gemini-older-context`,
  idle: `claude-answer-draft
    claude-command-names-limit claude-dark-ansi-answer claude-default-failed-shell
    claude-default-fresh claude-default-interrupted claude-hook-blocked claude-hook-failed
    claude-inline-failed-tool claude-light-rgb-answer claude-no-color-about-errors
    claude-no-color-answer claude-older-bad-command claude-older-declined
    claude-older-failed-shell
    claude-older-hook-blocked claude-older-hook-failed claude-older-interrupted
    claude-older-typo-names-limit claude-quoted-notice claude-reader-about-errors
    claude-red-code claude-tool-output claude-tool-rejected codex-answer-like-goal
    codex-answer-like-report codex-answer-like-shell codex-answer-like-spinner
    codex-command-names-limit
    codex-default-failed-shell codex-default-failed-tool codex-default-fresh
    codex-default-interrupted codex-goal-cleared-at-work codex-goal-paused
    codex-hook-blocked codex-hook-failed codex-limit-then-interrupted
    codex-older-failed-shell codex-older-failed-tool codex-older-interrupted
    codex-quoted-notice codex-red-code gemini-default-failed-shell
    gemini-default-failed-tool gemini-default-fresh gemini-default-interrupted
    gemini-hook-blocked gemini-hook-failed gemini-older-failed-shell
    gemini-older-interrupted`,
  working: `claude-inline-retrying claude-queued claude-working codex-working gemini-retrying`,
  asking: `claude-permission codex-older-tool-asked codex-permission gemini-loop
    gemini-older-tool-asked gemini-permission`,
  unknown: `claude-help claude-inline-limit-context claude-limit-behind-commands
    claude-limit-behind-commands-500 claude-limit-behind-emoji claude-limit-behind-files
    claude-limit-behind-models claude-model claude-scrolled claude-streaming-draft
    codex-agents codex-goal-cleared-bad-command
    codex-limit-cut-bad-command codex-limit-pushed-off codex-older-limit-behind-status
    codex-older-pushed-off-bad-command codex-pushed-off-bad-command codex-scrolled
    gemini-command-names-limit gemini-default-limit-compact`,
};
const SCREENS = Object.entries(ACTIVITIES).flatMap(([activity, all]) =>
  all.split(/\s+/).map((name) => [name, activity]),
);

test.each(SCREENS)("%s is %s", (name, activity) => {
  expect(read(name).activity).toBe(activity);
});

test.each(SCREENS.map(([name]) => name).filter((name) => /(?<!no-color|reader)-400$/.test(name)))(
  "on %s, colour alone shows the error, and its words say why",
  (name) => {
    const reworded = (words: string) => {
      const captured = edited(name, "The request is not valid.", words);
      return read(name, captured.replaceAll(/API|Error|"/g, "")).activity;
    };
    expect(["Oops.", "Gone; resets 3pm"].map(reworded)).toEqual(["failed", "limited"]);
  },
);

test.each([
  ["claude-default-429", "resets in 20s", /^API Error: Server is .* requests\.$/],
  ["claude-older-limit", "resets 10:10am (UTC)", /^You've hit your session limit/],
  ["claude-older-limit-tiny", "resets 11:04am", /^Usage limit reached/],
  ["claude-limit-queued", "resets 10:28am (UTC)", /^You've hit your 5-hour limit/],
  ["codex-banner-429-beside-warning", null, /^exceeded retry limit, .* Requests$/],
  ["codex-default-limit-bad-command", "resets 10:17 AM", /^You’ve hit your usage limit/],
  ["gemini-404-menu", undefined, /^It seems like .*preview\.$/],
])("the error on %s has the time %p", (name, time, firstLine) => {
  const { notice, error } = read(name);
  expect([notice?.time, error]).toEqual([time, expect.stringMatching(firstLine)]);
});

test("a usage warning directly below an error gives it neither a limit nor a time", () => {
  const adjacent = edited("codex-banner-429-beside-warning", /(?<=Requests)[^⚠]*/, "\n  ");
  expect(read("codex", adjacent).notice).toMatchObject({ time: null });
  expect(read("codex", adjacent.replace("429 Too Many Requests", "500")).activity).toBe("failed");
});

test("an older Codex shows only in its title that an answer is still arriving", () => {
  const withTitle = (title: string) =>
    read("codex", edited("codex-older-streaming", "\n", ` 99 1 ${title}\n`)).activity;
  expect(["⠴ shop", "shop"].map(withTitle)).toEqual(["working", "idle"]);
});

test.each(["Goal paused", "Goal active", "Vim mode enabled."])(
  "a long answer counts although %j stands between it and its end",
  (words) => {
    const captured = recorded("codex-long-answer-goal-paused").replace("Goal paused", words);
    expect(read("codex", captured).answered).toContain("Step8isdoneAlldone");
  },
);

test("an answer above Claude Code's suggestions does not cancel a ping", () => {
  expect(read("claude-limit-behind-commands").state).toBe("unclear");
});

test("a pinned message is still unanswered above the results of slash commands", () => {
  const { state, said } = read("codex-pushed-off-bad-command");
  expect([state, said]).toEqual(["unanswered", expect.stringMatching(/^bigtask/)]);
});

test("an error keeps its colour in the scrollback", () => {
  const [header, ...rows] = edited("claude-default-400", /API Error/, "Oops").split("\n");
  const [width, x, y, flag] = header.split(" ");
  const screen = parseScreen(
    [`${width} ${x} 1 ${flag} ${rows.length - y + 1} 0`, ...rows].join("\n"),
  );
  expect(screen.rows.join()).not.toContain("Oops");
  expect(conversationOn(screen, "claude").activity).toBe("failed");
});

test.each([
  ["codex-limit", "claude"],
  ["claude-default-limit", "gemini"],
  ["gemini-limit-closed", "codex"],
])("the error on %s is not one of %s", (name, program) => {
  expect(read(program, recorded(name)).error).toBeUndefined();
});

test.each([
  ["codex-owner-limit", "limit"],
  ["codex-banner-limit", "ready"],
])("for a ping, %s is %s", (name, state) => {
  const screen = parseScreen(recorded(name));
  expect(readScreen(screen, recognise(screen), "go on", { before: "", shown: "" }).state).toBe(
    state,
  );
});

test.each([
  ["Prompt is too long · automatic compaction failed: You've hit your 5-hour limit", true],
  ["exceeded retry limit, last status: 429", true],
  ['{"code":429}', true],
  ["rate_limit_error", true],
  ["RESOURCE_EXHAUSTED", true],
  ["one\ntwo\nthree\nno quota is left", true],
  ["over the usage li\nmit", true],
  ["exceeded retry limit, last status: 500", false],
  ["Retries exhausted", false],
  ["You've reached your context\nlimit", false],
  ["prompt is too long: 200,429 tokens", false],
  ["Connection reset by peer (ECONNRESET)", false],
  ["Connection reset after 30s", false],
  ["529 Overloaded (not your usage limit). Try again in 5s.", false],
  ["401, url: http://localhost:429/quota, request id: 429a", false],
  ["Disk quota exceeded", false],
])("that the error %j is a limit is %p", (text, isLimit) => {
  expect(namesLimit(text.split("\n"))).toBe(isLimit);
});

test.each(ACTIVITIES.failed.split(/\s+/))("no ping would get %s past its error", (name) => {
  expect(read(name).failure).toBe("lasting");
});

test.each(
  `claude-503 claude-limit-then-529 claude-offline claude-older-offline codex-500 codex-503
  codex-goal-529 gemini-busy-menu gemini-busy-stopped gemini-offline claude-stalled
  gemini-stream-ended`.split(/\s+/),
)("the error on %s is transient", (name) => {
  expect(read(name)).toMatchObject({ activity: "failed", failure: "transient" });
});

test("Gemini CLI has stopped also if a short pane cuts off the top of its menu", () => {
  expect(read("gemini-menu-cut").notice?.time).toBe("resets 8:46 PM UTC");
  expect(read("gemini-menu-cut-further").failure).toBe("lasting");
});

test.each([
  ["gemini-limit-after-question", true],
  ["gemini-menu-narrow", false],
  ["gemini-limit-after-tool", false],
  ["claude-default-limit", false],
])("that the agent on %s would forget the reply to its question is %p", (name, expected) => {
  expect(read(name).hasLostReply === true).toBe(expected);
});

test("Codex is still working while it waits for the network", () => {
  expect(read("codex-offline").activity).toBe("working");
});

test.each([
  ["API Error: 500 Oops", true],
  ["API Error: 408 Oops", true],
  ["API Error: Connection dropped (ECONN\nRESET)", true],
  ["exceeded retry limit, last status: 502", true],
  ['[API Error: {"error":{"code":503}}]', true],
  ["stream disconnected before completion", true],
  ["Request timed out", true],
  ["API Error: Your computer went to sleep mid-response.", true],
  ["API Error: The response stalled before a response was produced. Try again.", true],
  ["API Error: Part of the response never arrived", true],
  ["API Error: No response from API within the first-byte window", true],
  ["[API Error: Premature close]", true],
  ["[API Error: No capacity available for model gemini-3-pro]", true],
  ["API Error: 400 max_tokens: 500 is too small", false],
  ["unexpected status 401 Unauthorized: connection refused by policy", false],
  ["Please run /login · API Error: 403", false],
  ["prompt is too long: 503 tokens over, url: http://localhost:500", false],
  ["Oops.", false],
])("that the error %j is transient is %p", (text, expected) => {
  expect(isTransient(text.split("\n"))).toBe(expected);
});

test.each([
  ["claude-usage-full", "resets 8:01pm (UTC)"],
  ["claude-usage-full-narrow", "resets 8:01pm (UTC)"],
  ["claude-usage-fine", "no limit"],
  ["claude-older-usage-full", "no limit"],
  ["claude-older-usage-full-narrow", "no limit"],
  ["claude-stats", "no limit"],
  ["claude-status", "no limit"],
  ["claude-config", undefined],
  ["claude-config-list", undefined],
  ["claude-older-config", undefined],
  ["claude-usage-closed", undefined],
  ["claude-permission", undefined],
  ["claude-model", undefined],
])("the panel that may be closed on %s shows %p", (name, shown) => {
  const { panel } = read(name);
  expect(panel && (panel.notice?.time ?? "no limit")).toBe(shown);
});

test("a panel with 99% names no limit", () => {
  expect(read("claude", edited("claude-usage-full", "100%", "99%")).panel).toEqual({});
});

test("only the user's latest choice declines the automatic continue", () => {
  const hint = "/rate-limit-options to wait again";
  const screens = [
    recorded("claude-continue-cancelled"),
    recorded("claude-auto-wait-again"),
    edited("claude-continue-cancelled", hint, "Claude Code relaunched during the wait"),
    edited(
      "claude-continue-cancelled",
      hint,
      "\n∷ Usage limit reached · set to continue automatically",
    ),
  ];
  expect(screens.map((it) => read("claude", it).isDeclined)).toEqual([true, false, false, false]);
});

test.each([
  ["codex-goal-limit", true],
  ["codex-goal-limit-narrow", true],
  ["codex-goal-resumed-refused", true],
  ["codex-goal-resumed-limit", true],
  ["codex-limit-goal-edited", true],
  ["codex-goal-529", true],
  ["codex-goal-left-limit", false],
  ["codex-goal-paused", false],
  ["codex-limit", false],
])("that a ping resumes the goal on %s is %p", (name, resumes) => {
  expect(read(name).resumeCommand).toBe(resumes ? "/goal resume" : undefined);
});

test("a stalled goal stays stalled if a message has met the error", () => {
  const captured = edited("codex-default-400", "for shortcuts", "Goal stalled (/goal resume)");
  expect(read("codex", captured)).toMatchObject({ activity: "failed", resumeCommand: undefined });
});
