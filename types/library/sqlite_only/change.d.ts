import type { OperatorOutcome } from "../../store/operations.js";
import type { OperatorOptions, RetryOptions } from "../api.js";
import { type Id } from "../arguments.js";
import type { Database } from "../database.js";
import { type Changed, type ChangeFilter } from "../filter.js";
/**
 * SQLite only. Sends a waiting, dead-lettered or expired message now: it becomes pending again, at
 * attempt 0 and without its error (docs/reference/operations.md). A filter retries all matching
 * dead letters and expired messages, oldest first and in one transaction, and they keep their
 * errors. It includes pending messages only if it has `status: "pending"`, `failing` or
 * `scheduled`. It skips cancelled and replaced messages unless its `status` or `reason` asks for
 * them. Writes an audit entry.
 * @returns for an id: `changed` with the row as it was before, or why nothing changed (`live`: it
 *   is being sent); for a filter: how many changed
 * @throws OutboxError `data` if a filter or option is unknown or invalid, or the filter is empty;
 *   `no` if the tables are missing, `busy` if the database is locked
 * @example retry(db, 417).outcome === "changed"
 * @example retry(db, { failing: true }).changed
 * @example retry(db, { deliver_to: "billing", reason: "max_attempts" }).changed
 */
export declare function retry(db: Database, id: Id, options?: RetryOptions): OperatorOutcome;
export declare function retry(db: Database, filter: ChangeFilter, options?: RetryOptions): Changed;
/**
 * SQLite only. Ends a message as expired. It must be pending, or claimed by a runner whose lease is
 * over. With a filter, ends all that match. Writes an audit entry.
 * @returns for an id: `changed` with the row as it was before, or why nothing changed; for a
 *   filter: how many changed
 * @throws OutboxError as `retry`
 * @example cancel(db, id, { actor: "nightly cleanup" })
 * @example cancel(db, { kind: "report", before: yesterday })
 */
export declare function cancel(db: Database, id: Id, options?: OperatorOptions): OperatorOutcome;
export declare function cancel(db: Database, filter: ChangeFilter, options?: OperatorOptions): Changed;
export interface PurgeOptions extends OperatorOptions {
    /** Also delete a message whose command is running. */
    readonly force?: boolean | undefined;
}
/**
 * SQLite only. Deletes a message of any status, with its history and its dedup key. With a filter,
 * deletes all that match; without a status in the filter, only those that are delivered, acked,
 * dead or expired. Writes an audit entry.
 *
 * The payload is erased from the file, the write-ahead log and automatic backups. Inside your own
 * transaction the copies stay, and you run `PRAGMA wal_checkpoint(TRUNCATE)` after the commit.
 * @returns for an id: `changed` with the row as it was before, or why nothing changed; for a
 *   filter: how many changed
 * @throws OutboxError as `retry`
 * @example purge(db, id).outcome === "changed"
 * @example purge(db, { status: "delivered", before: lastMonth })
 */
export declare function purge(db: Database, id: Id, options?: PurgeOptions): OperatorOutcome;
export declare function purge(db: Database, filter: ChangeFilter, options?: PurgeOptions): Changed;
