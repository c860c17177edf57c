import type { AckOutcome } from "../../store/operations.js";
import { type Id } from "../arguments.js";
import type { Database } from "../database.js";
/**
 * SQLite only. Records that the consumer has received the message
 * (docs/internals/decisions.md#acknowledgement). A second call with the right token returns
 * `already_acked`.
 * @throws OutboxError `data` if the token is not a string, `no` if the tables are missing, `busy`
 *   if the database is locked
 * @example ack(db, id, token) === "acked"
 */
export declare function ack(db: Database, id: Id, token: string): AckOutcome;
