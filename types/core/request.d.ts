import type { Answer } from "./dispatch.js";
import type { SharedField } from "./key_conflict.js";
import { type MessageOrigin } from "./origin.js";
export interface EnqueueRequest {
    readonly kind: string;
    readonly deliver_to: string;
    /** A plain object. Without it, or with null, the body is `{}`. */
    readonly body?: object | null | undefined;
    readonly dedup_key?: string | null | undefined;
    /**
     * What happens when another message holds the dedup key. By default, the call returns that
     * message, and throws if it has another kind or destination. `keep` returns it even then.
     * `keep_while_unfinished` applies the default only while it is pending or running, and otherwise
     * enqueues this one. `replace` enqueues this one and withdraws the older one if it is still
     * waiting. A call that would return or withdraw another tenant's message throws.
     */
    readonly on_duplicate?: "keep" | "keep_while_unfinished" | "replace" | null | undefined;
    /** A message that was enqueued at least this many seconds ago no longer counts as a duplicate. */
    readonly dedup_window_seconds?: number | null | undefined;
    /**
     * Says that other kinds, destinations or tenants use the dedup key on purpose, so that the call
     * does not throw if one of them holds it. The message inherits no tenant, user or roles.
     */
    readonly shared_key?: boolean | null | undefined;
    /** Messages with the same key are sent one after the other, in the order of their commits. */
    readonly ordering_key?: string | null | undefined;
    readonly ack_required?: boolean | null | undefined;
    readonly max_attempts?: number | null | undefined;
    /**
     * What the `max_attempts` of this request stands for; `count` by default. `ls --export` writes
     * `time` for a message with `retry_for`, and `unknown` for one that does not record it.
     */
    readonly retry_limit?: "count" | "time" | "unknown" | null | undefined;
    /** Epoch seconds. */
    readonly expires_at?: number | null | undefined;
    /** Epoch seconds. */
    readonly not_before?: number | null | undefined;
    readonly session_id?: string | null | undefined;
    readonly schedule_run_id?: string | null | undefined;
    readonly emitter_role?: string | null | undefined;
    /** Tenant of the user for whom the message is sent. At most 64 characters. */
    readonly tenant_id?: string | null | undefined;
    /** The user for whom the message is sent. At most 64 characters. */
    readonly user_id?: string | null | undefined;
    /**
     * Roles of that user, separated by commas. At most 512 characters are kept, and only whole roles.
     */
    readonly user_roles?: string | null | undefined;
    /** Id of the operation that the message is a part of. At most 64 characters. */
    readonly correlation_id?: string | null | undefined;
    /** W3C trace context; `$TRACEPARENT` by default. An invalid value is ignored. */
    readonly traceparent?: string | null | undefined;
}
/** A request that can be stored as it is. `body` is JSON text. */
export interface CheckedRequest extends MessageOrigin {
    readonly kind: string;
    readonly deliver_to: string;
    readonly body: string;
    readonly dedup_key: string | null;
    /**
     * Which messages this one replaces. `key`: the unfinished ones with its dedup key. `seat`: the
     * other revival pings of its seat. `finished`: the holder of its dedup key, if that has ended or
     * is pending past its expiry; this is `keep_while_unfinished`.
     */
    readonly replaces?: "key" | "seat" | "finished" | undefined;
    readonly dedup_window_seconds?: number | undefined;
    /**
     * Set for a dedup key that a user chose: the fields in which its messages may not differ. It is
     * empty with `shared_key`.
     */
    readonly must_share?: readonly SharedField[] | undefined;
    /** Whether to reserve its kind for a handler, unless a runner routes that kind by name. */
    readonly assumes_handler?: true | undefined;
    readonly ordering_key: string | null;
    readonly ack_required: boolean;
    readonly max_attempts: number;
    readonly retry_limit: "count" | "time" | null;
    readonly limit_is_default: 1 | null;
    readonly expires_at: number | null;
    readonly not_before: number | null;
    /**
     * `not_before` and `expires_at` in seconds from the enqueue, if they were asked for as durations.
     * A database server adds them to its own time.
     */
    readonly delay_s?: number | undefined;
    readonly expires_in_s?: number | undefined;
    readonly session_id: string | null;
    readonly schedule_run_id: string | null;
    readonly emitter_role: string | null;
    readonly traceparent?: string | undefined;
    /** The fields that the caller set. A duplicate is compared with the existing message by these. */
    readonly asked: ReadonlySet<string>;
}
/** The limit that a route gives its new messages. */
export interface AttemptLimit {
    readonly maxAttempts: number;
    /** Whether `maxAttempts` is a count or stands for `retry_for`. Absent for the default limit. */
    readonly retryLimit?: "count" | "time" | undefined;
}
/** The limit that its first attempt gives a message whose producer has chosen none. */
export interface DeliveryLimit extends AttemptLimit {
    /** Set if a message that needs an acknowledgement keeps its limit. */
    readonly exceptAck?: true;
}
/** Limits of a request. The settings may change them; the library uses the defaults. */
export interface RequestLimits extends AttemptLimit {
    /** Largest body, in bytes of UTF-8. */
    readonly payloadBytes: number;
}
export declare const DEFAULT_LIMITS: RequestLimits;
/** The fields of an `EnqueueRequest` that SQLite's view `dispatch_request` has as columns. */
export declare const REQUEST_COLUMNS: readonly string[];
/**
 * Checks a request. A body that is already JSON text comes as `bodyJson`.
 * @throws OutboxError `data`, naming the field
 */
export declare function checkRequest(request: EnqueueRequest, limits?: RequestLimits, bodyJson?: string): CheckedRequest;
/** What is wrong with the name of a destination, or null. */
export declare function destinationProblem(name: string): string | null;
export declare function kindProblem(name: string): string | null;
/** The consumer when nobody names one. Most messages have a single consumer. */
export declare const DEFAULT_CONSUMER = "default";
/** Returns what is wrong with the name of a consumer, or null. */
export declare function consumerProblem(name: string): string | null;
/** Returns in how many seconds a request expires; null if it does not. */
export declare function lifetimeS({ expires_at, expires_in_s }: CheckedRequest, now: number): number | null;
/** @param comparesBody whether a different body also causes a warning */
export declare function duplicateWarnings(request: CheckedRequest, answer: Answer, comparesBody?: boolean): readonly string[];
