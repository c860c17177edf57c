/** Parses values that users type, in a flag or in the dashboard. Errors name the flag. */
import { OutboxError } from "../core/errors.ts";
import { shortened } from "../core/format.ts";
import {
  isBareNumber,
  numberProblem,
  parseReset,
  type Reset,
  type TimeContext,
} from "../core/time.ts";
import { namedZone } from "../core/time_zones.ts";
import { isUtc, localZoneName } from "../platform/zone.ts";
import type { Context } from "./context.ts";

export function notUtf8(
  what: string,
  hint = "convert it to UTF-8, or use a file or --batch",
): OutboxError {
  return new OutboxError("data", `${what} contains invalid UTF-8 or U+FFFD`, hint);
}

/** What relative and local times depend on. Each reader gets a warning only once. */
export type TimeReader = Pick<Context, "clock" | "zone" | "env" | "warn">;

interface TimeOptions {
  /** The flag or field, for errors and warnings. */
  readonly name: string;
  readonly errorKind?: "data";
  readonly reader: TimeReader;
  readonly past: boolean;
  readonly after: number | undefined;
  readonly lateS?: number | undefined;
  /** Throws if the caller cannot use the time. The text then causes no warning. */
  readonly check?: ((epochS: number) => void) | undefined;
}

/** Parses a time into epoch seconds. */
export function readTime(text: string | undefined, options: TimeOptions): number | undefined {
  return text === undefined ? undefined : readReset(text, options).epochS;
}

/** Like `readTime`, and also returns how exactly a rate limit notice names the time. */
export function readReset(text: string, options: TimeOptions): Reset {
  const { name, errorKind, reader, past, after, lateS, check } = options;
  const warnings: string[] = [];
  let isLocal = false;
  const zone = {
    utcOffsetS: (epochS: number): number => {
      isLocal = true;
      return reader.zone.utcOffsetS(epochS);
    },
  };

  const context = {
    now: reader.clock.now(),
    zone,
    past,
    after,
    lateS,
    zoneName: () => localZoneName(reader.env["TZ"]),
    warn: (warning: string) => void warnings.push(warning),
  };

  const reset = naming(name, () => parseReset(text, context), errorKind);
  check?.(reset.epochS);
  naming(name, () => refuseMissingUnit(text.trim(), context), errorKind);
  for (const warning of warnings) warnOnce(reader, name, `${name} ${warning}`);
  if (isLocal) warnOfUnknownZone(reader);
  return reset;
}

/** @throws OutboxError `usage` if the text is a number that must have been meant as a duration */
function refuseMissingUnit(text: string, context: Pick<TimeContext, "now" | "past">): void {
  const problem = isBareNumber(text) ? numberProblem(Number(text), context) : null;
  if (problem === null) return;
  const example = context.past ? `${text}d` : `"in ${text}s"`;
  throw new OutboxError(
    "usage",
    `"${text}" ${problem}`,
    `add a unit, as in ${example}, use a time such as 18:00, or write @${text} for that year`,
  );
}

const warned = new WeakMap<TimeReader, Set<string>>();

/** Warns once per subject, because every message of a batch may have the same problem. */
function warnOnce(reader: TimeReader, subject: string, text: string): void {
  const subjects = warned.get(reader) ?? new Set();
  if (!subjects.has(subject)) reader.warn(text);
  warned.set(reader, subjects.add(subject));
}

/** Warns once if TZ names an unknown zone, because the system silently uses UTC then. */
function warnOfUnknownZone(reader: TimeReader): void {
  const name = reader.env["TZ"] ?? "";
  if (name === "" || !isUtc(reader.zone) || namedZone(name.replace(/^:/, "")) !== null) return;
  warnOnce(
    reader,
    "TZ",
    `TZ "${shortened(name)}" is an unknown time zone, so local times are read as UTC; ` +
      "use a name such as Europe/Berlin, or add an offset to the time",
  );
}

/** Puts the name of the flag or field before an error about its value. */
export function naming<T>(name: string, read: () => T, kind?: "data"): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    throw new OutboxError(kind ?? error.kind, `${name} ${error.message}`, error.hint);
  }
}
