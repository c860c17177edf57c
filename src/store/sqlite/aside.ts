/**
 * Keeps lanes that are blocked or not yet due out of the way of the search by kind, without
 * changing a message. Where there are many, `dispatch_aside_lanes` lists all lanes of the kind up
 * to some name, and the search skips those that are asleep. Emptying the list is always safe.
 */
import { hasOwnCircuit, joinCircuit } from "./circuits.ts";
import { READY_BY_KIND } from "./kinds.ts";
import { PACED_UNTIL } from "./pace.ts";
import { type Handle, type Params, statement } from "./sqlite.ts";

/**
 * A search sets lanes aside once it has passed more than `few` that had nothing to offer. One
 * statement lists or sets aside at most `atOnce` lanes.
 */
export const ASIDE = { few: 16, atOnce: 1_000 };

const LIST = "main.dispatch_aside_lanes";
const OF_KIND = `FROM ${LIST} a INDEXED BY dispatch_asleep WHERE a.kind = +$kind`;
export const AWAKE_LANES: string = `${OF_KIND} AND a.terms IS NULL AND a.wakes_at IS NULL`;
export const LAST_LISTED = `(SELECT coalesce(max(deliver_to), '') FROM ${LIST} WHERE kind = +$kind)`;

/**
 * Bit flags for the pace and the circuit that apply to the kind. They are stored with a sleeping
 * lane, and a runner with other flags computes the wake time again.
 */
const TERMS = `(($own_pace IS NOT NULL) + 2 * ${hasOwnCircuit("$kind")} + 4 * ($pace > 0))`;
const FIRST_DUE = `(SELECT min(o.next_attempt_at) ${READY_BY_KIND} AND o.kind = a.kind AND o.deliver_to = a.deliver_to)`;
/** Lane `a` cannot start before this time. The monotonic clock may end a pace 0.1 s early. */
const WAKES_AT = `(SELECT max(${FIRST_DUE}, max(coalesce(c.open_until, 0), coalesce(c.throttled_until, 0),
    coalesce(iif($own_pace IS NULL, ${PACED_UNTIL}, l.paced_until), 0)) - 0.11)
  FROM main.dispatch_destinations d ${joinCircuit("a.kind", "a.deliver_to")}
  LEFT JOIN main.dispatch_lanes l ON l.kind = a.kind AND l.deliver_to = a.deliver_to
  WHERE d.deliver_to = a.deliver_to)`;

const TO_WAKE = `SELECT deliver_to ${OF_KIND} AND terms = ${TERMS} AND wakes_at <= $now
  UNION ALL SELECT deliver_to ${OF_KIND} AND terms < ${TERMS} AND min(wakes_at, ${WAKES_AT}) <= $now
  UNION ALL SELECT deliver_to ${OF_KIND} AND terms > ${TERMS} AND min(wakes_at, ${WAKES_AT}) <= $now`;

const LIST_MORE = `WITH RECURSIVE walk (name) AS (
    SELECT ${LAST_LISTED}
    UNION ALL
    SELECT (SELECT min(o.deliver_to) ${READY_BY_KIND} AND o.kind = +$kind AND o.deliver_to > name)
    FROM walk WHERE name IS NOT NULL LIMIT ${ASIDE.atOnce} OFFSET 1)
  INSERT INTO ${LIST} (kind, deliver_to) SELECT $kind, name FROM walk WHERE name IS NOT NULL`;

/**
 * Wakes lanes whose time has come, and returns how many.
 * @param params those of a claim, with `kind`, and with `own_pace` for that kind alone
 */
export function wakeLanes(db: Handle, params: Params, atMost = -1): number {
  const wake = `UPDATE ${LIST} SET terms = NULL, wakes_at = NULL
    WHERE kind = +$kind AND deliver_to IN (${TO_WAKE} LIMIT $at_most + 0)`;
  return statement(db, wake).run({ ...params, at_most: atMost }).changes;
}

/** Of the lanes that had nothing to offer, puts the blocked ones to sleep and drops the empty ones. */
export function setAside(db: Handle, params: Params, destinations: readonly string[]): void {
  if (destinations.length <= ASIDE.few) return;
  const all = { ...params, passed: JSON.stringify(destinations.slice(0, ASIDE.atOnce)) };
  const passed = `kind = +$kind AND deliver_to IN (SELECT value FROM json_each($passed))`;

  statement(db, LIST_MORE).run(params);
  statement(db, `DELETE FROM ${LIST} AS a WHERE ${passed} AND ${FIRST_DUE} IS NULL`).run(all);

  const sleep = `UPDATE ${LIST} AS a SET terms = ${TERMS}, wakes_at = ${WAKES_AT}
    WHERE ${passed} AND ${WAKES_AT} > $now`;
  statement(db, sleep).run(all);
}
