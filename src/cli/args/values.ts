/** Reads the values of flags. The error for an invalid value names its flag. */
import { naming, notUtf8, readTime, type TimeReader } from "../../app/values.ts";
import { parseDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import { expiryProblem, MAX_TIME, numberProblem } from "../../core/time.ts";
import type { Args } from "./args.ts";
import { warnOfReplacedBytes } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

/**
 * Returns the text of a flag exactly as it was given.
 * @param hint what to do if it is not UTF-8
 * @throws OutboxError `data` if U+FFFD has replaced bytes, because two different keys could become
 *   the same
 */
export function exactText(args: Args, flag: string, hint?: string): string | undefined {
  const text = args.text(flag);
  if (text?.includes("\ufffd") === true) throw notUtf8(`--${flag}`, hint);
  return text;
}

/** Returns message content or a note. Invalid bytes, which arrive as U+FFFD, cause a warning. */
export function freeText(args: Args, flag: string, io: Io): string | undefined {
  const text = args.text(flag);
  if (text?.includes("\ufffd") === true) warnOfReplacedBytes(io, `--${flag}`);
  if (text === "-" && flag === "body")
    throw new OutboxError("data", "--body - does not read stdin", "use --body-file -");
  // The parser has refused `--text -`, so this is `--text=-`, which means the text "-".
  if (text === "-" && flag !== "text" && io.isStdinRedirected?.() === true)
    warn(io, `--${flag} - is the text "-" and does not read stdin; use --${flag} "$(cat)"`);
  // "$(cat FILE)" keeps the file's byte order mark.
  return text?.startsWith("\ufeff") === true ? text.slice(1) : text;
}

/** Nine digits are more than any of these flags can use. */
const MOST = 999_999_999;

/** Returns a whole number between `least` and `most`. */
export function wholeNumber(
  args: Args,
  flag: string,
  least: number,
  most = MOST,
): number | undefined {
  const text = args.text(flag);
  if (text === undefined) return undefined;
  const number = Number(text);
  if (!/^[0-9]{1,9}$/.test(text) || number < least || number > most)
    throw new OutboxError(
      "usage",
      `invalid --${flag} "${text}"`,
      `must be an integer from ${least} to ${most}`,
    );
  return number;
}

/** Returns a duration in milliseconds. */
export function duration(args: Args, flag: string): number | undefined {
  const text = args.text(flag);
  return text === undefined ? undefined : naming(`--${flag}`, () => parseDuration(text));
}

/**
 * Reads a time in the future. Returns epoch seconds.
 * @param after the first time of a pair; `18:00` then means the next 18:00 after it
 */
export function time(args: Args, flag: string, io: Io, after?: number): number | undefined {
  return readTime(args.text(flag), { name: `--${flag}`, reader: readerOf(io), past: false, after });
}

/**
 * Returns when a message may first be sent: `--not-before T`, or `--delay D` from now. `--delay 0`
 * returns 0 instead of the current time, so that it allows any expiry, as omitting the flag does.
 */
export function startTime(args: Args, io: Io): number | undefined {
  const delayMs = duration(args, "delay");
  if (delayMs === undefined) return time(args, "not-before", io);
  return delayMs === 0 ? 0 : io.clock.now() + delayMs / 1_000;
}

/**
 * Returns when a message expires: `--expires-at T`, or `--expires-in D` from now.
 * @param start when it may first be sent; `18:00` then means the next 18:00 after it
 */
export function expiryTime(args: Args, io: Io, start?: number): number | undefined {
  const lifetimeMs = duration(args, "expires-in");
  if (lifetimeMs !== undefined) return io.clock.now() + lifetimeMs / 1_000;

  const name = "--expires-at";
  const check = (epochS: number): void => {
    const problem = expiryProblem(epochS, io.clock.now());
    if (problem !== null)
      throw new OutboxError(
        "usage",
        `${name} ${problem}`,
        "for a duration, use --expires-in; for no expiry, omit the flag",
      );
  };
  return readTime(args.text("expires-at"), {
    name,
    reader: readerOf(io),
    past: false,
    after: start,
    check,
  });
}

/** Returns a duration in seconds, which a database server adds to its own time. */
export function durationS(args: Args, flag: string): number | undefined {
  const ms = duration(args, flag);
  return ms === undefined ? undefined : ms / 1_000;
}

/** Returns `--delay` in seconds. `--delay 0` counts as no delay, and returns undefined. */
export function delayS(args: Args): number | undefined {
  const seconds = durationS(args, "delay");
  return seconds === 0 ? undefined : seconds;
}

/**
 * Returns the fields of a batch object with its times in epoch seconds. They are read as flags are.
 * @param start the time that `--not-before` or `--delay` gives
 * @throws OutboxError `data`
 */
export function withBatchTimes(
  given: Readonly<Record<string, unknown>>,
  io: Io,
  start: number | null | undefined,
): Record<string, unknown> {
  const fields = { ...given };
  const checkExpiry = (epochS: number): void => {
    const problem = expiryProblem(epochS, io.clock.now());
    if (problem !== null)
      throw new OutboxError(
        "data",
        `expires_at ${problem}`,
        'for a duration, write "in 1h"; for no expiry, omit the field',
      );
  };

  let after: number | undefined;
  for (const name of ["not_before", "expires_at"]) {
    const value = fields[name];
    const check = name === "expires_at" ? checkExpiry : undefined;
    const isMistake =
      typeof value === "number" &&
      numberProblem(value, { now: io.clock.now(), past: false }) !== null;
    const isTime = typeof value === "string" || Number.isSafeInteger(value) || isMistake;
    if (isTime)
      fields[name] = readTime(String(value), {
        name,
        reader: readerOf(io),
        past: false,
        after,
        errorKind: "data",
        check,
      });
    else if (typeof value === "number") check?.(value);
    const epochS = fields[name] ?? start;
    after = typeof epochS === "number" && epochS <= MAX_TIME ? epochS : undefined;
  }
  return fields;
}

const readers = new WeakMap<Io, TimeReader>();

/** Returns the same reader for a whole command, so that each warning is printed once. */
export function readerOf(io: Io): TimeReader {
  const { clock, zone, env } = io;
  const reader = readers.get(io) ?? { clock, zone, env, warn: (text: string) => warn(io, text) };
  readers.set(io, reader);
  return reader;
}
