/** Reads the settings for an operation, and decides whether a mistake in them stops it. */
import type { OutboxError } from "../core/errors.ts";
import { errorText } from "../core/format.ts";
import { ignoredFiles } from "../settings/file.ts";
import { readSettings } from "../settings/load.ts";
import type { Loaded, Origin, Reading, Settings } from "../settings/settings.ts";
import type { Context } from "./context.ts";
import { namedDatabase } from "./databases.ts";

/** Reads the settings, and warns if messages may be in another database than the user expects. */
export async function readAndWarn(context: Context): Promise<Reading> {
  const reading = await readSettings(context);
  const { origin, wrong, databases } = reading;
  // A misnamed file beside the user's own is probably a spare copy: only `config check` names it.
  if (origin !== "user" && wrong === null) warnOfIgnoredFiles(origin, context);
  if (context.db === undefined)
    for (const { warning } of databases) if (warning !== null) context.warn(warning);
  return reading;
}

export function warnOfIgnoredFiles(origin: Origin, context: Context): void {
  for (const warning of ignoredFiles(origin, context.env)) context.warn(warning);
}

/**
 * Reads the settings for a command that executes something from them. Any mistake stops it.
 * @throws OutboxError `settings`, `permission`
 */
export async function strictSettings(context: Context): Promise<Loaded> {
  const { wrong, ...loaded } = await readAndWarn(context);
  if (wrong !== null) throw wrong;
  return loaded;
}

/**
 * Reads the settings for every other command. A mistake causes a warning, and the default
 * replaces the wrong value.
 * @param ofIds the source in each ID; null for an ID without a source, or if there is no ID
 * @throws OutboxError `settings`, `permission` if the mistake makes it unclear which database is
 * meant
 */
export async function lenientSettings(
  context: Context,
  ofIds: readonly (string | null)[] = [null],
): Promise<Reading> {
  const reading = await readAndWarn(context);
  if (reading.wrong === null) return reading;
  if (!ofIds.every((ofId) => isDatabaseKnown(context, reading, ofId))) throw reading.wrong;
  tellMistake(reading.wrong, context);
  return reading;
}

/** Reports a mistake that does not stop this command. */
export function tellMistake(wrong: OutboxError, context: Context): void {
  context.warn(`${errorText(wrong)}; runners cannot start until this is fixed`);
}

/** Whether the database of the command is known, even if the settings are wrong. */
export function isDatabaseKnown(
  context: Context,
  { settings, tellsDatabase, tellsSources }: Reading<Settings>,
  ofId: string | null,
): boolean {
  if (ofId === null && namedDatabase(context) !== null) return true;
  const source = ofId ?? context.source ?? "default";
  return source === "default" ? tellsDatabase : tellsSources || settings.sources.has(source);
}
