/** Opens or creates a SQLite file after checking its location. `open.ts` checks the schema. */
import { OutboxError } from "../../core/errors.ts";
import type { DriverOption } from "./driver.ts";
import { checkRoomToOpen, isReadableAlone } from "./file/full_disk.ts";
import { isSound, plainSize, siteOf } from "./file/site.ts";
import type { SqliteOpenOptions } from "./open.ts";
import {
  driverOf,
  extendedCode,
  type Handle,
  inWriteTransaction,
  openAside,
  sqliteCode,
} from "./sqlite.ts";

/** Opens or creates a file, whatever its tables are, and sets the pragmas. @throws OutboxError */
export async function openAny(options: SqliteOpenOptions): Promise<Handle> {
  // SQLite does not get to open a missing file. When it cannot open a file for writing, it tries
  // again for reading. If another process creates the file between the two, the handle can never
  // write.
  const bytes = await checkSite(options);
  const db =
    (bytes !== null && bytes > 0 ? await openAs(options) : null) ?? (await make(options, bytes));

  try {
    setUp(db, options);
    return db;
  } catch (error) {
    db.close();
    throw await errorOf(error, options.path, options);
  }
}

/**
 * Checks the place of the file before SQLite reads it or the files beside it.
 * @returns the size of the file in bytes; null if it does not exist and may be created
 * @throws OutboxError
 */
export async function checkSite(options: SqliteOpenOptions): Promise<number | null> {
  const size = options.checkFileSystem ? null : plainSize(options.path, options.uid);
  if (size !== null && size > 0) return size;

  const site = siteOf(options.path, options.uid);
  const bytes = site.file?.size ?? null;
  const isNew = bytes === null || bytes === 0;
  if (isSound(site, options.uid) && !isNew && !options.checkFileSystem) return bytes;

  const { checkFileSystem, checkPlace } = await import("./file/file.ts");
  checkPlace(site, options);
  if (bytes === null && options.missing === "refuse") throw missing(options.path);
  if ((isNew || options.checkFileSystem) && !options.allowNetworkFs) checkFileSystem(options.path);
  return bytes;
}

export function missing(path: string): OutboxError {
  return new OutboxError(
    "no",
    `no database at ${path}`,
    "select a database with --db, or create one with `outbox enqueue`",
    { libraryHint: "the file was moved or deleted while it was open; restart the application" },
  );
}

/**
 * Creates the file if it is missing, and opens it.
 * @throws OutboxError with the reason if it cannot be opened
 */
async function make(options: SqliteOpenOptions, bytes: number | null): Promise<Handle> {
  const { checkLength, makeFile } = await import("./file/make_file.ts");
  checkLength(options.path);
  if (bytes === null) {
    makeFile(options.path, options.createDirectory);
    await checkSite(options); // the directory may be new, or another process has created the file
  }

  const opened = await openAs(options);
  if (opened !== null) return opened;

  throw new OutboxError(
    (await checkSite(options)) === null ? "io" : "permission",
    `database ${options.path} cannot be opened`,
    "check that the path is a file and that you have permission to open it",
  );
}

/**
 * Sets the pragmas before the first read, so that the first commit is as durable as all others.
 * They belong to the handle and change nothing in the file. Handles that a program opened keep
 * their own.
 */
function setUp(db: Handle, { lockTimeoutMs }: SqliteOpenOptions): void {
  // A single call: one for each pragma would take longer than the pragmas themselves.
  db.run(`PRAGMA busy_timeout = ${Math.round(lockTimeoutMs)};${PRAGMAS}`);
}

const PRAGMAS = [
  "synchronous = FULL",
  "fullfsync = ON", // Apple's SQLite makes this a write barrier: see docs/reference/guarantees.md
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

/** Opens the file for the given options. Null if SQLite cannot open it. */
async function openAs(options: SqliteOpenOptions): Promise<Handle | null> {
  const { path, readOnly, lockTimeoutMs } = options;
  try {
    checkRoomToOpen(path);
    if (readOnly === true) return await openReadOnly(path, lockTimeoutMs, options);
    return driverOf(options).open(path, "readwrite");
  } catch (error) {
    if (options.readsOnFullDisk === true && isReadableAlone(error, path))
      return firstRead(driverOf(options).open(path, "immutable"), lockTimeoutMs);
    if (sqliteCode(error) === CANTOPEN) return null;
    throw await errorOf(error, path, options);
  }
}
const READONLY = 8;
const CANTOPEN = 14;
const READONLY_ROLLBACK = READONLY | (3 << 8);

/**
 * Opens a database for reading. SQLite needs the `-wal` and `-shm` files of a WAL database even
 * then. If they are missing and cannot be created, no process writes to the database and no log
 * holds commits. Then the file alone is complete, and is opened as immutable.
 */
export async function openReadOnly(
  path: string,
  lockTimeoutMs: number,
  source: DriverOption = {},
): Promise<Handle | null> {
  const open = (mode: "readonly" | "immutable" = "readonly"): Handle =>
    firstRead(driverOf(source).open(path, mode), lockTimeoutMs);
  const openAfterWriter = (): Handle => {
    using writer = openAside(source, path, lockTimeoutMs);
    firstRead(writer, lockTimeoutMs);
    return open();
  };

  const plain = await attempt(path, source, () => {
    try {
      return open();
    } catch (error) {
      // Only a writable handle can roll back what a killed process left unfinished.
      if (extendedCode(error) === READONLY_ROLLBACK) return openAfterWriter();
      throw error;
    }
  });
  if (plain !== "no companions") return plain;

  // Apple's SQLite does not create the two files for a read-only handle, even where it could. A
  // writer may start there at any time, so a writable handle creates them and the reader has locks.
  const locking = await attempt(path, source, openAfterWriter);
  if (locking !== "no companions") return locking;

  const alone = await attempt(path, source, () => open("immutable"));
  return alone === "no companions" ? null : alone;
}

async function attempt(
  path: string,
  source: DriverOption,
  open: () => Handle,
): Promise<Handle | "no companions" | null> {
  try {
    return open();
  } catch (error) {
    const code = sqliteCode(error);
    const { existsSync, realpathSync } = await import("node:fs");
    const isThere = existsSync(path);
    const hasLog = isThere && existsSync(`${realpathSync(path)}-wal`);
    if (isThere && !hasLog && (code === CANTOPEN || code === READONLY)) return "no companions";
    if (!isThere && code === CANTOPEN) return null;
    throw await errorOf(error, path, source);
  }
}

/** Reads once, because SQLite reports some errors only then. */
function firstRead(db: Handle, lockTimeoutMs: number): Handle {
  try {
    db.run(`PRAGMA busy_timeout = ${Math.round(lockTimeoutMs)}`);
    db.query("PRAGMA main.schema_version").get({});
    return db;
  } catch (error) {
    db.close();
    throw error;
  }
}

/**
 * Turns an error into one that a person understands. An error that looks like our bug may come from
 * a damaged file, or from a trigger that others wrote. The modules for this load only after an
 * error.
 */
export async function errorOf(
  error: unknown,
  path: string,
  source: DriverOption = {},
): Promise<unknown> {
  const { asOutboxError } = await import("./errors.ts");
  const problem = asOutboxError(error, path, source);
  if (problem instanceof OutboxError && problem.kind !== "bug") return problem;
  const { faultOfFile } = await import("./file/damage.ts");
  return faultOfFile(error, path, source) ?? problem;
}

/** Returns a function that runs its body in a write transaction and translates errors. */
export function writerOf(db: Handle, path: string): <T>(body: () => T) => Promise<T> {
  return async (body) => {
    try {
      return inWriteTransaction(db, body);
    } catch (error) {
      throw await errorOf(error, path, db);
    }
  };
}
