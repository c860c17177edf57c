/** Finds when a blocker of a message may last have ended. Nothing records that on the message. */
import { NOW } from "./blockers.ts";
import type { Sql, Work } from "./sql.ts";

/** How many of the latest entries of the audit log are read. */
const LATEST = 100;

/**
 * Returns, by `seq`, when a hold or a circuit last ended, in epoch seconds. For a message with an
 * ordering key, the latest acknowledgement, expiry or purge counts too, because those can end the
 * message ahead of it without a runner.
 */
export function* unblockedAt(db: Sql, seqs: readonly number[]): Work<ReadonlyMap<number, number>> {
  const ended = (status: string): string => `SELECT 1, max(updated_at)
    FROM ${db.by("dispatch_finished")}
    WHERE status NOT IN ('pending', 'delivering') AND status = '${status}'`;
  const rows = yield* db.all<{ seq: number; at: number }>(
    `WITH ends (is_of_key, at) AS MATERIALIZED (
       SELECT 0, max(ends_at) FROM ${db.schema}.dispatch_holds WHERE ends_at <= ${NOW}
       UNION ALL SELECT CASE action WHEN 'dispatch.resume' THEN 0 ELSE 1 END, max(created_at)
       FROM (SELECT action, created_at FROM ${db.schema}.admin_events ORDER BY id DESC LIMIT ${LATEST}) e
       WHERE action IN ('dispatch.resume', 'dispatch.purge') GROUP BY action
       UNION ALL ${ended("acked")} UNION ALL ${ended("expired")})
     SELECT seq, (SELECT coalesce(max(at), 0) FROM ends
       WHERE at <= ${NOW} AND (is_of_key = 0 OR ordering_key IS NOT NULL)) AS at
     FROM ${db.schema}.dispatch_outbox WHERE ${db.inSeqs}`,
    { seqs, now: yield* db.now() },
  );
  return new Map(rows.map(({ seq, at }) => [seq, at]));
}
