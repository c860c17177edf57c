/** Computes when a schedule fires. Times are epoch seconds. */
import type * as Croner from "croner";
import { OutboxError } from "./errors.ts";
import { nearest } from "./text.ts";
import { colloquialZoneName, namedZone } from "./time_zones.ts";

/** A null `timezone` is the machine's. This is stored as JSON, so its keys must stay. */
export type Timing =
  { readonly cron: string; readonly timezone: string | null } | { readonly every_ms: number };

export interface Recurrence {
  /** The first occurrence after this time. */
  readonly next: (after: number) => number;
  /** The last occurrence that is not after this time. */
  readonly latest: (at: number) => number;
}

const known = new Map<string, Recurrence>();

/** @throws OutboxError `data` if the expression is invalid */
export function recurrenceOf(timing: Timing): Recurrence {
  const key = JSON.stringify(timing);
  const found = known.get(key) ?? ("cron" in timing ? byCron(timing) : byInterval(timing.every_ms));
  known.set(key, found);
  return found;
}

/** Intervals count from 1970, so that all runners agree without asking each other. */
function byInterval(ms: number): Recurrence {
  const countAt = (at: number): number => Math.floor(Math.round(at * 1_000) / ms);
  return {
    next: (after) => ((countAt(after) + 1) * ms) / 1_000,
    latest: (at) => (countAt(at) * ms) / 1_000,
  };
}

function byCron({ cron, timezone }: Extract<Timing, { cron: string }>): Recurrence {
  // Settings are validated synchronously, and only those with a cron expression pay for the parser.
  const { Cron } = require("croner") as typeof Croner;
  const zone = timezone === "UTC" ? { utcOffset: 0 } : timezone === null ? {} : { timezone };
  const job = new Cron(cron, { ...zone, mode: "5-or-6-parts", fixedTimeRule: "no-wildcard" });
  const dateOf = (at: number): Date => new Date(Math.floor(at) * 1_000);
  let gap = { from: Infinity, next: 0 };
  return {
    next(after) {
      if (after < gap.from || after >= gap.next)
        gap = { from: after, next: (job.nextRun(dateOf(after))?.getTime() ?? Infinity) / 1_000 };
      return gap.next;
    },
    latest: (at) => (job.previousRuns(1, dateOf(at + 1))[0]?.getTime() ?? -Infinity) / 1_000,
  };
}

const FIELDS = 'write minute, hour, day, month and weekday, as in "0 9 * * mon-fri", or "@daily"';

/** @throws OutboxError `data` unless the expression is valid and fires */
export function checkCron(cron: string): string {
  const bad = (why: string, hint = FIELDS): Error => new OutboxError("data", why, hint);
  if (cron.length > 255) throw bad("the expression has more than 255 characters");
  if (isPlain(cron)) return cron;
  if (/^\s*@every\b/i.test(cron)) throw bad("@every is not supported", "use every instead of cron");
  // The parser takes a text with a colon for a single date.
  if (!/^(?:@\w+|[^\s:]+(?:\s+[^\s:]+){4,5})$/.test(cron.trim()))
    throw bad(`"${cron}" is not a cron expression`);
  let first: number;
  try {
    first = recurrenceOf({ cron, timezone: "UTC" }).next(0);
  } catch (error) {
    if (cron.includes("@")) throw bad(`"${cron}" is not a supported nickname`);
    throw bad((error as Error).message.replace(/^\w+: (.)|\.$/g, (_, c = "") => c.toLowerCase()));
  }
  if (first === Infinity) throw bad(`"${cron}" never fires`, "choose a day that exists");
  return cron;
}

const WEEKDAYS = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
/** The values of each field that every month has. */
const PLAIN = [
  [0, 59],
  [0, 23],
  [1, 28],
  [1, 12],
  [0, 6],
] as const;

/** Whether the expression surely fires. Asking the parser costs every run 0.3 ms per schedule. */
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
