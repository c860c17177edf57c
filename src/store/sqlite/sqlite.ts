/**
 * Prepares statements, runs transactions, and reads the codes of SQLite's errors. Each SQL text
 * stands beside the function that runs it.
 */
import { MESSAGE_FIELDS } from "../../core/fields.ts";
import type { Driver, DriverOption, Handle, Params, Statement } from "./driver.ts";
import { bunDriver } from "./drivers/bun.ts";

export type { Handle, Params } from "./driver.ts";

export function driverOf({ driver = bunDriver }: DriverOption): Driver {
  return driver;
}

/** Opens a connection without our checks and pragmas; by default to an empty database in memory. */
export function openAside(source: DriverOption, path = ":memory:", lockTimeoutMs = 0): Handle {
  const db = driverOf(source).open(path, "readwrite");
  db.run(`PRAGMA busy_timeout = ${lockTimeoutMs}`);
  return db;
}

/**
 * Prepares a statement, or takes it from the handle's cache. A program may have opened the handle
 * with `safeIntegers`; our integers are small and need no bigint.
 */
export function statement<Row>(db: Handle, sql: string): Statement<Row> {
  progress?.();
  const prepared = db.query(sql);
  prepared.safeIntegers?.(false);
  return prepared as Statement<Row>;
}

/** Runs a query of one column and returns its values. */
export function column<Value>(db: Handle, sql: string, params: Params = {}): Value[] {
  return statement<object>(db, sql).all(params).flatMap(Object.values);
}

/**
 * Whether a query finds a row. It guards statements that are slow to prepare, such as writes with
 * triggers: the caller first checks that a row matches, so an idle `run --once` prepares none.
 */
export function findsAny(db: Handle, query: string, params: Params = {}): boolean {
  return statement(db, query).get(params) !== null;
}

/**
 * Sets a function that `statement` calls first. A call shows that the previous statement returned.
 * @see OpenOptions.onForeignCode
 */
export function onProgress(listener: () => void): void {
  progress = listener;
}
let progress: (() => void) | null = null;

/**
 * Runs the body in one immediate transaction, which commits all of it or nothing. The body must be
 * synchronous: an asynchronous one would be committed at its first await.
 */
export function inWriteTransaction<T>(db: Handle, body: () => T): T {
  return inTransaction(db, "BEGIN IMMEDIATE", body);
}

/**
 * Runs a body that only reads, in one transaction. It sees one state of the database, whatever
 * others commit meanwhile.
 */
export function inReadTransaction<T>(db: Handle, body: () => T): T {
  return inTransaction(db, "BEGIN DEFERRED", body);
}

/** Runs the body inside the open transaction, and undoes only the body if it throws. */
export function inSavepoint<T>(db: Handle, body: () => T): T {
  const release = "RELEASE outbox";
  return inTransaction(db, "SAVEPOINT outbox", body, release, `ROLLBACK TO outbox; ${release}`);
}

function inTransaction<T>(
  db: Handle,
  begin: string,
  body: () => T,
  commit = "COMMIT",
  rollback = "ROLLBACK",
): T {
  db.run(begin);
  try {
    const answer = body();
    db.run(commit);
    return answer;
  } catch (error) {
    // After some errors, such as a full disk, SQLite has rolled back already.
    if (db.inTransaction) db.run(rollback);
    throw error;
  }
}

/** The primary result code of a SQLite error; null for any other error. */
export function sqliteCode(error: unknown): number | null {
  const errno = extendedCode(error);
  return errno === null ? null : errno & 0xff;
}

/** The extended result code, which tells more about I/O errors. */
export function extendedCode(error: unknown): number | null {
  if (!(error instanceof Error) || error.name !== "SQLiteError") return null;
  const { errno } = error as Error & { errno?: unknown };
  return typeof errno === "number" ? errno : null;
}

/** SQLite's codes for SQL that it cannot evaluate: ERROR, TOOBIG and CONSTRAINT. */
const SQL_FAILURES = [1, 18, 19];

/** Returns undefined if the body fails because of its SQL, and not because of the file. */
export function unlessSqlFails<T>(body: () => T): T | undefined {
  try {
    return body();
  } catch (error) {
    if (SQL_FAILURES.includes(sqliteCode(error) ?? 0)) return undefined;
    throw error;
  }
}

/**
 * The columns of a message that code outside of this directory gets. `ready` is not among them: it
 * is a cache for claims.
 */
export const COLUMNS: string = MESSAGE_FIELDS.join(", ");

/** Changes when another connection has committed, but never during a transaction. */
export function dataVersion(db: Handle): number {
  return statement<{ data_version: number }>(db, `PRAGMA data_version`).get({})?.data_version ?? 0;
}

/** Returns SQL for the size of `payload`. `octet_length` need not read it, but is new in 3.43. */
export function payloadBytes(db: Handle): string {
  const isOld = statement(db, `SELECT 1 WHERE sqlite_version() < '3.43'`).get({}) !== null;
  return isOld ? "length(CAST(payload AS BLOB))" : "octet_length(payload)";
}

/** Without a timeout, the application's writes would fail whenever a runner holds the lock. */
export function ensureBusyTimeout(db: Handle): void {
  const current = statement<{ timeout: number }>(db, `PRAGMA busy_timeout`).get({});
  if (current?.timeout === 0) db.run(`PRAGMA busy_timeout = 5000`);
}
