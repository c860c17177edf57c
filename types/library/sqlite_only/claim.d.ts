import type { Answer, Dispatch } from "../../core/dispatch.js";
import type { Refusal } from "../../store/delivery.js";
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
