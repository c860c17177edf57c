/**
 * Prepares statements, runs transactions, and reads the codes of SQLite's errors. Each SQL text
 * stands beside the function that runs it.
 */
import { OutboxError } from "../../core/errors.ts";
import type { Database, Statement } from "bun:sqlite";

export type Handle = Database;
/** Named parameters, without `$`. Bun accepts them on strict and other handles alike. */
export type Params = Record<string, string | number | null>;

/**
 * Prepares a statement, or takes it from the handle's cache. A program may have opened the handle
 * with `safeIntegers`; our integers are small and need no bigint.
 */
export function statement<Row>(db: Handle, sql: string): Statement<Row, [Params]> {
  progress?.();
  return db.query<Row, [Params]>(sql).safeIntegers(false);
}

/**
 * Sets a function that `statement` calls first. A call shows that the previous statement returned.
 * @see OpenTerms.onForeignCode
 */
export function onProgress(listener: () => void): void {
  progress = listener;
}
let progress: (() => void) | null = null;

/**
 * Runs the body in one immediate transaction, which commits all of it or nothing. The body must be
 * synchronous: an asynchronous one would be committed at its first await. The handle's own
 * `transaction()` is not used, because it prepares nine statements first.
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

function inTransaction<T>(
  db: Handle,
  begin: "BEGIN IMMEDIATE" | "BEGIN DEFERRED",
  body: () => T,
): T {
  db.run(begin);
  try {
    const answer = body();
    db.run("COMMIT");
    return answer;
  } catch (error) {
    // After some errors, such as a full disk, SQLite has rolled back already.
    if (db.inTransaction) db.run("ROLLBACK");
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

/**
 * Turns an error into one that a person understands. An error that looks like our bug may come from
 * a damaged file, or from a trigger that others wrote. The modules for this load only after an
 * error.
 */
export async function troubleOf(error: unknown, path: string): Promise<unknown> {
  const { asTrouble } = await import("./errors.ts");
  const trouble = asTrouble(error, path);
  if (trouble instanceof OutboxError && trouble.kind !== "bug") return trouble;
  const { faultOfFile } = await import("./file/damage.ts");
  return faultOfFile(error, path) ?? trouble;
}

/**
 * The columns of a dispatch that code outside of this directory gets. `ready` is not among them: it
 * is a cache for claims.
 */
export const COLUMNS = `seq, id, kind, deliver_to, payload, dedup_key, ordering_key,
  status, attempt, max_attempts, next_attempt_at, ack_required, ack_token, lock_token, holder,
  unresolved, session_id, schedule_run_id, tenant_id, user_id, user_roles, correlation_id,
  last_error, created_at, expires_at, updated_at, reason_code, reason_summary, source, actor,
  metadata`;
