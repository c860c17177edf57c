/**
 * Claims many rows in one statement when a single destination has all the due work. There is no
 * order among destinations to keep then, and most of the cost of a claim is per statement.
 */
import type { Entropy } from "../../core/clock.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import {
  claimParams,
  claimWith,
  type ClaimNextOptions,
  DUE_ROWS,
  HEALTHY,
  LASTS,
  LEVELS,
  LIVE,
} from "./claim.ts";
import { COLUMNS, type Handle, statement } from "./sqlite.ts";

const ROOM_IF_ALONE = `${LEVELS}
  SELECT $per_destination - ${LIVE} AS room FROM main.dispatch_destinations d
  WHERE d.deliver_to = $to AND ${HEALTHY} AND NOT EXISTS (
    SELECT 1 FROM level CROSS JOIN main.dispatch_destinations other INDEXED BY dispatch_wake
    WHERE other.flight = level.n AND other.next_at <= $now AND other.deliver_to <> $to)`;

const FIRST_ROWS = `SELECT o.seq FROM (SELECT $to AS deliver_to) d CROSS JOIN ${DUE_ROWS}
  LIMIT $count + 0`;

const CLAIM_ALL = `${claimWith("$tokens ->> ('$.' || seq)")}
  WHERE seq IN (SELECT key + 0 FROM json_each($tokens)) AND ${LASTS}
  RETURNING ${COLUMNS}`;

/**
 * Continues a claim for a destination without a pace.
 * @returns null if the rows have to be claimed one by one
 */
export function claimBatch(
  db: Handle,
  to: string,
  atMost: number,
  options: ClaimNextOptions,
  entropy: Entropy,
): Dispatch[] | null {
  const params = { ...claimParams(options), to };
  const room = statement<{ room: number }>(db, ROOM_IF_ALONE).get(params)?.room;
  if (room === undefined) return null;
  if (room <= 0) return [];
  const seqs = statement<{ seq: number }>(db, FIRST_ROWS)
    .all({ ...params, count: Math.min(room, atMost) })
    .map(({ seq }) => seq);
  const tokens = JSON.stringify(Object.fromEntries(seqs.map((seq) => [seq, entropy.token()])));
  const rows = statement<Dispatch>(db, CLAIM_ALL).all({ ...params, tokens });
  return rows.toSorted((a, b) => seqs.indexOf(a.seq) - seqs.indexOf(b.seq));
}
