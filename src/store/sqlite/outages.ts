/**
 * Gives the holders of claims one more lease after an outage, by the rule of `OUTAGE_AFTER_S`. A
 * holder that is known to have ended gets none, so a crash is recovered from as soon as ever.
 */
import type { SettleAndClaimOptions } from "../delivery.ts";
import { OURS } from "./claim.ts";
import { type LeaseMoment, machineParams } from "./lease_clock.ts";
import { type Handle, statement } from "./sqlite.ts";

interface Lapsed {
  readonly seq: number;
  readonly holder: string | null;
  readonly lease_boot: string | null;
}

const LAPSED = `SELECT seq, holder, lease_boot FROM main.dispatch_outbox INDEXED BY dispatch_due
  WHERE ${OURS} AND status = 'delivering' AND next_attempt_at <= $now AND spare_lease_s > $back_for_s`;

const EXTEND = `UPDATE main.dispatch_outbox
  SET next_attempt_at = $now - $back_for_s + spare_lease_s, spare_lease_s = NULL,
    lease_ends_s = $machine_s - $back_for_s + spare_lease_s, lease_boot = $boot
  WHERE seq = $seq`;

/**
 * Extends the leases that have run out, in the caller's transaction.
 * @param backForS how many seconds ago the outage ended
 */
export function extendLeases(
  db: Handle,
  moment: LeaseMoment,
  backForS: number,
  isGone: SettleAndClaimOptions["isGone"],
): void {
  const params = { now: moment.now, back_for_s: backForS };
  for (const { seq, holder, lease_boot } of statement<Lapsed>(db, LAPSED).all(params))
    if (isGone?.(holder ?? "", lease_boot ?? undefined) !== true)
      statement(db, EXTEND).run({ ...params, ...machineParams(moment), seq });
}
