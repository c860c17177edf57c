/** The words that make an error a limit notice, and the time that it names. */
import { resetPhrases } from "../../core/reset_phrases.ts";

export interface Notice {
  /** The reset time, in words that `parseReset` accepts; null if the notice names none. */
  readonly time: string | null;
  /** Whether that time counts from the notice, like "in 2h". */
  readonly isWait: boolean;
  /** A checksum that is stable while the notice is on screen, and differs for most later ones. */
  readonly mark: string;
}

const LIMITS = [
  /\b(?:usage|rate|session|daily|weekly|monthly|hour|spend|credit)[ -]?(?:limit|cap\b)/,
  /quota(?!t)|too ?many ?requests|limiting requests|(?<![\w.,-]|\w:)429(?![\w-]|[.,]\d| tokens)/,
  /\b(?:hit|reached|exceeded|exhausted) your .{0,40}(?:limit|capacity)|^(?:\w+ )?limit reached/,
  /\bout of .{0,20}(?:usage|credits)|(?:resource|usage|capacity|credits).{0,20}exhausted/,
  /\bresets\b|\bwill reset\b|\breset (?:at|in|on|after|time)\b/,
];
/** Phrases that use the words of a rate limit, but mean nothing that a wait would lift. */
const LOOKALIKES =
  /(?:context(?: window| length)?|retry|output token|size) limit|not your usage limit|disk quota|quota project|(?:connection|stream) (?:was )?resets?|https?:\S+/g;

/** Whether an agent's own error is a limit. A narrow pane may wrap its rows inside a word. */
export function namesLimit(rows: readonly string[]): boolean {
  const text = rows.join("\n").toLowerCase().replaceAll("_", " ");
  const spaced = text.replaceAll("\n", " ");
  const cleared = spaced.replace(LOOKALIKES, "…");
  const readings = cleared === spaced ? [spaced, text.replaceAll("\n", "")] : [cleared];
  return readings.some((each) => LIMITS.some((words) => words.test(each)));
}

// The patterns below are for programs that do not mark their errors, so the words alone must show
// that a row is one. They match squashed text.
export const TOPIC = /limit|quota|capacity|usage|credits|429|toomanyrequests/;
/** A notice that names no reset time must say that the limit is used up. */
export const USED_UP =
  /(?:hit|reached|exceeded|exhausted)your|(?:usage|rate)limit(?:reached|exceeded)|quotaex/;
/** Tells a notice from a status line, which may name the reset too but reports no failure. */
export const FAILURE =
  /reached|hit(?:a|the|your)|limithit|exceed|exhaust|outof|usedup|limited|error|429|toomany|again|retry|wait|regain|willre/;
export const WARNING = /\d%|approaching/;

export function timeIn(text: string): Pick<Notice, "time" | "isWait"> {
  const [phrase] = resetPhrases(text);
  return {
    time: phrase?.time.replace(/^(?!@)/, "resets ") ?? null,
    isWait: phrase?.isWait ?? false,
  };
}
