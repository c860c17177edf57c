/**
 * The length of a lease is measured on the machine's monotonic clock, which nobody can set.
 *
 * Statements, triggers and readers compare `next_attempt_at`, the end of the lease on the wall
 * clock. That value becomes wrong when somebody sets the wall clock or the machine sleeps.
 * `alignLeases` corrects it before a transaction asks whether a lease is over.
 */
import type { Clock, MachineTime } from "../../core/clock.ts";
import { findsAny, type Handle, type Params, statement } from "./sqlite.ts";

/** The same moment on the wall clock, in epoch seconds, and on the machine's monotonic clock. */
export interface LeaseMoment {
  readonly now: number;
  readonly machine: MachineTime | null;
}

export function momentOf(clock: Clock): LeaseMoment {
  return { now: clock.now(), machine: clock.machine() };
}

export function machineParams({ machine }: Pick<LeaseMoment, "machine">): Params {
  return { boot: machine?.boot ?? null, machine_s: machine?.s ?? null };
}

const MISALIGNED = `SELECT s.seq FROM main.dispatch_outbox s INDEXED BY dispatch_flight
  WHERE s.status = 'delivering'
    AND (s.next_attempt_at <= $now OR s.next_attempt_at > $now + $usual)
    AND s.lease_boot = $boot
    AND abs(max(s.next_attempt_at - $now, 0) - max(s.lease_ends_s - $machine_s, 0)) > 1`;

/**
 * Corrects `next_attempt_at` of leases by the monotonic clock, in the caller's transaction. A lease
 * stays as it is if it began in another boot or on another machine, or has no monotonic end.
 * @param usualS how long a lease usually lasts. A lease that ends within this time from now is
 *   skipped, so that usually no row is read.
 */
export function alignLeases(db: Handle, { now, machine }: LeaseMoment, usualS = 0): void {
  const params = { now, usual: usualS, ...machineParams({ machine }) };
  if (machine === null || !findsAny(db, MISALIGNED, params)) return;
  statement(
    db,
    `UPDATE main.dispatch_outbox SET next_attempt_at = $now + lease_ends_s - $machine_s
     WHERE seq IN (${MISALIGNED})`,
  ).run(params);
}
