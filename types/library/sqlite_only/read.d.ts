import type { Listed } from "../../store/view.js";
import type { StoredMessage } from "../api.js";
import { type Id } from "../arguments.js";
import type { Database } from "../database.js";
import { type ListFilter } from "../filter.js";
/**
 * SQLite only. Returns one message with its envelope (`payload`, JSON text), its parsed `body` and
 * its tokens; null if there is none.
 * @throws OutboxError `no` if the tables are missing
 * @example get(db, 417)?.status
 */
export declare function get(db: Database, id: Id): StoredMessage | null;
/**
 * SQLite only. Lists messages in the order of their commits, newest first by default. Rows have no
 * payload and no tokens.
 * @throws OutboxError `data` if a filter is unknown, invalid or an empty list, `no` if the tables
 *   are missing
 * @example list(db, { status: "dead_letter", limit: 10 })
 */
export declare function list(db: Database, filter?: ListFilter): Listed[];
/**
 * SQLite only. Counts the messages that are pending or claimed
 * (docs/internals/decisions.md#counters). It reads a counter, so it takes microseconds for any
 * number of rows. Inside a transaction, it includes that transaction's changes.
 * @throws OutboxError `no` if the tables are missing
 * @example if (countPending(db) > 1_000) throw new Error("nobody drains the outbox");
 */
export declare function countPending(db: Database): number;
