/**
 * Opens a database. Before anything is written, this checks who else could change the file, whose
 * tables it has, and which foreign code runs in it.
 *
 * Usually the file is ours and up to date. That case costs a dozen small system calls; the modules
 * for all other cases load only when they are needed.
 */
import type { CommonOptions } from "../options.ts";
import { openAny, errorOf } from "./connection.ts";
import type { DriverOption } from "./driver.ts";
import knownSums from "./schema/sums.json" with { type: "json" };
import { column, type Handle, type inWriteTransaction, openAside, statement } from "./sqlite.ts";
import { SCHEMA_REVISION, SCHEMA_VERSION, schemaOf, type SchemaState } from "./version.ts";

export interface SqliteOpenOptions extends CommonOptions, DriverOption {
  /** Whether the directory may be created too: only at the default path. */
  readonly createDirectory: boolean;
  /**
   * Whether to check the file system of an existing file, and to restore its WAL mode if that was
   * lost (`run`). The file system of a new file is always checked.
   */
  readonly checkFileSystem: boolean;
  readonly allowNetworkFs: boolean;
  /** Whether to accept a directory in which others could change the messages. */
  readonly allowSharedDir: boolean;
  /**
   * Opens the file for reading. No byte of it changes, not even when it is closed. `missing` must
   * be "refuse". The one exception is a file with an older schema that is large, or that the
   * driver cannot copy. See `prepare`.
   */
  readonly readOnly?: true;
  /**
   * With `readOnly`, reads the file without locks if a full disk leaves no room for them. A writer
   * can start as soon as there is room, so use it only for a brief look.
   */
  readonly readsOnFullDisk?: true;
  /**
   * How a caller that only reads treats an older schema. `readOnly` implies "in memory if small".
   * With "only in memory", a large file is read as it is, and with "never" every file. A query then
   * fails if it needs something that the schema lacks.
   */
  readonly migrates?: "in memory if small" | "only in memory" | "never";
  /** Called after the schema was upgraded, with the name of the copy made before. */
  readonly onCopy?: (copy: string) => void;
  /**
   * Called when code of others, such as a trigger, runs with our statements. Such code may block
   * this thread for ever. A store also calls it for code that appears while the database is open.
   * @param name the name of that code
   * @param longestS more processor time than any statement of ours takes, in seconds
   * @returns a function that is called before each later statement
   */
  readonly onForeignCode?: (name: string, longestS: number) => Promise<() => void>;
  /** Wraps each write transaction of a store, which begins synchronously when it is called. */
  readonly aroundWrite?: <T>(write: () => Promise<T>) => Promise<T>;
  /** The user ID of this process. */
  readonly uid: number;
  /** Today's migrations and later ones, with which tests play a future release. */
  readonly migrations?: readonly string[] | undefined;
}

/**
 * Opens an outbox database, or creates it.
 * @throws OutboxError
 */
export async function openDatabase(options: SqliteOpenOptions): Promise<Handle> {
  const db = await openAny(options);
  try {
    const state = await checkSchema(db, options);
    const wanted = options.migrations?.length ?? SCHEMA_REVISION;
    if (state?.version !== SCHEMA_VERSION || state.revision < wanted) {
      const { prepare } = await import("./upgrade.ts");
      const ready = await prepare(db, options);
      if (ready !== db) db.close();
      return ready;
    }

    return db;
  } catch (error) {
    db.close();
    throw await errorOf(error, options.path, options);
  }
}

/** The `schema_version` of each database when its schema was last checked. */
const checked = new WeakMap<Handle, number>();

/**
 * Runs a transaction in a database that may have been open for long. Another program may have
 * changed the schema since, but cannot do so during a transaction. So the transaction first
 * compares the schema version. If that is new, the schema is checked and the transaction starts
 * again.
 */
export async function checkedTransaction<T>(
  db: Handle,
  options: SqliteOpenOptions,
  transaction: typeof inWriteTransaction,
  body: () => T,
): Promise<T> {
  for (;;) {
    const done = transaction(db, () =>
      changeOfSchema(db) === checked.get(db) ? { answer: body() } : null,
    );
    if (done !== null) return done.answer;
    await checkSchema(db, options);
  }
}

/** SQLite raises this number with each change of the schema. */
function changeOfSchema(db: Handle): number {
  const sql = `PRAGMA main.schema_version`;
  return statement<{ schema_version: number }>(db, sql).get({})?.schema_version ?? 0;
}

/**
 * Checks the schema before any table is read.
 * @returns null if the file has no outbox schema
 */
async function checkSchema(db: Handle, options: SqliteOpenOptions): Promise<SchemaState | null> {
  // Read first: a change during the check then leads to another check.
  checked.set(db, changeOfSchema(db));
  const seen = schemaOf(db);
  // These are the sums of new and of migrated databases. Any other gets a slower check.
  if (seen !== null && !knownSums.includes(seen.sum)) {
    const { watchForeignCode } = await import("./file/foreign_code.ts");
    await watchForeignCode(db, seen.state?.revision ?? 0, options.onForeignCode);
  }
  return seen?.state ?? null;
}

/** Bun contains SQLite, except on macOS, where it uses that of the system. */
export function sqliteVersion(): string {
  using db = openAside({});
  return String(column(db, "SELECT sqlite_version()")[0]);
}
