/** Records that a consumer acknowledges a message. */
import { type AckOutcome, againstAck } from "../operations.ts";
import type { MessageRef } from "../../core/dispatch.ts";
import { type Handle, statement } from "./sqlite.ts";
import { byRef } from "./read.ts";

/**
 * Acknowledges a message (docs/internals/decisions.md#acknowledgement). A second call with the
 * right token returns `already_acked`.
 */
export function ack(db: Handle, ref: MessageRef, token: string, now: number): AckOutcome {
  const row = byRef(db, ref);
  if (row === null) return "not_found";
  const objection = againstAck(row, token);
  if (objection !== null) return objection;
  const { changes } = statement(
    db,
    `UPDATE main.dispatch_outbox
     SET status = 'acked', reason_code = 'dispatch.acked.consumer',
       reason_summary = 'acknowledged by the consumer', next_attempt_at = $now, last_error = NULL,
       lock_token = NULL, holder = NULL, updated_at = $now, source = 'consumer', actor = 'ack',
       metadata = json_object('attempt', attempt)
     WHERE seq = $seq AND status = $status`,
  ).run({ seq: row.seq, status: row.status, now });
  return changes === 1 ? "acked" : "lost_race";
}
