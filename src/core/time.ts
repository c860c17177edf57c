/**
 * Reads and writes points in time (docs/reference/enqueue.md#times). A date with a local time that
 * does not exist or comes twice is refused: every guess could be an hour wrong. A clock time
 * without a date is always accepted, because a daily job must work on every day.
 */
import { isDuration, parseDuration } from "./duration.ts";
import { OutboxError } from "./errors.ts";
import type { Zone } from "./clock.ts";
import { shortened } from "./format.ts";
import { resetPhrases } from "./reset_phrases.ts";
import { type TimeFields, timeFields, type WrittenDate } from "./time_syntax.ts";
import { abbreviatedZone, colloquialZoneName, fixedZone, namedZone } from "./time_zones.ts";

/** The latest accepted time, in epoch seconds: the end of the year 9999. */
export const MAX_TIME = 253_402_300_799;

const DAY_S = 86_400;
const FORMS = "use epoch seconds, 2026-12-24T18:00:00Z, 2026-12-24, 2026-12-24 18:00 or 18:00";

/**
 * Where a future time is expected, a clock time that passed less than this many seconds ago is not
 * moved to the next day, because jobs may start late.
 */
const LATE_S = 3_600;

/** Like `LATE_S`, for a date without a year: a stale notice must not delay a message by a year. */
const LATE_DATE_S = 7 * DAY_S;

/** The longest text in which a reset time is searched, in characters. */
export const MAX_NOTICE_LENGTH = 262_144;

export interface TimeContext {
  /** Epoch seconds. */
  readonly now: number;
  readonly zone: Zone;
  /**
   * Whether the caller asks for a time in the past. Then `18:00` is the last one, and `2h` means
   * two hours ago (`--since 2h`).
   */
  readonly past: boolean;
  /**
   * The first time of a pair, in epoch seconds. `18:00` is then the next one after it, also with
   * `past` (`--since 08:00 --before 18:00`).
   */
  readonly after?: number | undefined;
  /** How long ago a clock time may have passed and still count, instead of an hour. */
  readonly lateS?: number | undefined;
  /** Returns the name of the local zone, which decides what CST or IST means. */
  readonly zoneName?: () => string;
  /** Receives a warning if the text is valid but may have been meant differently. */
  readonly warn?: (warning: string) => void;
}

/**
 * Reads a point in time.
 * @returns epoch seconds, 0 to MAX_TIME
 * @throws OutboxError `usage`
 * @example parseTime("2026-12-24T18:00:00+01:00", context) === 1798131600
 */
export function parseTime(text: string, context: TimeContext): number {
  return parseReset(text, context).epochS;
}

/** The start of the year 2000. As a duration, that is 30 years in seconds or 11 days in ms. */
const EARLIEST_EXPIRY = 946_684_800;

/**
 * Returns what is wrong with an expiry that must have been meant as a duration, or as 0 for none.
 * Returns null for any other, also on a clock that is itself that far back.
 */
export function expiryProblem(epochS: number, now: number): string | null {
  const isMistake = epochS >= 0 && epochS < Math.min(EARLIEST_EXPIRY, now);
  if (!isMistake) return null;
  const year = new Date(epochS * 1_000).getUTCFullYear();
  return `is in the year ${year}, so the message would never be sent`;
}

/** In 1973. A filter may reach further back than a due time, to select "everything since". */
const EARLIEST_PAST = 1e8;

/**
 * Returns what is wrong with epoch seconds that must have been meant as a duration, such as 3600.
 * Returns null for any other, for 0 and 1, which are common ways to say "long ago", and on a clock
 * that is itself that far back.
 */
export function numberProblem(
  epochS: number,
  { now, past }: Pick<TimeContext, "now" | "past">,
): string | null {
  const earliest = past ? EARLIEST_PAST : EARLIEST_EXPIRY;
  const isMistake = epochS > 1 && epochS < earliest && now >= earliest;
  if (!isMistake) return null;
  return `is in the year ${new Date(epochS * 1_000).getUTCFullYear()}, because a number is read as epoch seconds`;
}

/** Whether a time is written as epoch seconds without `@`. */
export function isBareNumber(text: string): boolean {
  return /^\d+(\.\d+)?$/.test(text) && !isCompactDate(text);
}

/** A time, and how exactly a rate limit notice names it. */
export interface Reset {
  readonly epochS: number;
  /** How much later the limit may really reset: 60 if a notice names only the minute, else 0. */
  readonly slackS: number;
}

/**
 * Reads a point in time, which may be anywhere in a rate limit notice.
 * @throws OutboxError `usage`
 */
export function parseReset(text: string, context: TimeContext): Reset {
  if (text.length > MAX_NOTICE_LENGTH)
    throw invalid(text, `is longer than ${MAX_NOTICE_LENGTH} characters`, LAST_NOTICE);
  try {
    return readWhole(text, context);
  } catch (error) {
    const found = error instanceof OutboxError && !context.past ? findReset(text, context) : null;
    if (found === null) throw error;
    return found;
  }
}

const LAST_NOTICE = "pass only the latest notice";

/** Returns null if the text has no reset phrase. */
function findReset(text: string, context: TimeContext): Reset | null {
  let first: (Reset & { readonly phrase: string }) | null = null;
  for (const phrase of new Set(Array.from(resetPhrases(text), ({ time }) => time))) {
    const next = { ...readWhole(phrase, context, true), phrase };
    if (first === null || covers(next, first)) first = next;
    else if (!covers(first, next))
      throw new OutboxError(
        "usage",
        `has two different reset times, "${first.phrase}" and "${phrase}"`,
        LAST_NOTICE,
      );
  }
  return first;
}

/** Whether both name the same time, or the first names the minute that the second falls in. */
function covers({ epochS, slackS }: Reset, other: Reset): boolean {
  const laterS = other.epochS - epochS;
  const isWithinSlack = laterS >= 0 && laterS < slackS;
  const isSameExactTime = laterS === 0 && other.slackS === 0;
  return isWithinSlack || isSameExactTime;
}

/** Reads a text that is only a time, possibly after the opening words of a rate limit notice. */
function readWhole(text: string, context: TimeContext, isNotice = false): Reset {
  const exact = readNumber(text.trim(), context) ?? readRelative(text, context);
  const { epochS, slackS } =
    exact === null ? readCalendar(text, context, isNotice) : { epochS: exact, slackS: 0 };
  if (epochS >= 0 && epochS <= MAX_TIME) return { epochS, slackS };

  // The number may be an epoch time in milliseconds, microseconds or nanoseconds.
  const seconds = /^@?(\d{9,10})(?:\d{3}){1,3}(?:\.\d+)?$/.exec(text.trim())?.[1];
  throw invalid(
    text,
    "is outside the years 1970 to 9999",
    seconds === undefined ? FORMS : `did you mean ${seconds} (epoch seconds)?`,
  );
}

/**
 * Writes a time for people: local time with its offset, to the second.
 * @example formatTime(1798131600, berlin) === "2026-12-24 18:00:00 +01:00"
 */
export function formatTime(epochS: number, zone: Zone): string {
  const whole = Math.floor(epochS);
  const offset = zone.utcOffsetS(whole);
  return `${formatWallClock(whole + offset)} ${formatOffset(offset)}`;
}

/** Reads epoch seconds. Returns null for other text, and for a compact date such as 20270101. */
function readNumber(text: string, { now, past, warn }: TimeContext): number | null {
  // The raw format of git has an offset, which does not change the instant.
  if (/^\d{10} [+-]\d{4}$/.test(text)) return Number.parseInt(text, 10);
  if (!/^@?\d{1,19}(\.\d+)?$/.test(text) || isCompactDate(text)) return null;
  if (text.startsWith("@")) return Number(text.slice(1));

  const epochS = Number(text);
  const hint = `use a time such as 18:00 or 2026-12-24T18:00, or @${text} for epoch seconds`;
  // A date with only an hour, or with a mistyped field, is far in the future as epoch seconds.
  // The two forms are YYYYMMDDhh, and YYYYMMDDhhmm[.ss] with any MMDD but 0000.
  const isDistant = epochS > now + 365 * DAY_S;
  const resemblesDate =
    isDistant &&
    text.startsWith("20") &&
    (isCompactDate(`${text}00`) || /^\d{4}(?!0000)\d{8}(\.\d\d)?$/.test(text));
  // In a filter such as `--before`, so distant a time would match every message. It is an error
  // there, because a warning would come too late for `purge`.
  if (resemblesDate && past) throw invalid(text, "looks like an incomplete or invalid date", hint);

  const isDateWithoutCentury = isDistant && isCompactDate(`20${text}`);
  if (resemblesDate || isDateWithoutCentury)
    warn?.(`"${text}" is read as epoch seconds (${formatWallClock(epochS)} UTC); ${hint}`);
  return epochS;
}

function isCompactDate(text: string): boolean {
  const [, year = 0, month = 0, day = 0] =
    /^(\d{4})(\d\d)(\d\d)(?:(?:[01]\d|2[0-3])[0-5]\d(?:[0-5]\d)?)?$/.exec(text)?.map(Number) ?? [];
  return year >= 1970 && !Number.isNaN(startOfDate(year, month, day));
}

/** The words before the time in a notice, such as `5-hour limit reached, resets `. */
const NOTICE_START = /^(?:\d+-)?\D*\b(?:resets?|try again) /i;

function spaced(text: string): string {
  return text.trim().replace(/\s+/g, " ");
}

/** Normalises white space, and removes the words that a rate-limit notice puts around its time. */
function withoutNotice(text: string): string {
  return spaced(text).replace(NOTICE_START, "").replace(/\.$/, "");
}

/** Splits `now`, `in 2h` or `2h ago`. The sign is null for a bare duration. */
function relativeParts(text: string): { sign: number | null; duration: string } | null {
  const phrase = withoutNotice(text);
  if (/^now$/i.test(phrase)) return { sign: 1, duration: "0" };
  const ahead = /^(?:in |\+)(.+)/i.exec(phrase)?.[1];
  const behind = (/^-(.+)/.exec(phrase) ?? /^(.+) ago$/i.exec(phrase))?.[1];
  const duration = ahead ?? behind ?? phrase;
  if (!isDuration(duration)) return null;
  if (ahead !== undefined) return { sign: 1, duration };
  return { sign: behind === undefined ? null : -1, duration };
}

/** Whether a time is relative to the current time, such as `2h`, `2h ago`, `in 2h` or `now`. */
export function isRelativeTime(text: string): boolean {
  return relativeParts(text) !== null;
}

function readRelative(text: string, { now, past }: TimeContext): number | null {
  const parts = relativeParts(text);
  if (parts === null) return null;
  const seconds = parseDuration(parts.duration) / 1_000;
  if (parts.sign === null && !past)
    throw invalid(text, "is a duration, not a time", 'use a relative time such as "in 2h"');
  // A plus sign is ambiguous here: for `find -mtime`, +7 means more than seven days ago.
  if (past && text.includes("+"))
    throw invalid(text, "could mean the past or the future", 'use "2h ago" or "in 2h"');
  return now + (parts.sign ?? -1) * seconds;
}

function readCalendar(text: string, context: TimeContext, isNotice: boolean): Reset {
  const fields = timeFields(withoutNotice(text));
  if (fields === null) {
    const other = context.past
      ? "an age such as 2h"
      : 'words such as "in 2h", "tomorrow 9am" or "resets 6pm"';
    throw invalid(text, "is not a time", `${FORMS}, or ${other}`);
  }

  const { clock, abbreviation = "" } = fields;
  if (Number.isNaN(clock?.seconds)) throw invalid(text, "is not a valid time of day");
  const zone = zoneOf(fields, text, context);
  const epochS = resolve(fields, text, { ...context, zone });

  // People write PST in summer too, so warn if the abbreviation is an hour off on that date. A time
  // with seconds comes from a program, which means exactly what it prints, unless it has its zone
  // in brackets, as rate limit notices do.
  const isExact = clock?.hasSeconds === true && !text.includes("(");
  const meant = isExact ? undefined : colloquialZoneName(abbreviation);
  const meantOffset = meant === undefined ? undefined : namedZone(meant)?.utcOffsetS(epochS);
  if (meantOffset !== undefined && Math.abs(meantOffset - zone.utcOffsetS(epochS)) === 3_600)
    context.warn?.(
      `"${text}" is read as ${formatTime(epochS, zone)}; ` +
        `to follow daylight saving time, use ${meant} instead of ${abbreviation}`,
    );

  const isRough = clock?.hasSeconds === false && (isNotice || NOTICE_START.test(spaced(text)));
  return { epochS: epochS + (clock?.fraction ?? 0), slackS: isRough ? 60 : 0 };
}

function zoneOf(fields: TimeFields, text: string, context: TimeContext): Zone {
  const { offsetS, zoneName, abbreviation } = fields;
  if (offsetS !== undefined) return fixedZone(offsetS);
  const name = abbreviation ?? zoneName;
  if (name === undefined) return context.zone;
  const getZoneName = zoneName === undefined ? context.zoneName : () => zoneName;
  const zone = abbreviation === undefined ? namedZone(name) : abbreviatedZone(name, getZoneName);
  if (zone !== null) return zone;
  throw invalid(
    text,
    `has an unknown or ambiguous time zone, ${name}`,
    "use an offset such as +05:30, or a name such as America/Chicago",
  );
}

function resolve(fields: TimeFields, text: string, context: TimeContext): number {
  const { date, dayShift, weekday, clock } = fields;
  const { now, zone } = context;
  const timeOfDay = clock?.seconds ?? 0;
  if (dayShift !== undefined)
    return firstInstantOf(startOfDay(now, zone) + dayShift * DAY_S + timeOfDay, zone);
  if (date === undefined) return nearestDay(timeOfDay, weekday, context);

  const day = startOfDate(date.year ?? nearestYear(date, context), date.month, date.day);
  if (Number.isNaN(day)) throw invalid(text, "is not a valid date");
  if (!fallsOn(day, weekday))
    throw invalid(text, "has a weekday that does not match its date", "correct or remove it");
  return clock === undefined ? firstInstantOf(day, zone) : instantOf(day + timeOfDay, text, zone);
}

/** Returns the year in which a date next occurs, or last occurred for the past. */
function nearestYear({ month, day }: WrittenDate, { now, zone, past, after }: TimeContext): number {
  const bound = startOfDay(past ? (after ?? now) : Math.max(after ?? 0, now - LATE_DATE_S), zone);
  const year = new Date(bound * 1_000).getUTCFullYear();
  const start = Date.UTC(year, month - 1, day) / 1_000;
  if (past && after === undefined) return start <= bound ? year : year - 1;
  return start >= bound ? year : year + 1;
}

/**
 * Returns the next instant at which the clock shows this time, or the last one for the past.
 * @param timeOfDay seconds since midnight, as the clock shows them
 */
function nearestDay(
  timeOfDay: number,
  weekday: number | undefined,
  { now, zone, past, after, lateS = LATE_S }: TimeContext,
): number {
  const isLast = past && after === undefined;
  const bound = past ? (after ?? now) : Math.max(after ?? 0, now - lateS);
  // The search begins a day too early (for the past, too late), because the offset may change near
  // `bound`.
  const step = isLast ? -DAY_S : DAY_S;
  for (let day = startOfDay(bound, zone) - step; ; day += step) {
    const instant = firstInstantOf(day + timeOfDay, zone);
    if (fallsOn(day, weekday) && (isLast ? instant <= bound : instant > bound)) return instant;
  }
}

/**
 * Returns the first instant at which the local clock shows `shown`. If the clock skips that time,
 * returns the end of the gap.
 * @param shown wall-clock seconds, as if the zone were UTC
 */
export function firstInstantOf(shown: number, zone: Zone): number {
  const [offset] = offsetsOf(shown, zone);
  if (offset !== undefined) return shown - offset;

  // The clock is put forward between these two instants. The loop finds the exact second.
  const [before, after] = offsetsAround(shown, zone);
  let low = shown - after;
  let high = shown - before;
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (zone.utcOffsetS(middle) === before) low = middle;
    else high = middle;
  }
  return high;
}

/**
 * Returns the only instant at which the local clock shows this time.
 * @throws OutboxError `usage` if there is no such instant, or if there are two
 */
function instantOf(shown: number, typed: string, zone: Zone): number {
  const found = offsetsOf(shown, zone);
  const [only, second] = found;
  if (only !== undefined && second === undefined) return shown - only;

  const [first, other] = (second === undefined ? offsetsAround(shown, zone) : found).map(
    formatOffset,
  );
  const what = `${second === undefined ? "does not exist" : "occurs twice"} in local time: the offset changes from ${first} to ${other}`;
  const written = formatWallClock(shown).replace(" ", "T");
  throw new OutboxError(
    "usage",
    `"${typed}" ${what}`,
    `use ${written}${first} or ${written}${other}`,
  );
}

/**
 * Returns the offsets at which the local clock shows `shown`, that of the earlier instant first.
 * There is none if the clock skips this time, and there are two if it shows the time twice.
 */
export function offsetsOf(shown: number, zone: Zone): readonly number[] {
  // Two changes within these two days would hide the offset between them. So the offsets at the
  // candidate instants are tried too.
  const nearby = offsetsAround(shown, zone);
  const offsets = new Set([...nearby, ...nearby.map((offset) => zone.utcOffsetS(shown - offset))]);
  return [...offsets]
    .filter((offset) => zone.utcOffsetS(shown - offset) === offset)
    .toSorted((a, b) => b - a);
}

function offsetsAround(shown: number, zone: Zone): readonly [before: number, after: number] {
  return [zone.utcOffsetS(shown - DAY_S), zone.utcOffsetS(shown + DAY_S)];
}

function invalid(text: string, problem: string, hint = FORMS): OutboxError {
  const shown = text.length > 200 ? `${spaced(shortened(text)).slice(0, 60)}…` : text;
  return new OutboxError("usage", `"${shown}" ${problem}`, hint);
}

/** Returns midnight in wall-clock seconds (as if the zone were UTC); NaN for an invalid date. */
function startOfDate(year: number, month: number, day: number): number {
  const at = new Date(Date.UTC(year, month - 1, day));
  const exists = at.getUTCFullYear() === year && at.getUTCMonth() === month - 1;
  return exists ? at.getTime() / 1_000 : Number.NaN;
}

/** Returns the midnight before an instant, in wall-clock seconds. */
function startOfDay(epochS: number, zone: Zone): number {
  return Math.floor((epochS + zone.utcOffsetS(Math.floor(epochS))) / DAY_S) * DAY_S;
}

function fallsOn(day: number, weekday: number | undefined): boolean {
  return weekday === undefined || new Date(day * 1_000).getUTCDay() === weekday;
}

function formatWallClock(seconds: number): string {
  const at = new Date(seconds * 1_000);
  const date = [at.getUTCFullYear(), at.getUTCMonth() + 1, at.getUTCDate()];
  const clock = [at.getUTCHours(), at.getUTCMinutes(), at.getUTCSeconds()];
  return `${date.map(two).join("-")} ${clock.map(two).join(":")}`;
}

/** @example formatOffset(-12_600) === "-03:30" */
export function formatOffset(offsetS: number): string {
  const minutes = Math.round(Math.abs(offsetS) / 60);
  return `${offsetS < 0 ? "-" : "+"}${two(Math.floor(minutes / 60))}:${two(minutes % 60)}`;
}

function two(value: number): string {
  return String(value).padStart(2, "0");
}
