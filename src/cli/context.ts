/** Reads the settings for a command, and decides whether a mistake in them stops it. */
import type { OutboxError } from "../core/errors.ts";
import { ignoredFiles } from "../settings/file.ts";
import { readSettings } from "../settings/load.ts";
import type { Choice, Loaded, Origin, Reading, Settings } from "../settings/settings.ts";
import type { Args } from "./args/args.ts";
import { namedDatabase } from "./database.ts";
import type { Io } from "./terminal/io.ts";
import { errorText, warn } from "./terminal/output.ts";

/** Returns the inputs that decide which settings file is read. */
export function choiceOf(args: Args, io: Io): Choice {
  return { config: args.text("config"), cwd: io.cwd, env: io.env, uid: io.uid };
}

/** Reads the settings, and warns if messages may be in another database than the user expects. */
export async function readAndWarn(args: Args, io: Io): Promise<Reading> {
  const reading = await readSettings(choiceOf(args, io));
  const { origin, wrong, databases } = reading;
  // A misnamed file beside the user's own is probably a spare copy: only `config check` names it.
  if (origin !== "user" && wrong === null) warnOfIgnoredFiles(origin, io);
  if (args.text("db") === undefined)
    for (const { warning } of databases) if (warning !== null) warn(io, warning);
  return reading;
}

export function warnOfIgnoredFiles(origin: Origin, io: Io): void {
  for (const warning of ignoredFiles(origin, io.env)) warn(io, warning);
}

/**
 * Reads the settings for a command that executes something from them. Any mistake stops it.
 * @throws OutboxError `settings`, `permission`
 */
export async function strictSettings(args: Args, io: Io): Promise<Loaded> {
  const { wrong, ...loaded } = await readAndWarn(args, io);
  if (wrong !== null) throw wrong;
  return loaded;
}

/**
 * Reads the settings for every other command. A mistake is printed in one line, and the default
 * replaces the wrong value.
 * @param ofIds the source in each ID; null for an ID without a source, or if there is no ID
 * @throws OutboxError `settings`, `permission` if the mistake makes it unclear which database is
 * meant
 */
export async function lenientSettings(
  args: Args,
  io: Io,
  ofIds: readonly (string | null)[] = [null],
): Promise<Reading<Settings>> {
  return tolerated(await readAndWarn(args, io), args, io, ofIds);
}

/**
 * Reads all settings, for `enqueue --now`. A mistake does not stop it, since it must store the
 * message in any case.
 */
export async function lenientRunnerSettings(args: Args, io: Io): Promise<Reading> {
  return tolerated(await readAndWarn(args, io), args, io, [null]);
}

function tolerated<S extends Settings>(
  reading: Reading<S>,
  args: Args,
  io: Io,
  ofIds: readonly (string | null)[],
): Reading<S> {
  if (reading.wrong === null) return reading;
  if (!ofIds.every((ofId) => isDatabaseKnown(args, io, reading, ofId))) throw reading.wrong;
  tellMistake(reading.wrong, io);
  return reading;
}

/** Prints a mistake that does not stop this command. */
export function tellMistake(wrong: OutboxError, io: Io): void {
  warn(io, `${errorText(wrong)}; runners cannot start until this is fixed`);
}

/** Whether the database of the command is known, even if the settings are wrong. */
export function isDatabaseKnown(
  args: Args,
  io: Io,
  { settings, tellsDatabase, tellsSources }: Reading<Settings>,
  ofId: string | null,
): boolean {
  if (ofId === null && namedDatabase(args, io) !== null) return true;
  const source = ofId ?? args.text("source") ?? "default";
  return source === "default" ? tellsDatabase : tellsSources || settings.sources.has(source);
}
