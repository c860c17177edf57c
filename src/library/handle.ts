/**
 * Runs work on the program's own database handle: in one transaction, and only if the outbox tables
 * are there.
 */
import type { StoreDeps } from "../store/entry.ts";
import { type Handle, inSavepoint, inWriteTransaction } from "../store/sqlite/sqlite.ts";
import { OutboxError } from "../core/errors.ts";
import { readSchemaState, SCHEMA_REVISION } from "../store/sqlite/version.ts";
import { asOutboxError } from "../store/sqlite/errors.ts";
import { hostClock, hostEntropy, ownHolder } from "../platform/host.ts";
import { ownership } from "../store/sqlite/file/ownership.ts";
import { upgradeSchema, install } from "../store/sqlite/migrate.ts";
import { needsRepair, repair } from "../store/sqlite/repair.ts";
import { withSecureDelete } from "../store/sqlite/secure_delete.ts";
import { type NodeSqliteConnection, NodeHandle } from "../store/sqlite/drivers/node.ts";
import { hasMethods } from "./arguments.ts";

const adapters = new WeakMap<NodeSqliteConnection, Handle>();

/** Returns the client that a Drizzle database or transaction runs on, and other values as is. */
export function unwrapDrizzle(db: unknown): unknown {
  type Drizzle = { transaction(): unknown; session?: { client?: unknown } };
  return hasMethods<Drizzle>(db, "transaction") ? (db.session?.client ?? db) : db;
}

/** Adapts a synchronous SQLite client. Returns null for any other value. */
export function sqliteHandle(database: unknown): Handle | null {
  const db = unwrapDrizzle(database);
  if (hasMethods<Handle>(db, "query", "run")) return db;
  if (!hasMethods<NodeSqliteConnection>(db, "prepare", "exec")) return null;
  // Asynchronous clients have those methods too. These identify better-sqlite3 and node:sqlite.
  if (!("pragma" in db || "createSession" in db)) return null;
  const handle = adapters.get(db) ?? new NodeHandle(db);
  adapters.set(db, handle);
  return handle;
}

/** Installs, repairs or migrates the schema. Takes no write lock if there is nothing to do. */
export function installOn(db: Handle): void {
  if (isComplete(db) && !translated(db, () => needsRepair(db))) return;
  const warning = whole(db, () => {
    const loss = repair(db);
    install(db);
    return loss;
  });
  if (warning !== null) process.emitWarning(warning, { code: "OUTBOX_TABLES_LOST" });
}

/** Runs a change in one transaction, which first migrates older outbox tables. */
export function withSchema<T>(db: Handle, change: (db: Handle) => T): T {
  return whole(db, () => {
    if (needsMigration(db)) upgradeSchema(db);
    return change(db);
  });
}

/**
 * Runs `body` completely or not at all: as a savepoint in the caller's transaction, else in a
 * transaction of its own.
 */
function whole<T>(db: Handle, body: () => T): T {
  return translated(db, () =>
    withSecureDelete(db, () => (db.inTransaction ? inSavepoint : inWriteTransaction)(db, body)),
  );
}

/** Migrates only if the query needs it, so a read-only handle works and no write lock is taken. */
export function reading<T>(db: Handle, query: (db: Handle) => T): T {
  return translated(db, () => {
    const isOlder = needsMigration(db);
    try {
      return query(db);
    } catch (error) {
      if (isOlder && String(error).includes("no such ")) return withSchema(db, query);
      throw error;
    }
  });
}

function translated<T>(db: Handle, body: () => T): T {
  try {
    return body();
  } catch (error) {
    throw asOutboxError(error, db.filename, db);
  }
}

/**
 * Whether the outbox tables have this library's revision or a later one. A newer `outbox run` may
 * have migrated them, which must not stop the program. Migrations only add, so the library still
 * works.
 */
function isComplete(db: Handle): boolean {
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
      "create them with outbox.install() or `outbox migrate --install`",
    );
  return true;
}

/** The process in which the library runs: its clock, its randomness, its name as a holder. */
export const HERE: StoreDeps & { readonly holder: () => string } = {
  clock: hostClock,
  entropy: hostEntropy,
  holder: ownHolder,
};
