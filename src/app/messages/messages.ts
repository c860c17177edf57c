/**
 * Lists the messages of several databases by the time at which they were enqueued. Messages of the
 * same database keep the order in which they were stored, even if its clock was set back.
 */
import type { MessageRef } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { hasTextFilter } from "../../core/filters.ts";
import type { Naming } from "../../core/ref.ts";
import { summarize, type Summary } from "../../diagnostics/explain.ts";
import type { ExplainContext } from "../../diagnostics/explain_context.ts";
import { merged, needsAttention, type Problem } from "../../diagnostics/problems.ts";
import { waitingProblems } from "../../diagnostics/waiting_problems.ts";
import type { Store } from "../../store/store.ts";
import type { PageQuery } from "../../store/view.ts";
import { previewOf } from "./content.ts";
import type { Context } from "../context.ts";
import { clockAheadS } from "../database/database_clock.ts";
import { type FlagFilter, selectionIn } from "./filters.ts";
import type { MessageId } from "./message_ids.ts";
import type { OpenSource } from "../database/open.ts";
import { searchMessages } from "./search.ts";
import { inspectSource, type Inspector, surroundingsOf } from "../status/surroundings.ts";

type Row = Awaited<ReturnType<Store["list"]>>[number];

export interface ListSource extends Pick<OpenSource, "path" | "store" | "naming" | "aheadS"> {
  /** The messages to list, by `seq`, if they were named. A selection does not apply to them. */
  readonly only?: readonly number[];
}

/** A message, and how output names it. */
export interface Listing {
  readonly row: Row;
  readonly naming: Naming;
  /** When it was enqueued, by the clock of this machine. */
  readonly createdAt: number;
  /** The start of the body; in a search, the content that matched. */
  readonly preview?: string | undefined;
}

export interface ExplainedListing extends Listing {
  readonly explained: Summary;
}

export interface ListOptions extends Pick<PageQuery, "limit" | "oldestFirst"> {
  readonly selection: FlagFilter;
  /** The message after which the page begins. Requires a single source. */
  readonly after: MessageRef | null;
}

/** Returns a page of messages, each with a preview and the reason for its status. */
export async function listMessages(
  sources: readonly ListSource[],
  options: ListOptions,
  inspector: Inspector,
): Promise<readonly ExplainedListing[]> {
  const listings = (await Array.fromAsync(streamMessages(sources, options))).flat();

  const known = new Map<
    Naming,
    { explainContext: ExplainContext; previews: ReadonlyMap<number, string> }
  >();
  for (const { store, naming } of sources) {
    const rows = listings.filter((each) => each.naming === naming).map(({ row }) => row);
    if (rows.length === 0) continue;
    const explainContext = await surroundingsOf(rows, store, naming, inspector);
    const isSearch = hasTextFilter(options.selection);
    known.set(naming, { explainContext, previews: await previewsOf(store, isSearch ? [] : rows) });
  }

  return listings.flatMap((listing) => {
    const { row, naming } = listing;
    const { explainContext, previews } = known.get(naming) ?? {};
    const preview = listing.preview ?? previews?.get(row.seq);
    if (explainContext === undefined) return [];
    return { ...listing, preview, explained: summarize(row, explainContext) };
  });
}

/** Returns previews by `seq`. A database role that may not read bodies gets none. */
async function previewsOf(store: Store, rows: readonly Row[]): Promise<Map<number, string>> {
  const previews = new Map<number, string>();
  const searcher = await store.searcher();
  try {
    for (let at = 0; at < rows.length; at += CHUNK) {
      const seqs = rows.slice(at, at + CHUNK).map(({ seq }) => seq);
      for (const head of await searcher.contents(seqs, "head"))
        previews.set(head.seq, previewOf(head));
    }
  } catch (error) {
    if (!(error instanceof OutboxError) || error.kind !== "permission") throw error;
  }
  return previews;
}

/**
 * Groups messages by their database.
 * @returns `missing`: the IDs that no message has
 */
export async function sourcesOfIds(
  ids: readonly MessageId[],
  context: Pick<Context, "clock">,
): Promise<{ readonly sources: readonly ListSource[]; readonly missing: readonly MessageId[] }> {
  const sources = new Map<Store, ListSource & { only: number[] }>();
  const missing: MessageId[] = [];
  for (const id of ids) {
    const { store, naming, ref } = id;
    const row =
      ref !== null && "seq" in ref
        ? (await (await store.searcher()).listed([ref.seq]))[0]
        : ref && (await store.find(ref))?.row;

    if (row == null) missing.push(id);
    else if (sources.has(store)) sources.get(store)?.only.push(row.seq);
    else
      sources.set(store, {
        path: store.path,
        store,
        naming,
        aheadS: await clockAheadS(store, context),
        only: [row.seq],
      });
  }
  return { sources: [...sources.values()], missing };
}

/** How many rows one query reads. */
const CHUNK = 500;

/** Reads a page in chunks, so that printing begins before a million rows are read. */
export async function* streamMessages(
  sources: readonly ListSource[],
  page: ListOptions,
): AsyncGenerator<readonly Listing[]> {
  const [only, ...others] = sources;
  if (only !== undefined && others.length === 0) {
    yield* chunksOf(only, page);
    return;
  }

  let chunk: Listing[] = [];
  let left = page.limit === 0 ? Number.POSITIVE_INFINITY : page.limit;
  const lists = sources.map((source) => rowsOf(source, page));
  for await (const listing of mergeLists(lists, page)) {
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
  { store, naming, aheadS, only }: ListSource,
  page: ListOptions,
): AsyncGenerator<readonly Listing[]> {
  const selection = selectionIn(page.selection, aheadS);
  let after = page.after === null ? null : await seqOf(store, page.after);

  for (let left = page.limit === 0 ? Number.POSITIVE_INFINITY : page.limit; left > 0;) {
    const limit = Math.min(left, CHUNK);
    const chunk = { ...page, selection, after, limit };
    const found = hasTextFilter(selection) ? await searchMessages(store, chunk) : null;
    const rows = found?.rows ?? (await (only ? listNamed(store, only, chunk) : store.list(chunk)));
    if (rows.length > 0)
      yield rows.map((row) => ({
        row,
        naming,
        createdAt: row.created_at - aheadS,
        preview: found?.previews.get(row.seq),
      }));

    after = (rows.length < limit ? found?.stoppedAt : rows.at(-1)?.seq) ?? null;
    if (after === null) return;
    left -= rows.length;
  }
}

async function listNamed(
  store: Store,
  seqs: readonly number[],
  { oldestFirst, after, limit }: PageQuery,
): Promise<readonly Row[]> {
  const rest = seqs.filter((seq) => after === null || (oldestFirst ? seq > after : seq < after));
  const rows = await (await store.searcher()).listed(rest);
  return (oldestFirst ? rows : rows.toReversed()).slice(0, limit);
}

/**
 * Merges the lists of all databases. Each time, it yields the oldest of their next rows, or the
 * newest if the page begins with the newest.
 */
export async function* mergeLists<L extends Listing>(
  lists: readonly (AsyncIterator<L, undefined> | Iterator<L, undefined>)[],
  page: Pick<PageQuery, "oldestFirst">,
): AsyncGenerator<L> {
  const heads = await Promise.all(lists.map(async (list) => list.next()));
  for (;;) {
    let first: { readonly at: number; readonly listing: L } | null = null;
    for (const [at, { done, value }] of heads.entries()) {
      if (done === true) continue;
      const one = value.createdAt;
      const other = first?.listing.createdAt;
      if (other === undefined || (page.oldestFirst ? one < other : one > other))
        first = { at, listing: value };
    }

    if (first === null) return;
    yield first.listing;
    const next = await lists[first.at]?.next();
    if (next !== undefined) heads[first.at] = next;
  }
}

async function* rowsOf(source: ListSource, page: ListOptions): AsyncGenerator<Listing, undefined> {
  for await (const chunk of chunksOf(source, page)) yield* chunk;
}

async function seqOf(store: Store, ref: MessageRef): Promise<number> {
  if ("seq" in ref) return ref.seq;
  const found = await store.find(ref);
  if (found !== null) return found.row.seq;
  throw new OutboxError(
    "no",
    `message ${ref.id} not found`,
    "use the numeric ID from outbox ls, which works even after a purge",
  );
}

export interface ListingBacklog {
  /** The problem that blocks every waiting message, if they all share one. */
  readonly problem: Problem | null;
  readonly counts: { readonly pending: number; readonly dead_letter: number };
}

/** Counts the waiting and dead-lettered messages that are missing from a page. */
export async function getBacklog(
  listings: readonly Listing[],
  sources: readonly OpenSource[],
  inspector: Inspector,
): Promise<ListingBacklog> {
  const problems: Problem[] = [];
  const counts = { pending: 0, dead_letter: 0 };
  for (const { store, naming } of sources) {
    const { faults, explainContextFor } = await inspectSource(store, naming, inspector);
    const groups = await store.waitingGroups(faults.groups);
    problems.push(
      ...waitingProblems(groups, await explainContextFor(groups.map(({ first }) => first))),
    );
    const { status } = await store.metrics();
    counts.pending += status.pending;
    counts.dead_letter += status.dead_letter;
  }

  const [first, ...others] = merged(problems);
  const blocksAll = others.length === 0 && first?.count === counts.pending && needsAttention(first);
  for (const { row } of listings)
    if (row.status === "pending" || row.status === "dead_letter") counts[row.status] -= 1;
  return { problem: blocksAll ? first : null, counts };
}
