/**
 * Finds the database of a command, and how the command names its messages. `--db` and `--source`
 * come first, then `OUTBOX_DB`, then the settings.
 */
import { connectionIdentity, resolveFiles } from "../../core/connection_url.ts";
import { inheritedPassword } from "../../core/template.ts";
import { OutboxError } from "../../core/errors.ts";
import type { Naming } from "../../core/ref.ts";
import {
  hidePasswords,
  isConnectionUrl,
  isForeignAddress,
  nearest,
  pastedProblem,
  quoted,
  splitPassword,
} from "../../core/text.ts";
import { tryStats } from "../../platform/files.ts";
import type { Settings } from "../../settings/settings.ts";
import { type Context, pathFrom } from "../context.ts";

export interface DatabaseLocation {
  /** The absolute path of a file, or the URL of a server without its password. */
  readonly path: string;
  /** Whether this is the default path. The program creates a missing directory only there. */
  readonly isDefault: boolean;
  /** The password from its connection URL, as given in `OUTBOX_DB` or in the settings. */
  readonly password: string | null;
  /** Whether the command has other databases too, which wait while this one does not answer. */
  readonly isOneOfSeveral?: boolean;
  readonly naming?: Naming;
}

export interface NamedDatabase extends DatabaseLocation {
  readonly naming: Naming;
}

/** A database with the names that logs and commands use for it. */
export interface Source extends NamedDatabase {
  /**
   * The name in the settings. A database that they do not name has its path here, so that a log can
   * tell two of them apart.
   */
  readonly name: string;
}

/**
 * Returns the database of a command that works on one.
 * @param idSource the source in an ID. If it is set, no flag may name another database
 * @throws OutboxError `usage` for an unknown source
 */
export function databaseOf(
  context: Context,
  settings: Settings,
  idSource: string | null = null,
): NamedDatabase {
  if (idSource === null) return selectedDatabase(context, settings);

  const database = databaseOfSource(context, settings, idSource);
  const flag = (["db", "source"] as const).find((each) => context[each] !== undefined);
  if (flag === undefined || isSame(selectedDatabase(context, settings).path, database.path))
    return database;
  throw new OutboxError(
    "usage",
    `the ID is in source ${idSource}, but --${flag} selects a different database`,
    `remove --${flag} or the ID's prefix`,
  );
}

/** Returns the source that an ID names, for a command that reads messages. */
export function sourceOfId(context: Context, settings: Settings, idSource: string): Source {
  return { ...databaseOf(context, settings, idSource), name: idSource };
}

/** Returns the source with this name in the settings, even if flags name another one. */
export function sourceNamed(context: Context, settings: Settings, name: string): Source {
  return { ...databaseOfSource(context, settings, name), name };
}

/**
 * Returns the path or URL that `--db` or `OUTBOX_DB` names, without a password. Null if the
 * settings decide.
 */
export function namedDatabase(context: Context): string | null {
  const given = givenDatabase(context);
  if (given === null) return null;
  const isOverruled = given.from === "OUTBOX_DB" && context.source !== undefined;
  return isOverruled ? null : checkedPath(context, given);
}

/** A database as a flag or a variable writes it. */
interface GivenDatabase {
  readonly from: "--db" | "OUTBOX_DB";
  readonly text: string;
}

/** Returns null if neither is set. An empty variable counts as unset. */
export function givenDatabase(context: Context): GivenDatabase | null {
  const flag = context.db;
  if (flag !== undefined) return { from: "--db", text: flag };
  const text = context.env["OUTBOX_DB"] ?? "";
  return text === "" ? null : { from: "OUTBOX_DB", text };
}

/**
 * Returns how commands name the messages of this database. The names work in every shell with the
 * same settings.
 */
function namingOf(context: Context, settings: Settings, path: string): Naming {
  const source = sourceAt(settings, path);
  if (source === undefined) return namingByPath(path, context.allowSharedDir);

  const config = context.config;
  const flags = config === undefined ? "" : ` --config ${quoted(pathFrom(context, config))}`;
  // If OUTBOX_DB names another database, a number alone would mean a message in that one.
  const variable = context.env["OUTBOX_DB"] ?? "";
  const isNumberEnough =
    source === "default" && (variable === "" || isSame(pathOf(context, variable), path));
  return {
    source: isNumberEnough ? null : source,
    flags: flags + sharedDirFlag(context.allowSharedDir),
    ...(source === "default" && settings.sources.size > 1 && { isDefaultOfSeveral: true }),
  };
}

/** Returns how commands name the messages of a database that is not in the settings. */
export function namingByPath(path: string, allowSharedDir = false): Naming {
  return { source: null, flags: ` --db ${quoted(path)}${sharedDirFlag(allowSharedDir)}` };
}

function sharedDirFlag(isAllowed: boolean): string {
  return isAllowed ? " --allow-shared-dir" : "";
}

function selectedDatabase(context: Context, settings: Settings): NamedDatabase {
  const path = namedDatabase(context);
  if (path !== null) return withAccess({ path, isDefault: false }, context, settings);
  if (context.source !== undefined) return databaseOfSource(context, settings, context.source);
  const place = { path: settings.database, isDefault: settings.databaseIsDefault };
  return withAccess(place, context, settings);
}

function databaseOfSource(context: Context, settings: Settings, source: string): NamedDatabase {
  const path = settings.sources.get(source);
  const isDefault = source === "default" && settings.databaseIsDefault;
  if (path !== undefined) return withAccess({ path, isDefault }, context, settings);

  const known = [...settings.sources.keys()];
  // Any part of a malformed URL may be a password.
  if (/[:=]/.test(source))
    throw new OutboxError(
      "usage",
      "a source is a name from the settings, not a connection URL",
      `put the URL in the settings or OUTBOX_DB; available sources: ${known.join(", ")}`,
    );

  const meant = nearest(source, known);
  throw new OutboxError(
    "usage",
    `unknown source "${source}"`,
    meant === null
      ? `add it under sources in the settings; available sources: ${known.join(", ")}`
      : `did you mean ${meant}?`,
  );
}

/** Adds the password that opens a database, and the way in which commands name its messages. */
function withAccess(
  { path, isDefault }: Pick<DatabaseLocation, "path" | "isDefault">,
  context: Context,
  settings: Settings,
): NamedDatabase {
  return {
    path,
    isDefault,
    password: inheritedPassword(context.env, path) ?? settings.passwords?.get(path) ?? null,
    // A getter, because `namingOf` looks at every source's file, and `enqueue` seldom needs it.
    get naming() {
      return namingOf(context, settings, path);
    },
  };
}

/** @throws OutboxError `usage` for a text that names neither a file nor a PostgreSQL server */
function checkedPath(context: Context, { from, text }: GivenDatabase): string {
  const pasted = pastedProblem(text);
  if (pasted !== null && tryStats(pathOf(context, text)) === null)
    throw new OutboxError("usage", `${from} ${pasted.message}`, pasted.hint);

  const what =
    text === ":memory:"
      ? "in-memory databases are not supported"
      : /^file:/i.test(text) || isForeignAddress(text)
        ? "a connection URL must start with postgres://"
        : null;
  if (what === null) return pathOf(context, text);
  throw new OutboxError(
    "usage",
    `${from} ${text} is invalid: ${what}`,
    `for a file with that name, use ./${hidePasswords(text)}`,
  );
}

function pathOf(context: Context, text: string): string {
  const resolve = (path: string): string => pathFrom(context, path);
  return isConnectionUrl(text) ? resolveFiles(splitPassword(text).address, resolve) : resolve(text);
}

/** Returns the name of the database at this path in the settings. */
export function sourceAt({ sources }: Settings, path: string): string | undefined {
  return [...sources].find(([, each]) => isSame(each, path))?.[0];
}

/** Whether two paths or URLs name the same database. Follows links. */
function isSame(one: string, other: string): boolean {
  if (one === other) return true;
  if (isConnectionUrl(one) || isConnectionUrl(other)) return false;
  return fileIdentity(one) === fileIdentity(other);
}

/**
 * Returns the same text for every name of a file, even before the file exists. Without it, a runner
 * could open one database under two names and be two runners in one process.
 */
function fileIdentity(path: string): string {
  const file = tryStats(path); // without access, opening the database reports the error
  if (file !== null) return `${file.dev}:${file.ino}`;
  const { basename, dirname } = process.getBuiltinModule("node:path");
  const directory = tryStats(dirname(path));
  return directory === null ? path : `${directory.dev}:${directory.ino}/${basename(path)}`;
}

/**
 * Returns the databases of a command that works on all sources. `--db` or `--source` selects one.
 * `OUTBOX_DB` replaces the setting `database`. A database with two names comes once.
 */
export function sourcesOf(context: Context, settings: Settings): readonly Source[] {
  const first = firstSource(context, settings);
  if (context.db !== undefined || context.source !== undefined) return [first];

  const others = [...settings.sources.keys()]
    .filter((name) => name !== "default")
    .map((name) => sourceNamed(context, settings, name));
  const databases = Map.groupBy([first, ...others], ({ path }) => identityOf(path));
  const isOneOfSeveral = databases.size > 1;
  return Array.from(databases.values(), ([source = first]) => ({ ...source, isOneOfSeveral }));
}

/**
 * Returns the databases in which a command lists messages or looks for an ID. A flag or `OUTBOX_DB`
 * selects one; otherwise these are all sources.
 */
export function sourcesToLookAt(context: Context, settings: Settings): readonly Source[] {
  return namedDatabase(context) === null
    ? sourcesOf(context, settings)
    : [firstSource(context, settings)];
}

/** Returns the same text for all names of a file, and for all spellings of a connection URL. */
export function identityOf(path: string): string {
  return isConnectionUrl(path) ? connectionIdentity(path) : fileIdentity(path);
}

function firstSource(context: Context, settings: Settings): Source {
  const database = databaseOf(context, settings);
  const { path } = database;
  const name =
    context.db === undefined ? (context.source ?? "default") : (sourceAt(settings, path) ?? path);
  return { ...database, name };
}
