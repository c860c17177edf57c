import type { Admin } from "./api.js";
/** The messages of one tenant. To these calls, no other message exists. */
export interface TenantMessages extends Pick<Admin, "list" | "get" | "retry" | "cancel" | "purge"> {
}
/**
 * Returns calls that reach only the messages with this `tenant_id`. Their changes throw for a
 * filter value that is `undefined`, and `{ all: true }` selects all of the tenant's messages.
 * Alerts about them are hidden, and only `purge({ all: true })` reaches those.
 * @throws OutboxError `data` unless `id` is a non-empty string
 * @example await forTenant(outbox, customer.id).list({ kind: "event", limit: 20 })
 */
export declare function forTenant(outbox: TenantMessages, id: string): TenantMessages;
