import type { Database, Statement } from "bun:sqlite";
export type Handle = Database;
/** Named parameters, without `$`. Bun accepts them on strict and other handles alike. */
export type Params = Record<string, string | number | null>;
/**
 * Prepares a statement, or takes it from the handle's cache. A program may have opened the handle
 * with `safeIntegers`; our integers are small and need no bigint.
 */
export declare function statement<Row>(db: Handle, sql: string): Statement<Row, [Params]>;
/**
 * Sets a function that `statement` calls first. A call shows that the previous statement returned.
 * @see OpenTerms.onForeignCode
 */
export declare function onProgress(listener: () => void): void;
/**
 * Runs the body in one immediate transaction, which commits all of it or nothing. The body must be
 * synchronous: an asynchronous one would be committed at its first await. The handle's own
 * `transaction()` is not used, because it prepares nine statements first.
 */
export declare function inWriteTransaction<T>(db: Handle, body: () => T): T;
/**
 * Runs a body that only reads, in one transaction. It sees one state of the database, whatever
 * others commit meanwhile.
 */
export declare function inReadTransaction<T>(db: Handle, body: () => T): T;
/** The primary result code of a SQLite error; null for any other error. */
export declare function sqliteCode(error: unknown): number | null;
/** The extended result code, which tells more about I/O errors. */
export declare function extendedCode(error: unknown): number | null;
/**
 * Turns an error into one that a person understands. An error that looks like our bug may come from
 * a damaged file, or from a trigger that others wrote. The modules for this load only after an
 * error.
 */
export declare function troubleOf(error: unknown, path: string): Promise<unknown>;
/**
 * The columns of a dispatch that code outside of this directory gets. `ready` is not among them: it
 * is a cache for claims.
 */
export declare const COLUMNS = "seq, id, kind, deliver_to, payload, dedup_key, ordering_key,\n  status, attempt, max_attempts, next_attempt_at, ack_required, ack_token, lock_token, holder,\n  unresolved, session_id, schedule_run_id, tenant_id, user_id, user_roles, correlation_id,\n  last_error, created_at, expires_at, updated_at, reason_code, reason_summary, source, actor,\n  metadata";
