/** Applies the rule of ../suspects.ts to a claim. */
import { WORKER_NUMBER } from "../../core/stored_text.ts";
import { runsAlone } from "../suspects.ts";
import type { Choice, ClaimNextOptions } from "./claim.ts";
import { type Handle, statement } from "./sqlite.ts";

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

/** Returns the messages to leave out, if some of the chosen ones are among them. */
export function keptApart(db: Handle, chosen: Choice[], options: ClaimNextOptions): number[] {
  if (!chosen.some(({ has_crashed }) => has_crashed)) return [];
  const seqs = chosen.map(({ seq }) => seq);
  const params = { now: options.now, holder: options.holder, chosen: JSON.stringify(seqs) };
  const rows = statement<{ seq: number }>(db, KEPT_APART).all(params);
  return rows.some(({ seq }) => seqs.includes(seq)) ? rows.map(({ seq }) => seq) : [];
}
