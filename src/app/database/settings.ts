/** Reads the settings for an operation, and decides whether a mistake in them stops it. */
import type { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { escapeControls, quoted } from "../../core/text.ts";
import { ignoredFiles, isVisible } from "../../settings/file.ts";
import { readSettings } from "../../settings/load.ts";
import type {
  Loaded,
  SettingsOrigin,
  SettingProblem,
  SettingsReadResult,
} from "../../settings/settings.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../context.ts";
import { namedDatabase, sourceAt } from "./databases.ts";
import { openOptions, withStore } from "./open.ts";

/** Reads the settings, and warns if messages may be in another database than the user expects. */
export async function readAndWarn(context: Context): Promise<SettingsReadResult> {
  const reading = await readSettings(context);
  const { origin, wrong } = reading;
  // If the user's settings file is in use, a misnamed file beside it is probably a spare copy,
  // which only `init` and `config` mention.
  if (origin !== "user" && wrong === null) warnOfIgnoredFiles(origin, context);
  if (context.db === undefined)
    for (const { message } of await strandedMessages(context, reading)) context.warn(message);
  return reading;
}

export function warnOfIgnoredFiles(origin: SettingsOrigin, context: Context): void {
  for (const warning of ignoredFiles(origin, context.env)) context.warn(warning);
}

/**
 * Reads the settings for a command that executes something from them. A mistake stops it, unless it
 * only concerns some schedules.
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
 * @param idSources the source named by each message ID that the command was given, or null for an
 * ID that names none. A command without IDs passes `[null]`.
 * @throws OutboxError `settings`, `permission` if the mistake makes it unclear which database is
 * meant
 */
export async function lenientSettings(
  context: Context,
  idSources: readonly (string | null)[] = [null],
): Promise<SettingsReadResult> {
  return tolerated(context, await readAndWarn(context), idSources);
}

/**
 * Like `lenientSettings`, but takes the database and `defaults` from the last valid settings if it
 * must, because a refused enqueue loses the message.
 */
export async function enqueueSettings(context: Context): Promise<SettingsReadResult> {
  const reading = await readAndWarn(context);
  if (reading.wrong === null) return tolerated(context, reading, [null]);

  const { salvage } = await import("../../settings/salvage.ts");
  const { recall } = await import("../state/last_valid.ts");
  const salvaged = salvage(context, reading, (file) => recall(context, file));
  return tolerated(context, salvaged, [null]);
}

/** Warns of mistakes in the settings, or throws if they leave a needed database unknown. */
function tolerated(
  context: Context,
  reading: SettingsReadResult,
  idSources: readonly (string | null)[],
): SettingsReadResult {
  if (reading.skipped) context.warn(errorText(reading.skipped.error));
  if (reading.wrong === null) return reading;
  if (!idSources.every((idSource) => isDatabaseKnown(context, reading, idSource)))
    throw reading.wrong;
  warnOfInvalidSettings(reading.wrong, context);
  return reading;
}

/** Reports a mistake that does not stop this command. */
export function warnOfInvalidSettings(wrong: OutboxError, context: Context): void {
  context.warn(`${errorText(wrong)}; runners cannot start until this is fixed`);
}

/** Whether the database of the command is known, even if the settings are wrong. */
export function isDatabaseKnown(
  context: Context,
  { settings, knowsDatabase, knowsSources }: SettingsReadResult,
  idSource: string | null,
): boolean {
  if (idSource === null && namedDatabase(context) !== null) return true;
  const source = idSource ?? context.source ?? "default";
  return source === "default" ? knowsDatabase : knowsSources || settings.sources.has(source);
}

/**
 * Version 0.1 did not expand variables, so it stored messages in a file with the literal name.
 * Returns a warning for each setting whose old file still has undelivered messages.
 */
export async function strandedMessages(
  context: Context,
  { databases, settings }: SettingsReadResult,
): Promise<readonly Pick<SettingProblem, "path" | "message">[]> {
  const warnings = [];
  for (const { path, unexpandedPath: file } of databases) {
    if (file === null || !isVisible(file) || sourceAt(settings, file) !== undefined) continue;
    if (!(await hasUndelivered(file, context))) continue;
    const message = `undelivered messages remain in a database with the unexpanded name; see outbox status --db ${quoted(escapeControls(file))}`;
    warnings.push({ path, message });
  }
  return warnings;
}

async function hasUndelivered(path: string, context: Context): Promise<boolean> {
  const selection = { status: ["pending", "delivering", "dead_letter"] } as const;
  const page = { selection, limit: 1, oldestFirst: true, after: null };
  return (await peek(path, context, (store) => store.list(page)))?.length === 1;
}

/** Reads a database file for a side check. Returns null on any error, so the command goes on. */
function peek<T>(
  path: string,
  context: Context,
  read: (store: Store) => Promise<T>,
): Promise<T | null> {
  const usual = openOptions({ path, isDefault: false, password: null }, context);
  const options = { ...usual, readOnly: true, allowSharedDir: true, lockTimeoutMs: 200 } as const;
  return withStore(options, context, read).catch(() => null);
}
