/** Throw this from a handler to dead-letter the message without further attempts. */
export declare class Permanent extends Error {
    readonly name: string;
}
export interface RetryAfterOptions {
    /**
     * Pauses the message's destination for all workers, as a webhook's 429 does. The attempt is then
     * usually not counted.
     */
    readonly pause?: boolean | undefined;
    readonly cause?: unknown;
}
/** Throw this from a handler to fail the attempt and choose the next delay, up to one day. */
export declare class RetryAfter extends Error {
    readonly name: string;
    readonly delay_ms: number;
    readonly pause?: boolean;
    /** @param when a duration such as `"30s"`, or a time; zero or the past means normal backoff */
    constructor(when: string | Date, options: RetryAfterOptions);
    constructor(when: string | Date, message?: string, options?: RetryAfterOptions);
}
/**
 * Throw this from a handler to postpone the message without using an attempt. Only the expiry of
 * the message limits how often that can happen.
 */
export declare class Snooze extends Error {
    readonly name: string;
    readonly delay_ms: number;
    /** @param when a duration such as `"10m"`, or a time; zero or the past means one second */
    constructor(when: string | Date);
}
