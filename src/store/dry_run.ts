/** What `run --dry-run` shows: what a run that drains would do now. */
import type { Dispatch } from "../core/dispatch.ts";
import type { CatchUp, CircuitOptions, ClaimLimits, Settlement } from "./delivery.ts";
import type { Operable } from "./operations.ts";

export interface DryRunOptions extends Pick<
  ClaimLimits,
  | "kinds"
  | "defaultLeaseS"
  | "perDestination"
  | "routeLimits"
  | "priorities"
  | "takesTurns"
  | "backoffs"
  | "skip"
> {
  readonly circuit: CircuitOptions;
  readonly catchUp?: CatchUp | undefined;
  /** Whether some kinds cannot be sent, and so need to be treated apart. */
  readonly kindsDiffer: boolean;
  /** Returns the assumed outcome of a claimed message. */
  readonly settlementOf: (claim: Dispatch) => Settlement;
}

export interface DryRun {
  /** Messages that would be sent or would end, in the order of their due times. */
  readonly moves: readonly DryMove[];
  /** Messages that are due or running, and would stay as they are. */
  readonly left: readonly Left[];
  /**
   * Set if the claims were made in the database itself and rolled back, while other runners waited.
   * Such a dry run stops after `atMost` messages; `isCut` says whether it did.
   */
  readonly rolledBack?: { readonly atMost: number; readonly isCut: boolean };
}

/** A message as it is now, and what would happen to it. */
export interface DryMove
  extends Operable, Pick<Dispatch, "kind" | "deliver_to" | "ordering_key" | "max_attempts"> {
  /** `fail` means that an attempt would be lost, because the command cannot start. */
  readonly action: "send" | "fail" | "expire" | "die";
  /** The reason that the transition would have. */
  readonly reason_code: string;
  /** Why the command cannot start; null if it can, or is not needed. */
  readonly error: string | null;
}

/** Selects the `action` and `reason_code` of a `DryMove` from message `o` after the dry run. */
export const OUTCOME = `CASE
    WHEN o.status = 'expired' THEN 'expire'
    WHEN o.status = 'dead_letter' THEN 'die'
    WHEN o.reason_code = 'dispatch.pending.retry_backoff' THEN 'fail'
    ELSE 'send' END AS action,
  CASE WHEN o.status IN ('expired', 'dead_letter') THEN o.reason_code
    ELSE 'dispatch.delivering.attempt' END AS reason_code`;

/** How many messages would stay for the same cause. */
export type Left = { readonly count: number } & (
  | { readonly why: "no route"; readonly kind: string; readonly deliver_to: string }
  /** `hold` is the id of the hold. */
  | { readonly why: "held"; readonly hold: number }
  /** `first` is the `seq` of the message that must be sent first. */
  | { readonly why: "behind its key"; readonly first: number }
  | {
      readonly why: "circuit open" | "rate limited" | "destination full";
      readonly deliver_to: string;
    }
  | { readonly why: "behind an older attempt" }
  /** Their commands are running. */
  | { readonly why: null }
);
