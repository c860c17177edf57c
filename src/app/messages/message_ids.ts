/** Finds messages by ID, each in its database. */
import type { MessageRef } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { type GivenRef, readRef, refOf } from "../../core/ref.ts";
import type { MessageWithHistory } from "../../store/view.ts";
import type { Context } from "../context.ts";
import { databaseOf, type Source, sourcesToLookAt } from "../database/databases.ts";
import { type OpenSource, openSources } from "../database/open.ts";
import { lenientSettings } from "../database/settings.ts";

export interface MessageId extends Location {
  /** The ID as it was written. */
  readonly text: string;
  /** Null if no message can have this ID. */
  readonly ref: MessageRef | null;
  /** The open sources in which `outbox move` may put it. Empty if its source was named. */
  readonly sources: readonly OpenSource[];
}

type Given = GivenRef & { readonly text: string };

/** Disposing of it closes the databases. */
export interface ResolvedIds extends AsyncDisposable {
  readonly ids: readonly MessageId[];
  /** Ambiguous IDs, and databases that may hold one of the messages but did not open. */
  readonly errors: readonly OutboxError[];
  /** The first of the errors that concerns a database. */
  readonly openError: OutboxError | undefined;
}

/**
 * Opens the database of each message. An ID of 32 hex digits names no source, so every source but
 * `except` is searched.
 */
export async function resolveIds(
  context: Context,
  texts: readonly string[],
  { except = null }: { readonly except?: string | null } = {},
): Promise<ResolvedIds> {
  const refs = texts.map((text) => ({ text, ...readRef(text) }));
  const idSources = refs.map(({ source }) => source);
  const { settings } = await lenientSettings(context, idSources);

  const everywhere = refs.some(isWithoutPlace)
    ? sourcesToLookAt(context, settings).filter(({ path }) => path !== except)
    : [];
  // With nowhere else to search, the ID is taken to be in the command's own database.
  const needsSearch = everywhere.length > (except === null ? 1 : 0);
  const isLookedFor = (ref: Given): boolean => needsSearch && isWithoutPlace(ref);

  const pathOf = new Map<Given, string>();
  const sources = new Map<string, Source>();
  for (const ref of refs.filter((each) => !isLookedFor(each))) {
    const database = databaseOf(context, settings, ref.source);
    const { path } = database;
    pathOf.set(ref, path);
    sources.set(path, { ...database, name: path });
  }
  const named = new Set(sources.keys());
  if (refs.some(isLookedFor)) for (const source of everywhere) sources.set(source.path, source);

  const { opened, unopened } = await openSources([...sources.values()], context);
  const close = async (): Promise<void> => {
    for (const { store } of opened) await store.close();
  };

  try {
    const [first] = unopened;
    const hasOneSource = sources.size === 1;
    const hasNowhereToLook = opened.length === 0 && named.size === 0;
    if (first !== undefined && (hasOneSource || hasNowhereToLook)) throw first.error;

    const ids: MessageId[] = [];
    const missed = new Set(unopened.filter(({ source }) => named.has(source.path)));
    const errors: OutboxError[] = [];
    const searched = opened.filter((source) => everywhere.some(({ path }) => path === source.path));
    for (const given of refs) {
      const { text, ref } = given;
      const path = pathOf.get(given);
      const isSearched = path === undefined;
      const sources = isSearched ? searched : [];
      const copy = currentCopy(text, await copiesOf(ref, sources));
      if (copy instanceof OutboxError) {
        errors.push(copy);
        continue;
      }

      const place = copy ?? opened.find((source) => isSearched || source.path === path);
      if (place !== undefined)
        ids.push({ text, ref, store: place.store, naming: place.naming, sources });
      // A message that was not found may be in a database that did not open.
      const isNotFound = isSearched && copy === undefined;
      if (isNotFound) for (const each of unopened) if (each.error.kind !== "no") missed.add(each);
    }

    const failed = Array.from(missed, ({ error }) => error);
    errors.push(...failed);
    return { ids, errors, openError: failed[0], [Symbol.asyncDispose]: close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Whether this is an ID of 32 hex digits without a source. */
function isWithoutPlace({ source, ref }: GivenRef): boolean {
  return source === null && ref !== null && "id" in ref;
}

type Location = Pick<OpenSource, "store" | "naming">;

/** A message with its history, and the database that holds it. */
export interface LocatedMessage extends Location {
  readonly found: MessageWithHistory;
}

export async function copiesOf(
  ref: MessageRef | null,
  sources: readonly Location[],
): Promise<LocatedMessage[]> {
  const copies: LocatedMessage[] = [];
  for (const { store, naming } of sources) {
    const found = ref === null ? null : await store.find(ref);
    if (found !== null) copies.push({ store, naming, found });
  }
  return copies;
}

/**
 * Chooses among the copies of a message. During a move, or after an interrupted one, only the new
 * copy counts. Returns an error if several remain, because one database is a copy of another.
 */
export function currentCopy<T extends LocatedMessage>(
  id: string,
  copies: readonly T[],
): T | OutboxError | undefined {
  const staying = copies.filter(({ found }) => found.hold?.moving_to == null);
  const current = staying.length > 0 ? staying : copies;
  if (current.length <= 1) return current[0];

  const refs = current.map(({ found, naming }) => refOf(found.row.seq, naming)).join(" and ");
  return new OutboxError(
    "no",
    `ID ${id} exists in ${current.length} sources: ${refs}`,
    "specify one of them",
  );
}

/** Reads a message where it was, or else in the source to which it has been moved. */
export async function findMessage(id: MessageId): Promise<LocatedMessage | null> {
  return (await copiesOf(id.ref, [id]))[0] ?? (await copiesOf(id.ref, id.sources))[0] ?? null;
}
