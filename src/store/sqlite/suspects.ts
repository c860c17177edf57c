/** Keeps messages that may be crashing their runner apart in a claim. See ../suspects.ts. */
import { periodMsOf } from "../../core/counted_attempts.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { vanishedSummary, WORKER_NUMBER } from "../../core/stored_text.ts";
import { CRASHES_BEFORE_BACKOFF, runsAlone } from "../suspects.ts";
import type { ClaimableRow, ClaimNextOptions } from "./claim.ts";
import { leaseOf } from "./levels.ts";
import { column, type Handle, statement } from "./sqlite.ts";

const processOf = (holder: string): string =>
  `substr(${holder}, 1, instr(${holder} || '${WORKER_NUMBER}', '${WORKER_NUMBER}') - 1)`;

const KEPT_APART = `WITH crashed AS (
    SELECT seq, holder, next_attempt_at > $now AS is_running, lost_attempt = attempt - 1 AS was_lost,
      ${runsAlone("attempt + (next_attempt_at <= $now)")} AS is_alone,
      (SELECT key FROM json_each($chosen) WHERE value = seq) AS place
    FROM main.dispatch_outbox WHERE (status = 'delivering' OR lost_attempt = attempt) AND seq IN (
      SELECT value FROM json_each($chosen) UNION ALL
      SELECT seq FROM main.dispatch_outbox INDEXED BY dispatch_flight WHERE status = 'delivering')
  ), first AS (
    SELECT * FROM crashed
    WHERE place IS NOT NULL OR is_running AND was_lost AND ${processOf("holder")} = ${processOf("$holder")}
    ORDER BY place, is_alone DESC LIMIT 1)
  SELECT c.seq FROM crashed c, first
  WHERE c.seq <> first.seq AND NOT c.is_running AND (c.is_alone OR first.is_alone)`;

const KEEP_CRASHING = `SELECT seq, kind, attempt, max_attempts
  FROM main.dispatch_outbox INDEXED BY dispatch_flight
  WHERE status = 'delivering' AND next_attempt_at <= $now AND lost_attempt = attempt - 1
    AND attempt - coalesce(settled_attempt, 0) >= ${CRASHES_BEFORE_BACKOFF}
    AND seq IN (SELECT value FROM json_each($chosen))`;

const BACK_OFF = `UPDATE main.dispatch_outbox
  SET status = 'pending', reason_code = 'dispatch.pending.retry_backoff', reason_summary = $summary,
    next_attempt_at = min($next, coalesce(expires_at, $next)), lost_attempt = attempt,
    last_error = 'the runner vanished during attempt ' || attempt, lock_token = NULL, holder = NULL,
    updated_at = $now, source = 'scheduler', actor = $holder, metadata = json_object('attempt', attempt)
  WHERE seq = $seq`;

/**
 * Starts the backoff of the chosen messages that keep crashing, and returns their `seq`. The
 * backoff lasts at least one lease, so that the other interrupted messages are due by its end.
 */
function backOff(db: Handle, chosen: string, options: ClaimNextOptions): number[] {
  const { now, holder, backoffs } = options;
  if (backoffs === undefined) return [];
  const rows = statement<Dispatch>(db, KEEP_CRASHING).all({ now, chosen });
  for (const { seq, kind, attempt, max_attempts } of rows) {
    const waitMs = periodMsOf(attempt, backoffs.byKind.get(kind) ?? backoffs.otherwise);
    const next = now + Math.max(waitMs / 1_000, leaseOf(options, kind) ?? 0);
    const summary = vanishedSummary(String(attempt), String(max_attempts));
    statement(db, BACK_OFF).run({ seq, summary, next, now, holder });
  }
  return rows.map(({ seq }) => seq);
}

/** Returns the suspects that this claim must leave out; none if all chosen messages may start. */
export function keptApart(db: Handle, chosen: ClaimableRow[], options: ClaimNextOptions): number[] {
  if (!chosen.some(({ has_crashed }) => has_crashed)) return [];

  const seqs = chosen.map(({ seq }) => seq);
  const params = { now: options.now, holder: options.holder, chosen: JSON.stringify(seqs) };
  const waiting = backOff(db, params.chosen, options);
  if (waiting.length > 0) return waiting;

  const apart = column<number>(db, KEPT_APART, params);
  return apart.some((seq) => seqs.includes(seq)) ? apart : [];
}
