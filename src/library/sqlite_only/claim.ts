/** Enqueues a message for this program to send (docs/internals/decisions.md#claim-at-enqueue). */
import type { Database } from "../database.ts";
import type { Answer, Dispatch } from "../../core/dispatch.ts";
import type { CheckedRequest } from "../../core/request.ts";
import { enqueueClaimed } from "../../store/sqlite/deliver_now.ts";
import { momentOf } from "../../store/sqlite/lease_clock.ts";
import type { Refusal } from "../../store/delivery.ts";
import { bad } from "../arguments.ts";
import { HERE, withSchema } from "../handle.ts";

export interface ClaimOptions {
  readonly claim: true;
  /**
   * Length of the lease in seconds; 15 by default. Call `deliver` before it ends; `deliver` then
   * renews it.
   */
  readonly lease_seconds?: number | undefined;
  /**
   * The most live claims that the destination may have, over all runners and programs; 4 by
   * default.
   */
  readonly per_destination?: number | undefined;
}

/** A message that this program has claimed, to pass to `deliver`. */
export interface Claim {
  readonly dispatch: Dispatch;
  readonly lease_seconds: number;
}

export interface ClaimedAnswer extends Answer {
  /**
   * Pass it to `deliver` after the commit. Null if the message was not claimed: a runner delivers
   * it, or it existed already.
   */
  readonly claim: Claim | null;
  /** Why the message was not claimed; null if it was. */
  readonly refusal: Refusal | "duplicate" | null;
}

const DEFAULT_LEASE_S = 15;
const DEFAULT_PER_DESTINATION = 4;
const LONGEST_LEASE_S = 86_400;

/**
 * Enqueues and claims, in the caller's transaction or one of its own.
 * @internal
 */
export function enqueueWithClaim(
  db: Database,
  request: CheckedRequest,
  options: ClaimOptions,
  place = HERE,
): ClaimedAnswer {
  const {
    lease_seconds: leaseS = DEFAULT_LEASE_S,
    per_destination: perDestination = DEFAULT_PER_DESTINATION,
  } = options;
  if (!(leaseS > 0 && leaseS <= LONGEST_LEASE_S))
    throw bad(`lease_seconds must be greater than 0 and at most ${LONGEST_LEASE_S}`);
  if (!Number.isSafeInteger(perDestination) || perDestination < 1)
    throw bad("per_destination must be a positive integer");

  const limits = {
    holder: place.holder(),
    defaultLeaseS: leaseS,
    kinds: new Map<string, number>(),
    perDestination,
    paceS: 0,
    failures: 1, // open circuits count, whatever opened them
  };

  return withSchema(db, (db) => {
    const { answer, claim, refusal } = enqueueClaimed(
      db,
      request,
      { ...limits, ...momentOf(place.clock) },
      place.entropy,
    );
    return {
      ...answer,
      claim: claim === null ? null : { dispatch: claim, lease_seconds: leaseS },
      refusal,
    };
  });
}
