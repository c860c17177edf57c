/** Creates, checks and lists the settings file. */
import { mkdirSync, realpathSync } from "node:fs";
import { dirname } from "node:path";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { filesBy, users } from "../../platform/files.ts";
import { follow } from "../../platform/trust.ts";
import { nameOf, sudoName } from "../../platform/users.ts";
import { explainingRefusal, writeNewFile } from "../../platform/write_file.ts";
import { aboutNumbers, advice, type SettingsWarning } from "../../settings/advice.ts";
import { strayWarnings } from "../../settings/characters.ts";
import {
  type EffectiveSetting,
  effectiveSettings,
  type Override,
} from "../../settings/effective.ts";
import { ignoredFiles, locate, namedFile, openSource, userFile } from "../../settings/file.ts";
import { readSettings } from "../../settings/load.ts";
import { explain, type SettingsWithLines, loadSettings } from "../../settings/mistakes.ts";
import { skeleton } from "../../settings/skeleton.ts";
import { settingName } from "../../settings/validators.ts";
import { checkCommands, type CommandCheck, readableDatabases } from "./configured_commands.ts";
import { type Context, pathFrom } from "../context.ts";
import { databaseOf, namedDatabase } from "../database/databases.ts";
import { strandedMessages, warnOfIgnoredFiles } from "../database/settings.ts";

/** Writes a working settings file, and returns its path. Never overwrites a file. */
export async function createSettings(context: Context, path?: string): Promise<string> {
  const file = prepareSettingsPath(context, path);
  await writeSettings(context, file, skeleton());
  return file;
}

/** Returns the path for a new settings file, in a directory that is safe to write to. */
export function prepareSettingsPath(context: Context, path?: string): string {
  const named = path === undefined ? (namedFile(context)?.path ?? null) : pathFrom(context, path);
  const file = named ?? userFile(context.env);
  refuseForeignPlace(file, context);
  // Only the default directory is created. If another one is missing, its name is probably
  // mistyped.
  if (named === null) {
    const directory = dirname(file);
    explainingRefusal(directory, () => mkdirSync(directory, { recursive: true, mode: 0o700 }));
  }
  if (named === null) warnOfIgnoredFiles("user", context);
  return file;
}

export async function writeSettings(context: Context, file: string, text: string): Promise<void> {
  writeNewFile(file, text);
  // The next command would refuse the file if, for example, others can write to its directory.
  const { wrong } = await readSettings({ ...context, config: file });
  if (wrong !== null) context.warn(errorText(wrong));
}

/**
 * Throws if the file would be in a directory of another user, or behind a link that another user
 * can change. Commands refuse settings in such a directory. A file that root writes into a user's
 * home would stop that user's commands. Such a link could lead the file anywhere.
 */
function refuseForeignPlace(file: string, { uid }: Context): void {
  explainingRefusal(file, () => {
    const { foreign, link } = follow(file, uid, filesBy());
    if (foreign !== null) {
      const known = users();
      throw new OutboxError(
        "permission",
        `cannot write ${file}: ${foreign.path} belongs to ${nameOf(foreign.facts.uid, known)}`,
        uid === 0
          ? `run it as that user: sudo -u ${sudoName(foreign.facts.uid, known)} outbox init`
          : "choose a directory that you own",
      );
    }

    if (link?.is === "planted")
      throw new OutboxError(
        "permission",
        `cannot write ${file}: it is reached through a symlink that other users can change: ${link.path}`,
        "pass the real path",
      );
  });
}

interface SettingsCheck {
  readonly file: string | null;
  /** A valid file can still have problems, such as a missing command. */
  readonly isValid: boolean;
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

export async function checkSettings(
  context: Context,
  moreWarnings: CommandCheck,
): Promise<SettingsCheck> {
  const source = openSource(context);
  const explained = explain(source);
  const { file, lineOf, wrong } = explained;
  const name = file ?? "built-in settings";
  /** Returns the lines in the order of the file. */
  const adviceLines = (all: readonly SettingsWarning[]): readonly string[] =>
    all
      .toSorted((one, other) => (one.line ?? 0) - (other.line ?? 0))
      .map(({ line, message }) => `${name}${line === null ? "" : `:${line}`}: ${message}`);

  const stranded = (await strandedMessages(context, explained)).map(({ path, message }) => ({
    line: lineOf(path),
    message,
  }));
  if (wrong !== null)
    return { file, isValid: false, problems: wrong.problems, warnings: adviceLines(stranded) };

  const commands = checkCommands(explained, context, moreWarnings);
  const problems = adviceLines([...commands.mistakes, ...commands.missing]);
  const warnings = adviceLines([
    ...strayWarnings(source.text ?? ""),
    ...commands.warnings,
    ...advice(explained, lineOf),
    ...aboutNumbers(source.text ?? ""),
    ...readableDatabases(explained, context),
    ...stranded,
    ...symlinkWarnings(explained, locate(context)?.path),
    ...ignoredFiles(explained.origin, context.env).map((message) => ({ line: null, message })),
  ]);
  return { file, isValid: commands.mistakes.length === 0, problems, warnings };
}

/** @param located the path of the settings file before symlinks are followed */
function symlinkWarnings(
  { file, databases, lineOf }: SettingsWithLines,
  located?: string,
): SettingsWarning[] {
  if (file === null || located === undefined) return [];
  if (realpathSync(dirname(located)) === dirname(file)) return [];
  return databases
    .filter(({ isRelative }) => isRelative)
    .map(({ path }) => ({
      line: lineOf(path),
      message: `${settingName(path)} is relative to ${dirname(file)}, not to the symlink ${located}; use an absolute path`,
    }));
}

/** Returns the value and the origin of every setting. */
export function listSettings(context: Context): {
  file: string | null;
  settings: readonly EffectiveSetting[];
  values: SettingsWithLines["settings"];
} {
  const explained = loadSettings(context);
  const settings = effectiveSettings(explained, databaseOverride(context, explained));
  return { file: explained.file, settings, values: explained.settings };
}

/**
 * Returns the database that a flag or variable sets in place of the setting `database`. Null if
 * none does.
 */
function databaseOverride(context: Context, { settings }: SettingsWithLines): Override | null {
  const hasSource = context.source !== undefined;
  if (!hasSource && namedDatabase(context) === null) return null;
  const named = context.db === undefined ? "OUTBOX_DB" : "--db";
  return { database: databaseOf(context, settings).path, from: hasSource ? "--source" : named };
}
