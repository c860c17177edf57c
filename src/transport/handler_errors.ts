/** The errors with which a handler chooses what happens to its message. */
import { isDate } from "../core/clock.ts";
import { formatDuration, MAX_DURATION_MS, parseDuration } from "../core/duration.ts";
import { OutboxError } from "../core/errors.ts";
import { hostClock } from "../platform/host.ts";

/** Throw this from a handler to dead-letter the message without further attempts. */
export class Permanent extends Error {
  override readonly name: string = "Permanent";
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
export class RetryAfter extends Error {
  override readonly name: string = "RetryAfter";
  readonly delay_ms: number;
  declare readonly pause?: true;

  /** @param when a duration such as `"30s"`, or a time; zero or the past means normal backoff */
  constructor(when: string | Date, options: RetryAfterOptions);
  constructor(when: string | Date, message?: string, options?: RetryAfterOptions);
  constructor(when: string | Date, second?: string | RetryAfterOptions, third?: RetryAfterOptions) {
    const delayMs = msUntil(when, "RetryAfter");
    const [message, options] = isOptions(second) ? [undefined, checked(second)] : [second, third];
    super(message ?? `retry requested after ${formatDuration(delayMs)}`, options);
    this.delay_ms = delayMs;
    const pause: unknown = options?.pause ?? false;
    if (typeof pause !== "boolean")
      throw new OutboxError("data", "pause of RetryAfter must be a boolean");
    if (pause) this.pause = true;
  }
}

/** JavaScript may pass an error as the message. */
function isOptions(value: unknown): value is RetryAfterOptions {
  return Object.prototype.toString.call(value) === "[object Object]" && !(value instanceof Error);
}

function checked(options: RetryAfterOptions): RetryAfterOptions {
  const unknown = Object.keys(options).find((key) => key !== "pause" && key !== "cause");
  if (unknown === undefined) return options;
  const problem = `unknown key "${unknown}" in the options of RetryAfter`;
  throw new OutboxError("data", problem, "valid keys: pause, cause");
}

/**
 * Throw this from a handler to put the message off without using an attempt. Only the expiry of
 * the message limits how often that can happen.
 */
export class Snooze extends Error {
  override readonly name: string = "Snooze";
  readonly delay_ms: number;

  /** @param when a duration such as `"10m"`, or a time; zero or the past means one second */
  constructor(when: string | Date) {
    const delayMs = Math.min(Math.ceil(msUntil(when, "Snooze")) || 1_000, MAX_DURATION_MS);
    super(`snoozed for ${formatDuration(delayMs)}`);
    this.delay_ms = delayMs;
  }
}

function msUntil(when: unknown, name: string): number {
  if (typeof when === "string") return parseDuration(when);
  if (isDate(when) && !Number.isNaN(when.getTime()))
    return Math.max(0, when.getTime() - hostClock.now() * 1_000);
  throw new OutboxError("data", `${name} takes a duration such as "30s", or a valid Date`);
}

const CLASSES = { Permanent, RetryAfter, Snooze };
const BRAND = Symbol.for("outbox.handlerError");
for (const [value, { prototype }] of Object.entries(CLASSES))
  Object.defineProperty(prototype, BRAND, { value });

/**
 * Like `instanceof`, but also true for the class of a second copy of this package.
 * @internal
 */
export function isA<Name extends keyof typeof CLASSES>(
  thrown: unknown,
  name: Name,
): thrown is InstanceType<(typeof CLASSES)[Name]> {
  return Reflect.get(Object(thrown), BRAND) === name;
}
