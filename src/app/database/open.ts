/** Opens and closes the databases that an operation works on. */
import { OutboxError } from "../../core/errors.ts";
import { escapeControls, isConnectionUrl } from "../../core/text.ts";
import { openStore, errorOf } from "../../store/open.ts";
import type { Store } from "../../store/store.ts";
import type { OpenOptions } from "../../store/options.ts";
import { Aborted, type Context } from "../context.ts";
import { clockAheadS } from "./database_clock.ts";
import type { DatabaseLocation, Source } from "./databases.ts";

type Work<T> = (store: Store) => Promise<T>;

/** Opens an existing database, and closes it after the work. */
export function inDatabase<T>(
  database: DatabaseLocation,
  context: Context,
  work: Work<T>,
): Promise<T> {
  return withStore(openOptions(database, context), context, work);
}

/** Like `inDatabase`, with other options than the usual ones. */
export async function withStore<T>(
  options: OpenOptions,
  context: Pick<Context, "clock" | "entropy">,
  work: Work<T>,
): Promise<T> {
  const store = await openStore(options, context);
  try {
    return await work(store);
  } catch (error) {
    throw error instanceof Aborted ? error : await errorOf(error, options.path);
  } finally {
    await store.close();
  }
}

/** How long a command waits for a lock (docs/reference/limits.md#databases). */
const BUSY_MS = 30_000;
/** How long a silent server may keep a command from showing the other sources. */
const BRIEF_CONNECT_MS = 3_000;

/** Returns the options to open an existing database. They never create one. */
export function openOptions(database: DatabaseLocation, context: Context): OpenOptions {
  return {
    path: database.path,
    password: database.password,
    naming: database.naming,
    env: context.env,
    limits: database.isOneOfSeveral === true ? { connectMs: BRIEF_CONNECT_MS } : {},
    isInterrupted: context.isInterrupted,
    missing: "refuse",
    ...(context.isReadOnly === true && { readOnly: true }),
    createDirectory: false,
    checkFileSystem: false,
    allowNetworkFs: true,
    allowSharedDir: context.allowSharedDir,
    lockTimeoutMs: isConnectionUrl(database.path)
      ? BUSY_MS
      : (context.fileLockTimeoutMs ?? BUSY_MS),
    uid: context.uid,
    onForeignCode: guardIn(database.path),
    onCopy: (copy) =>
      context.inform?.(
        `backed up ${database.path} to ${copy} before migrating; ` +
          "the backup is deleted after the retention period or on the next purge",
      ),
  };
}

/** How long a lock may delay a note beside the result of a command. */
const NOTE_BUSY_MS = 1_000;

/** Returns the options to read a database for a note, which is not worth a long wait. */
export function noteOptions(database: DatabaseLocation, context: Context): OpenOptions {
  return {
    ...openOptions(database, context),
    limits: { connectMs: BRIEF_CONNECT_MS, lockMs: NOTE_BUSY_MS },
    lockTimeoutMs: NOTE_BUSY_MS,
    readOnly: true,
  };
}

/** Returns the options to open a database read-only, if a runner would accept its file system. */
export function readOnlyOptions(database: DatabaseLocation, context: Context): OpenOptions {
  return {
    ...openOptions(database, context),
    checkFileSystem: true,
    allowNetworkFs: context.allowNetworkFs,
    readOnly: true,
  };
}

/** Returns the options to open a database for enqueueing or delivery. A missing one is created. */
export function createOptions(database: DatabaseLocation, context: Context): OpenOptions {
  return {
    ...openOptions(database, context),
    limits: {}, // a runner serves its other sources meanwhile
    missing: "make",
    createDirectory: database.isDefault,
    allowNetworkFs: context.allowNetworkFs,
  };
}

/**
 * Lets a watchdog end the process if a statement never returns. Triggers and views of other users
 * can cause that, and no signal is handled while SQLite works.
 */
function guardIn(path: string): NonNullable<OpenOptions["onForeignCode"]> {
  return async (name, longestS) => {
    const { guard } = await import("../../platform/watchdog.ts");
    const what = `a statement timed out in database ${path}, possibly because of ${name}`;
    const words = `outbox: ${escapeControls(what)}; remove it, or use another database`;
    return guard(words, longestS);
  };
}

export interface OpenSource extends Source {
  readonly store: Store;
  /** By how many seconds its clock is ahead of the clock of this machine. */
  readonly aheadS: number;
}

export interface Unopened {
  readonly source: Source;
  readonly error: OutboxError;
}

/** If an apparent bug comes from a damaged database, returns an error about the damage instead. */
export async function errorIn(opened: readonly OpenSource[], error: unknown): Promise<unknown> {
  if (error instanceof OutboxError && error.kind !== "bug") return error;
  for (const { path } of opened) {
    const problem = await errorOf(error, path);
    if (problem instanceof OutboxError && problem.kind !== "bug") return problem;
  }
  return error;
}

/** Opens as many of the databases as it can. The caller closes them. */
export async function openSources(
  sources: readonly Source[],
  context: Context,
): Promise<{ readonly opened: readonly OpenSource[]; readonly unopened: readonly Unopened[] }> {
  const all = await Promise.all(sources.map((source) => openSource(source, context)));
  return {
    opened: all.filter((each) => "store" in each),
    unopened: all.filter((each) => "error" in each),
  };
}

/** Returns the error if the database does not open. The caller closes it otherwise. */
export async function openSource(source: Source, context: Context): Promise<OpenSource | Unopened> {
  let store: Store | undefined;
  try {
    store = await openStore(openOptions(source, context), context);
    return { ...source, store, aheadS: await clockAheadS(store, context) };
  } catch (error) {
    await store?.close();
    if (!(error instanceof OutboxError)) throw error;
    return { source, error };
  }
}
