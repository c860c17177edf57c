/** Finds and claims the messages that an application names, for `outbox.deliver`. */
import type { Claim } from "../core/claim.ts";
import type { Dispatch } from "../core/dispatch.ts";
import type { ClaimLimits, Refusal, SettleAndClaimOptions } from "./delivery.ts";
import type { Sql, Work } from "./sql.ts";

/** A committed message that is waiting for its first attempt. */
export type Untried = Pick<Dispatch, "id" | "seq" | "kind" | "deliver_to" | "ordering_key">;

/** The options of a library worker's claim that decide whether one message may start. */
export interface ClaimGivenOptions
  extends
    Pick<SettleAndClaimOptions, "holder" | "circuit">,
    Pick<ClaimLimits, "kinds" | "perDestination" | "paceS" | "routeLimits" | "attemptLimits"> {}

/** The claimed message, or why it was left alone. `outdated` means that the schema is too new. */
export type GivenClaim = Claim | Refusal | "outdated";

/** The most messages in one call of `claimGiven`. Other claims wait meanwhile, so it is small. */
export const GIVEN_AT_ONCE = 24;

export interface ForGiven {
  /**
   * Returns those of these messages that are untried. It only reads, so it does not wait for a
   * transaction that has yet to commit. It takes IDs, because SQLite reuses the `seq` of a message
   * that was rolled back.
   */
  untried(ids: readonly string[]): Promise<readonly Untried[]>;
  /**
   * Claims those of these messages that are still untried and that a library worker may claim, in
   * one commit. It ends no message, and claims no other.
   * @returns one result for each message, in the same order
   */
  claimGiven(
    messages: readonly Untried[],
    options: ClaimGivenOptions,
  ): Promise<readonly GivenClaim[]>;
}

export function* untried(db: Sql, ids: readonly string[]): Work<Untried[]> {
  // The status is checked afterwards, because the planner could otherwise search by it.
  const rows = yield* db.all<Untried & Pick<Dispatch, "status" | "attempt">>(
    `SELECT id, seq, kind, deliver_to, ordering_key, status, attempt
     FROM ${db.schema}.dispatch_outbox WHERE id IN (${db.textsIn("ids")})`,
    { ids },
  );
  return rows.filter(isUntried);
}

export function isUntried({ status, attempt }: Pick<Dispatch, "status" | "attempt">): boolean {
  return status === "pending" && attempt === 0;
}
