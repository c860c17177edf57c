/** Applies the rule of ../suspects.ts to a claim. */
import { WORKER_NUMBER } from "../../core/stored_text.ts";
import { MOST_SHARED_CRASHES, runsAlone } from "../suspects.ts";
import {
  type Choice,
  type ClaimNextOptions,
  claimParams,
  MAY_BE_CLAIMED,
  notSkipped,
  WITH_CIRCUIT,
} from "./claim.ts";
import { type Handle, type Params, statement } from "./sqlite.ts";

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

const LAPSED = `o.status = 'delivering' AND o.next_attempt_at <= $now`;
const CRASHES = `o.attempt - coalesce(o.settled_attempt, 0)`;

/** `yielding` in ../postgres/schema/claim.sql has the same condition. */
const YIELDING = `SELECT o.seq FROM main.dispatch_outbox o INDEXED BY dispatch_flight
  WHERE ${LAPSED} AND ${CRASHES} > ${MOST_SHARED_CRASHES} AND ${CRASHES} > (
    SELECT min(${CRASHES}) FROM main.dispatch_outbox o INDEXED BY dispatch_flight ${WITH_CIRCUIT}
    WHERE ${LAPSED} AND ${MAY_BE_CLAIMED} AND ${notSkipped("o.kind")})`;

/** Returns the messages to leave out, if some of the chosen ones are among them. */
export function keptApart(db: Handle, chosen: Choice[], options: ClaimNextOptions): number[] {
  if (!chosen.some(({ has_crashed }) => has_crashed)) return [];
  const seqs = chosen.map(({ seq }) => seq);
  const ifChosen = (sql: string, params: Params): number[] | null => {
    const rows = statement<{ seq: number }>(db, sql).all(params);
    return rows.some(({ seq }) => seqs.includes(seq)) ? rows.map(({ seq }) => seq) : null;
  };
  const params = { now: options.now, holder: options.holder, chosen: JSON.stringify(seqs) };
  return ifChosen(YIELDING, claimParams(options)) ?? ifChosen(KEPT_APART, params) ?? [];
}
