/** Acknowledges a message, for a consumer that has the database. */
import { hostClock } from "../../platform/host.ts";
import type { AckOutcome } from "../../store/operations.ts";
import { acknowledge } from "../../store/sqlite/sync.ts";
import { checkToken, type Id, refOf } from "../arguments.ts";
import type { Database } from "../database.ts";
import { withSchema } from "../handle.ts";

/**
 * SQLite only. Records that the consumer has received the message
 * (docs/internals/decisions.md#acknowledgement). A second call with the right token returns
 * `already_acked`.
 * @throws OutboxError `data` if the token is not a string, `no` if the tables are missing, `busy`
 *   if the database is locked
 * @example ack(db, id, token) === "acked"
 */
export function ack(db: Database, id: Id, token: string): AckOutcome {
  const ref = refOf(id);
  checkToken(token);
  return withSchema(db, (db) =>
    ref === null ? "not_found" : acknowledge(db, hostClock, ref, token),
  );
}
