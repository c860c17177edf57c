/** Computes how long a failed message waits for its next attempt. */
import { OutboxError } from "./errors.ts";

export interface Backoff {
  readonly baseMs: number;
  readonly maxMs: number;
  /** From 0 to 1. Each wait is multiplied by a random factor in [1 - jitter, 1 + jitter]. */
  readonly jitter: number;
}

/** Without jitter, waits are 1, 2, 4, 8, 16 and 30 min (docs/internals/decisions.md#backoff). */
export const DEFAULT_BACKOFF: Backoff = { baseMs: 30_000, maxMs: 1_800_000, jitter: 0.2 };

/**
 * The attempt limit of a message if neither the caller nor the settings choose one. The library and
 * the SQL view read no settings.
 */
export const DEFAULT_MAX_ATTEMPTS = 8;

/** For how long a request is retried if nobody chooses a limit: an outage may last a weekend. */
const HTTP_RETRY_MS = 3 * 86_400_000;

/** A larger number of attempts is refused as a typing error. */
export const MAX_ATTEMPTS_LIMIT = 1_000_000;

/**
 * Returns the wait after attempt `attempt`, in milliseconds: `min(base * 2^attempt * U(1-jitter,
 * 1+jitter), max)`. The jitter comes before the cap, so no wait is longer than the cap.
 * @param random uniform in [0, 1)
 */
export function backoffMs(attempt: number, backoff: Backoff, random: number): number {
  // 2^60 ms exceeds every cap. A much larger power is Infinity, and 0 * Infinity is NaN.
  const grown = backoff.baseMs * 2 ** Math.min(attempt, 60);
  const spread = 1 - backoff.jitter + 2 * backoff.jitter * random;
  return Math.min(grown * spread, backoff.maxMs);
}

/** Returns how long the waits between this many attempts last together, without jitter. */
export function retriesLastMs(attempts: number, backoff: Backoff): number {
  const still = { ...backoff, jitter: 0 };
  // No wait grows after the 60th.
  const growing = Math.min(attempts - 1, 60);
  let waited = (attempts - 1 - growing) * backoffMs(growing, still, 0);
  for (let attempt = 1; attempt <= growing; attempt++) waited += backoffMs(attempt, still, 0);
  return waited;
}

/**
 * Returns the smallest number of attempts whose waits, without jitter, add up to at least
 * `retryForMs`.
 * @param subject how an error refers to the duration
 * @example attemptsFor(3 * 86_400_000, DEFAULT_BACKOFF) === 149
 * @throws OutboxError `settings` when the waits are 0, or when more than MAX_ATTEMPTS_LIMIT
 *   attempts are needed
 */
export function attemptsFor(retryForMs: number, backoff: Backoff, subject = "retry_for"): number {
  const still = { ...backoff, jitter: 0 };
  let waited = 0;
  let waits = 0;
  while (waited < retryForMs) {
    const wait = backoffMs(waits + 1, still, 0);
    if (wait === 0)
      throw new OutboxError(
        "settings",
        `${subject} requires a non-zero backoff`,
        "set backoff.base and backoff.max above 0, or use max_attempts",
      );
    if (wait === backoff.maxMs) {
      waits += Math.ceil((retryForMs - waited) / wait);
      break;
    }
    waited += wait;
    waits += 1;
  }

  if (waits >= MAX_ATTEMPTS_LIMIT)
    throw new OutboxError(
      "settings",
      `${subject} would take ${waits + 1} attempts`,
      `raise backoff.base or backoff.max; at most ${MAX_ATTEMPTS_LIMIT} attempts are allowed`,
    );
  return waits + 1;
}

/**
 * Returns the default number of attempts of an HTTP route or a webhook. It is null if the backoff
 * is too short to fill their time, as in a test.
 */
export function httpAttemptsFor(backoff: Backoff): number | null {
  try {
    return attemptsFor(HTTP_RETRY_MS, backoff);
  } catch (error) {
    if (error instanceof OutboxError) return null;
    throw error;
  }
}
