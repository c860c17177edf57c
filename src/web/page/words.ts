/** Formats counts and times. Times are epoch seconds, and show in the reader's own zone. */
import { shortDuration } from "../../core/duration.ts";
import type { Count, ShownMessage } from "../shapes.ts";

/** Formats a count with thousands separators. */
export function formatCount(count: number): string {
  return count.toLocaleString("en");
}

export function counted(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** A plus says that the server has stopped counting. */
export function cappedCount({ count, isMore }: Count): string {
  if (!isMore) return formatCount(count);
  return count === 0 ? "" : `${formatCount(count)}+`;
}

export function totalOf({ count, isMore }: Count): string {
  if (!isMore) return counted(count, "message");
  return count === 0 ? "None found so far" : `At least ${counted(count, "message")}`;
}

/** Replaces an incomplete total on the last page, where "At least" would promise more rows. */
export function lastPageOf(rows: number): string {
  if (rows === 0) return "End of the list";
  return rows === 1 ? "Last message" : `Last ${counted(rows, "message")}`;
}

/** Accounts for every listed attempt, although only some of them count toward the limit. */
export function attemptsText(message: ShownMessage): string {
  const { attempt, maxAttempts, attempts, attemptsBeforeRetry: earlier } = message;
  const used = `${attempt} of ${maxAttempts}`;
  const uncounted = attempts.length - earlier - attempt;
  const parts = earlier === 0 ? [used] : [`${earlier} before a manual retry`, `${used} after it`];
  return [...parts, ...(uncounted > 0 ? [`${uncounted} not counted`] : [])].join(", ");
}

export function statusWord(status: string): string {
  return status.replace("_", " ");
}

/** Leaves out the seconds after a minute, or a column of ages would change at every refresh. */
export function age(seconds: number): string {
  if (seconds < 1) return "0s";
  return shortDuration((seconds - (seconds % (seconds < 60 ? 1 : 60))) * 1_000);
}

export function isUnderWay(status: string): boolean {
  return status === "pending" || status === "delivering";
}

function timeWriter(options: Intl.DateTimeFormatOptions): (at: number) => string {
  const format = new Intl.DateTimeFormat("en-GB", options);
  return (at) => format.format(at * 1_000);
}

export const minuteOf = timeWriter({ timeStyle: "short" });
export const weekdayOf = timeWriter({ weekday: "short", day: "numeric" });
export const fullTimeOf = timeWriter({ dateStyle: "medium", timeStyle: "long" });
const secondOf = timeWriter({ timeStyle: "medium" });
const dayOf = timeWriter({ day: "numeric", month: "short" });
const dateOf = timeWriter({ dateStyle: "medium" });

const HALF_YEAR_S = 182 * 86_400;

/** Names the day unless it is today, and the year if one could mistake it. */
export function momentOf(at: number, now: number): string {
  if (dateOf(at) === dateOf(now)) return secondOf(at);
  return `${Math.abs(now - at) > HALF_YEAR_S ? dateOf(at) : dayOf(at)} ${secondOf(at)}`;
}

/**
 * Converts the time at the start of a server's text to the browser's zone, like all other times.
 * The preview of a ping has two words before its time.
 */
export function inOwnZone(text: string, now: number): string {
  return text.replace(
    /(?<=^|^reset at )([\d-]{10}) ([\d:]{8}) ([+-]\d\d:\d\d)/m,
    (_, day: string, time: string, offset: string) =>
      momentOf(Date.parse(`${day}T${time}${offset}`) / 1_000, now),
  );
}
