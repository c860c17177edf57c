/** All that outbox knows of Gemini CLI. */
import type { Agent } from "../agent.ts";
import { boxBehindPrompt, hasRule, type Profile } from "../input_box.ts";
import { squash } from "../screen.ts";
import {
  type ConversationTurn,
  type RowContext,
  rowsOf,
  type RowType,
  type Transcript,
  wordsAt,
} from "../turns.ts";

/** Samples: ` >   Type your message or @path/to/file`, ` Shift+Tab to accept edits` */
const OWN_PROMPT_OR_HINT =
  /▄\n [>*!] |^ workspace \(\/directory\)|^ [>*] {3}Type your|^│ \/stats model|Shift\+Tab to (?:accept|plan|manual)/m;

const PROFILE: Profile = {
  draws: (screen, text) => hasRule(screen, /^[▄▀─╭]/) && OWN_PROMPT_OR_HINT.test(text),
  findBox: (screen) =>
    PROFILE.draws(screen, screen.rows.join("\n"))
      ? boxBehindPrompt(screen, /^ [>*!](?: |$)/, 3)
      : null,
  placeholder: /^ {2}(?:Type your|Press ')/,
};

/** A limit in a dialog, after `wordsAt`. Sample: `│ Usage limit reached for all Pro models.` */
const OWN_WORDS = /^(?:usagelimitreached|quotaexceeded|youhave(?:reached|exceeded|exhausted)your)/;
/** The options of one dialog, such as `│ ● 1. Keep trying` and then `│   2. Stop`. */
const FALLBACK_MENU = /^[^╰]*\d\. (?:Keep trying|Switch to )[^╰]*\d\. Stop *│/;
const TOP_OF_DIALOG = /^╭[─╮│ ]*$/;
const EMPTY_PROMPT = /^(?: ?>|User:)\s+$/;

/** After a failed request, a dialog without colours gives the reason, and offers ways to go on. */
function inDialog(place: RowContext): RowType | undefined {
  const { line, within, layout, ahead } = place;
  const isShown = line.text.startsWith("│") ? layout.hasLimitMenu : layout.isPlain;
  if (!isShown && !layout.hasMenu) return undefined;
  if (squash(line.text) === "" || within.is === "error" || within.is === "shell") return undefined;
  if (isShown && OWN_WORDS.test(wordsAt(place))) return "error";

  const above = rowsOf(within).join("");
  // A short pane cuts off the top of the dialog.
  const isCut = line.text.startsWith("│") && !/[╭│]/.test(above);
  const isFirst = layout.hasMenu && (isCut || TOP_OF_DIALOG.test(above));
  return isFirst && FALLBACK_MENU.test(ahead(30)) ? "error" : undefined;
}

/** A failed update can appear at any time, and interrupts no request. */
function asComplaint(place: RowContext): RowType {
  return wordsAt(place).startsWith("automaticupdatefailed") ? "other" : "complaint";
}

/** Sample: `ℹ ⚠️  Response truncated due to token limits.` */
const CUT_SHORT = /^ℹ\s*⚠/;

/** The warning stands above the answer that was cut short, so that answer must not end the stop. */
function withoutCutAnswer(turns: ConversationTurn[]): ConversationTurn[] {
  const warning = turns.findLastIndex(({ lines }) => CUT_SHORT.test(lines[0]?.text ?? ""));
  if (warning <= turns.findLastIndex(({ is }) => is === "user")) return turns;
  return turns.map((turn, at) =>
    at > warning && turn.is === "model" ? { ...turn, is: "other" } : turn,
  );
}

const TRANSCRIPT: Transcript = {
  // ` ▝▜▄     Gemini CLI v0.72.0`
  isBanner: (row) => /^(?:[ ▀-▟]{8,12}|╭─+ )Gemini CLI v\d/.test(row),
  beginnings: [
    // `│ ✓  Shell Command cat log.txt`
    ["shell", /^(?:!\s| ?\$ |│ \S {2}Shell Command |(?: ?>|User:)\s+!)/],
    // ` > /vim`
    ["command", /^(?: ?>|User:)\s+\//],
    ["other", EMPTY_PROMPT],
    // ` > do work`, or for a screen reader `User:  go on`
    ["user", /^(?: ?>|User:)\s/],
    // A cross marks an error in any colour.
    ["error", /^✕\s+\[API Error/],
    ["other", /^✕.*\bMCP\b/],
    [asComplaint, /^✕/],
    ["error", CUT_SHORT],
    // `ℹ Sending this message (1901086 tokens) might exceed the context window limit …`
    ["error", /^ℹ\s+Sending this message\b/],
    ["interruption", /^[ℹ⚠]\s+(?:Request cancelled|Agent execution (?:blocked|stopped))/],
    ["other", /^✦ (?:Chat history compress|Compression was|(?:Nothing to|Could not) compress)/],
    // `✦ The command failed.`, `Model:  All done.`, or a tool: `│ ? Shell  cat log.txt; touch x`
    ["model", /^(?:✦|Model:|│ [✓✗x?⊶⊷]) /],
    [inDialog, /^[│\w]/],
    ["other", /^(?:[ℹ⚠─▄▀╭╰]| Shift\+Tab)/],
  ],
  revised: withoutCutAnswer,
  lastingError: /^ℹ/,
  hint: /^ℹ/,
  // A tool without a frame: `  ✓  ReadFile  PLAN.md`
  forgetsFailedMessage: { unless: /^ {2}[✓✗x] {2}\w/ },
  // ` ⠋ Thinking... (esc to cancel, 9s)`, or for a silent tool ` ! Shell awaiting input`
  spinner: /^ [\u2801-\u28ff] [A-Z]|^ ?[\w\u2801-\u28ff].*\(esc to cancel, |^ ! Shell awaiting/,
  // `│ ⊷  Shell sleep 300`
  busyRow: /^│ [⊶⊷] {2}/,
  // `│ ● 1. Allow once`
  question: /^(?:[ │●]*|\(checked\) )\d\. +(?:Yes\b|Allow |Trust folder|Enter a custom|Keep loop)/,
};

export const GEMINI: Agent = {
  name: "Gemini CLI",
  program: "gemini",
  files: /\/@google\/gemini-cli\/(?:bundle\/gemini|dist\/index)\.js$/,
  profile: PROFILE,
  transcript: TRANSCRIPT,
  // The menu below `│ We are currently experiencing high demand.`
  limitMenu: /experiencinghighdemand.{0,200}1\.Keeptrying.{0,80}\d\.Stop$/,
  menu: {
    // `│ ● 1. Keep trying`, or for a screen reader `(checked) 1. Keep trying`
    retry: /^(?:│ )?(?<selected>●|\(checked\))? *(?<key>\d)\. Keep trying *(?:│|$)/m,
    // `│   2. Stop`
    stop: /^(?:│ )?(?<selected>●|\(checked\))? *(?<key>\d)\. Stop(?: - Abort request)? *(?:│|$)/m,
    cancelled: /Requestcancelled\.Usagelimit/,
  },
};
