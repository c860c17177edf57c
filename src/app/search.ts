/**
 * Finds messages by their content. The database only narrows down the candidates. Matching happens
 * here, so that both engines agree on case and escapes, and hidden text never matches.
 */
import { OutboxError } from "../core/errors.ts";
import { escapeControls } from "../core/text.ts";
import type { Content, ScanOptions, Searched } from "../store/search/search.ts";
import type { Store } from "../store/store.ts";
import type { Listed, Page } from "../store/view.ts";
import { bodyTexts, excerpt, previewOf } from "./content.ts";
import { notUtf8 } from "./values.ts";

const MAX_SEARCH_LENGTH = 1_000;

export interface Search extends Pick<ScanOptions, "words" | "correlationId" | "tenantId"> {
  readonly pattern: RegExp | null;
}

/** Flags and query parameters have these names. */
export interface SearchInput {
  readonly search?: string | undefined;
  readonly "correlation-id": readonly string[];
  readonly "tenant-id": readonly string[];
}

/**
 * Returns null if the input has no search criteria.
 * @throws OutboxError `usage`; `data` for text that was not UTF-8
 */
export function parseSearch(input: SearchInput): Search | null {
  for (const name of ["search", "correlation-id", "tenant-id"] as const)
    if (String(input[name]).includes("\ufffd")) throw notUtf8(`--${name}`, "convert it to UTF-8");
  const { "correlation-id": correlationId, "tenant-id": tenantId } = input;
  const text = input.search?.normalize() ?? "";
  if (text.length + correlationId.length + tenantId.length === 0) return null;
  if (text.length > MAX_SEARCH_LENGTH)
    throw new OutboxError(
      "usage",
      `search text has ${text.length} characters; the limit is ${MAX_SEARCH_LENGTH}`,
      "search for a part of it",
    );
  return {
    correlationId,
    tenantId,
    words: (text.match(/[a-zA-Z\d]+/g) ?? []).map((word) => word.toLowerCase()),
    pattern: text === "" ? null : new RegExp(text.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&"), "iu"),
  };
}

/** Returns a preview that shows the match, or null if the message does not match. */
function matchOf(content: Content, { pattern }: Search): string | null {
  if (pattern === null) return previewOf(content);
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
 * Scans until it has `page.limit` matches, which must be at least 1, or has read all messages.
 * @param shouldStop checked after each step; `stoppedAt` then says where to continue
 */
export async function searchMessages(
  store: Store,
  search: Search,
  page: Page,
  shouldStop: () => boolean = () => false,
): Promise<Matches> {
  const survey = await store.survey();
  const previews = new Map<number, string>();
  let { after } = page;
  do {
    const { candidates, next } = await survey.scan({ ...search, ...page, after });
    after = next;
    for (const content of candidates) {
      const preview = matchOf(content, search);
      if (preview !== null) previews.set(content.seq, preview);
      if (previews.size < page.limit) continue;
      after = content.seq;
      break;
    }
  } while (after !== null && previews.size < page.limit && !shouldStop());
  // A match may have been purged since it was scanned.
  const rows = previews.size === 0 ? [] : await survey.listed([...previews.keys()]);
  const stoppedAt = rows.length === page.limit ? null : after;
  return { rows: page.oldestFirst ? rows : rows.toReversed(), previews, stoppedAt };
}

/** Keeps the rows that match. Payloads can be large, so it reads one at a time. */
export async function keepMatches<Row extends Listed>(
  store: Store,
  search: Search,
  rows: readonly Row[],
): Promise<Row[]> {
  const allows = (wanted: readonly string[], value: string | null): boolean =>
    wanted.length === 0 || (value !== null && wanted.includes(value));
  const survey = await store.survey();
  const kept: Row[] = [];
  for (const row of rows) {
    if (!allows(search.correlationId, row.correlation_id)) continue;
    if (!allows(search.tenantId, row.tenant_id)) continue;
    const [content] = await survey.contents([row.seq], "whole");
    if (content !== undefined && matchOf(content, search) !== null) kept.push(row);
  }
  return kept;
}

export async function withPreviews(store: Store, found: Searched): Promise<Matches> {
  const seqs = found.rows.map(({ seq }) => seq);
  const heads = seqs.length === 0 ? [] : await (await store.survey()).contents(seqs, "head");
  return { ...found, previews: new Map(heads.map((head) => [head.seq, previewOf(head)])) };
}
