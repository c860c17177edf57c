/** Decides which move follows from the outcome of an attempt. */
import { type Backoff } from "./backoff.js";
import type { Dispatch, Outcome, Report } from "./dispatch.js";
import type { Reason, Status } from "./lifecycle.js";
/** The fields of a claimed row that decide the move. Times are epoch seconds. */
export interface ClaimedRowFields extends Pick<Dispatch, "retry_limit" | "limit_is_default"> {
    readonly attempt: number;
    readonly max_attempts: number;
    readonly ack_required: number;
    readonly created_at?: number;
    readonly expires_at: number | null;
    readonly unresolved: number;
    readonly last_error?: string | null;
    /** Has `early_ms` if the attempt began so many milliseconds before the end of its backoff. */
    readonly metadata?: string;
}
export interface Policy {
    readonly backoff: Backoff;
    /** With `wait`, a configuration error uses no attempt. With `fail`, it is a failed attempt. */
    readonly onConfigError: "wait" | "fail";
    /**
     * The number of attempts that the kind's `retry_for` stands for, if it has one. It matters only
     * for a message whose own limit is the default, or is not recorded as a count or a time.
     */
    readonly retryForAttempts?: number | undefined;
    /** The name that a program has given its worker. The history keeps it with each outcome. */
    readonly worker?: string | undefined;
}
/** The new values of a row that is settled. Times are epoch seconds. */
export interface Move extends Pick<Policy, "worker"> {
    readonly to: Status;
    readonly reason: Reason;
    readonly summary: string;
    readonly attempt: number;
    readonly nextAttemptAt: number;
    readonly lastError: string | null;
    readonly unresolved: number;
    readonly report: Report | null;
    /** Set if the receiver is rate limiting: nothing is sent to the destination for this long. */
    readonly pauseS?: number;
    /** The `Retry-After` of a failure, if shorter than the backoff. `catch_up` must wait for it. */
    readonly askedMs?: number;
    /** Why outbox refused the URL. */
    readonly refusal?: string;
    /** Set if the message is due before its backoff ends: the seconds from now until that end. */
    readonly backoffS?: number;
    /** Set if a released message goes behind the due ones, even if it has no wait. */
    readonly losesPlace?: boolean;
}
/** The values that decide a move, besides the outcome. */
export interface TransitionOptions {
    readonly claim: ClaimedRowFields;
    readonly policy: Policy;
    /** Epoch seconds. */
    readonly now: number;
    /** Uniform in [0, 1). */
    readonly random: number;
    /** Whether the application delivered the message itself. The history says so. */
    readonly inApplication?: boolean;
    /** Set if this attempt was sent alone, after a rate limit pause. */
    readonly lastPause?: LastPause | undefined;
}
export interface LastPause {
    readonly ms: number;
    /** How many messages the receiver has accepted since. */
    readonly accepted: number;
    /** How long after the end of the pause the attempt began. */
    readonly lateMs?: number;
}
/** Longest error that a row keeps, in characters (docs/reference/limits.md#delivery). */
export declare const LAST_ERROR_LIMIT = 2000;
/** Longest wait that a command may ask for with `retry-after`. */
export declare const RETRY_AFTER_LIMIT_MS = 86400000;
/** `run --once` waits for a rate-limited destination whose pause ends within this many seconds. */
export declare const SHORT_PAUSE_S = 10;
/** After a pause, messages are sent one at a time until the receiver has accepted this many. */
export declare const ACCEPTED_TO_RESUME = 8;
export declare function moveAfter(outcome: Outcome, options: TransitionOptions): Move;
/** The move to report for a message that was replaced or cancelled by key during its attempt. */
export declare function asReplaced(move: Move, successor: string, now: number): Move;
/** Cuts an error to LAST_ERROR_LIMIT characters, but never within a surrogate pair. */
export declare function cutError(error: string): string;
