/** All that outbox knows of Claude Code. */
import type { Agent } from "../agent.ts";
import { hasRule, isRule, type Profile } from "../input_box.ts";
import { squash } from "../screen.ts";
import { type RowContext, rowsOf, type RowType, type Transcript, wordsAt } from "../turns.ts";

const TRANSCRIPT_OR_SESSIONS_FOOTER =
  /Showing detailed transcript|^ {2}enter to (?:return|create|open) · /m;
const OWN_GLYPH_OR_BANNER = /^[❯!]\u00a0|⎿|^✻ |Claude Code v\d/m;

const PROFILE: Profile = {
  draws: (screen, text) =>
    !screen.cursor.isVisible &&
    (TRANSCRIPT_OR_SESSIONS_FOOTER.test(text) ||
      (hasRule(screen, /^[─▔]/) && OWN_GLYPH_OR_BANNER.test(text))),
  findBox(screen) {
    const { rows, cursor } = screen;
    const above = rows.findLastIndex((row, y) => y <= cursor.y && row.startsWith("─"));
    const below = rows.findIndex((row, y) => y >= cursor.y && row.startsWith("─"));
    if (!isRule(screen, above) || !isRule(screen, below)) return null;

    // In the list of sessions, a plain space follows the prompt. A scrolled box shows no prompt.
    const first = rows[above + 1] ?? "";
    if (!/^[❯>!]\u00a0/.test(first) && !/↑ \d+ more/.test(rows[above] ?? "")) return null;
    return { top: above + 1, bottom: below, left: 2, isShell: first.startsWith("!") };
  },
};

/** Sample: ` ▐▛███▛█   Claude Code v2.1.358` */
const BANNER = /^(?:[ ▀-▟]{8,12}|╭─+ )Claude Code v\d|^Claude Code v[\d.]+$/;
/** Commands such as `❯ /compact` call the model, but their failure interrupts no work. */
const ASIDE = /^(?: ?[❯>]|you:)\s+\/(?:recap|btw|compact)(?: |$)/;
/**
 * In the footer: `  ⚠ Usage limit reached · limit resets 10:13am`
 * In the menu: `  ❯ 1. Stop and wait for limit to reset`
 */
const LIMIT_BELOW = /^ {2}⚠ Usage limit reached|\d\. (?:Stop and wait for|Wait here, then)/;
/** Sample: `● Agent(sub)` */
const TOOL_CALL = /^[●⏺] [\w:.-]+(?: [\w-]+){0,3} ?\(/;
const SELECTED_OPTION = /^ ?[❯>] \d+\. /;
const EMPTY_PROMPT = /^(?: ?[❯>]|you:)\s+$/;
const GLYPH_AND_OPTION_NUMBER = /^[ ⚠❯]*(?:\d\. )?/;

// These match the result of `wordsAt`: lower case, without spaces or the leading glyph.
/** Sample: `∷ API Error: 400 The request is not valid.` */
const API_ERROR =
  /^(?:error:)?(?:(?:pleaserun\/login·)?apierror[:(]|there.sanissuewiththeselectedmodel\(|requesttoolarge\()/;
/** The wordings of Claude Code's own errors, which identify an error when no colour does. */
const OWN_WORDS = [
  API_ERROR,
  // `  ⎿  You've hit your 5-hour limit · resets 10:13am (UTC)`
  /^you(?:.ve|have)(?:hit|reached|exceeded|exhausted)your.{0,40}(?:limit|quota|capacity)/,
  // `  ⎿  Prompt is too long · automatic compaction failed: …`
  /^you.reoutof.{0,20}(?:usage|credits)|^quotaexceeded|^promptistoolong/,
  // `  ⎿  Context limit reached · /compact or /clear to continue`
  /^(?:claude[a-z]{0,3}|opus|sonnet)?(?:usage|session|weekly|daily|context|\d+-hour)?limitreached/,
  // Any other limit or cap that is followed by its reset time.
  /^[^%·]{0,40}(?:limit|cap)[a-z]{0,10}[·∙]resets/,
  // `  ⎿  OAuth token revoked · Please run /login`
  /^creditbalance(?:is)?toolow|^\w{0,30}·(?:pleaserun\/login|fixexternal)|^requesttimedout/,
];
/** A hook has failed, or a shell command within a slash command: `  ⎿  Stop hook failed` */
const HOOK =
  /^(?!apierror)[\w:-]{0,60}(?:hook(?:fail|error|block|stop|feedback|return|timed|cancel)|byhook)|^failedwithnon-blocking|^shellcommandfailed/;
/** Sample: `∷ Usage limit reached · set to continue automatically at 10:13am` */
const STATUS =
  /^(?:usagelimitre\w+·(?:setto)?continu|automaticcontinue|goalpaused·|(?:argsfrom)?unknown(?:slash)?(?:command|skill):)/;

/** A row at the margin is an answer, unless it has the colour of an error or of a status line. */
function atMargin(place: RowContext): RowType {
  const { text, tone, glyphTone } = place.line;
  const words = wordsAt(place);

  // An answer can begin with coloured code, but its bullet stays plain.
  const isBullet = !text.startsWith("∷");
  const own = !isBullet || glyphTone === tone ? tone : "other";
  if (STATUS.test(words) || own === "grey") return "other";

  const isWorded =
    (own === "warm" || glyphTone === "default" || !isBullet) && API_ERROR.test(words);
  if (!isWorded && own !== "warm") return isBullet ? "model" : "other";
  if (HOOK.test(words) || isAside(place)) return "other";
  return isWorded || !isBullet ? "error" : "complaint";
}

/**
 * A row with `⎿` hangs below a message, a command or a tool call. Below the last two, it may be
 * their output rather than an error of the agent.
 */
function asResult(place: RowContext): RowType | undefined {
  const { line, within } = place;
  const words = wordsAt(place);
  const above = rowsOf(within);
  if (HOOK.test(words) || isAside(place)) return undefined;
  // An error that the model only quotes follows an empty row, and has no no-break space.
  if (within.is === "model" && above.at(-1) === "" && !line.text.includes("\u00a0"))
    return undefined;

  const isWarm = line.tone === "warm";
  const isWorded = OWN_WORDS.some((it) => it.test(words));
  const isFirst = !above.some((row) => row.startsWith("  ⎿"));
  // What a command writes to stderr is red too.
  if (within.is === "shell") return isWorded && !isFirst ? "error" : undefined;
  if (within.is === "model" && words.startsWith("error")) return undefined;
  if (isFirst && TOOL_CALL.test(above[0] ?? "")) return isWorded && isWarm ? "error" : undefined;

  if (isWorded) return "error";
  if (!isWarm) return undefined;
  return within.is === "command" || within.is === "cut" ? "complaint" : "error";
}

/** The layout for screen readers has neither glyphs nor colours. */
function withoutGlyph(place: RowContext): RowType | undefined {
  const { layout, within } = place;
  if (!layout.isPlain || within.is === "shell" || within.is === "error" || isAside(place))
    return undefined;
  const words = wordsAt(place);
  return OWN_WORDS.some((it) => it.test(words)) ? "error" : undefined;
}

function isAside({ within }: RowContext): boolean {
  return ASIDE.test(within.lines[0]?.text ?? "");
}

/** A message is grey until it is sent, and a limit menu holds it back. */
function asMessage({ line, layout, ahead }: RowContext): RowType {
  if (layout.hasMenu && SELECTED_OPTION.test(line.text)) return "other";
  const isQueued = line.tone === "grey" || layout.hasLimitMenu || /⎿\s+Queued/.test(ahead(2));
  return isQueued ? "queued" : "user";
}

/** Sample: `  Settings  Status   Config   Usage   Stats` */
const TABS = /^ +(?:Settings:? +)?Status +Config +Usage\b/;
/** Text of the tabs that only inform. In the Config tab, Escape may do more than close it. */
const INFORMS = /% used|Total duration|Session ID:|Active days:/;

/** The panel must begin at the last rule on the screen, because a later rule may be a dialog. */
function usagePanel(rows: readonly string[]): string[] | null {
  const top = rows.findLastIndex((row) => /^─{3}|▔/.test(row));
  const text = rows.slice(top + 2).join("\n");
  if (top === -1 || !TABS.test(rows[top + 1] ?? "") || !INFORMS.test(text)) return null;
  const bar = text.split("\n\n").find((paragraph) => /\b100% used/.test(paragraph));
  return bar?.split("\n") ?? [];
}

/**
 * The latest of these rows decides:
 * `    Continuing automatically at 10:13am · esc to cancel`
 * `∷ Automatic continue cancelled · /rate-limit-options to wait again`
 * A cancellation by an update or a crash is ignored, because it is not the user's choice.
 */
function isDeclined(rows: readonly string[]): boolean {
  const news = squash(rows.join("")).match(
    /Automaticcontinuecancelled(?!·ClaudeCode)|[Cc]ontinu(?:e|ing)automatically/g,
  );
  return news?.at(-1)?.startsWith("Automatic") === true;
}

const TRANSCRIPT: Transcript = {
  isBanner: (row) => BANNER.test(row),
  beginnings: [
    // `! echo hi`
    ["shell", /^(?:!\s|(?: ?[❯>]|you:)\s+!)/],
    // `❯ /init`
    ["command", /^(?: ?[❯>]|you:)\s+\/[^\s/]*(?: |$)/],
    ["other", EMPTY_PROMPT],
    // `❯ do work`, or for a screen reader `you: go on`
    [asMessage, /^(?: ?[❯>]|you:)\s/],
    // `  ⎿  Interrupted · What should Claude do instead?`
    [
      "interruption",
      /^(?: {2}⎿|∷)\s+(?:Interrupted|User (?:rejected|declined)|Rejected Claude|No \(tell Claude|API Error: Request was aborted)|^(?:[●⏺] )?Interrupted (?:·|by user)|^[●⏺]\u00a0User declined/,
    ],
    // `● Ran 1 stop hook`
    ["other", /^[●⏺] (?:How is Claude doing|Background command "|Ran \d+ \S+ hook)/],
    [({ line }) => (line.glyphTone === "warm" ? "other" : undefined), /^[●⏺] Agent "/],
    // A task list: `  ◻ Task number 0`, `  … +10 tasks (open)`
    ["other", /^ {2}(?:⎿ | {2})?\s?[◼◻✔☐☒□■] |^ {2}\d+ tasks? \(|^ {2,5}… \+\d/],
    [atMargin, /^[●⏺∷] /],
    [asResult, /^ {2}⎿/],
    // For a screen reader: `claude: All done.`
    ["model", /^(?:claude|tool|tool error): /],
    // `  Ran 1 shell command`
    ["model", /^ {2}(?:Ran|Read|Searched for|Listed|Edited|Wrote|Called|Did not run) \d/],
    [withoutGlyph, /^\w/],
    // `✻ Worked for 0s · done 8:13 AM`
    ["done", /^✻ \S+ for [\d<]/],
    ["other", /^[✻※⚠─▔╭╰]/],
  ],
  hint: /^ {2}⎿\s+Tip: /,
  pinsMessage: true,
  // `✽ Crystallizing…`
  spinner: /^[·✢✳✶✻✽*] (?:\S+…|.*… \(\d|.* · [Rr]etrying in \d)|^[^\s●⏺❯>] .*esc to interr/,
  busyFooter: /esc to interr/,
  draftHidesFooter: true,
  // `✻ Waiting for 1 background agent to finish`, `  working · Showing detailed transcript`, or for
  // a screen reader `manual mode on  ·  esc to interrupt`
  busyRow: /^✻ Waiting for \d|^ {2}working · Showing|^\w[\w ()+]* · {2}esc to interr/,
  // `  ◯ general-purpose  Check    2s · ↑ 9 tokens`
  progressInFooter: /^ {2}◯ /,
  scrolling: {
    // `Jump to bottom (ctrl+end) ↓`, `2 new messages ↓`, `Waiting for your answer ↓`
    marker: /(?:to bottom|new messages?|your answer) .{0,20}↓|\(ctrl\+end\) ↓/i,
    news: /new messages? .{0,20}↓/i,
    question: /your answer .{0,20}↓/,
  },
  // A slash command, a file or an emoji, as in `continue with @PLAN.md`
  suggestsFor: /[/@]|(?:^|\s):\w/,
  // ` ❯ 1. Yes`, `   Yes`, `   Yes, I trust this folder`, `  enter to stay in auto mode · …`
  question:
    /^[ │❯]*(?:\d\. (?:Yes\b|Allow |(?:\[.\] )?Type something|Chat about this|Submit answers)|Yes(?:,| *$)|enter to stay in )/,
  // `  dialog waiting · Showing detailed transcript`
  hiddenQuestion: /^ {2}dialog waiting · Showing/,
  limitBelow(rows) {
    const start = rows.findIndex((row) => LIMIT_BELOW.test(row));
    // The time may have wrapped, or be in another option.
    const own = rows.filter(
      (row, y) => LIMIT_BELOW.test(row) || (y === start + 1 && /^ +(?:limit|resets|\d)/.test(row)),
    );
    return start === -1
      ? []
      : own.map((row) =>
          row.replace(GLYPH_AND_OPTION_NUMBER, "").replace("automatically at", "resets"),
        );
  },
  panel: usagePanel,
  isDeclined,
};

export const CLAUDE: Agent = {
  name: "Claude Code",
  program: "claude",
  files: /\/claude\/versions\/\d[\w.-]*$|\/@anthropic-ai\/claude-code\/cli[\w-]*\.c?js$/,
  profile: PROFILE,
  transcript: TRANSCRIPT,
};
