/** Computes when a schedule fires. Times are epoch seconds. */
import type * as Croner from "croner";
import type { Zone } from "./clock.ts";
import { OutboxError } from "./errors.ts";
import { nearest } from "./text.ts";
import { firstInstantOf, offsetsOf } from "./time.ts";
import { colloquialZoneName, namedZone } from "./time_zones.ts";

/** A null `timezone` is the machine's. This is stored as JSON, so its keys must stay. */
export type ScheduleTiming =
  | { readonly cron: string; readonly timezone: string | null }
  /** `from` is when a stored schedule was created. Its intervals count from then. */
  | { readonly every_ms: number; readonly from?: number };

export interface Recurrence {
  /** The first occurrence after this time. */
  readonly next: (after: number) => number;
  /** The last occurrence that is not after this time. */
  readonly latest: (at: number) => number;
}

const known = new WeakMap<Zone, Map<string, Recurrence>>();

/** Each user of an application may have an expression of their own, so the caches are limited. */
const MOST_CACHED = { expressions: 2_000, inOneZone: 200 };

/** @param local the machine's zone */
export function recurrenceOf(timing: ScheduleTiming, local: Zone): Recurrence {
  if ("every_ms" in timing) return byInterval(timing.every_ms, timing.from);
  const { cron, timezone } = timing;
  if (timezone === "UTC") return onClock(cron);
  const zone = (timezone === null ? null : namedZone(timezone)) ?? local;
  const byCron = known.get(zone) ?? new Map<string, Recurrence>();
  const found = byCron.get(cron) ?? inZone(cron, zone);
  if (byCron.size > MOST_CACHED.inOneZone) byCron.clear();
  known.set(zone, byCron.set(cron, found));
  return found;
}

/** By default, intervals count from 1970, so that all runners agree without asking each other. */
function byInterval(ms: number, from = 0): Recurrence {
  const fromMs = Math.round(from * 1_000);
  const countAt = (at: number): number => Math.floor((Math.round(at * 1_000) - fromMs) / ms);
  return {
    next: (after) => (fromMs + (countAt(after) + 1) * ms) / 1_000,
    latest: (at) => (fromMs + countAt(at) * ms) / 1_000,
  };
}

const SYNTAX = { mode: "5-or-6-parts", fixedTimeRule: "no-wildcard" } as const;
// Settings are validated synchronously, and only those with a cron expression pay for the parser.
const parser = (): typeof Croner => require("croner") as typeof Croner;
const parsed = new Map<string, Recurrence>();

/**
 * Returns the clock readings that match an expression. A reading is the time that a clock shows, in
 * seconds, as if its zone were UTC. So in UTC, the readings are the occurrences.
 */
function onClock(cron: string): Recurrence {
  const found = parsed.get(cron);
  if (found !== undefined) return found;

  // As in Vixie cron, both the day and the weekday must match if one of them starts with `*`.
  const [day = "", , weekday = ""] = cron.trim().split(/\s+/).slice(-3);
  const domAndDow = day.startsWith("*") || weekday.startsWith("*");
  const job = new (parser().Cron)(cron, { ...SYNTAX, utcOffset: 0, domAndDow });
  const dateOf = (at: number): Date => new Date(Math.floor(at) * 1_000);
  const readings: Recurrence = {
    next: remembering((after) => (job.nextRun(dateOf(after))?.getTime() ?? Infinity) / 1_000),
    latest: rememberingSecond(
      (at) => (job.previousRuns(1, dateOf(at + 1))[0]?.getTime() ?? -Infinity) / 1_000,
    ),
  };
  if (parsed.size > MOST_CACHED.expressions) parsed.clear();
  parsed.set(cron, readings);
  return readings;
}

/**
 * Converts the clock readings of an expression to instants in a zone. Croner's own conversion knows
 * only IANA names, and loses a skipped time before midnight.
 *
 * When daylight saving time begins or ends, a fixed time such as `30 2 * * *` fires once, when the
 * clock first reaches or passes it. Other expressions fire whenever the clock shows a match.
 */
function inZone(cron: string, zone: Zone): Recurrence {
  const readings = onClock(cron);
  let isFixed: boolean | undefined;

  const instantsOf = (shown: number): number[] => {
    const instants = offsetsOf(shown, zone).map((offset) => shown - offset);
    if (instants.length === 1) return instants;

    isFixed ??= new (parser().CronPattern)(cron, undefined, SYNTAX).isFixedTime;
    const first = firstInstantOf(shown, zone);
    if (isFixed) return [first];
    if (instants.length > 0) return instants;

    // An expression that names only skipped times would never fire, and the search would not end.
    const afterGap = readings.next(first + zone.utcOffsetS(first) - 1);
    return offsetsOf(afterGap, zone).length === 0 ? [first] : [];
  };

  /** Steps through the readings from `shown`, and returns the first wanted instants. */
  const search = (shown: number, step: Recurrence["next"], isWanted: (at: number) => boolean) => {
    for (let each = step(shown); Number.isFinite(each); each = step(each)) {
      const found = instantsOf(each).filter(isWanted);
      if (found.length > 0) return found;
    }
    return [];
  };

  /** Returns the readings to search from: one, or one for each offset within a repeated hour. */
  const startsAt = (at: number): number[] =>
    offsetsOf(at + zone.utcOffsetS(at), zone).map((offset) => at + offset);
  const previous = (shown: number): number => readings.latest(shown - 1);

  return {
    next: remembering((after) => {
      const starts = startsAt(Math.floor(after));
      return Math.min(...starts.flatMap((each) => search(each, readings.next, (t) => t > after)));
    }),
    latest: rememberingSecond((at) => {
      const starts = startsAt(at);
      return Math.max(...starts.flatMap((each) => search(each + 1, previous, (t) => t <= at)));
    }),
  };
}

/**
 * Caches the two latest results. A runner asks for the same occurrence until it is due, and then
 * for that one and the next in turn, for every schedule with this expression.
 */
function remembering(next: Recurrence["next"]): Recurrence["next"] {
  let gaps: readonly { readonly from: number; readonly next: number }[] = [];
  return (after) => {
    const found = gaps.find((gap) => gap.from <= after && after < gap.next);
    const gap = found ?? { from: after, next: next(after) };
    if (found === undefined) gaps = [gap, ...gaps.filter((it) => it.next !== gap.next).slice(0, 1)];
    return gap.next;
  };
}

/** Caches the result for the latest whole second, and for the occurrence that it has returned. */
function rememberingSecond(latest: Recurrence["latest"]): Recurrence["latest"] {
  let span = { latest: Infinity, to: 0 };
  return (at) => {
    const second = Math.floor(at);
    if (second < span.latest || second > span.to) span = { latest: latest(second), to: second };
    return span.latest;
  };
}

const LONG_NAMES =
  /(?:sun|mon|tues|wednes|thurs|fri|satur)day|(?:jan|febr)uary|march|april|june|july|august|(?:septem|octo|novem|decem)ber/gi;

/** The last value of each field, from the second to the weekday. */
const LAST_VALUES = [59, 59, 23, 31, 12, 7];

/**
 * Rewrites what Croner does not accept: `monday` becomes `mon`, and the minutes `0/5` become
 * `0-59/5`. Timings are stored in this form, so that older releases can read them.
 */
export function standardCron(cron: string): string {
  const short = cron.replace(LONG_NAMES, (name) => name.slice(0, 3).toLowerCase());
  const lastValues = LAST_VALUES.slice(-short.trim().split(/\s+/).length);
  return short.replace(/\S+/g, (field) => withStepRanges(field, lastValues.shift() ?? 0));
}

/** A start beyond the last value is also the end, so that the parser calls that value invalid. */
function withStepRanges(field: string, last: number): string {
  return field.replace(
    /(?<=^\+?|,)\w+(?=\/)/g,
    (start) => `${start}-${Number(start) > last ? start : last}`,
  );
}

const FIELDS = 'write minute, hour, day, month and weekday, as in "0 9 * * mon-fri", or "@daily"';

/** @throws OutboxError `data` unless the expression is valid and fires */
export function checkCron(cron: string): string {
  const bad = (why: string, hint = FIELDS): Error => new OutboxError("data", why, hint);
  if (cron.length > 255) throw bad("the expression has more than 255 characters");
  if (isPlain(standardCron(cron))) return cron;

  if (/^\s*@every\b/i.test(cron)) throw bad("@every is not supported", "use every instead of cron");
  // The parser takes a text with a colon for a single date.
  if (!/^(?:@\w+|[^\s:]+(?:\s+[^\s:]+){4,5})$/.test(cron.trim()))
    throw bad(`"${cron}" is not a cron expression`);

  let first: number;
  try {
    first = onClock(standardCron(cron)).next(0);
  } catch (error) {
    if (cron.includes("@")) throw bad(`"${cron}" is not a supported nickname`);
    const why = (error as Error).message.replace(/^\w+: (.)|\.$/g, (_, c = "") => c.toLowerCase());
    // The parser says this of a word that only begins with a name, such as `Mondy`.
    throw bad(why.replace(/^.*name has to stand alone/, "unknown month or day name"));
  }
  if (first === Infinity) throw bad(`"${cron}" never fires`, "choose a day that exists");
  return cron;
}

const WEEKDAYS = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
/** The range of each cron field, limited to values that always exist: days end at 28. */
const PLAIN = [
  [0, 59],
  [0, 23],
  [1, 28],
  [1, 12],
  [0, 6],
] as const;

/**
 * Whether the expression is so simple that it is certainly valid and fires. This avoids Croner,
 * which would cost every run 0.3 ms per schedule.
 */
function isPlain(cron: string): boolean {
  const fields = cron.split(" ");
  fields[4] &&= fields[4].replace(
    /(?<!\/)\b[a-z]{3}\b/g,
    (day) => `${WEEKDAYS.includes(day) ? WEEKDAYS.indexOf(day) : day}`,
  );

  return (
    fields.length === 5 &&
    PLAIN.every(([min, max], at) =>
      fields[at]?.split(",").every((item, _, { length }) => {
        const [, from, to = from] = /^(\d\d?)(?:-(\d\d?))?$/.exec(item) ?? [];
        const [, step] = /^\*\/([1-9]\d?)$/.exec(item) ?? [];
        if (from === undefined) return length === 1 && (item === "*" || Number(step) <= max);
        return min <= Number(from) && Number(from) <= Number(to) && Number(to) <= max;
      }),
    )
  );
}

let zones: readonly string[] | undefined;

/** @throws OutboxError `data` unless this names a time zone */
export function checkZone(name: string): string {
  if (name === "UTC" || (zones ??= Intl.supportedValuesOf("timeZone")).includes(name)) return name;

  // The runtime accepts some abbreviations, and takes BST for Bangladesh.
  const isAmbiguous = /^(?!UTC|GMT|[CEMW]ET)[a-z]{3}$/i.test(name);
  if (!isAmbiguous && namedZone(name) !== null) return name;

  const city = `/${name.toLowerCase().replaceAll(" ", "_")}`;
  const meant =
    colloquialZoneName(name.toUpperCase()) ??
    zones.find((zone) => zone.toLowerCase().endsWith(city)) ??
    (isAmbiguous ? null : nearest(name, zones));
  const hint =
    meant === null ? "use a name such as Europe/Berlin or UTC" : `did you mean ${meant}?`;
  throw new OutboxError("data", `unknown time zone "${name}"`, hint);
}
