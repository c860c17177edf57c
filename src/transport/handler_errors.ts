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
  declare readonly pause?: boolean;

  /** @param when a duration such as `"30s"`, or a time; zero or the past means normal backoff */
  constructor(when: string | Date, options: RetryAfterOptions);
  constructor(when: string | Date, message?: string, options?: RetryAfterOptions);
  constructor(when: string | Date, second?: string | RetryAfterOptions, third?: RetryAfterOptions) {
    const delayMs = msUntil(when, "RetryAfter");
    const [message, options] = isOptions(second) ? [undefined, second] : [second, third];
    super(message ?? defaultMessage(delayMs, options), options);
    this.delay_ms = delayMs;

    const pause: unknown = options?.pause ?? false;
    if (typeof pause !== "boolean")
      throw new OutboxError("data", "pause of RetryAfter must be a boolean");
    if (pause) this.pause = true;
  }
}

/**
 * Tells options from a message. A JavaScript caller may pass an error as the message, or another
 * object with its own `toString`.
 */
function isOptions(value: unknown): value is RetryAfterOptions {
  if (typeof value !== "object" || value === null) return false;
  // Compares the result of `toString` and not the function, because a test runner's objects may
  // come from another realm.
  const { toString } = value as { toString?: unknown };
  return typeof toString !== "function" || toString.call(value) === "[object Object]";
}

/** A program may pass a parsed response as the message, so an unknown key must not throw. */
function defaultMessage(delayMs: number, options: RetryAfterOptions | undefined): string {
  const key = Object.keys(options ?? {}).find((each) => each !== "pause" && each !== "cause");
  const note =
    key === undefined ? "" : ` (ignored the unknown option "${key}"; valid: pause, cause)`;
  return `retry requested after ${formatDuration(delayMs)}${note}`;
}

/**
 * Throw this from a handler to postpone the message without using an attempt. Only the expiry of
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
