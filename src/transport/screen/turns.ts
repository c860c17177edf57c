/**
 * Splits the conversation of Claude Code, Codex or Gemini CLI into turns, by the glyph and the
 * indentation with which each begins. Quoted output is indented further, so it begins no turn.
 */
import { squash } from "./screen.ts";

export interface Turn {
  /**
   * `notice`: the agent reports its own limit. `shell`: a command that the user has run with `!`.
   * `cut`: its beginning has left the screen. `other`: a slash command, a task list, a hint.
   */
  is: "user" | "model" | "notice" | "shell" | "cut" | "other";
  readonly rows: string[];
}

export interface Layout {
  /** Whether the screen has no profile, as for a screen reader. A notice has no glyph there. */
  readonly isPlain: boolean;
  readonly hasMenu: boolean;
  readonly hasLimitMenu: boolean;
}

/** What is above this belongs to the shell or to an earlier process. */
const BANNER = /^(?:[ ▐▛█▜▌▝▄]{8,12}|╭─+ )(?:Claude Code|Gemini CLI) v\d|^[│ ] >_ OpenAI Codex /;
const DONE = /^(?:✻ \S+| {2}Worked|─ Worked) for [\d<]/;
/** These commands ask the model, but a refusal interrupts no work. */
const ASIDE = /^(?: ?[❯›>]|you:)\s+\/(?:recap|btw|compact)(?: |$)/;
const OPTION = /^ ?[❯›>] \d+\. /;
const TOOL_CALL = /^[●⏺] [\w:.-]+(?: [\w-]+){0,3} ?\(/;

/** The first one that matches a row applies. */
const BEGINNINGS: readonly (readonly [Turn["is"], RegExp])[] = [
  ["shell", /^(?:!\s| \$ |• You ran |│ \S {2}Shell Command |(?: ?[❯›>]|you:|User:)\s+!)/],
  [
    "other",
    /^(?: ?[❯›>]|you:|User:)\s+(?:\/|$)|^[●⏺] (?:How is Claude doing|Background command ")/,
  ],
  ["other", /^• (?:Model changed|Permissions? (?:updated|selection)|(?:Thread|Session) renamed) /],
  ["other", /^• (?:Copied|Service tier set|Stopping all background|Current working directory:) /],
  ["other", /^• (?:Context compacted|Thread forked from|Fork created|Review was interrupted)\b/],
  ["user", /^>> Code review started/],
  ["other", /^• (?:Usage: |Unrecognized command ')\//],
  ["other", /^ {2}(?:⎿ | {2})?\s?[◼◻✔☐☒□■] |^ {2}\d+ tasks? \(|^ {2,5}… \+\d/],
  ["user", /^(?: ?[❯›>]|you:|User:)\s|^ {2}⎿\s+Interrupted|^■ Conversation interrupted/],
  ["model", /^(?:[●⏺•✦]|claude:|Model:|tool(?: error)?:| {4}▸|│ [✓✗x?⊶⊷]) /],
  ["model", /^ {2}(?:Ran|Read|Searched for|Listed|Edited|Wrote|Called|Did not run) \d/],
  ["other", /^(?:[✻∷※ℹ⚠■✕─▔▄▀╭╰]| {2}Worked for | Shift\+Tab)/],
];

// These match squashed text in small letters.
const LIMIT_ERROR = /usagelimit|rate_?limit|quota|\b429|exhausted|outofcredits/;
const OWN_WORDS = [
  /^you(?:.ve|have)(?:hit|reached|exceeded|exhausted)your.{0,40}(?:limit|quota|capacity)/,
  /^you.reoutof.{0,20}(?:usage|credits)|^quotaexceeded/,
  /^(?:claude[a-z]{0,3}|opus|sonnet)?(?:usage|session|weekly|daily|\d+-hour)?limitreached/,
  /^[^%·]{0,40}(?:limit|cap)[a-z]{0,10}[·∙]resets/,
];

export function turnsIn(all: readonly string[], layout: Layout): Turn[] {
  const banner = all.findLastIndex((row) => BANNER.test(row));
  const rows = all.slice(banner + 1);
  const turns: Turn[] = [];
  let turn: Turn = { is: banner === -1 ? "cut" : "other", rows: [] };
  for (const [y, row] of rows.entries()) {
    if (DONE.test(row) && turns.length <= 1 && isCutAnswer(turn, y)) turn.is = "model";
    const is = isNotice(rows, y, turn, layout) ? "notice" : beginningOf(row, layout);
    if (is !== undefined) {
      turns.push(turn);
      turn = { is, rows: [] };
    }
    turn.rows.push(row);
  }
  return [...turns, turn];
}

/**
 * Codex does not echo a slash command, and reports its result with the bullet of an answer. So a
 * line that no user has asked for, that asks nothing and that ends no turn may be either.
 */
export function mayBeReport({ is, rows }: Turn): boolean {
  if (is === "model") return /^• [^?\n]*$/.test(rows.join("\n").trimEnd());
  return is !== "user" && !DONE.test(rows[0] ?? "");
}

function beginningOf(row: string, { hasMenu }: Layout): Turn["is"] | undefined {
  if (row === "") return undefined;
  return hasMenu && OPTION.test(row) ? "other" : BEGINNINGS.find(([, it]) => it.test(row))?.[0];
}

/** Codex keeps the user's message in the first row while a long answer scrolls below it. */
function isCutAnswer({ is, rows }: Turn, y: number): boolean {
  const isAtTop = is === "cut" || (is === "user" && rows.length === y);
  return isAtTop && rows.some((row) => /^ {2}[^\s⎿└]/.test(row));
}

function isNotice(rows: readonly string[], y: number, within: Turn, layout: Layout): boolean {
  const glyph = /^(?: {2}⎿|[■✕●⏺│]|(?=\w))/.exec(rows[y] ?? "")?.[0].trim();
  if (glyph === undefined || (glyph === "│" && !layout.hasLimitMenu)) return false;
  // A narrow pane wraps the words.
  const text = squash(rows.slice(y, y + 3).join(" "));
  const words = text.replace(/^[⎿■✕●⏺]/, "").toLowerCase();
  const isError = /[■✕]/.test(glyph) || words.startsWith("apierror");
  const isLimit = isError ? LIMIT_ERROR.test(words) : OWN_WORDS.some((it) => it.test(words));
  if (!isLimit || squash(rows[y] ?? "") === "" || ASIDE.test(within.rows[0] ?? "")) return false;
  if (glyph === "") return layout.isPlain && within.is !== "shell" && within.is !== "notice";
  if (glyph !== "⎿") return isError || glyph === "│";
  // A model that quotes a notice sets it apart, and has plain spaces behind the glyph.
  if (within.is === "model" && rows[y - 1] === "" && !rows[y]?.includes("\u00a0")) return false;
  // The first result below a command is its output.
  const isCommand = within.is === "shell" || TOOL_CALL.test(within.rows[0] ?? "");
  return !isCommand || within.rows.some((row) => /^ {2}⎿/.test(row));
}
