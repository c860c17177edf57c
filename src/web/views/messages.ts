/** The list of messages: what `ls` prints, page by page, with counts. */
import { namingByPath, type Source } from "../../app/database/databases.ts";
import { type FlagFilter, parseFilter, selectionIn } from "../../app/messages/filters.ts";
import type { Unopened } from "../../app/database/open.ts";
import { type Matches, searchMessages, withPreviews } from "../../app/messages/search.ts";
import { knownSources, wrongSettings } from "../../app/status/status.ts";
import { type Inspector, createInspector, surroundingsOf } from "../../app/status/surroundings.ts";
import type { Clock } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import {
  hasTextFilter,
  pendingFlagIn,
  setsFilter,
  withoutTextFilters,
} from "../../core/filters.ts";
import { shortened } from "../../core/format.ts";
import { type Status, STATUSES } from "../../core/lifecycle.ts";
import { alertStateOf } from "../../core/overdue_alert.ts";
import { readRef } from "../../core/ref.ts";
import { REVIVAL_KIND } from "../../core/revival.ts";
import { isConnectionUrl } from "../../core/text.ts";
import { unopenedProblem } from "../../diagnostics/database_problems.ts";
import { summarize } from "../../diagnostics/explain.ts";
import { isWithdrawn } from "../../store/operations.ts";
import type { Store } from "../../store/store.ts";
import type { PageQuery, Selection } from "../../store/view.ts";
import type { Count, Messages, Rows, ShownProblem } from "../shapes.ts";
import { blockersOf } from "./blockers.ts";
import { nameChoices, reasonChoices } from "./choices.ts";
import { Cursor, type PageEntry, PAGE_ROWS, pageOf } from "./paging.ts";
import type { Reader, ViewedSource } from "./reader.ts";
import { rowOf } from "./row.ts";
import { shownProblem } from "./problems.ts";
import { type Candidates, matchingErrors, suggestionsOf } from "./suggestions.ts";

/** How long one request scans for content. `NEWER_MS` of that may go to counting newer messages. */
const SEARCH_MS = 50;
const NEWER_MS = 20;

interface Asked {
  readonly filter: FlagFilter;
  readonly after: Cursor;
  readonly upto: Cursor;
  /** The text of a search, on its first page. */
  readonly suggestFor: string | undefined;
}

/** What one source adds to the list. */
interface Part extends Candidates, Pick<Messages, "blockers" | "isHeld"> {
  readonly source: Source;
  readonly top: number;
  readonly entries: readonly PageEntry[];
  readonly total: Count;
  readonly counts: Readonly<Record<Status, Count>>;
  readonly newer: Count;
  readonly hasFailing: boolean;
}

/** @throws OutboxError `usage` for a filter that `ls` refuses too */
export async function messagesView(reader: Reader, query: URLSearchParams): Promise<Messages> {
  const filter = parseFilter([...query].filter(setsFilter), reader.context);
  const after = new Cursor(query.get("after"));
  const upto = new Cursor(query.get("upto"));
  const suggestFor = query.get("after") ? undefined : filter.search;

  const inspector = createInspector(reader.context);
  const sources = await knownSources(inspector);
  const shown = chosen(sources, query.getAll("source").filter(Boolean));
  const { answers: parts, unopened } = await reader.readAll(shown, (source) =>
    partOf(source, { filter, after, upto, suggestFor }, inspector),
  );

  for (const { source, top } of parts) upto.set(source, top);
  const counts = Object.fromEntries(
    STATUSES.map((status) => [status, sum(parts.map((part) => part.counts[status]))]),
  );
  return {
    ...reader.frame(sources, shown),
    ...(await pageOf(
      parts.map(({ entries }) => entries),
      after,
    )),
    total: sum(parts.map(({ total }) => total)),
    counts: { all: sum(Object.values(counts)), ...counts },
    hasFailing: parts.some(({ hasFailing }) => hasFailing),
    top: upto.toString(),
    newer: sum(parts.map(({ newer }) => newer)),
    kinds: nameChoices(parts.flatMap(({ kinds }) => kinds)),
    destinations: nameChoices(parts.flatMap(({ destinations }) => destinations)),
    reasons: reasonChoices(filter),
    blockers: parts.flatMap(({ blockers }) => blockers),
    isHeld: parts.length > 0 && parts.every(({ isHeld }) => isHeld),
    suggestions: suggestFor === undefined ? [] : suggestionsOf(suggestFor, parts),
    troubles: await whyIncomplete(sources, unopened, inspector),
  };
}

/** Reads the rows with the IDs that a list has given them, whatever their status is by now. */
export async function rowsView(reader: Reader, query: URLSearchParams): Promise<Rows> {
  const ids = query.getAll("id").map(readRef);
  const seqsIn = ({ naming }: Source): number[] =>
    ids.flatMap(({ source, ref }) =>
      source === naming.source && ref !== null && "seq" in ref ? ref.seq : [],
    );

  const inspector = createInspector(reader.context);
  const sources = (await knownSources(inspector)).filter((source) => seqsIn(source).length > 0);
  const { answers } = await reader.readAll(sources, async (source) => {
    const rows = await (await source.store.searcher()).listed(seqsIn(source));
    const matches = await withPreviews(source.store, { rows, stoppedAt: null });
    return entriesOf(matches, source, inspector);
  });
  return { rows: answers.flat().flatMap(({ shown }) => shown ?? []) };
}

function chosen(sources: readonly Source[], names: readonly string[]): readonly Source[] {
  if (names.length === 0 || sources.length === 0) return sources;
  const known = sources.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return sources.filter(({ name }) => names.includes(name));
  const hint = `available sources: ${known.join(", ")}`;
  throw new OutboxError("usage", `unknown source "${shortened(unknown)}"`, hint);
}

async function partOf(source: ViewedSource, asked: Asked, inspector: Inspector): Promise<Part> {
  const { store, aheadS } = source;
  const selection = selectionIn(asked.filter, aheadS);
  const searcher = await store.searcher();
  const top = asked.upto.get(source) ?? (await searcher.top());
  const after = asked.after.get(source) ?? top + 1;
  const page = { selection, limit: PAGE_ROWS + 1, after, oldestFirst: false };

  const { matches, ...numbers } = await (hasTextFilter(selection)
    ? byContent(store, { ...page, top }, inspector.context.clock)
    : byFilter(store, page, top));

  return {
    source,
    top,
    ...numbers,
    hasFailing: await hasFailingIn(store, page, inspector.context.clock),
    entries: await entriesOf(matches, source, inspector),
    kinds: await store.names("kind"),
    destinations: await store.names("deliver_to"),
    errors: asked.suggestFor === undefined ? [] : await matchingErrors(source, asked.suggestFor),
    ...(await blockersOf(source, { selection, rows: matches.rows }, inspector)),
  };
}

/** A text search has no index, so it looks for a failing message for at most `SEARCH_MS`. */
async function hasFailingIn(store: Store, page: PageQuery, clock: Clock): Promise<boolean> {
  const selection: Selection = { ...page.selection, failing: true };
  const { pending } = await (await store.searcher()).counts(withoutTextFilters(selection));
  if (pending.count === 0 || !hasTextFilter(selection)) return pending.count > 0;
  const untilMs = clock.monotonicMs() + SEARCH_MS;
  const isLate = (): boolean => clock.monotonicMs() >= untilMs;
  return (await searchMessages(store, { ...page, selection, limit: 1 }, isLate)).rows.length > 0;
}

interface Results extends Pick<Part, "total" | "counts" | "newer"> {
  readonly matches: Matches;
}

async function byFilter(store: Store, page: PageQuery, top: number): Promise<Results> {
  const { selection } = page;
  const searcher = await store.searcher();
  const matches = await withPreviews(store, await searcher.search(page));

  const { status = STATUSES, failing, scheduled, dueBefore, ...others } = selection;
  const counts = await searcher.counts(others);
  // These filters select only a part of a stored status, so they need their own count.
  const matching =
    (failing ?? scheduled ?? dueBefore) !== undefined || status.some(isWithdrawn)
      ? Object.values(await searcher.counts(selection))
      : STATUSES.filter((each) => status.includes(each)).map((each) => counts[each]);
  return { matches, total: sum(matching), counts, newer: await searcher.newer(selection, top) };
}

/** Counts only what it has found, so the numbers are exact only if it read every message. */
async function byContent(
  store: Store,
  { top, ...page }: PageQuery & { readonly top: number },
  clock: Clock,
): Promise<Results> {
  const startMs = clock.monotonicMs();
  const within = (limitMs: number, range: PageQuery): Promise<Matches> =>
    searchMessages(store, range, () => clock.monotonicMs() - startMs >= limitMs);
  const isPartial = ({ rows, stoppedAt }: Matches): boolean =>
    stoppedAt !== null || rows.length === page.limit;

  const newer = await within(NEWER_MS, { ...page, after: top, oldestFirst: true });
  const matches = await within(SEARCH_MS, page);

  const isMore = isPartial(matches) || page.after !== top + 1;
  const counts = STATUSES.map((status) => {
    const count = matches.rows.filter((row) => row.status === status).length;
    const isNarrowed =
      pendingFlagIn(page.selection) !== null || page.selection.status?.includes(status) === false;
    return [status, { count, isMore: isMore || isNarrowed }];
  });

  return {
    matches,
    total: { count: matches.rows.length, isMore },
    counts: Object.fromEntries(counts) as Part["counts"],
    newer: { count: newer.rows.length, isMore: isPartial(newer) },
  };
}

async function entriesOf(
  { rows, previews, stoppedAt: after }: Matches,
  source: ViewedSource,
  inspector: Inspector,
): Promise<readonly PageEntry[]> {
  const { store, naming, aheadS, mayChange } = source;
  const explainContext = await surroundingsOf(rows, store, naming, inspector);
  const unreached =
    after === null ? [] : await store.list({ selection: {}, limit: 1, oldestFirst: false, after });

  return [...rows, ...unreached].map((row, at) => ({
    row,
    naming,
    createdAt: row.created_at - aheadS,
    shown:
      at < rows.length
        ? {
            ...rowOf(row, summarize(row, explainContext), source),
            preview: previews.get(row.seq) ?? "",
            isPing: row.kind === REVIVAL_KIND,
            alertState: alertStateOf(row, explainContext.now),
            mayChange,
          }
        : null,
  }));
}

function sum(counts: readonly Count[]): Count {
  return {
    count: counts.reduce((total, { count }) => total + count, 0),
    isMore: counts.some(({ isMore }) => isMore),
  };
}

async function whyIncomplete(
  sources: readonly Source[],
  unopened: readonly Unopened[],
  inspector: Inspector,
): Promise<readonly ShownProblem[]> {
  const view = { ...inspector.view, naming: namingByPath(""), now: inspector.context.clock.now() };
  const { wrong } = await inspector.reading();
  if (sources.length === 0 && wrong !== null)
    return [shownProblem(wrongSettings(wrong, "unknown", view))];

  const isOnly = sources.length === 1;
  // A missing database file is no problem yet: the first enqueue creates it.
  const isUnused = ({ source, error }: Unopened): boolean =>
    error.kind === "no" && !isConnectionUrl(source.path) && (isOnly || source.isDefault);
  return unopened
    .filter((each) => !isUnused(each))
    .map(({ source: { name, naming, path }, error }) =>
      shownProblem(unopenedProblem(error, { ...view, naming, path, source: isOnly ? null : name })),
    );
}
