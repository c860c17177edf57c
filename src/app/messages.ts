/**
 * Lists the messages of several databases by the time at which they were enqueued. Messages of the
 * same database keep the order in which they were stored, even if its clock was set back.
 */
import type { Naming } from "../core/ref.ts";
import type { Page } from "../store/view.ts";
import type { Store } from "../store/store.ts";
import { type Filter, selectionIn } from "./filters.ts";
import type { OpenSource } from "../cli/open_sources.ts";

export type Row = Awaited<ReturnType<Store["list"]>>[number];

/** A message, and how output names it. */
export interface Listing {
  readonly row: Row;
  readonly naming: Naming;
  /** When it was enqueued, by the clock of this machine. */
  readonly createdAt: number;
}

/** A page as the flags give it. */
export type AskedPage = Page & { readonly selection: Filter };

/** How many rows one query reads. */
const CHUNK = 500;

/** Reads a page in chunks, so that printing begins before a million rows are read. */
export async function* readChunks(
  sources: readonly OpenSource[],
  page: AskedPage,
): AsyncGenerator<readonly Listing[]> {
  const [only, ...others] = sources;
  if (only !== undefined && others.length === 0) {
    yield* chunksOf(only, page);
    return;
  }
  let chunk: Listing[] = [];
  let left = page.limit === 0 ? Number.POSITIVE_INFINITY : page.limit;
  const lists = sources.map((source) => rowsOf(source, page));
  for await (const listing of merged(lists, page)) {
    if (left === 0) break;
    left -= 1;
    chunk.push(listing);
    if (chunk.length < CHUNK) continue;
    yield chunk;
    chunk = [];
  }
  if (chunk.length > 0) yield chunk;
}

async function* chunksOf(
  { store, naming, aheadS }: OpenSource,
  page: AskedPage,
): AsyncGenerator<readonly Listing[]> {
  const selection = selectionIn(page.selection, aheadS);
  let { after } = page;
  for (let left = page.limit === 0 ? Number.POSITIVE_INFINITY : page.limit; left > 0;) {
    const limit = Math.min(left, CHUNK);
    const rows = await store.list({ ...page, selection, after, limit });
    if (rows.length > 0)
      yield rows.map((row) => ({ row, naming, createdAt: row.created_at - aheadS }));
    if (rows.length < limit) return;
    after = rows.at(-1)?.seq ?? null;
    left -= rows.length;
  }
}

/**
 * Merges the lists of all databases. Each time, it yields the oldest of their next rows, or the
 * newest if the page begins with the newest.
 */
export async function* merged<L extends Listing>(
  lists: readonly (AsyncIterator<L, undefined> | Iterator<L, undefined>)[],
  page: Pick<Page, "oldestFirst">,
): AsyncGenerator<L> {
  const heads = await Promise.all(lists.map(async (list) => list.next()));
  for (;;) {
    let first: { readonly at: number; readonly listing: L } | null = null;
    for (const [at, { done, value }] of heads.entries()) {
      if (done === true) continue;
      const [one, other] = [value.createdAt, first?.listing.createdAt];
      if (other === undefined || (page.oldestFirst ? one < other : one > other))
        first = { at, listing: value };
    }
    if (first === null) return;
    yield first.listing;
    const next = await lists[first.at]?.next();
    if (next !== undefined) heads[first.at] = next;
  }
}

async function* rowsOf(source: OpenSource, page: AskedPage): AsyncGenerator<Listing, undefined> {
  for await (const chunk of chunksOf(source, page)) yield* chunk;
}
