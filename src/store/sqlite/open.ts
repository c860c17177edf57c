/**
 * Opens a database. Before anything is written, this checks who else could change the file, whose
 * tables it has, and which foreign code runs in it.
 *
 * Usually the file is ours and up to date. That case costs a dozen small system calls; the modules
 * for all other cases load only when they are needed.
 */
import { Database, constants } from "bun:sqlite";
import { OutboxError } from "../../core/errors.ts";
import type { CommonTerms } from "../terms.ts";
import {
  type Handle,
  type inWriteTransaction,
  sqliteCode,
  statement,
  troubleOf,
} from "./sqlite.ts";
import { isSound, plainSize, siteOf } from "./file/site.ts";
import { SCHEMA_REVISION, SCHEMA_VERSION, schemaOf, type SchemaState } from "./version.ts";

/** The result of `schemaSums`, joined by commas. The build defines it, to keep the start fast. */
declare const OUTBOX_SCHEMA_SUMS: string | undefined;

export interface OpenTerms extends CommonTerms {
  /** Whether the directory may be created too: only at the default path. */
  readonly mayMakeDirectory: boolean;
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
   * be "refuse". For the one exception, a large file with an older schema, see `prepare`.
   */
  readonly readOnly?: true;
  /** Called after the schema was brought forward, with the name of the copy made before. */
  readonly onCopy?: (copy: string) => void;
  /**
   * Called when code of others, such as a trigger, runs with our statements. Such code may block
   * this thread for ever. A store also calls it for code that appears while the database is open.
   * @param name the name of that code
   * @param longestS more processor time than any statement of ours takes, in seconds
   * @returns a function that is called before each later statement
   */
  readonly onForeignCode?: (name: string, longestS: number) => Promise<() => void>;
  /** The user ID of this process. */
  readonly uid: number;
}

/**
 * How many prepared statements a handle keeps. Bun's default is 20, and a busy runner needs nearly
 * as many. With one statement too many, Bun would prepare each of them again every time.
 */
const PREPARED = 100;

/**
 * Opens an outbox database, or creates it.
 * @param steps the migrations that make the wanted schema; by default, that of this binary
 * @throws OutboxError
 */
export async function openDatabase(terms: OpenTerms, steps?: readonly string[]): Promise<Handle> {
  Database.MAX_QUERY_CACHE_SIZE = PREPARED;
  const db = await openAny(terms);
  try {
    const state = await checkSchema(db, terms);
    if (state?.version !== SCHEMA_VERSION || state.revision < (steps?.length ?? SCHEMA_REVISION)) {
      const { prepare } = await import("./prepare.ts");
      const ready = await prepare(db, terms, steps);
      if (ready !== db) db.close();
      return ready;
    }
    return db;
  } catch (error) {
    db.close();
    throw await troubleOf(error, terms.path);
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
  terms: OpenTerms,
  transaction: typeof inWriteTransaction,
  body: () => T,
): Promise<T> {
  for (;;) {
    const done = transaction(db, () =>
      changeOfSchema(db) === checked.get(db) ? { answer: body() } : null,
    );
    if (done !== null) return done.answer;
    await checkSchema(db, terms);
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
async function checkSchema(db: Handle, terms: OpenTerms): Promise<SchemaState | null> {
  // Read first: a change during the check then leads to another check.
  checked.set(db, changeOfSchema(db));
  const seen = schemaOf(db);
  if (seen !== null && !(await knownSums()).includes(String(seen.sum))) {
    const { watchForeignCode } = await import("./file/foreign_code.ts");
    await watchForeignCode(db, seen.state?.revision ?? 0, terms.onForeignCode);
  }
  return seen?.state ?? null;
}

async function knownSums(): Promise<readonly string[]> {
  if (typeof OUTBOX_SCHEMA_SUMS === "string") return OUTBOX_SCHEMA_SUMS.split(",");
  return (await import("./file/foreign_code.ts")).schemaSums();
}

/** Opens or creates a file, whatever its tables are, and sets the pragmas. @throws OutboxError */
export async function openAny(terms: OpenTerms): Promise<Handle> {
  // SQLite does not get to open a missing file. When it cannot open a file for writing, it tries
  // again for reading. If another process creates the file between the two, the handle can never
  // write.
  const bytes = await checkSite(terms);
  const db =
    (bytes !== null && bytes > 0 ? await openAs(terms) : null) ?? (await make(terms, bytes));
  try {
    setUp(db, terms);
    return db;
  } catch (error) {
    db.close();
    throw await troubleOf(error, terms.path);
  }
}

/**
 * Checks the place of the file before SQLite reads it or the files beside it.
 * @returns the size of the file in bytes; null if it does not exist and may be created
 * @throws OutboxError
 */
export async function checkSite(terms: OpenTerms): Promise<number | null> {
  const size = terms.checkFileSystem ? null : plainSize(terms.path, terms.uid);
  if (size !== null && size > 0) return size;
  const site = siteOf(terms.path, terms.uid);
  const bytes = site.file?.size ?? null;
  const isNew = bytes === null || bytes === 0;
  if (isSound(site, terms.uid) && !isNew && !terms.checkFileSystem) return bytes;
  const { checkFileSystem, checkPlace } = await import("./file/file.ts");
  checkPlace(site, terms);
  if (bytes === null && terms.missing === "refuse") throw missing(terms.path);
  if ((isNew || terms.checkFileSystem) && !terms.allowNetworkFs) checkFileSystem(terms.path);
  return bytes;
}

export function missing(path: string): OutboxError {
  return new OutboxError(
    "no",
    `no database at ${path}`,
    "name one with --db, or make it with the first `outbox enqueue`",
  );
}

/**
 * Creates the file if it is missing, and opens it.
 * @throws OutboxError with the reason if it cannot be opened
 */
async function make(terms: OpenTerms, bytes: number | null): Promise<Handle> {
  const { checkLength, makeFile } = await import("./file/make_file.ts");
  checkLength(terms.path);
  if (bytes === null) {
    makeFile(terms.path, terms.mayMakeDirectory);
    await checkSite(terms); // the directory may be new, or another process has created the file
  }
  const opened = await openAs(terms);
  if (opened !== null) return opened;
  throw new OutboxError(
    (await checkSite(terms)) === null ? "io" : "permission",
    `database ${terms.path} cannot be opened`,
    "check that it is a file, and owner and mode of the file and its directory",
  );
}

/**
 * Sets the pragmas before the first read, so that the first commit is as durable as all others.
 * They belong to the handle and change nothing in the file. Handles that a program opened keep
 * their own.
 */
function setUp(db: Handle, { busyMs }: OpenTerms): void {
  // A single call: one for each pragma would take longer than the pragmas themselves.
  db.run(`PRAGMA busy_timeout = ${Math.round(busyMs)};${PRAGMAS}`);
}

const PRAGMAS = [
  "synchronous = FULL",
  "fullfsync = ON", // Apple's SQLite makes this a write barrier: see docs/guarantees.md
  "checkpoint_fullfsync = ON",
  "journal_size_limit = 4194304", // `LOG_LIMIT`, from a module that an enqueue does not load
  "foreign_keys = ON",
  "trusted_schema = OFF",
  "secure_delete = ON",
  // SQLite moves a statement journal of more than 64 KiB to a file. One claim touches some 15
  // pages, so the later claims of a transaction took three times as long.
  "temp_store = MEMORY",
]
  .map((pragma) => `PRAGMA ${pragma};`)
  .join("");

/** Opens the file for the given terms. Null if SQLite cannot open it. */
async function openAs({ path, readOnly, busyMs }: OpenTerms): Promise<Handle | null> {
  if (readOnly === true) return openReadOnly(path, busyMs);
  try {
    return new Database(path, { readwrite: true, create: false, strict: true });
  } catch (error) {
    if (sqliteCode(error) === CANTOPEN) return null;
    throw await troubleOf(error, path);
  }
}
const [READONLY, CANTOPEN] = [8, 14];

/**
 * Opens a database for reading. SQLite needs the `-wal` and `-shm` files of a WAL database even
 * then. If they are missing and cannot be created, no process writes to the database and no log
 * holds commits. Then the file alone is complete, and is opened as immutable.
 */
export async function openReadOnly(path: string, busyMs: number): Promise<Handle | null> {
  const open = (): Handle =>
    firstRead(new Database(path, { readonly: true, strict: true }), busyMs);
  const plain = await attempt(path, open);
  if (plain !== "no companions") return plain;
  // Apple's SQLite does not create the two files for a read-only handle, even where it could. A
  // writer may start there at any time, so a writable handle creates them and the reader has locks.
  const locking = await attempt(path, () => {
    using creator = openAside(path, busyMs);
    firstRead(creator, busyMs);
    return open();
  });
  if (locking !== "no companions") return locking;
  const address = `file:${path.split("/").map(encodeURIComponent).join("/")}?immutable=1`;
  const alone = await attempt(path, () =>
    firstRead(
      new Database(address, constants.SQLITE_OPEN_READONLY | constants.SQLITE_OPEN_URI),
      busyMs,
    ),
  );
  return alone === "no companions" ? null : alone;
}

async function attempt(path: string, open: () => Handle): Promise<Handle | "no companions" | null> {
  try {
    return open();
  } catch (error) {
    const code = sqliteCode(error);
    const { existsSync, realpathSync } = await import("node:fs");
    const isThere = existsSync(path);
    const hasLog = isThere && existsSync(`${realpathSync(path)}-wal`);
    if (isThere && !hasLog && (code === CANTOPEN || code === READONLY)) return "no companions";
    if (!isThere && code === CANTOPEN) return null;
    throw await troubleOf(error, path);
  }
}

/** Reads once, because SQLite reports some errors only then. */
function firstRead(db: Handle, busyMs: number): Handle {
  try {
    db.run(`PRAGMA busy_timeout = ${Math.round(busyMs)}`);
    db.query("PRAGMA main.schema_version").get();
    return db;
  } catch (error) {
    db.close();
    throw error;
  }
}

/**
 * Opens a second handle, to read while the first one holds the write lock. With `:memory:`, opens
 * an empty database in memory.
 */
export function openAside(path: string, busyMs: number): Handle {
  const db =
    path === ":memory:"
      ? new Database(path, { strict: true })
      : new Database(path, { readwrite: true, create: false, strict: true });
  db.run(`PRAGMA busy_timeout = ${busyMs}`);
  return db;
}

/** Bun contains SQLite, except on macOS, where it uses that of the system. */
export function sqliteVersion(): string {
  using db = openAside(":memory:", 0);
  return String(db.query("SELECT sqlite_version()").values()[0]?.[0]);
}

/** Opens a database in memory from the bytes of a database file. */
export function openBytes(bytes: Uint8Array): Handle {
  return Database.deserialize(bytes, { strict: true });
}
