/** `outbox.list`: one page of messages, with their bodies if the caller asks for them. */
import { listPage } from "../app/messages/search.ts";
import { withBody } from "../core/envelope.ts";
import type { Store } from "../store/store.ts";
import type { Listed } from "../store/view.ts";
import type { OutboxListFilter } from "./api.ts";
import { boolean, checkOptions } from "./arguments.ts";
import { OWNER_FILTERS, pageOf, refuseUndefined } from "./filter.ts";
import { withoutDates } from "./options.ts";
import type { ClientParts } from "./parts.ts";

export function listMessages(
  { read, check }: ClientParts,
  filter: OutboxListFilter,
  given: { readonly bodies?: boolean | undefined },
): Promise<readonly Listed[]> {
  return read(async (store) => {
    // `filters.map(outbox.list)` passes an index.
    const options = typeof given === "number" ? {} : (given ?? {});
    checkOptions("list() options", options, { bodies: boolean });
    refuseUndefined("list", filter, OWNER_FILTERS);
    const page = pageOf(withoutDates(filter), await store.now());
    await check?.("list", filter);

    const rows = await listPage(store, page);
    return options.bodies === true ? withBodies(store, rows) : rows;
  });
}

/** Leaves out a message that has been deleted since it was listed. */
async function withBodies(
  store: Store,
  rows: readonly Listed[],
): Promise<(Listed & { readonly body: unknown })[]> {
  const bodies = new Map<number, unknown>();
  for await (const each of (await store.searcher()).originals(rows.map(({ seq }) => seq)))
    bodies.set(each.seq, withBody(each).body);
  return rows.flatMap((row) => (bodies.has(row.seq) ? { ...row, body: bodies.get(row.seq) } : []));
}
