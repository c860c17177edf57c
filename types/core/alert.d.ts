import type { Dispatch } from "./dispatch.js";
import type { MessageOrigin } from "./origin.js";
import { type Naming } from "./ref.js";
import { type AttemptLimit, type CheckedRequest } from "./request.js";
/** The kind of these messages. It selects their route. */
export declare const ALERT_KIND = "dead_letter";
/**
 * The correlation ID of an alert that has a tenant or user. A fallback copy of the alert gets
 * another kind, but keeps this ID. A producer may use the same ID, so it does not identify an alert
 * by itself.
 */
export declare const ALERT_CORRELATION_ID = "outbox:alert";
/** The final statuses that can cause an alert. */
export declare const ALERT_EVENTS: readonly ["dead_letter", "expired"];
export type AlertEvent = (typeof ALERT_EVENTS)[number];
export interface AlertOptions extends AttemptLimit {
    /** The destination of alerts. */
    readonly to: string;
    /** Only dead letters by default. */
    readonly on?: readonly AlertEvent[];
    /** How to name the messages of this database to people. */
    readonly naming: Naming;
}
/** What an alert needs to know of the message that was dead-lettered or expired. */
export type AlertSubject = Pick<Dispatch, "seq" | "id" | "kind" | "deliver_to" | "attempt" | "reason_code" | "last_error"> & Partial<Pick<Dispatch, "tenant_id" | "user_id" | "dedup_key" | "payload">>;
/** Returns null for other endings, such as a cancelled or replaced message. */
export declare function alertEventOf({ reason_code: reason }: AlertSubject): AlertEvent | null;
/** Whether the expiry of this message needs attention: it is a revival ping, or it was tried. */
export declare function isMissed(row: Pick<Dispatch, "kind" | "attempt" | "last_error">): boolean;
/**
 * Whether the settings ask for an alert about this ending. Alerts never cause alerts. For an expiry
 * that is not `isMissed`, the store also checks the circumstances that keep it quiet.
 */
export declare function isAlerted(ended: AlertSubject, { on }: AlertOptions): boolean;
/** Returns the origin for an alert about this message; null if it has no tenant or user. */
export declare function ownerOf({ tenant_id, user_id, }: AlertSubject): Partial<MessageOrigin> | null;
/**
 * Makes both alerts of the hour in which a message ended. `first` is due at once and reports this
 * message. `more` is due when the hour is over and says that others followed. The caller enqueues
 * `more` only if `first` exists already. Both have dedup keys of the hour, so an hour has two
 * alerts at most. Expiries have their own two, so that they cannot hide a dead letter.
 *
 * `first` quotes the message and has its owner, so that an erasure finds it. `more` stands for the
 * messages of every owner, so it has none, and quotes nothing that an erasure would have to delete.
 * @param now epoch seconds
 */
export declare function alertsOf(dead: AlertSubject, now: number, { to, maxAttempts, retryLimit, naming }: AlertOptions): {
    readonly first: CheckedRequest;
    readonly more: CheckedRequest;
};
