import type { Answer } from "../../core/dispatch.js";
import type { EnqueueRequest } from "../../core/request.js";
import type { AckOutcome } from "../../store/operations.js";
import type { Listed } from "../../store/view.js";
import type { Delays, StoredMessage } from "../api.js";
import { type Id } from "../arguments.js";
import type { Database } from "../database.js";
import { type ListFilter } from "../filter.js";
import { type RevivalOptions } from "../revive.js";
import { type ClaimedAnswer, type ClaimOptions } from "./claim.js";
/**
 * SQLite only. Adds the outbox tables to a database that does not have them, and brings older ones
 * up to date. Restores views, triggers and indexes that a schema tool dropped. If every table was
 * dropped, it recreates them and emits the process warning OUTBOX_TABLES_LOST. Call it at every
 * start.
 * @throws OutboxError `no` if another table has the name of one of ours, `io` if only some of our
 *   tables are left
 * @example install(new Database("shop.db"))
 */
export declare function install(db: Database): void;
/**
 * SQLite only. Enqueues one message. If its dedup key is known already, returns the existing
 * message instead (docs/internals/decisions.md#enqueue), unless `on_duplicate` or
 * `dedup_window_seconds` says otherwise. `max_attempts` is 8 by default.
 *
 * A request that names no tenant, user, roles or correlation id takes all four from the variables
 * OUTBOX_TENANT_ID, OUTBOX_USER_ID, OUTBOX_USER_ROLES and OUTBOX_CORRELATION_ID. A command gets
 * these with its message. If it starts a long-lived program, that program should unset them.
 *
 * With `claim`, the program also claims the message, and calls `deliver` after the commit. If the
 * message could not be claimed, `claim` is null and `refusal` says why. A new message then waits
 * for a runner.
 * @throws OutboxError `data` if the request is invalid, `no` if the tables are missing, `busy` if
 *   the database is locked
 * @example enqueue(db, { kind: "order_paid", deliver_to: "billing", body: { order: 7 } }).id
 * @example const { claim, refusal } = enqueue(db, request, { claim: true })
 */
export declare function enqueue(db: Database, request: EnqueueRequest & Delays): Answer;
export declare function enqueue(db: Database, request: EnqueueRequest & Delays, options: ClaimOptions): ClaimedAnswer;
/**
 * SQLite only. Enqueues one `revival_ping` for each seat, all or none
 * (docs/internals/decisions.md#heartbeats). A second call with the same seat and reset returns the
 * existing message.
 * @returns one answer for each seat, in the given order
 * @throws OutboxError as `enqueue`
 * @example revive(db, ["seat-1", "seat-2"], { reset_epoch: 1767225600 }).map((answer) => answer.id)
 */
export declare function revive(db: Database, seats: readonly string[], options: RevivalOptions): Answer[];
/**
 * SQLite only. Records that the consumer has received the message
 * (docs/internals/decisions.md#acknowledgement). A second call with the right token returns
 * `already_acked`.
 * @throws OutboxError `data` if the token is not a string, `no` if the tables are missing, `busy`
 *   if the database is locked
 * @example ack(db, id, token) === "acked"
 */
export declare function ack(db: Database, id: Id, token: string): AckOutcome;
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
