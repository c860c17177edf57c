/**
 * The fields of a message, from which both engines derive their column lists. To add a field, add
 * it here, to `Dispatch`, and to the table of each engine in a migration.
 */
import type { Dispatch } from "./dispatch.js";
/**
 * - `given`: the producer supplies the value, and `outbox move` carries it to the other database.
 * - `unlisted`: lists omit the field.
 * - `explained`: the field is needed to explain why the message is waiting or has ended.
 */
type Trait = "given" | "unlisted" | "explained";
/** The order is public: JSON output has its keys in this order. */
declare const FIELDS: {
    readonly seq: readonly ["explained"];
    readonly id: readonly ["given"];
    readonly kind: readonly ["given", "explained"];
    readonly deliver_to: readonly ["given", "explained"];
    readonly payload: readonly ["given", "unlisted"];
    readonly dedup_key: readonly ["given"];
    readonly ordering_key: readonly ["given"];
    readonly status: readonly ["explained"];
    readonly attempt: readonly ["explained"];
    readonly max_attempts: readonly ["given", "explained"];
    readonly next_attempt_at: readonly ["given", "explained"];
    readonly ack_required: readonly ["given", "explained"];
    readonly ack_token: readonly ["given", "unlisted"];
    readonly lock_token: readonly ["unlisted"];
    readonly holder: readonly ["explained"];
    readonly unresolved: readonly [];
    readonly session_id: readonly ["given"];
    readonly schedule_run_id: readonly ["given"];
    readonly tenant_id: readonly ["given"];
    readonly user_id: readonly ["given"];
    readonly user_roles: readonly ["given"];
    readonly correlation_id: readonly ["given"];
    readonly last_error: readonly ["explained"];
    readonly created_at: readonly ["given"];
    readonly expires_at: readonly ["given", "explained"];
    readonly updated_at: readonly ["explained"];
    readonly reason_code: readonly ["explained"];
    readonly reason_summary: readonly [];
    readonly source: readonly [];
    readonly actor: readonly ["explained"];
    readonly metadata: readonly [];
    readonly traceparent: readonly ["given", "unlisted"];
    readonly retry_limit: readonly ["given", "unlisted"];
    readonly limit_is_default: readonly ["given", "unlisted"];
};
type Field = keyof Dispatch;
/** The names of the fields that have a trait. */
export type FieldWith<T extends Trait> = {
    [F in Field]-?: T extends (typeof FIELDS)[F][number] ? F : never;
}[Field];
export declare const MESSAGE_FIELDS: readonly Field[];
export declare function fieldsWith(trait: Trait): Field[];
export declare function fieldsWithout(trait: Trait): Field[];
export {};
