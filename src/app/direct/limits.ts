/** The limits of direct messages (docs/reference/limits.md#monitoring). */

/** When an attempt began that has not arrived, and when a message last did. */
export type DirectMark = "tried" | "sent";

export const HOUR_S = 3_600;
/** The wait after an attempt that failed or was held. */
export const RETRY_S = 900;

/** A period may end this much early, so that cron's jitter does not cost a whole interval. */
const SLACK_S = 10;

/** A start in the future proves nothing, because the clock must have been set back. */
export function hasPassed(periodS: number, startedAt: number | undefined, now: number): boolean {
  if (startedAt === undefined || startedAt > now + SLACK_S) return true;
  return now >= startedAt + periodS - SLACK_S;
}
