export interface Backoff {
    readonly baseMs: number;
    readonly maxMs: number;
    /** From 0 to 1. Each wait is multiplied by a random factor in [1 - jitter, 1 + jitter]. */
    readonly jitter: number;
}
/** Without jitter, waits are 1, 2, 4, 8, 16 and 30 min (docs/internals/decisions.md#backoff). */
export declare const DEFAULT_BACKOFF: Backoff;
/**
 * The attempt limit of a message if neither the caller nor the settings choose one. The library and
 * the SQL view read no settings.
 */
export declare const DEFAULT_MAX_ATTEMPTS = 8;
/** A larger number of attempts is refused as a typing error. */
export declare const MAX_ATTEMPTS_LIMIT = 1000000;
/**
 * Returns the wait after attempt `attempt`, in milliseconds: `min(base * 2^attempt * U(1-jitter,
 * 1+jitter), max)`. The jitter comes before the cap, so no wait is longer than the cap.
 * @param random uniform in [0, 1)
 */
export declare function backoffMs(attempt: number, backoff: Backoff, random: number): number;
/** Returns how long the waits between this many attempts last together, without jitter. */
export declare function retriesLastMs(attempts: number, backoff: Backoff): number;
/**
 * Returns the smallest number of attempts whose waits, without jitter, add up to at least
 * `retryForMs`.
 * @param subject how an error refers to the duration
 * @example attemptsFor(3 * 86_400_000, DEFAULT_BACKOFF) === 149
 * @throws OutboxError `settings` when the waits are 0, or when more than MAX_ATTEMPTS_LIMIT
 *   attempts are needed
 */
export declare function attemptsFor(retryForMs: number, backoff: Backoff, subject?: string): number;
/**
 * Returns the default number of attempts of an HTTP route or a webhook. It is null if the backoff
 * is too short to fill their time, as in a test.
 */
export declare function httpAttemptsFor(backoff: Backoff): number | null;
