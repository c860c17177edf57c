/** Decides which failed attempts count towards the limit of a message. */
import { type Backoff, backoffMs, DEFAULT_MAX_ATTEMPTS } from "./backoff.ts";
import { parseOrText } from "./json.ts";
import type { ClaimedRowFields, TransitionOptions } from "./transition.ts";

/** Whether the `max_attempts` of a message stands for a `retry_for` duration, not for a count. */
export function retriesForTime({ claim, policy }: TransitionOptions): boolean {
  if (claim.retry_limit != null && claim.limit_is_default !== 1)
    return claim.retry_limit === "time";
  // Messages from SQL and from earlier releases store only the number. If the kind has `retry_for`,
  // they follow it, unless their number is below both the kind's limit and the default limit.
  const { limit } = policy;
  if (limit?.retryLimit !== "time") return false;
  return claim.max_attempts >= Math.min(limit.maxAttempts, DEFAULT_MAX_ATTEMPTS);
}

/** A wait that a receiver has set in place of the backoff. */
interface Wait {
  readonly ms: number;
  /**
   * Set for a rate limit pause: the time since the previous pause ended. A backoff may have ended
   * during that time.
   */
  readonly sincePauseMs?: number;
}

/**
 * Whether an attempt that is followed by this wait counts towards the limit. Only one attempt
 * counts per backoff: the one whose wait reaches the end of that backoff. So short waits do not
 * shorten `retry_for`, yet the message is still dead-lettered if the receiver never accepts it.
 */
export function usesAttempt(options: TransitionOptions, { ms, sincePauseMs }: Wait): boolean {
  const restMs =
    sincePauseMs === undefined ? earlyMsOf(options.claim) : restByAgeMs(options, sincePauseMs);
  return ms >= restMs;
}

/** Returns how long before the stored end of its backoff an attempt began. */
export function earlyMsOf({ metadata = "{}" }: ClaimedRowFields): number {
  const { early_ms: earlyMs }: { early_ms?: unknown } = Object(parseOrText(metadata));
  return typeof earlyMs === "number" ? earlyMs : 0;
}

/** Returns the backoff after an attempt, without jitter. */
export function periodMsOf(attempt: number, backoff: Backoff): number {
  return backoffMs(attempt, { ...backoff, jitter: 0 }, 0);
}

/**
 * Estimates the rest of the current backoff from the message's age. A rate limit pause belongs to
 * the destination, and stores no backoff for the message. So this assumes the backoffs that
 * ordinary failures since the enqueue would have caused.
 */
function restByAgeMs({ claim, policy, now }: TransitionOptions, sincePauseMs: number): number {
  const periodMs = periodMsOf(claim.attempt, policy.backoff);
  if (periodMs === 0) return 0;
  let elapsedMs = (now - (claim.created_at ?? now)) * 1_000;
  for (let attempt = 1; attempt < claim.attempt; attempt++)
    elapsedMs -= periodMsOf(attempt, policy.backoff);
  const ended = Math.floor(Math.max(0, elapsedMs - sincePauseMs) / periodMs);
  return Math.min((ended + 1) * periodMs - elapsedMs, periodMs);
}
