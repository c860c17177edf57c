/** Parses the value of a `Retry-After` header, or of a command's `retry-after:` line. */
import type { Zone } from "./clock.ts";
import { isDuration, parseDuration } from "./duration.ts";
import { OutboxError } from "./errors.ts";
import { parseTime } from "./time.ts";

const MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const YEAR_S = 365.2425 * 86_400;

/** `Sun, 06 Nov 1994 08:49:37 GMT` and `Sunday, 06-Nov-94 08:49:37 GMT`. */
const GMT_DATE =
  /^[a-z]+, (?<day>\d\d?)[ -](?<month>[a-z]{3})[ -](?<year>\d\d|\d{4}) (?<time>[\d:]{8}) (?:gmt|utc|\+0000)$/;
/** `Sun Nov  6 08:49:37 1994`, which is in UTC too. */
const ASCTIME = /^[a-z]{3} (?<month>[a-z]{3}) +(?<day>\d\d?) (?<time>[\d:]{8}) (?<year>\d{4})$/;

/**
 * Returns the requested wait in milliseconds. Accepts seconds, the three HTTP date formats,
 * durations such as `5m`, and other times that name their zone.
 * @param now epoch seconds
 * @returns null for zero, a past date or an unreadable value, so that the normal backoff applies
 */
export function parseRetryAfter(value: string, now: number): number | null {
  const text = value.trim().toLowerCase();
  const date = (GMT_DATE.exec(text) ?? ASCTIME.exec(text))?.groups;
  try {
    const waitMs =
      date === undefined
        ? waitMsOf(value.trim(), now)
        : Math.round((epochOf(date, now) - now) * 1_000);
    return waitMs > 0 ? waitMs : null;
  } catch (error) {
    if (error instanceof OutboxError) return null;
    throw error;
  }
}

/** Rejects a time without a zone, because the service that printed it may be in any zone. */
const UNKNOWN_ZONE: Zone = {
  utcOffsetS: () => {
    throw new OutboxError("usage", "the time has no zone");
  },
};

function waitMsOf(text: string, now: number): number {
  if (/^[\d.]+$/.test(text)) return parseDuration(`${text}s`);
  if (isDuration(text)) return parseDuration(text);
  return Math.round((parseTime(text, { now, past: false, zone: UNKNOWN_ZONE }) - now) * 1_000);
}

function epochOf(date: Readonly<Record<string, string>>, now: number): number {
  const { day = "", month = "", year = "", time = "" } = date;
  // HTTP reads a two-digit year as at most 50 years ahead.
  const latest = 1970 + Math.floor(now / YEAR_S) + 50;
  const fullYear = year.length === 2 ? latest - ((latest - Number(year)) % 100) : year;
  const parts = [fullYear, MONTHS.indexOf(month) + 1, day];
  const isoDate = parts.map((part) => String(part).padStart(2, "0")).join("-");
  const leapSecond = time.endsWith(":60") ? 1 : 0;
  const iso = `${isoDate}T${time.replace(/:60$/, ":59")}Z`;
  return parseTime(iso, { now, past: false, zone: { utcOffsetS: () => 0 } }) + leapSecond;
}
