/**
 * Lets a lane keep its place in the rotation if it could not use its turn. A destination's turn is
 * the later of its due time and its last start, whatever the kind, so any start sends all its lanes
 * to the back. `kept_turns` stores the earlier turn of a lane that was left out of that claim, or
 * whose own claim was given back.
 */
import type { Dispatch } from "../../core/dispatch.ts";
import type { ClaimableRow, ClaimNextOptions, ClaimableDestination } from "./claim.ts";
import { READY_BY_KIND } from "./kinds.ts";
import { type Handle, type Params, statement } from "./sqlite.ts";

/** The turn that each claim of this process has used. */
const turnsUsed = new WeakMap<Dispatch, number>();

export const WITH_KEPT_TURNS = `main.dispatch_destinations d INDEXED BY dispatch_kept_turns`;

/** SQL for the turn that a kind has kept at destination `d`; null if it has none. */
export const keptTurn = (kind: string): string => `iif(d.kept_turns IS NULL, NULL,
  (SELECT min(t.value, $now) FROM json_each(d.kept_turns) t WHERE t.key = ${kind}))`;

/** SQL for the turn of a kind at destination `d`. The clock may have been set back since a start. */
export const turnOf = (kind: string, dueAt: string): string =>
  `coalesce(${keptTurn(kind)}, max(${dueAt}, iif(d.started_at <= $now, d.started_at, 0)))`;

const groupOf = (kind: string): string =>
  `(SELECT g.value FROM json_each($groups) g WHERE g.key = ${kind})`;

/**
 * SQL for the load of destination `d` if its next message has this kind: the live claims of that
 * kind, and this runner's claims of kinds that compete for the same slots (`SharedSlots`).
 * `load_of` in ../postgres/schema/turns.sql has the same rule.
 */
export const loadOf = (kind: string): string => `(SELECT d.flight - count(*)
  FROM main.dispatch_outbox f INDEXED BY dispatch_flight
  WHERE f.status = 'delivering' AND f.deliver_to = d.deliver_to AND f.next_attempt_at > $now
    AND NOT (f.kind = ${kind} OR f.holder = $holder AND $groups IS NOT NULL
      AND ${groupOf("f.kind")} IS ${groupOf(kind)}
      AND d.deliver_to NOT IN (SELECT value FROM json_each($excused))))`;

export function loadParams({ sharedSlots: shared }: ClaimNextOptions): Params {
  if (shared === undefined) return { groups: null, excused: null };
  const groups = JSON.stringify(Object.fromEntries(shared.groups));
  return { groups, excused: JSON.stringify(shared.except) };
}

/** The reasons why the index `dispatch_turns` may have destinations in the wrong order. */
export interface TurnState {
  /** Whether some live claims might add no load, so that a destination's `flight` is too high. */
  readonly is_mixed: number;
  /** How many due destinations have kept turns, up to one more than `FEW_KEPT`. */
  readonly kept: number;
}

/** The search by destination reads each destination with kept turns, up to this many. */
export const FEW_KEPT = 64;

/**
 * Any hold counts like a second kind, because a held running message is not among the ready rows.
 */
const STATE = `SELECT iif((SELECT min(o.kind) ${READY_BY_KIND}) IS NOT (SELECT max(o.kind) ${READY_BY_KIND})
      OR (SELECT max(id) FROM main.dispatch_holds) IS NOT NULL,
    EXISTS (SELECT 1 FROM main.dispatch_outbox INDEXED BY dispatch_due WHERE status IN ('pending', 'delivering')
      AND status = 'delivering' AND next_attempt_at > $now AND holder IS NOT $counted), 0) AS is_mixed,
  (SELECT count(*) FROM (SELECT 1 FROM ${WITH_KEPT_TURNS}
    WHERE d.kept_turns IS NOT NULL AND d.due_at <= $now LIMIT ${FEW_KEPT + 1})) AS kept`;

export function turnState(db: Handle, options: ClaimNextOptions): TurnState {
  const { now, holder, sharedSlots: shared } = options;
  const counted = shared?.groups.size === 0 && shared.except.length === 0 ? holder : null;
  return statement<TurnState>(db, STATE).get({ now, counted }) ?? { is_mixed: 0, kept: 0 };
}

const KEPT = `(SELECT nullif(json_group_object(kind, ${turnOf("lane.kind", "lane.first_at")}), '{}')
  FROM (SELECT k.value AS kind, (SELECT min(o.next_attempt_at) ${READY_BY_KIND}
      AND o.kind = k.value AND o.deliver_to = d.deliver_to) AS first_at FROM json_each($kinds) k) lane
  WHERE first_at <= $now)`;
const KEEP = `UPDATE main.dispatch_destinations AS d SET kept_turns = ${KEPT}
  WHERE deliver_to IN (SELECT value FROM json_each($destinations)) AND kept_turns IS NOT ${KEPT}`;

/** Saves the turns of the `leftOut` kinds at these rows' destinations. Call it before the claim. */
export function keepTurns(
  db: Handle,
  rows: readonly ClaimableRow[],
  leftOut: readonly string[],
  now: number,
): void {
  const destinations = JSON.stringify(rows.map(({ deliver_to }) => deliver_to));
  statement(db, KEEP).run({ destinations, kinds: JSON.stringify(leftOut), now });
}

/** Remembers that the first claim at each destination has used the turn of its offer. */
export function noteTurns(
  claims: readonly Dispatch[],
  offers: readonly ClaimableDestination[],
): void {
  for (const { deliver_to: to, turn } of offers) {
    const first = claims.find(({ deliver_to }) => deliver_to === to);
    if (first !== undefined) turnsUsed.set(first, turn);
  }
}

const RETURN = `UPDATE main.dispatch_destinations AS d
  SET kept_turns = json_patch(coalesce(kept_turns, '{}'), json_object($kind, $turn))
  WHERE deliver_to = $to AND coalesce(${keptTurn("$kind")} > $turn, TRUE)`;

/** After a claim was given back, restores the turn that its lane had before. */
export function returnTurn(db: Handle, claim: Dispatch, now: number): void {
  const turn = turnsUsed.get(claim);
  if (turn !== undefined)
    statement(db, RETURN).run({ to: claim.deliver_to, kind: claim.kind, turn, now });
}

/** Claims this message without using up the turn of earlier messages at its destination. */
export function outOfTurn(db: Handle, seq: number, claim: () => Dispatch | null): Dispatch | null {
  const before = statement<{ deliver_to: string; started_at: number | null }>(
    db,
    `SELECT d.deliver_to, d.started_at FROM main.dispatch_outbox o
     CROSS JOIN main.dispatch_destinations d ON d.deliver_to = o.deliver_to
     WHERE o.seq = $seq AND d.due_at < o.next_attempt_at`,
  ).get({ seq });

  const claimed = claim();
  if (before !== null && claimed !== null)
    statement(
      db,
      `UPDATE main.dispatch_destinations SET started_at = $started_at WHERE deliver_to = $deliver_to`,
    ).run(before);
  return claimed;
}
