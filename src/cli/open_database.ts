/** How a command opens the database that it works on, and closes it. */
import type { Naming } from "../core/ref.ts";
import { escapeControls, isAddress } from "../core/text.ts";
import { readSettings } from "../settings/load.ts";
import type { Store } from "../store/store.ts";
import type { OpenTerms } from "../store/terms.ts";
import type { Args } from "./args/args.ts";
import { choiceOf, lenientSettings } from "./context.ts";
import { type Database, databaseOf, namedDatabase, namingByPath, namingOf } from "./database.ts";
import { exitCode } from "./exit.ts";
import { type Io, StdoutClosed } from "./terminal/io.ts";
import { warn } from "./terminal/output.ts";

/**
 * Opens the existing database of a command that reads or changes messages, and closes it after the
 * work.
 * @param idSource the source that an ID names
 */
export async function withDatabase<T>(
  args: Args,
  io: Io,
  work: (store: Store, naming: Naming) => Promise<T>,
  idSource: string | null = null,
): Promise<T> {
  const { settings } = await lenientSettings(args, io, [idSource]);
  const database = databaseOf(args, io, settings, idSource);
  return withStore(existingTerms(database, io), io, (store) =>
    work(store, namingOf(args, io, settings, database.path)),
  );
}

/** Opens a database, and closes it after the work. */
export async function withStore<T>(
  terms: OpenTerms,
  io: Io,
  work: (store: Store) => Promise<T>,
): Promise<T> {
  const { openStore, troubleOf } = await import("../store/store.ts");
  const store = await openStore(terms, io);
  try {
    return await work(store);
  } catch (error) {
    if (error instanceof StdoutClosed) throw error;
    throw await troubleOf(error, terms.path);
  } finally {
    await store.close();
  }
}

/**
 * Finds the database of a command that needs nothing else from the settings. If a flag or variable
 * names the database, the settings file is read only for the password of a server. So a runner's
 * command can acknowledge its message even if that file is broken.
 * @param idSource the source that an ID names
 */
export async function findDatabase(
  args: Args,
  io: Io,
  idSource: string | null,
): Promise<Database & { readonly naming: Naming }> {
  const path = idSource === null ? namedDatabase(args, io) : null;
  if (path !== null && isAddress(path)) {
    const { settings } = await readSettings(choiceOf(args, io));
    return { ...databaseOf(args, io, settings), naming: namingByPath(path) };
  }
  if (path !== null) {
    const allowSharedDir = args.on("allow-shared-dir");
    return { path, isDefault: false, allowSharedDir, password: null, naming: namingByPath(path) };
  }
  const { settings } = await lenientSettings(args, io, [idSource]);
  const database = databaseOf(args, io, settings, idSource);
  return { ...database, naming: namingOf(args, io, settings, database.path) };
}

/** How long a command waits for a lock (docs/decisions.md#locks). */
const BUSY_MS = 30_000;
/** While SQLite waits for a lock, `outbox web` answers nobody. */
const PAGE_BUSY_MS = 200;
/** How long a silent server may keep a command from showing the other sources. */
const BRIEF_CONNECT_MS = 3_000;

/** Returns the terms to open an existing database. They never create one. */
export function existingTerms(database: Database, io: Io): OpenTerms {
  return {
    path: database.path,
    password: database.password,
    env: io.env,
    limits: database.isOneOfSeveral === true ? { connectMs: BRIEF_CONNECT_MS } : {},
    isInterrupted: () => io.isInterrupted?.() ?? false,
    missing: "refuse",
    mayMakeDirectory: false,
    checkFileSystem: false,
    allowNetworkFs: true,
    allowSharedDir: database.allowSharedDir,
    busyMs: io.isForPage === true && !isAddress(database.path) ? PAGE_BUSY_MS : BUSY_MS,
    uid: io.uid,
    onForeignCode: guardIn(database.path),
    onCopy: (copy) => {
      if (io.terminal().stderr) warn(io, copyText(database, copy));
    },
  };
}

/** Returns the terms to open a database read-only, if a runner would accept its file system. */
export function readOnlyTerms(database: Database, io: Io, allowNetworkFs: boolean): OpenTerms {
  return { ...existingTerms(database, io), checkFileSystem: true, allowNetworkFs, readOnly: true };
}

/** Returns the terms to open a database for submitting. A missing one is created. */
export function submitTerms(database: Database, io: Io, allowNetworkFs: boolean): OpenTerms {
  return {
    ...existingTerms(database, io),
    limits: {}, // a runner serves its other sources meanwhile
    missing: "make",
    mayMakeDirectory: database.isDefault,
    allowNetworkFs,
  };
}

/**
 * Lets a watchdog end the process if a statement never returns. Triggers and views of other users
 * can cause that, and no signal is handled while SQLite works.
 */
function guardIn(path: string): NonNullable<OpenTerms["onForeignCode"]> {
  return async (name, longestS) => {
    const { guard } = await import("../platform/watchdog.ts");
    const what =
      `database ${path} does not come to an end with a statement: ` +
      `${name}, which others wrote, runs with it`;
    const words = `outbox: ${escapeControls(what)}; remove that, or name another database`;
    return guard(words, exitCode("io"), longestS);
  };
}

/** Says where the copy is that was made before the schema changed. */
export function copyText({ path }: Database, copy: string): string {
  return (
    `how ${path} was before it got this schema is kept in ${copy}, ` +
    "until retention is over or something is purged"
  );
}
