/**
 * Finds the database of a command, and how the command names its messages. `--db` and `--source`
 * come first, then `OUTBOX_DB`, then the settings.
 */
import { inheritedPassword } from "../core/template.ts";
import { OutboxError } from "../core/errors.ts";
import type { Naming } from "../core/ref.ts";
import {
  hidePasswords,
  isAddress,
  isForeignAddress,
  nearest,
  quoted,
  splitPassword,
} from "../core/text.ts";
import { libc } from "../platform/libc.ts";
import type { Settings } from "../settings/settings.ts";
import type { Args } from "./args/args.ts";
import { pathFrom } from "./terminal/input.ts";
import type { Io } from "./terminal/io.ts";

interface Place {
  /** The absolute path of a file, or the address of a server without its password. */
  readonly path: string;
  /** Whether this is the default path. The program creates a missing directory only there. */
  readonly isDefault: boolean;
}

export interface Database extends Place {
  /** Whether `--allow-shared-dir` was given. */
  readonly allowSharedDir: boolean;
  /** The password that stood in its address, in `OUTBOX_DB` or in the settings. */
  readonly password: string | null;
  /** Whether the command has other databases too, which wait while this one does not answer. */
  readonly isOneOfSeveral?: boolean;
}

/** A database with the names that logs and commands use for it. */
export interface Source extends Database {
  /**
   * The name in the settings. A database that they do not name has its path here, so that a log can
   * tell two of them apart.
   */
  readonly name: string;
  readonly naming: Naming;
}

/**
 * Returns the database of a command that works on one.
 * @param idSource the source in an ID. If it is set, no flag may name another database
 * @throws OutboxError `usage` for an unknown source
 */
export function databaseOf(
  args: Args,
  io: Io,
  settings: Settings,
  idSource: string | null = null,
): Database {
  const place =
    idSource === null ? placeOf(args, io, settings) : placeOfId(args, io, settings, idSource);
  return withAccess(place, args, io, settings);
}

/** Returns the source that an ID names, for a command that reads messages. */
export function sourceOfId(args: Args, io: Io, settings: Settings, idSource: string): Source {
  const database = databaseOf(args, io, settings, idSource);
  return { ...database, name: idSource, naming: namingOf(args, io, settings, database.path) };
}

/** Returns the source with this name in the settings, even if flags name another one. */
export function sourceNamed(args: Args, io: Io, settings: Settings, name: string): Source {
  const place = placeOfSource(settings, name);
  const naming = namingOf(args, io, settings, place.path);
  return { ...withAccess(place, args, io, settings), name, naming };
}

/**
 * Returns the path or address that `--db` or `OUTBOX_DB` names, without a password. Null if the
 * settings decide.
 */
export function namedDatabase(args: Args, io: Io): string | null {
  const given = givenDatabase(args, io);
  if (given === null) return null;
  const isOverruled = given.from === "OUTBOX_DB" && args.text("source") !== undefined;
  return isOverruled ? null : checkedPath(io, given);
}

/** A database as a flag or a variable writes it. */
export interface GivenDatabase {
  readonly from: "--db" | "OUTBOX_DB";
  readonly text: string;
}

/** Returns null if neither is set. An empty variable counts as unset. */
export function givenDatabase(args: Args, io: Io): GivenDatabase | null {
  const flag = args.text("db");
  if (flag !== undefined) return { from: "--db", text: flag };
  const text = io.env["OUTBOX_DB"] ?? "";
  return text === "" ? null : { from: "OUTBOX_DB", text };
}

/**
 * Returns how commands name the messages of this database. The names work in every shell with the
 * same settings.
 */
export function namingOf(args: Args, io: Io, settings: Settings, path: string): Naming {
  const source = sourceAt(settings, path);
  if (source === undefined) return namingByPath(path);
  const config = args.text("config");
  const flags = config === undefined ? "" : ` --config ${quoted(pathFrom(io, config))}`;
  // If OUTBOX_DB names another database, a number alone would mean a message in that one.
  const variable = io.env["OUTBOX_DB"] ?? "";
  const isNumberEnough =
    source === "default" && (variable === "" || isSame(pathOf(io, variable), path));
  return { source: isNumberEnough ? null : source, flags };
}

/** Returns how commands name the messages of a database that is not in the settings. */
export function namingByPath(path: string): Naming {
  return { source: null, flags: ` --db ${quoted(path)}` };
}

function placeOf(args: Args, io: Io, settings: Settings): Place {
  const path = namedDatabase(args, io);
  if (path !== null) return { path, isDefault: false };
  const source = args.text("source");
  return source === undefined
    ? { path: settings.database, isDefault: settings.databaseIsDefault }
    : placeOfSource(settings, source);
}

function placeOfId(args: Args, io: Io, settings: Settings, idSource: string): Place {
  const place = placeOfSource(settings, idSource);
  const flag = ["db", "source"].find((each) => args.text(each) !== undefined);
  if (flag === undefined || isSame(placeOf(args, io, settings).path, place.path)) return place;
  throw new OutboxError(
    "usage",
    `an ID names the source ${idSource}, and --${flag} another database`,
    "leave one of the two out",
  );
}

function placeOfSource(settings: Settings, source: string): Place {
  const path = settings.sources.get(source);
  if (path !== undefined)
    return { path, isDefault: source === "default" && settings.databaseIsDefault };
  const known = [...settings.sources.keys()];
  const meant = nearest(source, known);
  throw new OutboxError(
    "usage",
    `unknown source "${source}"`,
    meant === null ? `the settings name ${known.join(", ")}` : `did you mean ${meant}?`,
  );
}

/** Adds to a place what is needed to open it. */
function withAccess(place: Place, args: Args, io: Io, { passwords }: Settings): Database {
  const password = inheritedPassword(io.env, place.path) ?? passwords?.get(place.path) ?? null;
  return { ...place, allowSharedDir: args.on("allow-shared-dir"), password };
}

/** @throws OutboxError `usage` for a text that names neither a file nor a PostgreSQL server */
function checkedPath(io: Io, { from, text }: GivenDatabase): string {
  const what =
    text === ":memory:"
      ? "a database in memory, which nobody could read again"
      : /^file:/i.test(text) || isForeignAddress(text)
        ? "an address that does not begin with postgres://"
        : null;
  if (what === null) return pathOf(io, text);
  throw new OutboxError(
    "usage",
    `${from} ${text} is ${what}`,
    `name a file; one that is really called so is ./${hidePasswords(text)}`,
  );
}

function pathOf(io: Io, text: string): string {
  return isAddress(text) ? splitPassword(text).address : pathFrom(io, text);
}

/** Returns the name of the database at this path in the settings. */
export function sourceAt({ sources }: Settings, path: string): string | undefined {
  return [...sources].find(([, each]) => isSame(each, path))?.[0];
}

/** Follows links. Avoids node:fs if possible, because it takes 5 ms to load. */
function isSame(one: string, other: string): boolean {
  if (one === other) return true;
  if (isAddress(one) || isAddress(other)) return false;
  const c = libc();
  return c === null
    ? fileIdentity(one) === fileIdentity(other)
    : (c.realpath(one) ?? one) === (c.realpath(other) ?? other);
}

/**
 * Returns the same text for every name of a file, even before the file exists. Without it, a runner
 * could open one database under two names and be two runners in one process.
 */
export function fileIdentity(path: string): string {
  const file = inodeOf(path);
  if (file !== null) return file;
  const { basename, dirname } = process.getBuiltinModule("node:path");
  const directory = inodeOf(dirname(path));
  return directory === null ? path : `${directory}/${basename(path)}`;
}

function inodeOf(path: string): string | null {
  try {
    const stat = process.getBuiltinModule("node:fs").statSync(path, { throwIfNoEntry: false });
    return stat === undefined ? null : `${stat.dev}:${stat.ino}`;
  } catch {
    return null; // no access; opening the database reports the error
  }
}
