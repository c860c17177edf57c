/** Adds up what happened in the last hour, day and week. */
import type { Happened, Samples } from "./view.ts";

export const MINUTE_S = 60;
/** What is older than a day is kept in periods of this length. */
export const COARSE_S = 900;
const HOUR_S = 3_600;
export const DAY_S = 24 * HOUR_S;
export const WEEK_S = 7 * DAY_S;

export interface Sample extends Happened {
  /** The start of a minute, in epoch seconds. */
  readonly at: number;
  readonly waiting: number;
}

export const NOTHING: Happened = { delivered: 0, failed: 0, died: 0, expired: 0 };

/**
 * @param series what happened in each period, oldest first
 * @param now epoch seconds
 */
export function samplesOf(series: readonly Sample[], now: number): Samples {
  // A row that only partly lies in the period counts as a whole. A row in the future also counts:
  // it is from before the clock was set back.
  const since = (seconds: number, lastsS: number): typeof series =>
    series.filter(({ at }) => at + lastsS > now - seconds);
  const week = since(WEEK_S, COARSE_S);
  return {
    hour: since(HOUR_S, MINUTE_S).reduce(sum, NOTHING),
    day: since(DAY_S, MINUTE_S).reduce(sum, NOTHING),
    week: week.reduce(sum, NOTHING),
    series: week,
  };
}

function sum(one: Happened, other: Happened): Happened {
  return {
    delivered: one.delivered + other.delivered,
    failed: one.failed + other.failed,
    died: one.died + other.died,
    expired: one.expired + other.expired,
  };
}
