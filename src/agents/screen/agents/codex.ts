/** All that outbox knows of Codex. */
import type { Agent } from "../agent.ts";
import { boxBehindPrompt, isBlank, type Profile } from "../input_box.ts";
import type { ScreenLine } from "../screen.ts";
import {
  type InputArea,
  isDone,
  type RowContext,
  type RowType,
  type Transcript,
  type ConversationTurn,
  wordsAt,
} from "../turns.ts";

const BRAILLE_SPINNER = /^[\u2801-\u28ff] /;
const OWN_NAME_OR_GLYPH = /Codex|^[•■─]| ↑$/;
const FINISHED_COMMAND = /^ {4}▸|^• Ran .*(?:\n {2}│.*)*\n {2}└ (?!Tip: )/;
const END_OF_PARAGRAPH = /\n(?:\n| {2}└| +⚠)/;

/** Codex scatters twinkling dots over its box. */
function withoutDots(text: string): string {
  return text.replace(/[\u2800-\u28ff]/g, " ").trimEnd();
}

const PROFILE: Profile = {
  // A line-based program may have the same prompt, but shows nothing below its cursor.
  draws: ({ rows, cells, cursor }, text) =>
    /reverse-i-search: |\? help · esc /.test(text) ||
    ((!cursor.isVisible || !isBlank(withoutDots(rows.slice(cursor.y + 1).join("")))) &&
      cells.some(([first]) => first?.text === "›" && first.isBold)),
  findBox(screen) {
    const box = boxBehindPrompt({ ...screen, rows: screen.rows.map(withoutDots) }, /^[›»!]/, 2);
    const { rows, cells, cursor } = screen;
    if (box === null || !cursor.isVisible || cells[box.top]?.[0]?.isBold !== true) return null;

    const footer = rows.slice(box.bottom).join("\n");
    // Dialogs take their answers in such a box too.
    if (/enter (?:to )?submit|to submit (?:answer|all)/.test(footer)) return null;
    return !isBlank(withoutDots(footer)) || rows.some((row) => OWN_NAME_OR_GLYPH.test(row))
      ? box
      : null;
  },
  // An arrow marks a scrolled box.
  undecorated: (row) => withoutDots(row).replace(/ [↑↓]$/, ""),
};

/**
 * How the error of a request begins, as `wordsAt` returns it. The words are needed because a goal
 * makes requests with no message above them.
 */
const OF_REQUEST = [
  // `■ You’ve hit your usage limit. …`
  /^(?:you(?:.ve|have)?(?:hit|reached)your|(?:you.re|yourworkspaceis)outof|quotaexceeded)/,
  // `■ exceeded retry limit, last status: 429 Too Many Requests`
  /^(?:(?:usage|rate)limit(?:reached|exceeded)|exceededretry|selectedmodelisat|we.recurrently)/,
  // `■ stream disconnected before completion: error sending request`
  /^(?:unexpectedstatus|streamdisconnected|connectionfailed|requesttimedout|\{")/,
  /^(?:codexranout|youraccesstoken|errorrunningremote)/,
];

/** `■ Failed to paste image: …`, `■ '/compact' is disabled while a task is in progress.` */
const OF_INPUT = /^(?:failedtopaste|cannotopenexternal|'\/[\w-]+'isdisabled)/;

/** Sample: `  Worked for 14s • 20:03`. Codex prints no "Worked for" if the request has failed. */
const DONE = /^[ ─] Worked for [\d<]/;
/** The tools of a finished request are folded into this row, which stands above the answer. */
const FOLDED_TOOLS = /^▸ Worked for /;
/** A symbol in the margin that no ordinary row has, as in `ⓘ This content can’t be shown`. */
const UNFAMILIAR_GLYPH = /^[^\p{ASCII}\p{Lu}\p{Lo}\s›»•◦▸■⚠✔✗↓↑↳─-╿\u2800-\u28ff]\ufe0f? +\S/u;
const SLASH_COMMAND = /^\/[a-z-]+$/;

/** A square of any colour marks an error, which may also come from a key or a slash command. */
function asError(place: RowContext): RowType {
  const words = wordsAt(place);
  if (words.startsWith("conversationinterrupted")) return "interruption";
  if (OF_REQUEST.some((it) => it.test(words))) return "error";
  return OF_INPUT.test(words) || isAboveDone(place) ? "other" : "complaint";
}

/** A paragraph with an unfamiliar glyph may be a new way to say that the request has failed. */
function asUnfamiliar(place: RowContext): RowType | undefined {
  const { is, lines } = place.within;
  const beginsParagraph = lines.at(-1)?.text.trim() === "";
  const isOutsideRequest = is === "banner" || SLASH_COMMAND.test(lines[0]?.text ?? "");
  return beginsParagraph && !isOutsideRequest && !isAboveDone(place) ? "complaint" : undefined;
}

/** Whether only complaints and hints stand between this row and the mark of a finished request. */
function isAboveDone({ ahead }: RowContext): boolean {
  const [, ...below] = ahead(40).split("\n");
  return DONE.test(below.find((row) => DONE.test(row) || /^[›•>!]|^ *▸/.test(row)) ?? "");
}

/**
 * Recognizes a finished answer that fills the screen below its pinned message. After a tool,
 * "Worked for" stands above the answer, so it has left the screen with the answer's bullet. Only
 * the footer then tells it from an answer that is still streaming.
 */
function withLongAnswer(turns: ConversationTurn[], { footer }: InputArea): ConversationTurn[] {
  const [top, message, ...later] = turns;
  const isPinned = top?.is === "cut" && top.lines.length === 0 && message?.is === "queued";
  if (!isPinned || later.some(({ is }) => is !== "other")) return turns;

  const lines = message.lines.slice(1).filter(({ text }) => text !== "");
  const isAnswer = lines.every(({ text }) => text.startsWith("  ")) && lines.some(isOnlyInAnswer);
  const hasFinished = footer.join().includes("? for shortcuts");
  return isAnswer && hasFinished ? turns.with(1, { ...message, is: "model" }) : turns;
}

/**
 * Whether a row is plain prose, or has a coloured bullet. The output of `/status` or `/mcp` is
 * indented like an answer and may have pushed an error off the screen, but it has no such row.
 */
function isOnlyInAnswer({ text, glyphTone }: ScreenLine): boolean {
  if (text.startsWith("  • ")) return glyphTone === "other";
  return /^ {2}\p{L}/u.test(text) && glyphTone === "default";
}

/**
 * Keeps a finished request finished. Codex does not echo `/compact`, so its failure looks like that
 * of a request. But after the last request has ended, only a goal makes another without a message.
 */
function withoutLateErrors(turns: ConversationTurn[], below: InputArea): ConversationTurn[] {
  const last = turns.findLastIndex(isTalk);
  if (!endsRequest(turns, last) || mayHaveGoal(turns, below)) return turns;
  return turns.map((turn, at) => {
    const isLate = at > last && (turn.is === "error" || turn.is === "complaint");
    return isLate ? { ...turn, is: "harmless" } : turn;
  });
}

function isTalk({ is }: ConversationTurn): boolean {
  return is === "user" || is === "queued" || is === "model" || is === "interruption";
}

/**
 * Whether this turn is a complete answer, or the user's own interruption. No answer counts in raw
 * mode, where a later message has no glyph and would be missed.
 */
function endsRequest(turns: readonly ConversationTurn[], at: number): boolean {
  const turn = turns[at];
  if (turn?.is === "interruption") return firstRowOf(turn).startsWith("■");
  if (turn?.is !== "model") return false;

  const isBelowTools = FOLDED_TOOLS.test(firstRowOf(turns.slice(0, at).findLast(isTalk)));
  return isBelowTools || isDone(turns, at, ["report"]);
}

/** The footer drops its remark on a goal below 40 columns, and other remarks need room too. */
const COLUMNS_FOR_GOAL = 60;

/** Sample: `  GPT-6.3-Astra default · ~/shop`. Without it, an older Codex never shows its goal. */
const STATUS_LINE = /^ {2}[^\s←?]/;

function mayHaveGoal(turns: readonly ConversationTurn[], below: InputArea): boolean {
  const remark = /Goal [a-z]+|Pursuing goal/.exec(below.footer.join())?.[0];
  if (remark !== undefined) return remark !== "Goal achieved";

  const latestChange = turns.map(firstRowOf).findLast((row) => row.startsWith("• Goal "));
  return latestChange?.startsWith("• Goal active") === true || !wouldShowGoal(below);
}

/** Only the usual footer proves that there is no goal: a mode or a hint can take its place. */
function wouldShowGoal({ width, draft, footer }: InputArea): boolean {
  const text = footer.join();
  const hasUsualHints = draft !== "" || /for agents|for shortcuts/.test(text);
  const hasStatusLine = footer.some((row) => STATUS_LINE.test(row));
  return width >= COLUMNS_FOR_GOAL && hasStatusLine && hasUsualHints && !text.includes("Plan mode");
}

function firstRowOf(turn: ConversationTurn | undefined): string {
  return turn?.lines[0]?.text ?? "";
}

/**
 * Every message counts as queued: one that was typed to steer the work looks like any other, even
 * if an error came before it was sent. The selected option of a menu has the same glyph.
 */
function asMessage({ line, layout, ahead }: RowContext): RowType {
  if (!/^› \d+\. /.test(line.text)) return "queued";
  return layout.hasMenu || /^ {2}Press a number|esc to dismiss/m.test(ahead(9))
    ? "other"
    : "queued";
}

/** A change of the goal shows its status. Only an active goal makes requests. */
function asGoal(place: RowContext): RowType | undefined {
  if (place.line.text === "• Goal cleared") return "interruption";
  // `• Goal active Objective: ship the release`
  const status = /^goal([a-z]+?)objective:/.exec(wordsAt(place))?.[1];
  if (status === undefined) return undefined;
  if (status === "active") return "queued";
  return status === "paused" ? "interruption" : "other";
}

/**
 * A bullet need not be an answer: Codex prints the result of a slash command without echoing the
 * command, and reports a background command whenever it ends. Only the model asks questions, but a
 * command line may end in a question mark too.
 */
function mayBeReport(text: string): boolean {
  if (FINISHED_COMMAND.test(text)) return true;
  const [paragraph = ""] = text.split(END_OF_PARAGRAPH);
  return paragraph.startsWith("•") && !/\?$/m.test(paragraph);
}

/**
 * The footer keeps its remark until the goal is resumed, so the user may have left the goal since.
 * The model can stall a goal too, so a stalled one counts only if no message led to the error.
 */
function resumeCommand(turns: readonly ConversationTurn[], footer: string): string | undefined {
  // `Goal hit usage limits (/goal resume)`, `Goal stalled (/goal resume)`
  const remark = /Goal (hit usage|stalled)/.exec(footer)?.[1];
  const start = turns.findLastIndex((turn) => firstRowOf(turn).startsWith("• Goal active"));
  const sorts = turns.slice(start + 1).map(({ is }) => is);
  const stop = sorts.findIndex((is) => is === "error" || is === "complaint");

  const request = sorts.slice(sorts.lastIndexOf("done", stop) + 1, stop);
  const isLeft =
    sorts.includes("done", stop) || (remark === "stalled" && request.includes("queued"));
  return remark === undefined || isLeft ? undefined : "/goal resume";
}

const TRANSCRIPT: Transcript = {
  // The output of /status begins like the banner, `  >_ OpenAI Codex (v0.177.3)`, and a pinned
  // message may hide that command.
  isBanner: (row, y, rows) =>
    /^[│ ] >_ OpenAI Codex /.test(row) &&
    !rows.slice(Math.max(y - 3, 0), y).includes("/status") &&
    !(y <= 3 && rows[0]?.startsWith("› ")),
  beginnings: [
    // `! echo hi`
    ["shell", /^(?:!\s|›\s+!)/],
    [({ line }) => (line.glyphTone === "grey" ? "model" : "shell"), /^• You ran /],
    ["other", /^›\s+$/],
    [asMessage, /^›\s/],
    ["user", /^>> Code review started/],
    [asGoal, /^• Goal /],
    ["model", FOLDED_TOOLS],
    [asError, /^■/],
    [asUnfamiliar, UNFAMILIAR_GLYPH],
    [
      "report",
      /^• (?:Model changed|Permissions? (?:updated|selection)|(?:Thread|Session) renamed) /,
    ],
    [
      "report",
      /^• (?:Copied|Service tier set|Stopping all background|Current working directory:) /,
    ],
    ["report", /^• (?:Context compacted|Thread forked from|Fork created|Review was interrupted)\b/],
    [
      "report",
      /^• (?:Automatically switched|Vim mode|Raw output mode|Hook failed|Blocked by hook|No goal to)\b/,
    ],
    // `• Unrecognized command '/nonsense'. …`
    ["report", /^• (?:Usage: |Unrecognized command ')\//],
    ["other", SLASH_COMMAND],
    // In raw mode an answer has no bullet, and only its end is marked: `Worked for 1s • 01:47`
    ["model", /^(?:•| {4}▸|Worked for) /],
    ["done", DONE],
    // Warnings, rules, task lists and folded output: `    … +11 lines (^t to view transcript)`
    ["other", /^[⚠─╭╰]|^ +⚠ .*(?:%|limit)|^ {2,5}(?:[✔□] |… \+\d)/],
  ],
  revised: (turns, below) => withoutLateErrors(withLongAnswer(turns, below), below),
  // An unfamiliar glyph, or no credit: `■ Quota exceeded. Check your plan and billing details.`
  lastingError: /^[^■]|[Cc]heckyourplanandbilling/,
  hint: /^ {2}└\s+Tip: /,
  mayBeReport,
  pinsMessage: true,
  // `◦ Working (3s • esc to interrupt)`
  spinner: /^[^\s›] .*\(.*esc to interr|^[•◦] .* \(\d[\dhms ]+•/,
  busyFooter: /esc to interr/,
  busyTitle: BRAILLE_SPINNER,
  // These lists stand below the spinner and begin like an answer, so they end the conversation.
  busyRow: /^• (?:Queued follow-up inputs|Messages to be submitted)/,
  scrolling: {
    // `↓ Back to bottom · esc`, or in a narrow pane `New activity · ↓ Bottom`
    marker: /↓ (?:.{0,20}to )?bottom|new messages? .{0,20}↓|^ *New · ↓/i,
    news: /\bnew .{0,30}↓/i,
  },
  // `› 1. Yes, proceed (y)`
  question: /^[ ›]*\d\. (?:Yes\b|Allow\b|Trust )|to submit (?:answer|all)/,
  // `  ? 1 question`, in the list of queued inputs. Codex keeps working while the question waits.
  hiddenQuestion: /^ {2}\? \d+ questions?\b/,
  resumeCommand,
};

export const CODEX: Agent = {
  name: "Codex",
  program: "codex",
  files: /(?:^|\/)codex-(?:x86_64|aarch64)-[\w-]+$|\/@openai\/codex\/bin\/codex\.js$/,
  profile: PROFILE,
  transcript: TRANSCRIPT,
  // A workspace member can ask the owner for a higher limit: `Request increase?`, `1. Yes (y)`
  limitMenu: /(?:Notifyowner|Requestincrease)\?›?1\.Yes\(y\)›?2\.No.{0,60}$/,
};
