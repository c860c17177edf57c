/** Limits the operator's calls to the messages of one tenant. */
import { textProblem } from "../core/text.ts";
import type { Admin, ChangeMessages, MessageFilter } from "./api.ts";
import { bad, hasMethods, type Id, nameOf } from "./arguments.ts";
import { isFilter, type OperatorOptions } from "./change.ts";
import { type ChangeFilter, type Filter, pageOf, selectionToChange } from "./filter.ts";
import { undefinedKeys } from "./mistakes.ts";
import { withoutDates } from "./options.ts";

/** The messages of one tenant. To these calls, no other message exists. */
export interface TenantMessages extends Pick<
  Admin,
  "list" | "get" | "retry" | "cancel" | "purge"
> {}

/** No message has this ID. A call with it still checks its options. */
const UNKNOWN_ID = "";

/**
 * Returns calls that reach only the messages with this `tenant_id`. Their changes throw for a
 * filter value that is `undefined`, and `{ all: true }` selects all of the tenant's messages.
 * @throws OutboxError `data` unless `id` is a non-empty string
 * @example await forTenant(outbox, customer.id).list({ kind: "event", limit: 20 })
 */
export function forTenant(outbox: TenantMessages, id: string): TenantMessages {
  if (!hasMethods<TenantMessages>(outbox, "list", "get", "retry", "cancel", "purge"))
    throw bad(`forTenant() takes the result of createOutbox(), not ${nameOf(outbox)}`);
  // A driver would turn a NUL or a lone surrogate into the ID of another tenant.
  const problem =
    typeof id === "string" ? textProblem(id, Infinity) : `must be a string, not ${nameOf(id)}`;
  if (problem !== null)
    throw bad(
      `the tenant ID of forTenant() ${problem}`,
      "pass the tenant_id that you enqueue with",
    );

  const admitsTenant = ({ tenant_id = id }: Pick<Filter, "tenant_id">): boolean =>
    [tenant_id].flat().includes(id);

  const get: Admin["get"] = async (which) => {
    const message = await outbox.get(which);
    return message?.tenant_id === id ? message : null;
  };

  const list = async (
    filter: Parameters<Admin["list"]>[0] = {},
    options: { readonly bodies?: boolean | undefined } = {},
  ): ReturnType<Admin["list"]> => {
    pageOf(withoutDates(filter));
    return admitsTenant(filter) ? outbox.list({ ...filter, tenant_id: id }, options) : [];
  };

  const changer = (verb: "retry" | "cancel" | "purge"): ChangeMessages =>
    (async (given: Id | MessageFilter, options?: OperatorOptions) => {
      const which: Id | ChangeFilter = typeof given === "object" ? withoutDates(given) : given;
      // The tenant of a message never changes, so it cannot differ by the time of the change.
      if (!isFilter(which)) return outbox[verb]((await get(which))?.id ?? UNKNOWN_ID, options);
      const [missing] = undefinedKeys(which);
      if (missing !== undefined)
        throw bad(
          `the filter ${missing} of ${verb}() is undefined`,
          "pass a value, or omit the key",
        );
      // With the tenant added, an empty filter would be accepted.
      selectionToChange(which, verb);
      const { all: _, ...filter }: Filter & { readonly all?: true | undefined } = which;
      if (!admitsTenant(filter)) return { changed: 0, refused: 0 };
      return outbox[verb]({ ...filter, tenant_id: id }, options);
    }) as ChangeMessages;

  return { list, get, retry: changer("retry"), cancel: changer("cancel"), purge: changer("purge") };
}
