/** Prints the figures of `status` for programs, for all sources unless one is named. */
import { formatDuration, shortDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import { escapeControls } from "../../core/text.ts";
import type { Figures } from "../../store/view.ts";
import type { Args } from "../args/args.ts";
import { lenientSettings } from "../context.ts";
import type { Source } from "../database.ts";
import { exitCode, OK } from "../exit.ts";
import { pathFrom } from "../terminal/input.ts";
import { type Io, StdoutClosed } from "../terminal/io.ts";
import { existingTerms, withStore } from "../open_database.ts";
import { count, errorText, jsonLine, warn } from "../terminal/output.ts";
import { prometheus } from "../../app/prometheus.ts";
import { byShownName, type SourceFigures } from "../../app/shown_circuits.ts";
import { sourcesOf } from "../sources.ts";
import { duration, wholeNumber } from "../args/values.ts";
import { replaceFile } from "../../platform/write_file.ts";

const LIMIT_FLAGS = ["max-age", "max-dead", "max-pending"];

/** Whether the flags ask for the output for programs. */
export function isForProgram(args: Args): boolean {
  return ["json", "prometheus", "check"].some((flag) => args.on(flag)) || hasLimitOrFile(args);
}

export function hasLimitOrFile(args: Args): boolean {
  return args.words.length > 0 || LIMIT_FLAGS.some((flag) => args.text(flag) !== undefined);
}

interface Extras {
  /** Returns more keys of a source for `--json`. */
  readonly extraKeys?: (source: string) => object;
  /** Whether each source needs attention, for `--prometheus`. */
  readonly verdicts?: ReadonlyMap<string, boolean>;
}

/** @returns the exit code */
export async function printFigures(
  args: Args,
  io: Io,
  { extraKeys = () => ({}), verdicts }: Extras = {},
): Promise<number> {
  const limits = limitsOf(args);
  const file = fileOf(args, io);
  const { settings } = await lenientSettings(args, io);
  const sources = sourcesOf(args, io, settings);
  const { all, unread } = await readFigures(sources, io);
  // If the only source cannot be read, there is nothing to print, except for Prometheus.
  const onlyFailure = sources.length === 1 ? unread[0] : undefined;
  if (onlyFailure !== undefined && !args.on("prometheus"))
    throw limits === null ? onlyFailure.error : unreadableError(onlyFailure.error);
  if (onlyFailure === undefined)
    for (const { source, error } of unread)
      warn(io, `source ${source} is left out: ${errorText(error)}`);
  const exceeded = limits === null ? [] : all.flatMap((each) => limitLines(each, limits));
  try {
    if (limits !== null) io.out(exceeded.map((line) => `${escapeControls(line)}\n`).join(""));
    else if (file !== null) replaceFile(file, prometheus(all, unread, verdicts), io.entropy.id());
    else if (args.on("prometheus")) io.out(prometheus(all, unread, verdicts));
    else io.out(all.map((each) => jsonOf(each, extraKeys(each.source))).join(""));
  } catch (error) {
    // A reader that stops early still gets the exit code.
    if (!(error instanceof StdoutClosed)) throw error;
  }
  if (onlyFailure !== undefined) throw unreadableError(onlyFailure.error);
  if (unread.length > 0) return exitCode("io");
  return exceeded.length > 0 ? exitCode("no") : OK;
}

/** Returns the file that `--prometheus` writes; null for stdout, or without the flag. */
function fileOf(args: Args, io: Io): string | null {
  const [file] = args.words;
  if (file === undefined) return null;
  if (!args.on("prometheus"))
    throw new OutboxError(
      "usage",
      "FILE is where --prometheus writes",
      "add --prometheus, or leave FILE out",
    );
  return file === "-" ? null : pathFrom(io, file);
}

interface Unread {
  readonly source: string;
  readonly error: OutboxError;
}

/** How many circuits of each source are read at most. */
const MOST_CIRCUITS = 100;

async function readFigures(
  sources: readonly Source[],
  io: Io,
): Promise<{ readonly all: readonly SourceFigures[]; readonly unread: readonly Unread[] }> {
  const read = await Promise.all(sources.map((source) => figuresOf(source, io)));
  return {
    all: read.filter((each) => "figures" in each),
    unread: read.filter((each) => "error" in each),
  };
}

async function figuresOf(source: Source, io: Io): Promise<SourceFigures | Unread> {
  try {
    return await withStore(existingTerms(source, io), io, async (store) => ({
      source: source.name,
      path: source.path,
      figures: await store.figures(),
      circuits: byShownName(await store.circuits(MOST_CIRCUITS)),
    }));
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    return { source: source.name, error };
  }
}

/**
 * For a monitor, exit 1 means that a limit is exceeded. So a missing database has another exit
 * code.
 */
export function unreadableError(error: OutboxError): OutboxError {
  return error.kind === "no" ? new OutboxError("io", error.message, error.hint) : error;
}

function jsonOf({ figures, circuits, source, path }: SourceFigures, extraKeys: object): string {
  return jsonLine({ ...figures, circuits, source, path, ...extraKeys });
}

/** The limits of `--check`. A figure may be equal to its limit. */
export interface Limits {
  /** How long a message may have been due. */
  readonly ageMs?: number | undefined;
  /** Dead letters. */
  readonly dead?: number | undefined;
  /** Messages that have not ended. */
  readonly pending?: number | undefined;
}

/** The limits of `stats --check` without flags. They suit a runner that cron starts each minute. */
const DEFAULT_LIMITS: Limits = { ageMs: 15 * 60_000 };

/** Returns null without `--check`. */
function limitsOf(args: Args): Limits | null {
  const given = LIMIT_FLAGS.find((flag) => args.text(flag) !== undefined);
  if (!args.on("check")) {
    if (given === undefined) return null;
    throw new OutboxError("usage", `--${given} is a limit of --check`, "add --check");
  }
  if (given === undefined) return DEFAULT_LIMITS;
  return {
    ageMs: duration(args, "max-age"),
    dead: wholeNumber(args, "max-dead", 0),
    pending: wholeNumber(args, "max-pending", 0),
  };
}

function limitLines({ source, figures }: SourceFigures, limits: Limits): readonly string[] {
  return passedLimits(figures, limits).map((line) => `${source}: ${line}`);
}

/** Returns a sentence for each limit that is exceeded. */
export function passedLimits(
  { depth, oldest_due_age: ageS, status }: Figures,
  { ageMs, dead, pending }: Limits,
): readonly string[] {
  const lines: string[] = [];
  if (ageMs !== undefined && ageS * 1_000 > ageMs)
    lines.push(
      `the oldest due message has waited for ${shortDuration(ageS * 1_000)}, ` +
        `more than ${formatDuration(ageMs)}`,
    );
  if (dead !== undefined && status.dead_letter > dead)
    lines.push(`${count(status.dead_letter, "dead letter")}, more than ${dead}`);
  if (pending !== undefined && depth > pending)
    lines.push(`${count(depth, "unfinished message")}, more than ${pending}`);
  return lines;
}
