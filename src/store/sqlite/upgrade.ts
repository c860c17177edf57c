/**
 * Prepares a file that is not an up-to-date outbox database: creates the tables, brings the schema
 * forward, or refuses the file.
 */
import { checkSite, missing, openAny } from "./connection.ts";
import { copyName, copyTo } from "./file/backup.ts";
import { sizeOf } from "./file/foreign_code.ts";
import { closeToOthers } from "./file/make_file.ts";
import { bringForward, install } from "./migrate.ts";
import type { OpenOptions } from "./open.ts";
import { foreign, isOurOwn, ownership, refuseImpostor, refuseNewer } from "./file/ownership.ts";
import {
  driverOf,
  type Handle,
  inWriteTransaction,
  openAside,
  sqliteCode,
  statement,
} from "./sqlite.ts";
import { SCHEMA_REVISION } from "./version.ts";

/**
 * Brings an outbox database forward, creates the tables in an empty file, and refuses any other.
 * @param steps the migrations that make the wanted schema; by default, that of this binary
 * @returns `db`, or a migrated snapshot in memory if the file must not or cannot be written
 * @throws OutboxError, or a SQLite error
 */
export async function prepare(
  db: Handle,
  options: OpenOptions,
  steps?: readonly string[],
): Promise<Handle> {
  refuseImpostor(db);
  const owner = ownership(db);
  if (owner.whose === "foreign") throw foreign(options.path);
  if (owner.whose === "nobody") await fill(db, options, steps);
  else {
    const wanted = steps?.length ?? SCHEMA_REVISION;
    refuseNewer(owner.version, options.path);
    if (owner.revision >= wanted) return db;
    const { readOnly, ...writable } = options;
    if (readOnly === true && sizeOf(db) <= LARGEST_SNAPSHOT) return migratedSnapshot(db, steps);
    try {
      using writer = readOnly === true ? await openAny(writable) : null;
      upgrade(writer ?? db, options, wanted, steps);
    } catch (error) {
      if (sqliteCode(error) !== READONLY || options.missing === "make") throw error;
      const snapshot = migratedSnapshot(db, steps);
      // A write must fail as it would in the file.
      if (readOnly !== true) snapshot.run("PRAGMA query_only = ON");
      return snapshot;
    }
  }
  return prepare(db, options, steps); // checks again: another process may have changed the file first
}

/** In bytes. A larger file is migrated once, even by a reader, instead of at every read. */
const LARGEST_SNAPSHOT = 64 * 2 ** 20;
const READONLY = 8;

function migratedSnapshot(db: Handle, steps?: readonly string[]): Handle {
  // Bytes 18 and 19 of the header select WAL mode, which a database in memory cannot have.
  const snapshot = driverOf(db).deserialize(db.serialize().fill(1, 18, 20));
  try {
    snapshot.run("PRAGMA trusted_schema = OFF");
    inWriteTransaction(snapshot, () => bringForward(snapshot, steps));
    return snapshot;
  } catch (error) {
    snapshot.close();
    throw error;
  }
}

/** Sets the WAL mode of an empty file, and creates the tables in one transaction. */
async function fill(db: Handle, options: OpenOptions, steps?: readonly string[]): Promise<void> {
  if (options.missing === "refuse") throw missing(options.path);
  await checkSite({ ...options, checkFileSystem: true });
  closeToOthers(options.path);
  await switchToWal(db, options.lockTimeoutMs);
  inWriteTransaction(db, () => {
    if (ownership(db).whose === "nobody") install(db, steps);
  });
}

/**
 * Switches to WAL mode. During this switch, SQLite sometimes reports a lock at once, without
 * waiting for the busy timeout. So the switch is tried again.
 */
async function switchToWal(db: Handle, lockTimeoutMs: number): Promise<void> {
  const deadline = AbortSignal.timeout(Math.round(lockTimeoutMs));
  for (;;) {
    try {
      statement(db, `PRAGMA journal_mode = WAL`).get({});
      return;
    } catch (error) {
      if (sqliteCode(error) !== BUSY) throw error;
      await new Promise((resolve) => setTimeout(resolve, WAL_AGAIN_MS));
      if (deadline.aborted) throw error;
    }
  }
}
const WAL_AGAIN_MS = 20;
const BUSY = 5;

/** Brings an outbox database forward. If it has no tables but ours, a copy is made first. */
function upgrade(
  db: Handle,
  options: OpenOptions,
  wanted: number,
  steps?: readonly string[],
): void {
  const copy = inWriteTransaction(db, () => {
    const found = ownership(db);
    // Another process has brought it forward.
    if (found.whose !== "ours" || found.revision >= wanted) return null;
    const made = isOurOwn(db) ? copyBeside(options, found.revision) : null;
    bringForward(db, steps);
    return made;
  });
  if (copy !== null) options.onCopy?.(copy);
}

/**
 * Copies the database before the steps change it. The caller holds the write lock, so only one
 * process makes the copy, and nobody changes the file meanwhile. A second handle reads the file,
 * because SQLite cannot copy from a handle that is in a transaction.
 * @returns the name of the copy
 */
function copyBeside(options: OpenOptions, version: number): string {
  const copy = copyName(options.path, version);
  using reader = openAside(options, options.path, 30_000);
  copyTo(reader, { target: copy, isShared: options.allowSharedDir, partial: `${copy}.partial` });
  return copy;
}
