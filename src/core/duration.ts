/**
 * Reads and writes durations such as `90s`, `1h30m`, `5 min` and `PT1H`. A bare number other than 0
 * is refused, because people would confuse seconds and milliseconds.
 */
import { OutboxError } from "./errors.ts";

const UNIT_MS = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
} as const;
type Unit = keyof typeof UNIT_MS;

const NUMBER = "[0-9]+(\\.[0-9]+)?";
const UNIT = "ms|msecs?|(milli)?seconds?|s|secs?|m|mins?|minutes?|h|hrs?|hours?|d|days?|w|weeks?";
const WORDS = `(${NUMBER}\\s*(${UNIT})(,?\\s+(and\\s+)?(?=[0-9]))?)+`;
/** ISO 8601 without months and years, whose length varies. */
const ISO = `P(?=[0-9T])(${NUMBER}[WD])*(T(${NUMBER}[HMS])+)?`;

/** The syntax of a duration, for the JSON Schema of the settings. */
export const DURATION_PATTERN = `^\\s*(0|${WORDS}|${ISO})\\s*$`;

/** Whether the text consists of numbers with units. */
export function isDuration(text: string): boolean {
  return new RegExp(`^(${WORDS}|${ISO})$`, "i").test(text);
}

/**
 * The longest duration, a hundred years. The limit keeps every sum of times finite and printable.
 */
export const MAX_DURATION_MS = 36_500 * UNIT_MS.d;

/**
 * Reads a duration.
 * @returns milliseconds, a whole number, 0 or more
 * @throws OutboxError `usage`
 * @example parseDuration("1h30m") === 5_400_000
 */
export function parseDuration(text: string): number {
  const trimmed = text.trim();
  if (trimmed === "0") return 0;

  // Every start parses the default settings, and compiling the patterns below would slow it.
  const simple = /^(\d{1,4})(ms|[smhd])$/.exec(trimmed);
  if (simple !== null) return Number(simple[1]) * UNIT_MS[simple[2] as Unit];

  if (/^[0-9]+(\.[0-9]+)?$/.test(trimmed))
    throw new OutboxError(
      "usage",
      `"${text}" is missing a unit`,
      `use ${trimmed}s, ${trimmed}m, ${trimmed}h or ${trimmed}d`,
    );
  if (!isDuration(trimmed)) throw notADuration(text);

  let ms = 0;
  for (const [, count, unit = ""] of trimmed.matchAll(/(?<![\d.])([\d.]+)\s*(ms|mil|[a-z])/gi))
    ms += Number(count) * UNIT_MS[unit.length > 1 ? "ms" : (unit.toLowerCase() as Unit)];

  if (trimmed.includes("M") && /^[^HT]*\d\s*M(?![a-zA-Z])/.test(trimmed))
    throw new OutboxError(
      "usage",
      `"${text}" could mean minutes or months`,
      "use m for minutes or d for days",
    );
  if (ms > MAX_DURATION_MS)
    throw new OutboxError("usage", `"${text}" exceeds 100 years`, "use a shorter duration");
  return Math.round(ms);
}

/** The syntax of a rate that `pace` and `retry --rate` accept, such as `5/s`. */
export const RATE_PATTERN = `^[1-9][0-9]{0,5} ?/ ?(${UNIT})$`;

/**
 * Returns the milliseconds between two events at a rate, or null if the text is not a rate. Forms
 * such as `5 per second` and `100/10s` are read only for hints, and their `isAccepted` is false.
 */
export function gapOfRate(
  text: string,
): { readonly ms: number; readonly isAccepted: boolean } | null {
  const rate = /^(\d{1,9}(?:\.\d{1,9})?) ?[a-z]{0,9} ?(?:\/| per ) ?(\d{0,4}) ?([a-z]{1,12})$/i;
  const [, count = "0", periods = "", unit] = rate.exec(text.replace(/[rq]p([sm])$/, "/$1")) ?? [];
  if (Number(count) === 0 || !isDuration(`1${unit}`) || unit === "M") return null;
  const ms = (parseDuration(`1${unit}`) * Number(periods || 1)) / Number(count);
  return { ms, isAccepted: new RegExp(RATE_PATTERN).test(text) };
}

/** Reads a duration, or a rate as the time between two events. Rounding never raises the rate. */
export function parsePace(text: string): number {
  if (/^[1-9]\d{0,2}$/.test(text))
    throw new OutboxError(
      "usage",
      `"${text}" is missing a unit`,
      `use ${text}/s for a rate, or ${text}s for the time between deliveries`,
    );
  const gap = text.includes("/") ? gapOfRate(text) : null;
  if (gap?.isAccepted !== true) return parseDuration(text);
  if (gap.ms >= 1) return Math.ceil(gap.ms);
  throw new OutboxError("usage", `"${text}" exceeds 1000/s`, "use a lower rate, or 0 for no limit");
}

function notADuration(text: string): OutboxError {
  const gap = gapOfRate(text.trim());
  return new OutboxError(
    "usage",
    `"${text}" is not a duration`,
    gap === null
      ? "use the units ms, s, m, h or d, as in 1h30m"
      : `for this rate, use ${formatDuration(Math.ceil(gap.ms))}`,
  );
}

/**
 * Writes a duration exactly, in the form that `parseDuration` reads.
 * @example formatDuration(5_400_000) === "1h30m"
 */
export function formatDuration(ms: number): string {
  let rest = Math.max(0, Math.round(ms));
  if (rest === 0) return "0s";
  let text = "";
  for (const unit of ["d", "h", "m", "s", "ms"] as const) {
    const count = Math.floor(rest / UNIT_MS[unit]);
    if (count > 0) text += `${count}${unit}`;
    rest -= count * UNIT_MS[unit];
  }
  return text;
}

/**
 * Writes a duration for a table: its largest unit, and the next smaller one unless that is 0.
 * @example shortDuration(5_461_000) === "1h31m"
 */
export function shortDuration(ms: number): string {
  const abs = Math.abs(ms);
  if (abs < UNIT_MS.s) return `${Math.round(abs)}ms`;
  if (abs < 10 * UNIT_MS.s) return `${Math.floor(abs / 100) / 10}s`;
  const seconds = Math.floor(abs / UNIT_MS.s);

  if (seconds < 60) return `${seconds}s`;
  const pairs = [
    [86_400, "d", 3_600, "h"],
    [3_600, "h", 60, "m"],
    [60, "m", 1, "s"],
  ] as const;
  for (const [big, bigUnit, small, smallUnit] of pairs) {
    if (seconds < big) continue;
    const low = Math.floor((seconds % big) / small);
    return `${Math.floor(seconds / big)}${bigUnit}${low > 0 ? `${low}${smallUnit}` : ""}`;
  }
  return `${seconds}s`;
}
