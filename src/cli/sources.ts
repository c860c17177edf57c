/** Finds the databases of a command that works on several. */
import { addressIdentity } from "../core/address.ts";
import { isAddress } from "../core/text.ts";
import type { Settings } from "../settings/settings.ts";
import type { Args } from "./args/args.ts";
import {
  databaseOf,
  fileIdentity,
  namedDatabase,
  namingOf,
  type Source,
  sourceAt,
  sourceNamed,
} from "./database.ts";
import type { Io } from "./terminal/io.ts";

/**
 * Returns the databases of a command that works on all sources. `--db` or `--source` selects one.
 * `OUTBOX_DB` replaces the setting `database`. A database with two names comes once.
 */
export function sourcesOf(args: Args, io: Io, settings: Settings): readonly Source[] {
  const first = firstSource(args, io, settings);
  if (args.text("db") !== undefined || args.text("source") !== undefined) return [first];
  const others = [...settings.sources.keys()]
    .filter((name) => name !== "default")
    .map((name) => sourceNamed(args, io, settings, name));
  const databases = Map.groupBy([first, ...others], ({ path }) => identityOf(path));
  const isOneOfSeveral = databases.size > 1;
  return Array.from(databases.values(), ([source = first]) => ({ ...source, isOneOfSeveral }));
}

/**
 * Returns the databases in which a command lists messages or looks for an ID. A flag or `OUTBOX_DB`
 * selects one; otherwise these are all sources.
 */
export function sourcesToLookAt(args: Args, io: Io, settings: Settings): readonly Source[] {
  return namedDatabase(args, io) === null
    ? sourcesOf(args, io, settings)
    : [firstSource(args, io, settings)];
}

/** Returns the same text for all names of a file, and for all spellings of an address. */
export function identityOf(path: string): string {
  return isAddress(path) ? addressIdentity(path) : fileIdentity(path);
}

function firstSource(args: Args, io: Io, settings: Settings): Source {
  const database = databaseOf(args, io, settings);
  const { path } = database;
  const name =
    args.text("db") === undefined
      ? (args.text("source") ?? "default")
      : (sourceAt(settings, path) ?? path);
  return { ...database, name, naming: namingOf(args, io, settings, path) };
}
