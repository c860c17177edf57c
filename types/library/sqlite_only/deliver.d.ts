/**
 * Delivers a claimed message with a function of the program
 * (docs/internals/decisions.md#claim-at-enqueue). The lease is renewed while the function runs. The
 * result is written under the lock token, so a program that lost its lease changes nothing.
 */
import type { Database } from "../database.js";
import type { Dispatch } from "../../core/dispatch.js";
import type { Claim } from "./claim.js";
export interface HandlerInput {
    /** The message to deliver; `payload` is the envelope. */
    readonly dispatch: Dispatch;
    /**
     * Aborts if the lease is lost, because another process may send the message then. Also aborts
     * with the caller's own signal.
     */
    readonly signal: AbortSignal;
}
/** Delivers the message. If it returns, the attempt succeeded; if it throws, the attempt failed. */
export type Handler = (input: HandlerInput) => unknown;
export interface DeliverOptions {
    /**
     * Passed on to the handler. If it has aborted before the handler starts, the handler does not
     * start and the claim is released.
     */
    readonly signal?: AbortSignal | undefined;
    /** Names the caller in the history, as `worker` in the metadata of the outcome. */
    readonly name?: string | undefined;
}
/**
 * The result of `deliver`. `replaced` overrides `status`: a newer message or `cancelByKey` withdrew
 * this one while the handler ran, so it has ended and is not sent again.
 */
export type Delivery = 
/**
 * The handler did not run. The claim was rolled back, is not committed yet, was delivered before,
 * or belongs to another process by now.
 */
{
    readonly outcome: "not_ours";
}
/**
 * The handler did not run, because the caller's signal had aborted. A runner may send the message
 * at once.
 */
 | {
    readonly outcome: "released";
}
/** The handler succeeded. `pending` means that the message waits for its acknowledgement. */
 | {
    readonly outcome: "delivered";
    readonly status: "delivered" | "pending";
    readonly replaced?: true;
}
/** The consumer acknowledged the message while the handler ran. */
 | {
    readonly outcome: "acked";
}
/**
 * The handler threw `error`. `pending` means that a runner may try again at once; `dead_letter`
 * means that this was the last attempt.
 */
 | {
    readonly outcome: "failed";
    readonly status: "pending" | "dead_letter";
    readonly replaced?: true;
    readonly error: unknown;
}
/**
 * The lease was lost while the handler ran, so its result changes nothing. A handler that ignores
 * its signal may still be running.
 */
 | {
    readonly outcome: "lost";
};
/**
 * SQLite only. Runs the program's handler for a committed claim. First renews the lease, and runs
 * the handler only if that succeeds. So the handler never runs after a rollback, before the commit,
 * or after a runner took over. The lease is renewed until the handler ends.
 * @throws OutboxError `data` if the claim or handler is invalid; `usage` inside a transaction,
 *   before the handler runs; `busy` or `io` if the database does not answer until the lease is
 *   over. If that happens after the handler, the message will be sent again.
 * @example await deliver(db, claim, ({ dispatch, signal }) => post(dispatch.payload, signal))
 */
export declare function deliver(db: Database, claim: Claim, handler: Handler, options?: DeliverOptions): Promise<Delivery>;
