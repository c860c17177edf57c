/** All that outbox knows of Claude Code. */
import type { Agent } from "../agent.ts";
import { hasRule, isRule, type Profile } from "../input_box.ts";
import { squash } from "../screen.ts";
import { type Place, rowsOf, type Sort, type Transcript, wordsAt } from "../turns.ts";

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

const BANNER = /^(?:[ ▀-▟]{8,12}|╭─+ )Claude Code v\d|^Claude Code v[\d.]+$/;
/** These commands ask the model, but a refusal interrupts no work. */
const ASIDE = /^(?: ?[❯>]|you:)\s+\/(?:recap|btw|compact)(?: |$)/;
const LIMIT_BELOW = /^ {2}⚠ Usage limit reached|\d\. (?:Stop and wait for|Wait here, then)/;
const TOOL_CALL = /^[●⏺] [\w:.-]+(?: [\w-]+){0,3} ?\(/;
const SELECTED_OPTION = /^ ?[❯>] \d+\. /;
const EMPTY_PROMPT = /^(?: ?[❯>]|you:)\s+$/;
const GLYPH_AND_OPTION_NUMBER = /^[ ⚠❯]*(?:\d\. )?/;

// These match `wordsAt`.
const API_ERROR =
  /^(?:error:)?(?:(?:pleaserun\/login·)?apierror[:(]|there.sanissuewiththeselectedmodel\(|requesttoolarge\()/;
/** They mark a row as an error where no colour does. */
const OWN_WORDS = [
  API_ERROR,
  /^you(?:.ve|have)(?:hit|reached|exceeded|exhausted)your.{0,40}(?:limit|quota|capacity)/,
  /^you.reoutof.{0,20}(?:usage|credits)|^quotaexceeded|^promptistoolong/,
  /^(?:claude[a-z]{0,3}|opus|sonnet)?(?:usage|session|weekly|daily|context|\d+-hour)?limitreached/,
  /^[^%·]{0,40}(?:limit|cap)[a-z]{0,10}[·∙]resets/,
  /^creditbalance(?:is)?toolow|^\w{0,30}·(?:pleaserun\/login|fixexternal)|^requesttimedout/,
];
/** A hook has failed, or a shell command within a slash command. */
const HOOK =
  /^(?!apierror)[\w:-]{0,60}(?:hook(?:fail|error|block|stop|feedback|return|timed|cancel)|byhook)|^failedwithnon-blocking|^shellcommandfailed/;
const STATUS =
  /^(?:usagelimitre\w+·(?:setto)?continu|automaticcontinue|goalpaused·|(?:argsfrom)?unknown(?:slash)?(?:command|skill):)/;

/** A row at the margin is an answer, unless it has the colour of an error or of a status line. */
function atMargin(place: Place): Sort {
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

/** A result hangs below a message, a command or a tool, and may be the output of the last two. */
function asResult(place: Place): Sort | undefined {
  const { line, within } = place;
  const words = wordsAt(place);
  const above = rowsOf(within);
  if (HOOK.test(words) || isAside(place)) return undefined;
  // A model that quotes an error sets it apart, and has plain spaces behind the glyph.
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
function withoutGlyph(place: Place): Sort | undefined {
  const { layout, within } = place;
  if (!layout.isPlain || within.is === "shell" || within.is === "error" || isAside(place))
    return undefined;
  const words = wordsAt(place);
  return OWN_WORDS.some((it) => it.test(words)) ? "error" : undefined;
}

function isAside({ within }: Place): boolean {
  return ASIDE.test(within.lines[0]?.text ?? "");
}

/** A message is grey until it is sent, and a limit menu holds it back. */
function asMessage({ line, layout, ahead }: Place): Sort {
  if (layout.hasMenu && SELECTED_OPTION.test(line.text)) return "other";
  const isQueued = line.tone === "grey" || layout.hasLimitMenu || /⎿\s+Queued/.test(ahead(2));
  return isQueued ? "queued" : "user";
}

const TABS = /^ +(?:Settings:? +)?Status +Config +Usage\b/;
/** In the tab Config, Escape may do more than close the panel. */
const INFORMS = /% used|Total duration|Session ID:|Active days:/;

/** A dialog begins with a rule too, so no other rule may follow that of the panel. */
function usagePanel(rows: readonly string[]): string[] | null {
  const top = rows.findLastIndex((row) => /^─{3}|▔/.test(row));
  const text = rows.slice(top + 2).join("\n");
  if (top === -1 || !TABS.test(rows[top + 1] ?? "") || !INFORMS.test(text)) return null;
  const bar = text.split("\n\n").find((paragraph) => /\b100% used/.test(paragraph));
  return bar?.split("\n") ?? [];
}

/** An update or a crash cancels the automatic continue too, which says nothing about the user. */
function isDeclined(rows: readonly string[]): boolean {
  const news = squash(rows.join("")).match(
    /Automaticcontinuecancelled(?!·ClaudeCode)|[Cc]ontinu(?:e|ing)automatically/g,
  );
  return news?.at(-1)?.startsWith("Automatic") === true;
}

const TRANSCRIPT: Transcript = {
  isBanner: (row) => BANNER.test(row),
  beginnings: [
    ["shell", /^(?:!\s|(?: ?[❯>]|you:)\s+!)/],
    ["command", /^(?: ?[❯>]|you:)\s+\/[^\s/]*(?: |$)/],
    ["other", EMPTY_PROMPT],
    [asMessage, /^(?: ?[❯>]|you:)\s/],
    [
      "interruption",
      /^(?: {2}⎿|∷)\s+(?:Interrupted|User (?:rejected|declined)|No \(tell Claude|API Error: Request was aborted)|^(?:[●⏺] )?Interrupted (?:·|by user)|^[●⏺]\u00a0User declined/,
    ],
    ["other", /^[●⏺] (?:How is Claude doing|Background command "|Ran \d+ \S+ hook)/],
    [({ line }) => (line.glyphTone === "warm" ? "other" : undefined), /^[●⏺] Agent "/],
    ["other", /^ {2}(?:⎿ | {2})?\s?[◼◻✔☐☒□■] |^ {2}\d+ tasks? \(|^ {2,5}… \+\d/],
    [atMargin, /^[●⏺∷] /],
    [asResult, /^ {2}⎿/],
    ["model", /^(?:claude|tool|tool error): /],
    ["model", /^ {2}(?:Ran|Read|Searched for|Listed|Edited|Wrote|Called|Did not run) \d/],
    [withoutGlyph, /^\w/],
    ["done", /^✻ \S+ for [\d<]/],
    ["other", /^[✻※⚠─▔╭╰]/],
  ],
  hint: /^ {2}⎿\s+Tip: /,
  pinsMessage: true,
  spinner: /^[·✢✳✶✻✽*] (?:\S+…|.*… \(\d|.* · [Rr]etrying in \d)|^[^\s●⏺❯>] .*esc to interr/,
  busyFooter: /esc to interr/,
  draftHidesFooter: true,
  scrolled: /(?:to bottom|new messages?) .{0,20}↓/i,
  suggestsFor: /[/@]|(?:^|\s):\w/,
  question:
    /^[ │❯]*(?:\d\. (?:Yes\b|Allow |(?:\[.\] )?Type something|Chat about this|Submit answers)|Yes, I trust)/,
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
