/** Claims the messages that an application names, under the conditions of a library worker. */
import type { StoreDeps } from "../entry.ts";
import { type ClaimGivenOptions, type GivenClaim, isUntried, type Untried } from "../given.ts";
import { applyCircuitOptions } from "./circuits.ts";
import { claimOutOfTurn } from "./deliver_now.ts";
import { ownership } from "./file/ownership.ts";
import { endHolds } from "./holds.ts";
import { alignLeases, momentOf } from "./lease_clock.ts";
import { applyPace } from "./pace.ts";
import { byRef } from "./read.ts";
import type { Handle } from "./sqlite.ts";
import { alignThrottles, hasThrottled } from "./throttle.ts";
import { SCHEMA_VERSION } from "./version.ts";

/** Runs in the caller's transaction. */
export function claimGiven(
  db: Handle,
  messages: readonly Untried[],
  { circuit, paceS = 0, ...limits }: ClaimGivenOptions,
  { clock, entropy }: Pick<StoreDeps, "clock" | "entropy">,
): GivenClaim[] {
  const owner = ownership(db);
  if (owner.whose !== "ours" || owner.version > SCHEMA_VERSION)
    return messages.map(() => "outdated");

  const moment = momentOf(clock);
  const { now } = moment;
  const { failures, ownOnly } = circuit;
  const asWorker = { forHandlers: true, defaultLeaseS: null };
  const rules = { ...limits, ...moment, ...asWorker, paceS, failures, ownOnly };

  // Like a worker, the caller leaves the circuits and the pace of other runners alone.
  endHolds(db, now);
  if (failures > 0) applyCircuitOptions(db, circuit, now, [...limits.kinds.keys()]);
  applyPace(db, rules);
  if (hasThrottled(db)) alignThrottles(db, now);
  alignLeases(db, moment, Math.max(...Array.from(limits.kinds.values(), (leaseS) => leaseS ?? 0)));

  return messages.map(({ id }) => {
    const row = byRef(db, { id });
    return row !== null && isUntried(row) ? claimOutOfTurn(db, row.seq, rules, entropy) : "taken";
  });
}
