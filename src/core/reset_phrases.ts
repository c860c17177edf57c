/**
 * Finds the reset times in the output of a rate-limited agent
 * (docs/reference/agents.md#rate-limit-notices). A time counts only directly after words such as
 * "resets" or "try again", so that versions, prices and log timestamps are ignored. `time.ts` reads
 * and validates what is found.
 */
import { MONTHS, WEEKDAYS } from "./time_syntax.ts";
import { abbreviatedZone, namedZone } from "./time_zones.ts";

/** Words that a time may follow directly. */
const ANNOUNCEMENTS =
  "resets|will reset|reset time|try again|please wait|regain access|limit reached";
/** Words that are common in other output, and so need a preposition or a colon before the time. */
const VERBS = "reset|retry|will refresh|renews|available again|cycle ends|limited";

/** How many characters after a cue, such as "resets", can belong to the time. */
const WINDOW = 120;
/** How many line breaks in that window may be inside a word. Each doubles the readings to try. */
const BREAKS = 4;

/**
 * Yields each reset time in a form that `parseTime` accepts, unless it is invalid.
 * @example [...resetPhrases("Limit reached · resets 2:10pm · progress saved")][0].time → "2:10pm"
 */
export function* resetPhrases(output: string): Generator<Phrase> {
  const text = plainText(output);
  const cues = new RegExp(
    `(?<![a-z_]|connection\\s)(?:(${wrappable(ANNOUNCEMENTS)})|${wrappable(VERBS)})`,
    "gi",
  );
  const patterns = timePatterns();

  const seen = new Set<string>();
  for (const { 0: cue, 1: announcement, index } of text.matchAll(cues)) {
    const window = text.slice(index + cue.length, index + cue.length + WINDOW);
    if (seen.has(cue + window)) continue;
    seen.add(cue + window);

    const words = cue.replace(/\s/g, "").toLowerCase();
    const [longest] = unwrapped(window, BREAKS)
      .flatMap((rest) => phraseAt(rest, words, announcement !== undefined, patterns) ?? [])
      .toSorted((one, other) => other.length - one.length);
    if (longest !== undefined) yield longest;
  }
}

/** Removes colours, frames and JSON escapes, and leaves one space or line break between words. */
function plainText(output: string): string {
  return (
    output
      .replace(/\\u([\da-f]{4})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)))
      // Colours, character sets, links and titles take no room. Cursor movements separate words.
      .replace(/\p{Cc}(?<![\t-\r])(?:\[[\d;:]*m|\([0B]|\]\d+;\P{Cc}*\p{Cc}\\?)/gu, "")
      .replace(/\p{Cc}(?<![\t-\r])\[[\d;?]*[a-z]/giu, " ")
      .replace(/[\p{Cf}*`]|\p{Cc}(?<![\t-\r])/gu, "")
      .replace(/\\[nr]/g, "\n")
      .replace(/[\s|\\\u2500-\u259f]+/g, (gap) => (/[\n\r]/.test(gap) ? "\n" : " "))
  );
}

/**
 * Makes a pattern match across line breaks. A terminal may wrap inside a word, and tmux drops a
 * space at the end of a line.
 */
function wrappable(alternatives: string): string {
  return alternatives.replace(/(?<=\w)(?=\w)/g, "\\n?").replaceAll(" ", "\\s");
}

/** Returns each way to read the first line breaks: as inside a word, or between two words. */
function unwrapped(text: string, breaks: number): readonly string[] {
  const at = text.indexOf("\n");
  if (at === -1 || breaks === 0) return [text];
  const line = text.slice(0, at);
  return unwrapped(text.slice(at + 1), breaks - 1).flatMap((rest) => [
    `${line}\n${rest}`,
    line + rest,
  ]);
}

type Patterns = Readonly<Record<"duration" | "day" | "clock" | "laterDay", RegExp>>;

/** In these patterns, `\s` may cross a line break and a space may not. */
function timePatterns(): Patterns {
  const unit = "(?:(?:milli)?sec(?:ond)?s?|min(?:ute)?s?|h(?:ou)?rs?|days?|weeks?|ms|[smhdw])";
  const part = `\\d+(?:\\.\\d+)?\\s?${unit}(?![a-z])`;

  const month = `(?:${MONTHS})\\b\\.?`;
  const ordinal = "\\d\\d?(?:st|nd|rd|th)?(?![\\w:])";
  const named = `(?:${month}\\s${ordinal}|${ordinal}\\s${month})(?:,?\\s20\\d\\d(?![\\d/-]))?`;
  const date = `(?:\\d{4}[-/.]\\d\\d?[-/.]\\d\\d?|\\d\\d?[-/.]\\d\\d?[-/.]\\d{4}|${named})`;
  const weekday = `(?:${WEEKDAYS})\\b`;
  const day = `(?:(?:${weekday},?\\s)?${date}|${weekday}|today\\b|tomorrow\\b)`;

  const digits = "\\d\\d?:\\d\\d(?::\\d\\d(?:[.,]\\d+)?)?(?!\\d)";
  const clock = `(?:(?:${digits}|\\d\\d?)\\s?[ap](?:\\.m\\.|\\.?m\\b)|${digits}|noon\\b|midnight\\b)`;

  const start = (pattern: string): RegExp => new RegExp(`^(?:${pattern})`, "i");
  return {
    duration: start(`${part}(?:(?:,?\\s(?:and\\s)?)?${part})*`),
    day: start(day),
    // A range is taken whole, so that it is rejected instead of read as its first time.
    clock: start(`(?:T|,?\\s(?:at\\s)?)?${clock}(?: ?(?:or|to|[-–]) ?${clock})?`),
    laterDay: start(`(?:,? |\\son\\s|\\s(?=to))(?:next )?${day}`),
  };
}

interface Phrase {
  readonly time: string;
  /** Whether it is a duration. */
  readonly isWait: boolean;
  /** How many characters of the text it covers, without white space. */
  readonly length: number;
}

/**
 * Returns the time at the start of a text, or null.
 * @param cue the words before the text, in small letters and without spaces
 * @param isPlain whether the time needs no preposition after them
 */
function phraseAt(text: string, cue: string, isPlain: boolean, patterns: Patterns): Phrase | null {
  let rest = text;
  const cut = (length: number): string => {
    const found = rest.slice(0, length);
    rest = rest.slice(length);
    return found;
  };
  const take = (pattern: RegExp): string => cut(pattern.exec(rest)?.[0].length ?? 0);
  const phrase = (time: string): Phrase => ({
    time: time.replaceAll("\n", " "),
    isWait: false,
    length: text.slice(0, text.length - rest.length).replace(/\s/g, "").length,
  });

  const link = take(/^[\s_-]?(?:at|on|in|after|until|for)?(?![a-z])["']?\s?[:=]?\s?["']?/i);
  const isWait = /in|after/i.test(link) || cue === "pleasewait";
  if (!isPlain && !/[a-z:]/i.test(link)) return null;

  const epoch = take(/^\d{10}(?!\d)/);
  if (epoch !== "") return phrase(`@${epoch}`);
  // "Limit reached at 14:02" says when the limit began.
  if (cue.startsWith("limit") && !/until/i.test(link)) return null;

  take(/^(?:about|approximately|around|less\sthan|~)\s?/i);
  const one = isWait ? take(/^an?\s(?:minute|hour)\b/i).replace(/^an?/i, "1") : "";
  const duration = isWait ? one || take(patterns.duration) : "";
  // Reading only the start of "1h30" would give too early a time. So the unknown rest is appended,
  // and `parseTime` rejects the whole phrase.
  const withRest = (time: string, unknown: RegExp): Phrase =>
    phrase(time + (unknown.exec(rest)?.[0] ?? ""));
  if (duration !== "")
    return { ...withRest(`in ${duration}`, /^\d+|^,? \d+ (?:month|year)/i), isWait };

  const day = take(patterns.day);
  const clock = take(patterns.clock);
  if (day + clock === "") return null;
  if (clock === "") return withRest(day, /^[ ,·@-]+(?:at )?\d\S*/);
  const zone = cut(zoneLength(rest));
  const dayOrYear = take(day === "" ? patterns.laterDay : /^ 20\d\d(?![\d-])/);
  return phrase(day + clock + zone + dayOrYear + (zone === "" ? cut(zoneLength(rest)) : ""));
}

const REGION = /^(?:A[a-z]{3,9}|Brazil|Canada|Chile|Etc|Europe|Indian|Mexico|Pacific|US)\//i;

/**
 * Returns the length of the time zone at the start of a text, or 0. An unknown zone counts too, so
 * that it is rejected instead of replaced with local time.
 */
function zoneLength(text: string): number {
  const [place = "", name = ""] = /^\s?[([]?([a-z]+(?:\/[a-z][\w+-]*)+)[)\]]?/i.exec(text) ?? [];
  // Looking up a name is slow, and most words with a slash are paths.
  if (REGION.test(name) && namedZone(name) !== null) return place.length;
  // An abbreviation may begin the next line, as "EST" does after wrapping. It must be a known one
  // in capital letters, so that words such as "cat" and "GET" do not count.
  const [word = "", letters] = /^\s\(?([A-Z]{2,4})\b(?![+-]\d)\)?/.exec(text) ?? [];
  if (letters !== undefined && abbreviatedZone(letters) !== null) return word.length;
  const others = [
    /^(?:\s?\(?(?:GMT|UTC)| ?)[+-]\d\d?(?::?\d\d)?(?![\w%])\)?|^Z\b/i,
    /^\s\(?(?:utc|gmt|[ecmp][sd]t|ces?t|ist)\b\)?/i,
    /^\s?\([A-Z][a-z]+\/[\w/+-]*\)?|^ [A-Z][a-z]+\/|^ \(?[A-Z]{1,3}T\b\)?/,
    /^ \(?(?:(?:[A-Z][a-z]+ ){1,3}[Tt]ime\b|Pacific|Eastern|Central|Mountain)/,
  ];
  return Math.max(...others.map((pattern) => pattern.exec(text)?.[0].length ?? 0));
}
