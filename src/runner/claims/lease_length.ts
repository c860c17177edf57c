/**
 * How long the lease of a claim lasts: a little longer than its attempt can run, unless its route
 * sets a length, as those of handlers do. `in_flight.ts` keeps the leases themselves.
 */
import type { Dispatch } from "../../core/dispatch.ts";
import type { ClaimLimits } from "../../store/delivery.ts";
import type { Plan, Route } from "../plan.ts";

/** The longest time that a transport may take to end an attempt after its timeout. */
const ABORT_MS = 3_000;

/** Returns the longest time that an attempt can last. After that, its lease is not renewed. */
export function longestRunMs(route: Route | null): number {
  if (route?.transport.mayOutliveTimeout === true) return Infinity;
  return (route?.timeoutMs ?? 0) + ABORT_MS;
}

/**
 * Returns for how long an attempt may keep the newer messages of its dedup key waiting, if its own
 * message is replaced or cancelled. That is until its timeout, unless the user has asked that
 * attempts never overlap: with an ordering key, or a limit of one at a time.
 */
export function keepsDedupKeyMs(
  { dedup_key, ordering_key }: Dispatch,
  route: Route | null,
  plan: Plan,
): number {
  const isExclusive = ordering_key !== null || (route?.perDestination ?? plan.perDestination) === 1;
  return dedup_key === null || isExclusive ? Infinity : (route?.timeoutMs ?? 0);
}

/** Time to write the outcome, even if the database is locked at first. */
const SETTLE_MS = 2_000;

/** A lease lasts this much longer than the timeout of its attempt. */
const LEASE_MARGIN_MS = ABORT_MS + SETTLE_MS;

/**
 * Returns the lease in seconds. Without a route it is only the margin: no attempt runs, and the
 * message is settled at once.
 */
export function leaseS(route: Route | null): number {
  return route?.leaseS ?? ((route?.timeoutMs ?? 0) + LEASE_MARGIN_MS) / 1_000;
}

/** The lease in seconds for each kind. Null means that the kind is not claimed now. */
export type Leases = Pick<ClaimLimits, "kinds" | "defaultLeaseS">;

/**
 * @param isBlocked whether messages of this route must not be claimed now; null is the default
 *   route
 */
export function leasesOf(plan: Plan, isBlocked: (route: string | null) => boolean): Leases {
  const leaseOf = (kind: string, route: Route | null): number | null =>
    route === null || isBlocked(kind) ? null : leaseS(route);
  // Kinds without a route are claimed only if the settings count a fault as a failed attempt.
  const isClaimed = plan.defaultRoute !== null || plan.policy.onConfigError === "fail";
  return {
    kinds: new Map([...plan.routes].map(([kind, route]) => [kind, leaseOf(kind, route)])),
    defaultLeaseS: isClaimed && !isBlocked(null) ? leaseS(plan.defaultRoute) : null,
  };
}
