/** Stores since when each series has been failing. src/core/series.ts has the rule. */
import {
  afterFailure,
  type DecidedAttempt,
  hasFailed,
  moveInSeries,
  seriesOf,
  type StoredSeries,
} from "../core/series.ts";
import type { Move } from "../core/transition.ts";
import type { Sql, Work } from "./sql.ts";

/**
 * Notes an attempt in the series of its message, if it has one, and returns the move to write. Call
 * it before the outcome is written, so that the next message of the series finds the result. It is
 * safe to call it again for the same attempt.
 * @param now the time from which the move counts
 */
export function* noteInSeries(db: Sql, attempt: DecidedAttempt, now: number): Work<Move> {
  const { claim, outcome, move } = attempt;
  const id = seriesOf(claim);
  if (id === null) return move;

  const table = `${db.schema}.dispatch_failing_series`;
  const key = { key: id.dedup_key };
  if (outcome.kind === "ok") yield* db.run(`DELETE FROM ${table} WHERE dedup_key = $key`, key);
  if (!hasFailed(attempt)) return move;

  const stored = yield* db.get<StoredSeries>(
    `SELECT dedup_key, down_since, first_seq, failing_s, failed_at, dead_token,
       (SELECT first_due_at FROM ${db.schema}.dispatch_outbox WHERE seq = CAST($seq AS bigint))
         AS first_due_at
     FROM ${table} WHERE dedup_key = $key`,
    { ...key, seq: claim.seq },
  );

  // An outcome is sent again if the database has not confirmed it.
  if (stored?.dead_token === claim.lock_token) return moveInSeries(attempt, stored, now);
  const series = afterFailure(id, stored, attempt, yield* db.now());

  // An attempt that has lost its claim can become no dead letter, so it must not end the series.
  const changed = yield* db.run(
    `INSERT INTO ${table} (dedup_key, down_since, first_seq, failing_s, failed_at, dead_token)
     SELECT $dedup_key, CAST($down_since AS float8), CAST($first_seq AS bigint),
       CAST($failing_s AS float8), CAST($failed_at AS float8), $dead_token
     FROM ${db.schema}.dispatch_outbox WHERE seq = CAST($seq AS bigint) AND lock_token = $token
     ON CONFLICT (dedup_key) DO UPDATE SET (down_since, first_seq, failing_s, failed_at, dead_token) = (
       excluded.down_since, excluded.first_seq, excluded.failing_s, excluded.failed_at, excluded.dead_token)`,
    { ...series, seq: claim.seq, token: claim.lock_token },
  );
  return changed > 0 ? moveInSeries(attempt, series, now) : move;
}
