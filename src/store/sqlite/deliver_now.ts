/**
 * Enqueues a message and claims it at once, so that the same program can send it
 * (docs/internals/decisions.md#claim-at-enqueue).
 */
import type { EnqueuedClaimed, Refusal } from "../delivery.ts";
import type { CheckedRequest } from "../../core/request.ts";
import type { Answer } from "../../core/dispatch.ts";
import type { Claim } from "../../core/claim.ts";
import type { Entropy } from "../../core/clock.ts";
import { type ClaimNextOptions, claimThis, refusalOf } from "./claim.ts";
import { enqueue } from "./enqueue.ts";
import { endHolds } from "./holds.ts";
import { alignLeases } from "./lease_clock.ts";
import { applyPace, noteStart } from "./pace.ts";
import { byRef } from "./read.ts";
import type { Handle } from "./sqlite.ts";
import { outOfTurn } from "./turns.ts";

/**
 * Enqueues one message and claims it if possible, in the caller's transaction. The claim has the
 * same conditions as every other. So it takes no turn, slot or probe from another message.
 * @param request or the result of an earlier enqueue, which is then only claimed
 */
export function enqueueClaimed(
  db: Handle,
  request: CheckedRequest | Answer,
  options: Omit<ClaimNextOptions, "dueBy" | "inFlight">,
  entropy: Entropy,
): EnqueuedClaimed {
  const answer = "seq" in request ? request : enqueue(db, request, options.now, entropy);
  if (answer.outcome === "duplicate") return { answer, claim: null, refusal: "duplicate" };
  if ("seq" in request) {
    const row = byRef(db, { seq: answer.seq });
    if (row?.status !== "pending" || row.attempt > 0)
      return { answer, claim: null, refusal: "taken" };
  }

  endHolds(db, options.now);
  applyPace(db, options);
  alignLeases(db, options, options.defaultLeaseS ?? 0);

  const claim = claimOutOfTurn(db, answer.seq, options, entropy);
  if (typeof claim === "string") return { answer, claim: null, refusal: claim };
  const { status, attempt, next_attempt_at } = claim;
  return { answer: { ...answer, status, attempt, next_attempt_at }, claim, refusal: null };
}

/** Claims a message that has just been enqueued, or returns why that is not possible. */
export function claimOutOfTurn(
  db: Handle,
  seq: number,
  options: Omit<ClaimNextOptions, "dueBy" | "inFlight">,
  entropy: Entropy,
): Claim | Refusal {
  // The due time is the creation time, rounded to milliseconds. It may lie a little after `now`.
  const now = Math.max(options.now, Math.round(options.now * 1_000) / 1_000);
  const all = { ...options, now, dueBy: now, inFlight: [] };
  const claim = outOfTurn(db, seq, () => claimThis(db, seq, all, entropy.token()));
  if (claim === null) return refusalOf(db, seq, all);

  // A program that uses the library knows no pace. Runners that have one must still see this start.
  noteStart(db, claim, all);
  return claim;
}
