/** The errors with which a handler chooses what happens to its message. */
import { formatDuration, parseDuration } from "../core/duration.ts";
import { OutboxError } from "../core/errors.ts";
import { hostClock } from "../platform/host.ts";

/** Throw this from a handler to dead-letter the message without further attempts. */
export class Permanent extends Error {
  override readonly name: string = "Permanent";
}

/** Throw this from a handler to fail the attempt and choose the next delay, up to one day. */
export class RetryAfter extends Error {
  override readonly name: string = "RetryAfter";
  readonly delay_ms: number;

  /** @param when a duration such as `"30s"`, or a time; zero or the past means normal backoff */
  constructor(when: string | Date, message?: string, options?: { readonly cause?: unknown }) {
    const delayMs = typeof when === "string" ? parseDuration(when) : msUntil(when);
    super(message ?? `retry requested after ${formatDuration(delayMs)}`, options);
    this.delay_ms = delayMs;
  }
}

function msUntil(when: unknown): number {
  if (when instanceof Date && !Number.isNaN(when.getTime()))
    return Math.max(0, when.getTime() - hostClock.now() * 1_000);
  throw new OutboxError("data", 'RetryAfter takes a duration such as "30s", or a valid Date');
}
