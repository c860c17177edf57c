/** Finds the messages whose IDs are on the command line, each in its database. */
import type { DispatchRef } from "../core/dispatch.ts";
import { type GivenRef, type Naming, readRef, refOf } from "../core/ref.ts";
import type { Store } from "../store/store.ts";
import type { Found } from "../store/view.ts";
import type { Args } from "../cli/args/args.ts";
import { lenientSettings } from "../cli/context.ts";
import { databaseOf, namingOf, type Source } from "../cli/database.ts";
import { exitCode, OK } from "../cli/exit.ts";
import type { Io } from "../cli/terminal/io.ts";
import { type OpenSource, openSources } from "../cli/open_sources.ts";
import { errorText, warn } from "../cli/terminal/output.ts";
import { sourcesToLookAt } from "../cli/sources.ts";

export interface MessageId {
  /** The ID as it was written. */
  readonly text: string;
  /** Null if no message can have this ID. */
  readonly ref: DispatchRef | null;
  readonly store: Store;
  readonly naming: Naming;
  /** The open sources in which `outbox move` may put it. Empty if its source was named. */
  readonly sources: readonly OpenSource[];
}

type Given = GivenRef & { readonly text: string };

/**
 * Finds the messages in their databases, does the work, and closes the databases. An ID of 32 hex
 * digits names no source, so every source is searched. If a database that may have one of the
 * messages cannot be opened, its error is printed, and the work goes on in the others.
 * @param terms `texts`: the IDs; by default the words of the command line. `except`: a database
 *   that is not searched
 * @returns the exit code for the first database that could not be opened; else that of the work, or
 *   1 if an ID is in several sources
 */
export async function withMessageIds(
  args: Args,
  io: Io,
  work: (ids: readonly MessageId[]) => Promise<number>,
  {
    texts = args.words,
    except = null,
  }: { readonly texts?: readonly string[]; readonly except?: string | null } = {},
): Promise<number> {
  const refs = texts.map((text) => ({ text, ...readRef(text) }));
  const { settings } = await lenientSettings(
    args,
    io,
    refs.map(({ source }) => source),
  );
  const everywhere = refs.some(isWithoutPlace)
    ? sourcesToLookAt(args, io, settings).filter(({ path }) => path !== except)
    : [];
  const isLookedFor = (ref: Given): boolean =>
    (everywhere.length > 1 || except !== null) && isWithoutPlace(ref);
  const pathOf = new Map<Given, string>();
  const sources = new Map<string, Source>();
  for (const ref of refs.filter((each) => !isLookedFor(each))) {
    const database = databaseOf(args, io, settings, ref.source);
    const { path } = database;
    pathOf.set(ref, path);
    sources.set(path, { ...database, name: path, naming: namingOf(args, io, settings, path) });
  }
  const named = new Set(sources.keys());
  if (refs.some(isLookedFor)) for (const source of everywhere) sources.set(source.path, source);

  const { opened, unopened } = await openSources([...sources.values()], io);
  try {
    const [first] = unopened;
    if (first !== undefined && (sources.size === 1 || opened.length + named.size === 0))
      throw first.error;
    const ids: MessageId[] = [];
    const missed = new Set(unopened.filter(({ source }) => named.has(source.path)));
    let hasTwins = false;
    for (const ref of refs) {
      const path = pathOf.get(ref);
      const searched =
        path === undefined
          ? opened.filter((source) => everywhere.some(({ path }) => path === source.path))
          : [];
      const [place, ...twins] =
        path === undefined
          ? await placesOf(ref, searched)
          : opened.filter((source) => source.path === path);
      if (twins.length > 0 && place !== undefined) {
        hasTwins = true;
        warn(io, await twinText(ref, [place, ...twins]));
        continue;
      }
      const { store, naming } = place ?? (path === undefined ? opened[0] : undefined) ?? {};
      if (store !== undefined && naming !== undefined)
        ids.push({ text: ref.text, ref: ref.ref, store, naming, sources: searched });
      // A message that was not found may be in a database that did not open.
      if (place === undefined && path === undefined)
        for (const each of unopened) if (each.error.kind !== "no") missed.add(each);
    }
    for (const { error } of missed) warn(io, errorText(error));
    const code = await work(ids);
    const [error] = missed;
    if (error !== undefined) return exitCode(error.error.kind);
    return code === OK && hasTwins ? exitCode("no") : code;
  } finally {
    for (const { store } of opened) await store.close();
  }
}

/** Whether this is an ID of 32 hex digits without a source. */
function isWithoutPlace({ source, ref }: GivenRef): boolean {
  return source === null && ref !== null && "id" in ref;
}

/**
 * Returns the sources that have this message. During a move both databases have it for a moment, or
 * for longer if the move was interrupted. Then only the new one counts.
 */
async function placesOf({ ref }: GivenRef, sources: readonly OpenSource[]): Promise<OpenSource[]> {
  const places: OpenSource[] = [];
  const leaving: OpenSource[] = [];
  for (const source of sources) {
    const found = ref === null ? null : await source.store.find(ref);
    if (found === null) continue;
    (isLeaving(found) ? leaving : places).push(source);
  }
  return places.length > 0 ? places : leaving;
}

/** Whether `outbox move` has set this message aside for another database. */
export function isLeaving({ hold }: Found): boolean {
  return (hold?.moving_to ?? null) !== null;
}

/** Asks for a source, because several databases have this message: one is a copy of another. */
async function twinText({ text, ref }: Given, places: readonly OpenSource[]): Promise<string> {
  const names: string[] = [];
  for (const { store, naming } of places) {
    const found = ref === null ? null : await store.find(ref);
    if (found !== null) names.push(refOf(found.row.seq, naming));
  }
  return `${text} is in ${places.length} sources: ${names.join(" and ")}; name one of them`;
}
