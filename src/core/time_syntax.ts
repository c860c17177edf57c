/**
 * Splits a written time into its fields. Every word must be recognised. `Date.parse` is not used,
 * because it skips unknown words, guesses the order of 01/02 and accepts February 30.
 */
import { OutboxError } from "./errors.ts";

export interface WrittenDate {
  readonly year: number | undefined;
  /** 1 to 12 in a valid date. */
  readonly month: number;
  readonly day: number;
}

interface WrittenClock {
  /** Whole seconds since midnight; NaN if a field is out of range. */
  readonly seconds: number;
  readonly fraction: number;
  readonly hasSeconds: boolean;
}

export interface TimeFields {
  readonly date: WrittenDate | undefined;
  /** -1 for `yesterday`, 0 for `today`, 1 for `tomorrow`. */
  readonly dayShift: number | undefined;
  /** 0 is Sunday. */
  readonly weekday: number | undefined;
  readonly clock: WrittenClock | undefined;
  readonly offsetS: number | undefined;
  readonly zoneName: string | undefined;
  /** In capital letters. */
  readonly abbreviation: string | undefined;
}

export const MONTHS =
  "jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|" +
  "sep(?:t|tember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?";
export const WEEKDAYS =
  "sun(?:day)?|mon(?:day)?|tue(?:s|sday)?|wed(?:nesday)?|thu(?:rs?|rsday)?|fri(?:day)?|sat(?:urday)?";
const NEAR_DAYS = "yesterday|today|tomorrow";

/** Longer text is not a time. The limit keeps pattern matching fast. */
const MAX_LENGTH = 200;

/** Removes the first match from the remaining text, and returns its groups. */
type Take = (pattern: RegExp) => readonly (string | undefined)[];

/**
 * Returns the fields of a time, or null if the text is not a time.
 * @throws OutboxError `usage` if the order of day and month is ambiguous
 */
export function timeFields(text: string): TimeFields | null {
  // 9:00-10:00 is more likely a range than a time with an offset.
  const range = /(?:^|[a-z] )\d\d?:\d\d-\d\d(?!\d)|[ap]m-\d/i;
  if (text.length > MAX_LENGTH || range.test(text)) return null;

  let rest = normalized(text);
  const take: Take = (pattern) => {
    const match = pattern.exec(rest);
    if (match !== null) rest = rest.replace(pattern, " ");
    return match?.slice(1) ?? [];
  };
  const takeWord = (words: string): number | undefined => {
    const [word] = /[a-z]{3}/i.test(rest) ? take(new RegExp(`\\b(${words})\\b\\.?`, "i")) : [];
    return word === undefined ? undefined : indexIn(words, word);
  };

  const [zoneName] = take(/\b([a-z]+(?:\/[a-z][\w+-]*)+)/i);
  const numericDate = takeNumericDate(take, text);
  const clock = takeClock(take);
  const offsetS = clock === undefined ? undefined : takeOffset(take);
  const date = numericDate ?? takeNamedDate(take);
  const weekday = takeWord(WEEKDAYS);
  const nearDay = (date ?? weekday) === undefined ? takeWord(NEAR_DAYS) : undefined;
  const abbreviation = take(/\b(z|[a-z]{1,3}t|utc|msk|wib|wita)\b/i)[0]?.toUpperCase();

  if (/[^ ,()[\]]/.test(rest) || (date ?? clock ?? weekday ?? nearDay) === undefined) return null;
  if (abbreviation === "NEXT" || abbreviation === "LAST") return null;
  const dayShift = nearDay === undefined ? undefined : nearDay - 1;
  return { date, dayShift, weekday, clock, offsetS, zoneName, abbreviation };
}

function normalized(text: string): string {
  return (
    text
      .replace(/^(\d{8})[T _-]?(\d\d)(\d\d)(\d\d)?(?!\d)/i, (_, day, hour, minute, second = "00") =>
        [`${day} ${hour}`, minute, second].join(":"),
      )
      .replace(/^(\d{4})(\d\d)(\d\d)(?!\d)/, "$1-$2-$3")
      .replace(/(^|\d)[T_](?=\d\d?:)/i, "$1 ")
      // Web server logs: 02/Jan/2040:10:00:00
      .replace(/\b(\d\d?)[/-]([a-z]{3})[/-](\d{4}):?/i, "$1 $2 $3 ")
      // Go appends the zone's abbreviation, which may be a number, and the monotonic clock.
      .replace(/ m=[+-][\d.]+$/, "")
      .replace(/( [+-]\d{4}) [+-]\d+$/, "$1")
      // JavaScript appends the zone's long name.
      .replace(/(GMT[+-]\d{4}) \(.*\)$/, "$1")
      .replace(/\b(?:at|on) /gi, "")
      .replace(/\bnoon\b/i, "12:00")
      // With a day, "midnight" could mean its start or its end.
      .replace(/^midnight(?=$| \(| [a-z]+\/| UTC$)/i, "00:00")
  );
}

function takeNumericDate(take: Take, text: string): WrittenDate | undefined {
  const [year, , month, day] = take(/\b(\d{4})([-/.])(\d\d?)\2(\d\d?)\b/).map(Number);
  if (month !== undefined && day !== undefined) return { year, month, day };

  const [first, separator, second, lastYear] = take(/\b(\d\d?)([-/.])(\d\d?)\2(\d{4})\b/);
  if (first === undefined) return undefined;
  const a = Number(first);
  const b = Number(second);
  if (separator === "." || a > 12 || a === b) return { year: Number(lastYear), month: b, day: a };
  if (b > 12) return { year: Number(lastYear), month: a, day: b };
  throw new OutboxError(
    "usage",
    `"${text}" is ambiguous: the day or the month could come first`,
    `use ${lastYear}-${first}-${second} or ${lastYear}-${second}-${first}`,
  );
}

function takeNamedDate(take: Take): WrittenDate | undefined {
  const month = `\\b(${MONTHS})\\b\\.?`;
  const day = "\\b(\\d\\d?)(?:st|nd|rd|th)?\\b\\.?";
  const [name1, day1, day2, name2] = take(new RegExp(`${month} ${day}|${day} ${month}`, "i"));
  const name = name1 ?? name2;
  if (name === undefined) return undefined;
  const [year] = take(/\b(\d{4})\b/).map(Number);
  return { year, month: indexIn(MONTHS, name) + 1, day: Number(day1 ?? day2) };
}

function takeClock(take: Take): WrittenClock | undefined {
  const [hours, minutes = "0", seconds, fraction = "0", half] = take(
    /\b(\d\d?)(?=:\d\d| ?[ap]\.?m\b)(?::(\d\d)(?::(\d\d)(?:[.,](\d+))?)?)?(?!\d)(?: ?([ap])\.?m\b\.?)?/i,
  );
  if (hours === undefined) return undefined;

  const hour = Number(hours);
  const minute = Number(minutes);
  const second = Number(seconds ?? 0);
  const isHour = half === undefined ? hour <= 23 : hour >= 1 && hour <= 12;
  const hour24 = half === undefined ? hour : (hour % 12) + (/p/i.test(half) ? 12 : 0);
  const isValid = isHour && minute <= 59 && second <= 59;
  return {
    seconds: isValid ? hour24 * 3_600 + minute * 60 + second : Number.NaN,
    fraction: Number(`0.${fraction}`),
    hasSeconds: seconds !== undefined,
  };
}

function takeOffset(take: Take): number | undefined {
  const [sign, hours, minutes = 0] = take(
    /(?:\bGMT|\bUTC| (?=.\d\d))([+-])(2[0-3]|[01]?\d(?!\d)|[01]\d)(?::?([0-5]\d))?\b/i,
  );
  if (sign === undefined) return undefined;
  return (sign === "-" ? -1 : 1) * (Number(hours) * 3_600 + Number(minutes) * 60);
}

/** Returns which top-level alternative of a pattern matched, by its first three letters. */
function indexIn(alternatives: string, word: string): number {
  const names = alternatives.replace(/\([^()]*\)/g, "").split("|");
  return names.findIndex((name) => name.startsWith(word.slice(0, 3).toLowerCase()));
}
