/**
 * Decides what becomes of claims that have just arrived. Each one starts its attempt, is queued for
 * a slot (prefetch), or is given back because it can no longer start.
 *
 * An attempt starts only under a lease that was recently granted or renewed. If the claims have
 * taken too long to arrive, they are first renewed, all in one transaction.
 */
import type { Claim } from "../../core/claim.ts";
import type { Moment } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import type { SourceDeps } from "../deps.ts";
import { countClaimed } from "../events.ts";
import { type Plan, routeOf } from "../plan.ts";
import { type InFlight, STOPPED } from "./in_flight.ts";
import type { Prefetched } from "./prefetched.ts";
import { transact, type TransactingSource } from "./transaction.ts";

export type StartingSource = TransactingSource & {
  readonly deps: Pick<SourceDeps, "signals" | "capacity" | "refreshPlan">;
  readonly inFlight: Pick<
    InFlight,
    "accept" | "start" | "release" | "isFresh" | "isLost" | "renewalsOf"
  >;
  readonly prefetched: Pick<Prefetched, "keep">;
  readonly isClosed: boolean;
};

/** Why a claim is given back if circumstances changed between the claim and its start. */
const SLOT_TAKEN = { reason: "the delivery slot was taken", busy: true };
const REPLANNED = { reason: "the settings changed", busy: true };
const NOT_RENEWED = { reason: "the lease could not be renewed", busy: true };

/** How many renewals in a row may arrive too late. More would block the event loop on SQLite. */
const MOST_LATE_RENEWALS = 3;

/**
 * @param taken the claims, and the messages that were ended instead, which are only reported
 * @param beforeClaim a moment before they were claimed
 */
export async function startClaims(
  source: StartingSource,
  plan: Plan,
  taken: readonly Claim[],
  beforeClaim: Moment,
): Promise<void> {
  const { name, inFlight, deps } = source;
  for (const dispatch of taken.filter(({ status }) => status !== "delivering")) {
    countClaimed(deps.counters, dispatch);
    deps.onEvent({ kind: "ended", source: name, dispatch });
  }

  let claims = taken.filter(({ status }) => status === "delivering");
  for (const claim of claims) inFlight.accept(claim, plan, beforeClaim);

  // A user may correct the settings and then enqueue a message, both after this pass got its
  // plan. That message must not be sent with the old settings.
  if (claims.length > 0 && deps.refreshPlan && (await deps.refreshPlan()) !== plan) {
    for (const claim of claims) inFlight.release(claim, plan, REPLANNED);
    return;
  }

  // Starting takes time too, so each claim is checked when its turn comes. After a signal, none
  // will start, and so none needs a renewal.
  let renewalsInARow = 0;
  for (let [next] = claims; next !== undefined; [next] = claims) {
    // Nobody is left to write a release, so these claims lapse as after a crash.
    if (source.isClosed) return;

    if (inFlight.isFresh(next) || deps.signals.stop.aborted) {
      startOrQueue(source, plan, next, beforeClaim);
      claims.shift();
      renewalsInARow = 0;
      continue;
    }

    if (renewalsInARow === MOST_LATE_RENEWALS) break;
    renewalsInARow += 1;
    const renew = inFlight.renewalsOf(claims);
    const answer = await transact(source, plan, { settle: [], renew, claim: null });
    if (answer instanceof OutboxError) break;

    claims = withoutLost(claims, inFlight);
    const wasRowLocked = answer.renewed.includes(null);
    if (wasRowLocked) break;
  }

  for (const claim of claims) inFlight.release(claim, plan, NOT_RENEWED);
}

function startOrQueue(
  { inFlight, prefetched, deps }: StartingSource,
  plan: Plan,
  claim: Claim,
  beforeClaim: Moment,
): void {
  const { signals, capacity, counters } = deps;
  if (prefetched.keep(claim, plan, beforeClaim)) return;
  if (signals.stop.aborted) return inFlight.release(claim, plan, STOPPED);

  const hasSlot =
    capacity === null ||
    (!capacity.isFull(plan.concurrency) && capacity.admits(routeOf(plan, claim.kind)));
  if (!hasSlot) return inFlight.release(claim, plan, SLOT_TAKEN);

  countClaimed(counters, claim);
  inFlight.start(claim, plan);
}

/** Forgets the claims that are no longer ours. They need no outcome, because none has started. */
function withoutLost(claims: readonly Claim[], inFlight: StartingSource["inFlight"]): Claim[] {
  const { lost = [], ours = [] } = Object.groupBy(claims, (claim) =>
    inFlight.isLost(claim) ? "lost" : "ours",
  );
  for (const claim of lost) inFlight.forget(claim);
  return ours;
}
