/**
 * Runs work on the program's own database handle: in one transaction, and only if the outbox tables
 * are there.
 */
import type { Clock, Entropy } from "../core/clock.ts";
import { type Handle, inSavepoint, inWriteTransaction } from "../store/sqlite/sqlite.ts";
import { OutboxError } from "../core/errors.ts";
import { readSchemaState, SCHEMA_REVISION } from "../store/sqlite/version.ts";
import { asTrouble } from "../store/sqlite/errors.ts";
import { hostClock, hostEntropy, ownHolder } from "../platform/host.ts";
import { ownership } from "../store/sqlite/file/ownership.ts";
import { bringForward } from "../store/sqlite/migrate.ts";
import { withSecureDelete } from "../store/sqlite/secure_delete.ts";

/** Runs a change in one transaction, which first migrates older outbox tables. */
export function onOurs<T>(db: Handle, change: () => T): T {
  return whole(db, () => {
    if (needsMigration(db)) bringForward(db);
    return change();
  });
}

/**
 * Runs `body` completely or not at all: as a savepoint in the caller's transaction, else in a
 * transaction of its own.
 */
export function whole<T>(db: Handle, body: () => T): T {
  return translated(db, () =>
    withSecureDelete(db, () => (db.inTransaction ? inSavepoint : inWriteTransaction)(db, body)),
  );
}

/** Migrates only if the query needs it, so a read-only handle works and no write lock is taken. */
export function reading<T>(db: Handle, query: () => T): T {
  return translated(db, () => {
    const isOlder = needsMigration(db);
    try {
      return query();
    } catch (error) {
      if (isOlder && String(error).includes("no such ")) return onOurs(db, query);
      throw error;
    }
  });
}

function translated<T>(db: Handle, body: () => T): T {
  try {
    return body();
  } catch (error) {
    throw asTrouble(error, db.filename);
  }
}

/**
 * Whether the outbox tables are at least those of this library. A newer `outbox run` may have
 * brought them forward, and must not stop the program. Steps only add, so the library can go on.
 */
export function isComplete(db: Handle): boolean {
  return (translated(db, () => readSchemaState(db))?.revision ?? 0) >= SCHEMA_REVISION;
}

/** @throws OutboxError `no` if the database has no outbox tables */
function needsMigration(db: Handle): boolean {
  if (isComplete(db)) return false;
  const owner = ownership(db);
  if (owner.whose !== "ours")
    throw new OutboxError(
      "no",
      `database ${db.filename} has no outbox tables`,
      "create them with install(db) or `outbox migrate --install`",
    );
  return true;
}

/** The process in which the library runs: its clock, its randomness, its name as a holder. */
export interface Place {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly holder: () => string;
}

/** This process. Tests pass another place. */
export const HERE: Place = { clock: hostClock, entropy: hostEntropy, holder: ownHolder };
