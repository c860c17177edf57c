/**
 * Prepares a file that is not an up-to-date outbox database: creates the tables, upgrades the
 * schema, or refuses the file.
 */
import { checkSite, missing, openAny } from "./connection.ts";
import { copyTo } from "./file/backup.ts";
import { copyName } from "./file/copies.ts";
import { sizeOf } from "./file/foreign_code.ts";
import { withoutLog } from "./file/header.ts";
import { closeToOthers } from "./file/make_file.ts";
import { upgradeSchema, install } from "./migrate.ts";
import type { SqliteOpenOptions } from "./open.ts";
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
 * Upgrades an outbox database, creates the tables in an empty file, and refuses any other.
 * @returns `db`, or a migrated snapshot in memory if the file must not or cannot be written
 * @throws OutboxError, or a SQLite error
 */
export async function prepare(db: Handle, options: SqliteOpenOptions): Promise<Handle> {
  refuseImpostor(db);
  const owner = ownership(db);
  if (owner.whose === "foreign") throw foreign(options.path);

  if (owner.whose === "nobody") await fill(db, options);
  else {
    const wanted = options.migrations?.length ?? SCHEMA_REVISION;
    refuseNewer(owner.version, options.path);
    if (owner.revision >= wanted || options.migrates === "never") return db;

    const { readOnly, ...writable } = options;
    const onlyReads = readOnly === true || options.migrates !== undefined;
    if (onlyReads && sizeOf(db) <= LARGEST_SNAPSHOT) return migratedSnapshot(db, options);
    if (options.migrates === "only in memory") return db;

    try {
      using writer = readOnly === true ? await openAny(writable) : null;
      upgrade(writer ?? db, options, wanted);
    } catch (error) {
      if (sqliteCode(error) !== READONLY || options.missing === "make") throw error;
      const snapshot = migratedSnapshot(db, options);
      // A write must fail as it would in the file.
      if (readOnly !== true) snapshot.run("PRAGMA query_only = ON");
      return snapshot;
    }
  }

  return prepare(db, options); // checks again: another process may have changed the file first
}

/** In bytes. A larger file is migrated once, even by a reader, instead of at every read. */
const LARGEST_SNAPSHOT = 64 * 2 ** 20;
/** In bytes. SQLite refuses to allocate more. */
const LARGEST_ALLOCATION = 2_147_483_391;
const READONLY = 8;

function migratedSnapshot(db: Handle, { migrations }: SqliteOpenOptions): Handle {
  const snapshot = driverOf(db).deserialize(withoutLog(db.serialize()));
  try {
    snapshot.run("PRAGMA trusted_schema = OFF");
    inWriteTransaction(snapshot, () => upgradeSchema(snapshot, migrations));
    return snapshot;
  } catch (error) {
    snapshot.close();
    throw error;
  }
}

/** Sets the WAL mode of an empty file, and creates the tables in one transaction. */
async function fill(db: Handle, options: SqliteOpenOptions): Promise<void> {
  if (options.missing === "refuse") throw missing(options.path);
  await checkSite({ ...options, checkFileSystem: true });
  closeToOthers(options.path);
  await switchToWal(db, options.lockTimeoutMs);
  inWriteTransaction(db, () => {
    if (ownership(db).whose === "nobody") install(db, options.migrations);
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

/**
 * Upgrades an outbox database. If it has no tables but ours, a copy is made first. A file that is
 * too large for the copy is migrated without it, as `install` does, or it could never be used.
 */
function upgrade(db: Handle, options: SqliteOpenOptions, wanted: number): void {
  const copy = inWriteTransaction(db, () => {
    const found = ownership(db);
    // Another process has upgraded it.
    if (found.whose !== "ours" || found.revision >= wanted) return null;

    // In a directory that may be shared, as for the library, the copy is made in memory.
    const canCopy = !options.allowSharedDir || sizeOf(db) <= LARGEST_ALLOCATION;
    const made = canCopy && isOurOwn(db) ? copyBeside(options, found.revision) : null;
    upgradeSchema(db, options.migrations);
    return made;
  });
  if (copy !== null) options.onCopy?.(copy);
}

/**
 * Copies the database before the migrations change it. The caller holds the write lock, so only one
 * process makes the copy, and nobody changes the file meanwhile. A second handle reads the file,
 * because SQLite cannot copy from a handle that is in a transaction.
 * @returns the name of the copy
 */
function copyBeside(options: SqliteOpenOptions, version: number): string {
  const copy = copyName(options.path, version);
  using reader = openAside(options, options.path, 30_000);
  copyTo(reader, { target: copy, isShared: options.allowSharedDir, partial: `${copy}.partial` });
  return copy;
}
