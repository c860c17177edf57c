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

function notADuration(text: string): OutboxError {
  return new OutboxError(
    "usage",
    `"${text}" is not a duration`,
    "use the units ms, s, m, h or d, as in 1h30m",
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
