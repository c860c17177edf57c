/**
 * Finds messages by their content or last error. The database only narrows down the candidates.
 * Matching happens here, so that both engines agree on case and escapes, and no search reveals a
 * secret.
 */
import type { Clock } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import { hasTextFilter } from "../../core/filters.ts";
import { escapeControls } from "../../core/text.ts";
import { toSearch } from "../../store/batches.ts";
import type { BulkChange, ChangeManyOptions } from "../../store/operations.ts";
import type { SearchableMessage, ScanOptions, Searched, Words } from "../../store/search/search.ts";
import type { Store } from "../../store/store.ts";
import type { Listed, PageQuery, Selection } from "../../store/view.ts";
import { bodyTexts, excerpt, previewOf, untriedAlertPreview } from "./content.ts";
import { secretsHiderOf } from "./secrets.ts";

const MAX_SEARCH_LENGTH = 1_000;

export function searchProblem(text: string): string | null {
  const { length } = text.normalize();
  if (length <= MAX_SEARCH_LENGTH) return null;
  return `text has ${length} characters; the limit is ${MAX_SEARCH_LENGTH}`;
}

/** A selection in two parts: what the database can check, and the patterns for its candidates. */
interface Search extends Pick<ScanOptions, "selection" | "words"> {
  readonly patterns: Readonly<Record<keyof Words, RegExp | null>>;
}

export function splitSearch({ search, error, ...selection }: Selection): Search {
  return {
    selection,
    words: { search: wordsOf(search), error: wordsOf(error) },
    patterns: { search: patternOf(search), error: patternOf(error) },
  };
}

function wordsOf(text: string | undefined): string[] | null {
  if (text === undefined) return null;
  return (text.normalize().match(/[a-zA-Z\d]+/g) ?? []).map((word) => word.toLowerCase());
}

/** The pattern is a group, so that `split` keeps what it matches. */
function patternOf(text: string | undefined): RegExp | null {
  if (text === undefined) return null;
  return new RegExp(`(${text.normalize().replace(/[$()*+.?[\\\]^{|}]/g, "\\$&")})`, "iu");
}

/** Returns a preview of what `search` has found, or null if the message does not match. */
function matchOf(
  content: SearchableMessage,
  { patterns: { search, error } }: Search,
): string | null {
  if (error !== null && !hasInError(content, error)) return null;
  return search === null ? previewOf(content) : matchInContent(content, search);
}

/**
 * A secret that the dashboard hides matches only as a whole. So a pasted error is found, but nobody
 * can guess a secret character by character.
 */
function hasInError(content: SearchableMessage, pattern: RegExp): boolean {
  const error = content.last_error?.normalize() ?? "";
  if (!pattern.test(error)) return false;
  const hide = secretsHiderOf(content);
  const shown = hide(error);
  return pattern.test(shown) || error.split(pattern).map(hide).join("") === shown;
}

function matchInContent(content: SearchableMessage, pattern: RegExp): string | null {
  for (const each of bodyTexts(content)) {
    const text = each.normalize();
    const index = text.search(pattern);
    if (index >= 0) return untriedAlertPreview(content) ?? excerpt(text, index);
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
  page: PageQuery,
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

/** Lists a page like `store.list`, but also accepts text filters. */
export async function listPage(store: Store, page: PageQuery): Promise<Searched["rows"]> {
  if (!hasTextFilter(page.selection)) return store.list(page);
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

/** Begins a change like `store.changeMany`, but also accepts text filters. */
export async function beginChange(
  store: Store,
  change: ChangeManyOptions,
  control: ScanControl,
): Promise<BulkChange> {
  if (change.counted !== undefined || !hasTextFilter(change.selection))
    return store.changeMany(change);
  const matches = await allMatches(store, toSearch(change), control);
  return store.changeMany({ ...change, matches });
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
