/** All that outbox knows of Codex. */
import type { Agent } from "../agent.ts";
import { boxBehindPrompt, isBlank, type Profile } from "../input_box.ts";
import { type Place, type Sort, type Transcript, type Turn, wordsAt } from "../turns.ts";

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

/** How the errors of a request begin, by `wordsAt`. A goal makes requests without a message. */
const OF_REQUEST = [
  /^(?:you(?:.ve|have)?(?:hit|reached)your|(?:you.re|yourworkspaceis)outof|quotaexceeded)/,
  /^(?:(?:usage|rate)limit(?:reached|exceeded)|exceededretry|selectedmodelisat|we.recurrently)/,
  /^(?:unexpectedstatus|streamdisconnected|connectionfailed|requesttimedout|\{")/,
  /^(?:codexranout|youraccesstoken|errorrunningremote)/,
];

/** A square marks an error in any colour, also that of a slash command. */
function asError(place: Place): Sort {
  const words = wordsAt(place);
  return OF_REQUEST.some((it) => it.test(words)) ? "error" : "complaint";
}

/** A message that was to steer the work looks like any other, even if an error came first. */
function asMessage({ line, layout, ahead }: Place): Sort {
  if (!/^› \d+\. /.test(line.text)) return "queued";
  return layout.hasMenu || /^ {2}Press a number|esc to dismiss/m.test(ahead(9))
    ? "other"
    : "queued";
}

/** A change of the goal shows its status. Only an active goal makes requests. */
function asGoal(place: Place): Sort | undefined {
  if (place.line.text === "• Goal cleared") return "interruption";
  const status = /^goal([a-z]+?)objective:/.exec(wordsAt(place))?.[1];
  if (status === undefined) return undefined;
  if (status === "active") return "queued";
  return status === "paused" ? "interruption" : "other";
}

/**
 * Codex does not echo a slash command, and reports a background command whenever that ends. Only
 * the model asks questions, but a command line may end like one.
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
function resumeCommand(turns: readonly Turn[], footer: string): string | undefined {
  const remark = /Goal (hit usage|stalled)/.exec(footer)?.[1];
  const start = turns.findLastIndex(({ lines }) => lines[0]?.text.startsWith("• Goal active"));
  const sorts = turns.slice(start + 1).map(({ is }) => is);
  const stop = sorts.findIndex((is) => is === "error" || is === "complaint");
  const request = sorts.slice(sorts.lastIndexOf("done", stop) + 1, stop);
  const isLeft =
    sorts.includes("done", stop) || (remark === "stalled" && request.includes("queued"));
  return remark === undefined || isLeft ? undefined : "/goal resume";
}

const TRANSCRIPT: Transcript = {
  // The result of /status begins like the banner, and a pinned message may hide that command.
  isBanner: (row, y, rows) =>
    /^[│ ] >_ OpenAI Codex /.test(row) &&
    !rows.slice(Math.max(y - 3, 0), y).includes("/status") &&
    !(y <= 3 && rows[0]?.startsWith("› ")),
  beginnings: [
    ["shell", /^(?:!\s|›\s+!)/],
    [({ line }) => (line.glyphTone === "grey" ? "model" : "shell"), /^• You ran /],
    ["other", /^›\s+$/],
    [asMessage, /^›\s/],
    ["user", /^>> Code review started/],
    [asGoal, /^• Goal /],
    // The tools of a request are folded into this row, above its answer or error.
    ["model", /^▸ Worked for /],
    ["interruption", /^■ Conversation interrupted/],
    [asError, /^■/],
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
    ["report", /^• (?:Usage: |Unrecognized command ')\//],
    ["other", /^\/[a-z-]+$/],
    // In raw mode an answer has no bullet, and only its end shows.
    ["model", /^(?:•| {4}▸|Worked for) /],
    ["done", /^[ ─] Worked for [\d<]/],
    ["other", /^[⚠─╭╰]|^ +⚠ .*(?:%|limit)|^ {2,5}(?:[✔□] |… \+\d)/],
  ],
  hint: /^ {2}└\s+Tip: /,
  mayBeReport,
  pinsMessage: true,
  spinner: /^[^\s›] .*\(.*esc to interr|^[•◦] .* \(\d[\dhms ]+•/,
  busyFooter: /esc to interr/,
  busyTitle: BRAILLE_SPINNER,
  scrolled: /↓ .{0,20}to bottom|new messages? .{0,20}↓/i,
  question: /^[ ›]*\d\. (?:Yes\b|Allow\b|Trust )|to submit (?:answer|all)/,
  resumeCommand,
};

export const CODEX: Agent = {
  name: "Codex",
  program: "codex",
  files: /(?:^|\/)codex-(?:x86_64|aarch64)-[\w-]+$|\/@openai\/codex\/bin\/codex\.js$/,
  profile: PROFILE,
  transcript: TRANSCRIPT,
  // A member of a workspace can ask its owner for more.
  limitMenu: /(?:Notifyowner|Requestincrease)\?›?1\.Yes\(y\)›?2\.No.{0,60}$/,
};
