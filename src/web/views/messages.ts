/** The list of messages: what `ls` prints, page by page, with counts. */
import { ParsedArgs } from "../../cli/args/args.ts";
import { namingByPath, type Source } from "../../cli/database.ts";
import { wrongSettings } from "../../app/status.ts";
import { type Filter, selectionIn, selectionOf } from "../../app/filters.ts";
import type { OpenSource, Unopened } from "../../cli/open_sources.ts";
import { shortened } from "../../cli/terminal/output.ts";
import { type Onlooker, onlookerOf, surroundingsOf } from "../../app/surroundings.ts";
import { FILTERS } from "../../cli/table/flags.ts";
import { death } from "../../diagnostics/causes.ts";
import { unopenedTrouble } from "../../diagnostics/database_problems.ts";
import { OutboxError } from "../../core/errors.ts";
import { summarize } from "../../diagnostics/explain.ts";
import { REASONS, shortReason, type Status, STATUSES } from "../../core/lifecycle.ts";
import { escapeControls, isAddress } from "../../core/text.ts";
import { isWithdrawn } from "../../store/operations.ts";
import type { Searched } from "../../store/search/search.ts";
import type { Choice, Count, Messages, Trouble } from "../shapes.ts";
import { type Entry, PAGE_ROWS, pageOf, Cursor } from "./paging.ts";
import type { Reader } from "./reader.ts";
import { rowOf } from "./row.ts";
import { shownTrouble } from "./troubles.ts";

/** Nobody finds a name among more than these. */
const MOST_CHOICES = 200;

interface Asked {
  readonly filter: Filter;
  readonly after: Cursor;
  readonly upto: Cursor;
}

/** What one source adds to the list. */
interface Part {
  readonly source: Source;
  readonly top: number;
  readonly entries: readonly Entry[];
  readonly total: Count;
  readonly counts: Readonly<Record<Status, Count>>;
  readonly newer: Count;
  readonly kinds: readonly string[];
  readonly destinations: readonly string[];
}

/** @throws OutboxError `usage` for a filter that `ls` refuses too */
export async function messagesView(reader: Reader, query: URLSearchParams): Promise<Messages> {
  const filter = selectionOf(filterFlags(query), reader.io);
  const [after, upto] = [new Cursor(query.get("after")), new Cursor(query.get("upto"))];
  const onlooker = onlookerOf(reader.args, reader.io);
  const sources = await reader.sources(onlooker);
  const { answers: parts, unopened } = await reader.readAll(
    chosen(sources, query.getAll("source")),
    (source) => partOf(source, { filter, after, upto }, onlooker),
  );
  for (const { source, top } of parts) upto.set(source, top);
  const counts = Object.fromEntries(
    STATUSES.map((status) => [status, sum(parts.map((part) => part.counts[status]))]),
  );
  return {
    ...reader.frame(sources),
    ...(await pageOf(
      parts.map(({ entries }) => entries),
      after,
    )),
    total: sum(parts.map(({ total }) => total)),
    counts: { all: sum(Object.values(counts)), ...counts },
    top: upto.toString(),
    newer: sum(parts.map(({ newer }) => newer)),
    kinds: choicesOf(parts.flatMap(({ kinds }) => kinds)),
    destinations: choicesOf(parts.flatMap(({ destinations }) => destinations)),
    reasons: Array.from(new Set(REASONS.map(shortReason)), (value) => ({
      label: death(value),
      value,
    })),
    troubles: await whyIncomplete(sources, unopened, onlooker),
  };
}

/** Takes only the filters from the address. An empty field of a form is no filter. */
function filterFlags(query: URLSearchParams): ParsedArgs {
  const given = new Map(
    Object.keys(FILTERS).map((flag) => [flag, query.getAll(flag).filter((text) => text !== "")]),
  );
  // No command line can have this character, and PostgreSQL refuses it.
  if ([...given.values()].flat().some((text) => text.includes("\0")))
    throw new OutboxError("usage", "a filter holds a NUL character", "leave it out");
  return new ParsedArgs({ words: [], rest: [], flags: FILTERS, given });
}

function chosen(sources: readonly Source[], given: readonly string[]): readonly Source[] {
  const names = given.filter((name) => name !== "");
  if (names.length === 0 || sources.length === 0) return sources;
  const known = sources.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return sources.filter(({ name }) => names.includes(name));
  const hint = `this page shows ${known.join(", ")}`;
  throw new OutboxError("usage", `unknown source "${shortened(unknown)}"`, hint);
}

async function partOf(source: OpenSource, asked: Asked, onlooker: Onlooker): Promise<Part> {
  const { store, aheadS } = source;
  const selection = selectionIn(asked.filter, aheadS);
  const survey = await store.survey();
  const top = asked.upto.get(source) ?? (await survey.top());
  const after = asked.after.get(source) ?? top + 1;
  const searched = await survey.search({ selection, limit: PAGE_ROWS + 1, after });
  const { status = STATUSES, ...others } = selection;
  const counts = await survey.counts(others);
  // Cancelled and replaced messages are stored as expired, so they need their own count.
  const matching = status.some(isWithdrawn)
    ? Object.values(await survey.counts(selection))
    : STATUSES.filter((each) => status.includes(each)).map((each) => counts[each]);
  return {
    source,
    top,
    entries: await entriesOf(searched, source, onlooker),
    total: sum(matching),
    counts,
    newer: await survey.newer(selection, top),
    kinds: await store.names("kind"),
    destinations: await store.names("deliver_to"),
  };
}

async function entriesOf(
  { rows, stoppedAt: after }: Searched,
  source: OpenSource,
  onlooker: Onlooker,
): Promise<readonly Entry[]> {
  const { store, naming, aheadS } = source;
  const around = await surroundingsOf(rows, store, naming, onlooker);
  const unreached =
    after === null ? [] : await store.list({ selection: {}, limit: 1, oldestFirst: false, after });
  return [...rows, ...unreached].map((row, at) => ({
    row,
    naming,
    createdAt: row.created_at - aheadS,
    shown: at < rows.length ? rowOf(row, summarize(row, around), source) : null,
  }));
}

function sum(counts: readonly Count[]): Count {
  return {
    count: counts.reduce((total, { count }) => total + count, 0),
    isMore: counts.some(({ isMore }) => isMore),
  };
}

function choicesOf(names: readonly string[]): readonly Choice[] | null {
  const values = [...new Set(names)];
  if (values.length > MOST_CHOICES) return null;
  return values.toSorted().map((value) => ({ label: escapeControls(value), value }));
}

async function whyIncomplete(
  sources: readonly Source[],
  unopened: readonly Unopened[],
  onlooker: Onlooker,
): Promise<readonly Trouble[]> {
  const view = { ...onlooker.view, naming: namingByPath(""), now: onlooker.io.clock.now() };
  const { wrong } = await onlooker.reading();
  if (sources.length === 0 && wrong !== null)
    return [shownTrouble(wrongSettings(wrong, "unknown", view))];
  const isOnly = sources.length === 1;
  // The first message makes this file.
  const isUnused = ({ source, error }: Unopened): boolean =>
    error.kind === "no" && !isAddress(source.path) && (isOnly || source.isDefault);
  return unopened
    .filter((each) => !isUnused(each))
    .map(({ source: { name, naming, path }, error }) =>
      shownTrouble(unopenedTrouble(error, { ...view, naming, path, source: isOnly ? null : name })),
    );
}
