import type { Admin } from "./api.js";
/** The admin calls, limited to one tenant. They treat all other messages as nonexistent. */
export interface TenantMessages extends Pick<Admin, "list" | "get" | "retry" | "cancel" | "purge"> {
}
/**
 * Returns admin calls that reach only the messages with this `tenant_id`. `retry`, `cancel` and
 * `purge` throw for a filter value that is `undefined`, and `{ all: true }` selects all of the
 * tenant's messages. Alerts about these messages are hidden, and only `purge({ all: true })`
 * reaches them.
 *
 * This is the older form of `forTenant` in `OutboxClient`.
 * @throws OutboxError `data` unless `id` is a non-empty string
 * @example await forTenant(outbox, customer.id).list({ kind: "event", limit: 20 })
 */
export declare function forTenant(outbox: TenantMessages, id: string): TenantMessages;
