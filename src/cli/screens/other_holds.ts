/** Notes about holds in other sources, because a hold covers the messages of one source only. */
import { OutboxError } from "../../core/errors.ts";
import { commandIn, type Naming } from "../../core/ref.ts";
import { flagsOf } from "../../diagnostics/fixes.ts";
import type { Store } from "../../store/store.ts";
import type { Hold, HoldScope, Selection } from "../../store/view.ts";
import type { Args } from "../args/args.ts";
import type { Source } from "../database.ts";
import { isEverything, scopeText } from "../args/hold_scope.ts";
import type { Io } from "../terminal/io.ts";
import { readOnlyTerms, withStore } from "../open_database.ts";
import { sourcesToLookAt } from "../sources.ts";
import { onlookerOf } from "../../app/surroundings.ts";
import { type Note, printNotes } from "./trouble_text.ts";

/**
 * Tells a person at a terminal about the sources that the command left alone.
 * @param noteOf returns the note for a source with these holds; null if it needs none
 */
export async function tellOtherSources(
  args: Args,
  io: Io,
  noteOf: (source: Source, holds: readonly Hold[]) => Note | null,
): Promise<void> {
  if (!io.terminal().stderr) return;
  const { settings } = await onlookerOf(args, io).reading();
  const notes: Note[] = [];
  for (const source of sourcesToLookAt(args, io, settings).slice(1)) {
    try {
      const holds = await withStore(readOnlyTerms(source, io, true), io, currentHolds);
      notes.push(...[noteOf(source, holds)].filter((note) => note !== null));
    } catch (error) {
      // Without a database it has no messages. Other errors are the business of `status`.
      if (!(error instanceof OutboxError)) throw error;
    }
  }
  printNotes(notes, io);
}

/** Leaves out the holds that have ended. The next claim removes them from the database. */
export async function currentHolds(store: Store): Promise<readonly Hold[]> {
  const now = await store.now();
  return (await store.holds()).filter(({ ends_at }) => ends_at === null || ends_at > now);
}

/** @example scopeCommand("hold", scope, naming) === "outbox hold --to me --source shop" */
export function scopeCommand(
  command: "hold" | "resume",
  scope: HoldScope,
  naming: Naming,
  more: Readonly<Record<string, string | undefined>> = {},
): string {
  const flags = {
    to: scope.deliverTo,
    kind: scope.kind,
    "ordering-key": scope.orderingKey,
    all: isEverything(scope) ? "" : null,
    ...more,
  };
  const given = Object.entries(flags).filter((flag): flag is [string, string] => flag[1] != null);
  return commandIn(`${command}${flagsOf(Object.fromEntries(given))}`, naming);
}

/** Whether one of the holds keeps back everything in the scope. */
export function isCovered(scope: HoldScope, holds: readonly Hold[]): boolean {
  return holds.some(
    ({ deliver_to, kind, ordering_key, moving_to }) =>
      moving_to === null &&
      (deliver_to === null || deliver_to === scope.deliverTo) &&
      (kind === null || kind === scope.kind) &&
      (ordering_key === null || ordering_key === scope.orderingKey),
  );
}

/** Warns before held messages move to a source that does not hold them, and would send them. */
export async function tellLostHolds(
  { from, which }: { readonly from: Store; readonly which: readonly number[] | Selection },
  { into, naming }: { readonly into: Store; readonly naming: Naming },
  io: Io,
): Promise<void> {
  const there = await currentHolds(into);
  const notes: Note[] = [];
  for (const hold of await currentHolds(from)) {
    const scope = { deliverTo: hold.deliver_to, kind: hold.kind, orderingKey: hold.ordering_key };
    if (hold.moving_to !== null || isCovered(scope, there)) continue;
    if (!(await holdsAny(from, hold, which))) continue;
    notes.push({
      why: `Held ${scopeText(scope)} are no longer held once they are moved`,
      remedies: [{ label: "Hold them there", command: scopeCommand("hold", scope, naming) }],
    });
  }
  printNotes(notes, io);
}

/** Whether the hold keeps back one of these messages. */
async function holdsAny(
  store: Store,
  hold: Hold,
  which: readonly number[] | Selection,
): Promise<boolean> {
  if (isNumbers(which)) {
    for (const seq of which) if ((await store.find({ seq }))?.hold?.id === hold.id) return true;
    return false;
  }
  const narrowed = {
    to: narrow(which.to, hold.deliver_to),
    kind: narrow(which.kind, hold.kind),
    orderingKey: narrow(which.orderingKey, hold.ordering_key),
  };
  if (Object.values(narrowed).some((values) => values?.length === 0)) return false;
  const given = Object.fromEntries(Object.entries(narrowed).filter(([, values]) => values));
  const selection: Selection = { ...which, ...given, status: ["pending"] };
  const page = { selection, limit: 1, oldestFirst: true, after: null };
  return (await store.list(page)).length > 0;
}

function isNumbers(which: readonly number[] | Selection): which is readonly number[] {
  return Array.isArray(which);
}

/** Returns the values that both allow; undefined allows all, and null does so too. */
function narrow(
  values: readonly string[] | undefined,
  value: string | null,
): readonly string[] | undefined {
  if (value === null) return values;
  return values === undefined || values.includes(value) ? [value] : [];
}
