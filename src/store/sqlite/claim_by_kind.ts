/**
 * Claims beside a large backlog that has no route, without reading that backlog. As on PostgreSQL,
 * a pass compares a few more destinations than it needs, and the next pass continues after them.
 */
import type { Dispatch } from "../../core/dispatch.ts";
import { CLAIM, claimParams, type ClaimTerms, DUE, FIRST_OF_KIND, LASTS, ROOM } from "./claim.ts";
import { READY_BY_KIND } from "./kinds.ts";
import { IN_PACE } from "./pace.ts";
import { COLUMNS, type Handle, statement } from "./sqlite.ts";

/** For each connection and kind, the destination after which the next search starts. */
const cursors = new WeakMap<Handle, ReadonlyMap<string, string>>();

const SPARE_DESTINATIONS = 8;

/** Row `o` is the next one of kind `k` for destination `d`, and may start now. */
const CLAIMABLE = `d.wake_at <= $due_by AND ${IN_PACE} AND ${ROOM}
  AND o.seq = ${FIRST_OF_KIND} AND ${LASTS}`;

/** The unary plus keeps SQLite from a skip-scan over all destinations. */
const destinationAfter = (previous: string): string => `(
  SELECT o.deliver_to ${READY_BY_KIND} AND o.kind = $kind AND o.deliver_to > ${previous} AND +${DUE}
  ORDER BY o.deliver_to LIMIT 1)`;

/** Live claims raise the limit, so that busy destinations cannot crowd out idle ones. */
const CANDIDATES = `WITH RECURSIVE walk (deliver_to) AS (
    SELECT ${destinationAfter("$after")}
    UNION ALL
    SELECT ${destinationAfter("walk.deliver_to")} FROM walk WHERE deliver_to IS NOT NULL)
  SELECT d.deliver_to
  FROM walk CROSS JOIN (SELECT $kind AS value) k
  CROSS JOIN main.dispatch_destinations d CROSS JOIN main.dispatch_outbox o
  WHERE d.deliver_to = walk.deliver_to AND ${CLAIMABLE}
  LIMIT $enough + (SELECT delivering FROM main.dispatch_figures)`;

const CLAIM_BEST = `${CLAIM}
  WHERE seq = (
    SELECT o.seq FROM json_each($destinations) candidate
    CROSS JOIN main.dispatch_destinations d
    CROSS JOIN json_each($routed) k CROSS JOIN main.dispatch_outbox o
    WHERE d.deliver_to = candidate.value AND ${CLAIMABLE}
    ORDER BY d.flight, o.next_attempt_at, o.seq LIMIT 1)
  RETURNING ${COLUMNS}`;

/** Returns a replacement for `claimNext` that serves `wanted` claims in this transaction. */
export function claimerByKind(
  kinds: readonly string[],
  wanted: number,
): (db: Handle, terms: ClaimTerms, token: string) => Dispatch | null {
  const routed = JSON.stringify(kinds);
  let destinations: string | undefined;
  return (db, terms, token) => {
    destinations ??= JSON.stringify(candidates(db, terms, kinds, wanted + SPARE_DESTINATIONS));
    const params = { ...claimParams(terms), destinations, routed, token };
    return statement<Dispatch>(db, CLAIM_BEST).get(params);
  };
}

/** Returns the next destinations that have a claimable row of these kinds. */
function candidates(
  db: Handle,
  terms: ClaimTerms,
  kinds: readonly string[],
  enough: number,
): readonly string[] {
  const search = (kind: string, after: string): string[] =>
    statement<{ deliver_to: string }>(db, CANDIDATES)
      .all({ ...claimParams(terms), kind, after, enough })
      .map(({ deliver_to }) => deliver_to);
  const next = new Map<string, string>();
  const all = kinds.flatMap((kind) => {
    const after = cursors.get(db)?.get(kind) ?? "";
    const found = search(kind, after);
    if (found.length < enough) return after === "" ? found : found.concat(search(kind, ""));
    next.set(kind, found.at(-1) ?? "");
    return found;
  });
  cursors.set(db, next);
  return [...new Set(all)];
}
