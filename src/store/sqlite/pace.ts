/**
 * Enforces a minimum time between two starts for one destination, over all runners. Some receivers
 * take only one message a second. Each claim records its start, and the next claim checks it.
 * Without a pace in the settings, nothing is written.
 *
 * A wait that a library worker began belongs to the workers of that kind (`paced_kind`). Any other
 * wait belongs to the runners. Only the owner's settings shorten or end a wait.
 */
import { claimGapS, type ClaimLimits } from "../delivery.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { machineParams, type LeaseMoment } from "./lease_clock.ts";
import { type Handle, type Params, statement } from "./sqlite.ts";

export interface PaceOptions
  extends LeaseMoment, Partial<Pick<ClaimLimits, "routeLimits" | "forHandlers" | "kinds">> {
  /** The least time between two starts, in seconds. 0: there is no pace. */
  readonly paceS: number;
}

/**
 * SQL for the end of the wait of destination `d`. A caller without a pace ignores a wait that a
 * library worker began.
 */
export const PACED_UNTIL = `iif($pace > 0 OR d.paced_kind IS NULL, d.paced_until, NULL)`;

/**
 * SQL for the time at which destination `d` may have its next start, on the wall clock. Null if the
 * destination has no pace.
 *
 * Somebody may have set the wall clock forward, or made the pace longer. So the monotonic clock
 * counts too, and the later time wins.
 * @param now SQL for the present time
 */
export function nextStart(now: string): string {
  return `max(
    ${PACED_UNTIL},
    iif(d.paced_boot = $boot, ${now} + d.paced_s + $pace - $machine_s, 0))`;
}

/**
 * SQL: whether destination `d` may have its next start now. The wall clock counts whole
 * milliseconds.
 */
export const IN_PACE = `(d.paced_until IS NULL OR ${nextStart("$now")} <= $now + 0.001)`;

/** The parameters of `nextStart` and `IN_PACE`, except the present time. */
export function paceParams({ paceS, machine }: Pick<PaceOptions, "paceS" | "machine">): Params {
  return { pace: claimGapS(paceS), ...machineParams({ machine }) };
}

/** Like `nextStart`, for row `l` of `dispatch_lanes`. */
export function nextLaneStart(now: string): string {
  return `iif(l.paced_boot = $boot, ${now} + l.paced_s - $machine_s, l.paced_until)`;
}

/** SQL for when the next pause or route pace ends after `$now`, as seen at `$present`. */
export const LIMIT_ENDS = `
  SELECT min(throttled_until) FROM main.dispatch_destinations INDEXED BY dispatch_throttled
  WHERE throttled_until > $now
  UNION ALL
  SELECT (SELECT ${nextLaneStart("$present")} AS at FROM main.dispatch_lanes l INDEXED BY dispatch_lane_ends
    WHERE at > $now ORDER BY paced_until LIMIT 1)`;

export function isPaced({ paceS, routeLimits }: Omit<PaceOptions, keyof LeaseMoment>): boolean {
  return paceS > 0 || [...(routeLimits?.values() ?? [])].some((each) => each.paceS);
}

/** Records that the attempt of this message starts now. */
export function noteStart(
  db: Handle,
  { kind, deliver_to: to }: Pick<Dispatch, "kind" | "deliver_to">,
  options: PaceOptions,
): void {
  const paceS = options.routeLimits?.get(kind)?.paceS;
  if (paceS === 0) return;

  if (paceS !== undefined) {
    statement(
      db,
      `REPLACE INTO main.dispatch_lanes (kind, deliver_to, paced_until, paced_boot, paced_s)
       VALUES ($kind, $to, $now + $pace, $boot, $machine_s + $pace)`,
    ).run({ kind, to, now: options.now, ...paceParams({ ...options, paceS }) });
    return;
  }

  statement(
    db,
    `UPDATE main.dispatch_destinations AS d
     SET paced_until = $now + $pace, paced_boot = $boot, paced_s = $machine_s,
       paced_kind = iif($pace > 0, $kind, NULL)
     WHERE deliver_to = $to AND ($pace > 0 OR ${PACED_UNTIL} IS NOT NULL)`,
  ).run({ to, kind: options.forHandlers ? kind : null, now: options.now, ...paceParams(options) });
}

/**
 * Shortens the waits of destinations to the pace that the settings have now. The old value may come
 * from a longer pace, or from a wall clock that was ahead. It writes only rows that change.
 */
export function applyPace(db: Handle, options: PaceOptions): void {
  if (options.routeLimits?.size) applyLanePaces(db, options);
  if (options.paceS === 0) return;

  const own = options.forHandlers ? JSON.stringify([...(options.kinds?.keys() ?? [])]) : null;
  statement(
    db,
    `UPDATE main.dispatch_destinations INDEXED BY dispatch_paced
     SET paced_until = $now + $pace - iif(paced_boot = $boot, $machine_s - paced_s, 0)
     WHERE paced_until IS NOT NULL AND paced_until > $now + $pace + 0.1
       AND iif($own IS NULL, paced_kind IS NULL, paced_kind IN (SELECT value FROM json_each($own)))`,
  ).run({ own, now: options.now, ...paceParams(options) });
}

/**
 * Like `applyPace`, for routes with their own pace. Also corrects `paced_until` after the wall
 * clock was set. This runs before every start, so checking the latest wait of each kind is enough.
 */
function applyLanePaces(db: Handle, options: PaceOptions): void {
  const paces = [...(options.routeLimits ?? [])].map(([kind, { paceS }]) => [
    kind,
    paceS && claimGapS(paceS),
  ]);
  const params = { now: options.now, ...machineParams(options) };
  const end = (pace: string): string => `min(${nextLaneStart("$now")}, $now + ${pace})`;

  const wrong = statement<{ kind: string; pace: number }>(
    db,
    `SELECT key AS kind, value AS pace FROM json_each($paces) WHERE 0.1 < (
       SELECT max(abs(paced_until - ${end("value")}), ${nextLaneStart("$now")} - $now - value)
       FROM main.dispatch_lanes l WHERE l.kind = key ORDER BY paced_until DESC LIMIT 1)`,
  ).all({ ...params, paces: JSON.stringify(Object.fromEntries(paces)) });

  const correct = `UPDATE main.dispatch_lanes AS l SET paced_until = ${end("$pace")}, paced_boot = $boot,
    paced_s = $machine_s + ${end("$pace")} - $now WHERE kind = $kind`;
  for (const each of wrong) statement(db, correct).run({ ...params, ...each });

  const drop = `DELETE FROM main.dispatch_lanes AS l INDEXED BY dispatch_lane_ends
    WHERE paced_until <= $now AND ${nextLaneStart("$now")} <= $now`;
  statement(db, drop).run(params);
}

/** Ends the waits of runners, because the settings have no pace any more. */
export function endPace(db: Handle): void {
  statement(
    db,
    `UPDATE main.dispatch_destinations INDEXED BY dispatch_paced
     SET paced_until = NULL, paced_boot = NULL, paced_s = NULL
     WHERE paced_until IS NOT NULL AND paced_kind IS NULL`,
  ).run({});
}
