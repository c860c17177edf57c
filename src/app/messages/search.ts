/**
 * Finds messages by their content. The database only narrows down the candidates. Matching happens
 * here, so that both engines agree on case and escapes, and hidden text never matches.
 */
import type { Clock } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import { escapeControls } from "../../core/text.ts";
import { targeted } from "../../store/batches.ts";
import type { BulkChange, ChangeManyOptions } from "../../store/operations.ts";
import type { Content, ScanOptions, Searched } from "../../store/search/search.ts";
import type { Store } from "../../store/store.ts";
import type { Listed, Page, Selection } from "../../store/view.ts";
import { bodyTexts, excerpt, previewOf } from "./content.ts";

const MAX_SEARCH_LENGTH = 1_000;

export function searchProblem(text: string): string | null {
  const { length } = text.normalize();
  if (length <= MAX_SEARCH_LENGTH) return null;
  return `text has ${length} characters; the limit is ${MAX_SEARCH_LENGTH}`;
}

/** A selection in two parts: what the database can check, and the pattern for its candidates. */
interface Search extends Pick<ScanOptions, "selection" | "words"> {
  readonly pattern: RegExp;
}

export function splitSearch({ search = "", ...selection }: Selection): Search {
  const text = search.normalize();
  return {
    selection,
    words: (text.match(/[a-zA-Z\d]+/g) ?? []).map((word) => word.toLowerCase()),
    pattern: new RegExp(text.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&"), "iu"),
  };
}

/** Returns a preview that shows the match, or null if the message does not match. */
export function matchOf(content: Content, { pattern }: Search): string | null {
  for (const each of bodyTexts(content)) {
    const text = each.normalize();
    const index = text.search(pattern);
    if (index >= 0) return excerpt(text, index);
  }
  const keys = {
    "correlation ID": content.correlation_id,
    "dedup key": content.dedup_key,
    "ordering key": content.ordering_key,
    "tenant ID": content.tenant_id,
  };
  for (const [label, value] of Object.entries(keys))
    if (value !== null && pattern.test(value.normalize()))
      return `${label}: ${escapeControls(value)}\n${previewOf(content)}`.trimEnd();
  return null;
}

export interface Matches extends Searched {
  /** By `seq`. */
  readonly previews: ReadonlyMap<number, string>;
}

/**
 * Scans until it has `page.limit` matches, where 0 means all, or has read all messages.
 * @param shouldStop checked after each step; `stoppedAt` then says where to continue
 */
export async function searchMessages(
  store: Store,
  page: Page,
  shouldStop: () => boolean = () => false,
): Promise<Matches> {
  const searcher = await store.searcher();
  const search = splitSearch(page.selection);
  const limit = page.limit || Number.POSITIVE_INFINITY;
  const previews = new Map<number, string>();
  let { after } = page;
  do {
    const { candidates, next } = await searcher.scan({ ...page, ...search, after });
    after = next;
    for (const content of candidates) {
      const preview = matchOf(content, search);
      if (preview !== null) previews.set(content.seq, preview);
      if (previews.size < limit) continue;
      after = content.seq;
      break;
    }
  } while (after !== null && previews.size < limit && !shouldStop());
  // A match may have been purged since it was scanned.
  const rows = previews.size === 0 ? [] : await searcher.listed([...previews.keys()]);
  const stoppedAt = rows.length === limit ? null : after;
  return { rows: page.oldestFirst ? rows : rows.toReversed(), previews, stoppedAt };
}

/** Lists a page like `store.list`, but also accepts a search text. */
export async function listPage(store: Store, page: Page): Promise<Searched["rows"]> {
  if (page.selection.search === undefined) return store.list(page);
  const { rows, stoppedAt: after } = await searchMessages(store, page);
  if (after === null) return rows;
  return [...rows, ...(await listPage(store, { ...page, after, limit: page.limit - rows.length }))];
}

interface ScanControl {
  readonly clock: Clock;
  readonly signal?: AbortSignal;
}

/**
 * Gives signals and other requests their turn between two steps of a long read.
 * @throws OutboxError `busy` if it was interrupted
 */
export async function pause({ clock, signal }: ScanControl): Promise<void> {
  await clock.sleep(0);
  if (signal?.aborted === true)
    throw new OutboxError("busy", "interrupted while counting; nothing was changed");
}

/**
 * Returns the `seq` of every match, oldest first. It has no time limit, so that no change acts on a
 * part of the matches. Messages that arrive meanwhile are left out.
 */
export async function allMatches(
  store: Store,
  selection: Selection,
  control: ScanControl,
): Promise<number[]> {
  const searcher = await store.searcher();
  const search = splitSearch(selection);
  const seqs: number[] = [];
  let after: number | null = null;
  do {
    await pause(control);
    const { candidates, next } = await searcher.scan({ ...search, after, oldestFirst: false });
    for (const content of candidates) if (matchOf(content, search) !== null) seqs.push(content.seq);
    after = next;
  } while (after !== null);
  return seqs.toReversed();
}

/** Begins a change like `store.changeMany`, but also accepts a search text. */
export async function beginChange(
  store: Store,
  change: ChangeManyOptions,
  control: ScanControl,
): Promise<BulkChange> {
  const { search: text, ...selection } = change.selection;
  if (text === undefined) return store.changeMany(change);
  const matches = await allMatches(store, targeted(change), control);
  return store.changeMany({ ...change, selection, matches });
}

/** Keeps the rows that match. Payloads can be large, so it reads one at a time. */
export async function keepMatches<Row extends Listed>(
  store: Store,
  search: Search,
  rows: readonly Row[],
): Promise<Row[]> {
  const searcher = await store.searcher();
  const kept: Row[] = [];
  for (const row of rows) {
    const [content] = await searcher.contents([row.seq], "whole");
    if (content !== undefined && matchOf(content, search) !== null) kept.push(row);
  }
  return kept;
}

export async function withPreviews(store: Store, found: Searched): Promise<Matches> {
  const seqs = found.rows.map(({ seq }) => seq);
  const heads = seqs.length === 0 ? [] : await (await store.searcher()).contents(seqs, "head");
  return { ...found, previews: new Map(heads.map((head) => [head.seq, previewOf(head)])) };
}
