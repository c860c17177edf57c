/** The words that make an error a limit notice, and the time that it names. */
import { resetPhrases } from "../../core/reset_phrases.ts";

export interface Notice {
  /** The reset time, in words that `parseReset` accepts; null if the notice names none. */
  readonly time: string | null;
  /** Whether that time counts from the notice, like "in 2h". */
  readonly isWait: boolean;
  /** Stays the same while the notice is on the screen, and tells it from most later ones. */
  readonly mark: string;
}

const LIMITS = [
  /\b(?:usage|rate|session|daily|weekly|monthly|hour|spend|credit)[ -]?(?:limit|cap\b)/,
  /quota(?!t)|too ?many ?requests|limiting requests|(?<![\w.,-]|\w:)429(?![\w-]|[.,]\d| tokens)/,
  /\b(?:hit|reached|exceeded|exhausted) your .{0,40}(?:limit|capacity)|^(?:\w+ )?limit reached/,
  /\bout of .{0,20}(?:usage|credits)|(?:resource|usage|capacity|credits).{0,20}exhausted/,
  /\bresets\b|\bwill reset\b|\breset (?:at|in|on|after|time)\b/,
];
/** No wait lifts these, although they have the same words. */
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

// Where nothing marks a row as an error, its words must show that too. These match squashed text.
// Without a time, a notice must say that the limit is used up.
export const TOPIC = /limit|quota|capacity|usage|credits|429|toomanyrequests/;
export const USED_UP =
  /(?:hit|reached|exceeded|exhausted)your|(?:usage|rate)limit(?:reached|exceeded)|quotaex/;
/** A status line names the reset too, but reports no failure. */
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
