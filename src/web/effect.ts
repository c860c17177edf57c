/** Finds what a change would do in one source, by the dry runs of the commands. */
import { type Change, refusalOf } from "../cli/screens/change.ts";
import { checkStatuses, refusalLines, whenUnlocked } from "../app/operations.ts";
import { changeOf as cancel } from "../cli/commands/cancel.ts";
import { durationOfHold } from "../cli/commands/hold.ts";
import { changeOf as purge } from "../cli/commands/purge.ts";
import { partsOf, plannedResume } from "../cli/commands/resume.ts";
import { changeOf as retry } from "../cli/commands/retry.ts";
import { clockAheadS } from "../app/database_clock.ts";
import { NEW_DEATH_S, unseenMissed } from "../app/status.ts";
import { type Filter, selectionIn, selectionToChange } from "../app/filters.ts";
import { hasScope, missingScope, scopeOf } from "../cli/args/hold_scope.ts";
import { actorOf, type Io } from "../cli/terminal/io.ts";
import { count as counted } from "../cli/terminal/output.ts";
import { OutboxError } from "../core/errors.ts";
import type { Missed } from "../diagnostics/missed.ts";
import { readRef } from "../core/ref.ts";
import { parseTime } from "../core/time.ts";
import { countRefused } from "../store/operations.ts";
import type { Store } from "../store/store.ts";
import type { Foreseen, ForeseeTerms } from "../store/search/search.ts";
import type { HoldScope, Selection } from "../store/view.ts";
import type { ChangeRequest, Flag, Line } from "./change_request.ts";

export interface Effect {
  /** Makes this change and no larger one, also when it runs later. */
  readonly line: Line;
  /** Whether anything would change. A hold does so even if no message waits. */
  readonly changes: boolean;
  /** How many messages would change, by destination. */
  readonly counts: ReadonlyMap<string, number>;
  /** How many more would change, whose destinations were not read. */
  readonly unread?: number;
  readonly refused: number;
  readonly notes: readonly string[];
  /** Whether the line still means no more than was shown. Without it, that is always so. */
  readonly isCurrent?: (store: Store) => Promise<boolean>;
}

interface Asked extends ChangeRequest {
  readonly io: Io;
  /** Aborted when nobody waits for the answer any more. */
  readonly stop: AbortSignal;
}

/**
 * Checks the request, and returns the function that looks at one database.
 * @throws OutboxError `usage`, `data`
 */
export function effectOf(asked: Asked): (store: Store) => Promise<Effect> {
  const { verb, args, io } = asked;
  if (verb === "seen") return onDeaths;
  if (verb === "hold" || verb === "resume") {
    const scope = scopeOf(args);
    if (scope === null) throw missingScope(verb);
    if (verb === "hold") durationOfHold(args);
    return (store) => onScope(store, scope, asked);
  }
  const change = { retry, cancel, purge }[verb](args);
  const filter = selectionToChange(args, io, verb);
  if (filter === null) return (store) => onMessage(store, change, asked);
  checkStatuses(change, filter);
  return (store) => onFilter(store, change, filter, asked);
}

async function onMessage(store: Store, change: Change, asked: Asked): Promise<Effect> {
  const { verb, flags, args, io, stop } = asked;
  const [id = ""] = args.words;
  const { ref } = readRef(id);
  const terms = { actor: actorOf(io), dryRun: true };
  const result = ref && (await whenUnlocked(io, stop, () => change.one(store, ref, terms, 0)));
  if (result === null || result.outcome === "not_found")
    throw new OutboxError("no", `cannot ${verb} ${id}: there is no such message`);
  const { row } = result;
  const changes = result.outcome === "changed";
  return {
    line: { verb, seq: row.seq, flags },
    changes,
    counts: new Map(changes ? [[row.deliver_to, 1]] : []),
    refused: changes ? 0 : 1,
    notes: changes ? [] : [`cannot ${verb} ${id}: ${refusalOf(result, change, await store.now())}`],
    isCurrent: async (later) => {
      const now = (await later.find({ seq: row.seq }))?.row;
      if (now?.id !== row.id || now.status !== row.status) return false;
      // A waiting message may fail once more. One that ended again was retried by somebody else.
      return row.status === "pending" || now.updated_at === row.updated_at;
    },
  };
}

/** Fixes the times of the filter, so that it leaves out what moves while a person reads. */
async function onFilter(
  store: Store,
  change: Change,
  filter: Filter,
  asked: Asked,
): Promise<Effect> {
  const { verb, flags, io } = asked;
  const given = selectionIn(filter, await clockAheadS(store, io));
  const now = await store.now();
  const times: readonly Flag[] = [
    ...(given.since === undefined ? [] : [["since", exactly(given.since)] as const]),
    ["before", exactly(Math.min(given.before ?? now, now))],
  ];
  const context = { now, zone: io.zone, past: true };
  const fixed = Object.fromEntries(times.map(([name, text]) => [name, parseTime(text, context)]));
  const selection = { ...given, ...fixed };
  const shown = await dryRun(store, change, selection, { ...asked, maySample: true });
  const { refused, changed: counts, unread } = shown;
  const others = flags.filter(([name]) => !["all", "since", "before"].includes(name));
  return {
    line: { verb, seq: null, flags: [...others, ...times] },
    changes: counts.size > 0,
    counts,
    unread,
    refused: countRefused(refused),
    notes: [...sampleLines(shown), ...refusalLines(refused, change, true)],
    // Old messages can join the filter too: a backup is put back, or what refused them is gone.
    isCurrent: async (later) => {
      const { stop } = io.interrupts();
      const { changed } = await dryRun(later, change, selection, { io, stop });
      return isWithin(changed, shown);
    },
  };
}

function sampleLines({ changed, unread }: Foreseen): readonly string[] {
  const read = changed.values().reduce((sum, each) => sum + each, 0);
  return unread === 0
    ? []
    : [`the total is exact; the destinations are from a sample of ${counted(read, "message")}`];
}

/** Whether a full count finds no more than was shown. What was not read may go to anybody. */
function isWithin(found: Foreseen["changed"], { changed, unread }: Foreseen): boolean {
  const more = found.entries().map(([to, count]) => Math.max(0, count - (changed.get(to) ?? 0)));
  return more.reduce((sum, each) => sum + each, 0) <= unread;
}

function exactly(epochS: number): string {
  return new Date(epochS * 1_000).toISOString();
}

async function onScope(store: Store, scope: HoldScope, asked: Asked): Promise<Effect> {
  const { verb, flags, args } = asked;
  const line = { verb, seq: null, flags };
  const toEnd = args.on("all") ? "all" : scope;
  const resumed = verb === "resume" ? await plannedResume(store, toEnd) : null;
  if (resumed?.holds === 0 && resumed.circuit === null)
    return { line, changes: false, counts: new Map(), refused: 0, notes: [] };
  const only = (value: string | null): readonly string[] => (value === null ? [] : [value]);
  const waiting: Selection = {
    status: ["pending"],
    to: only(scope.deliverTo),
    kind: only(scope.kind),
    orderingKey: only(scope.orderingKey),
  };
  // What waits is what could be cancelled.
  const { changed: counts } = await dryRun(store, cancel(), waiting, asked);
  const effect = { line, changes: true, counts, refused: 0, notes: [] };
  if (resumed === null) return effect;
  const shown = await holdsIn(store, toEnd);
  return {
    ...effect,
    notes: [`${partsOf(resumed).join(" and ")} would be ended`],
    isCurrent: async (later) => (await holdsIn(later, toEnd)).isSubsetOf(shown),
  };
}

/** Names each hold by all that it says, because a new hold may get the number of an ended one. */
async function holdsIn(store: Store, scope: HoldScope | "all"): Promise<Set<string>> {
  const holds = (await store.holds()).filter((hold) => scope === "all" || hasScope(hold, scope));
  return new Set(holds.map((hold) => JSON.stringify(hold)));
}

/** Returns the dead letters and expiries that `status --seen` would mark. */
async function unseen(store: Store): Promise<Pick<Missed, "deliver_to" | "count" | "lastAt">[]> {
  const dead = await store.newDeaths(NEW_DEATH_S);
  return [
    ...dead.map((each) => ({ ...each, lastAt: each.died_at })),
    ...(await unseenMissed(store)),
  ];
}

async function onDeaths(store: Store): Promise<Effect> {
  const counts = new Map<string, number>();
  let latest = 0;
  for (const { deliver_to, count, lastAt } of await unseen(store)) {
    counts.set(deliver_to, (counts.get(deliver_to) ?? 0) + count);
    latest = Math.max(latest, lastAt);
  }
  return {
    line: { verb: "seen", seq: null, flags: [] },
    changes: counts.size > 0,
    counts,
    refused: 0,
    notes: [],
    isCurrent: async (later) => (await unseen(later)).every(({ lastAt }) => lastAt <= latest),
  };
}

async function dryRun(
  store: Store,
  { many }: Change,
  selection: Selection,
  { io, stop, maySample = false }: Pick<Asked, "io" | "stop"> & Pick<ForeseeTerms, "maySample">,
): Promise<Foreseen> {
  // Other requests get their turn.
  const pause = async (): Promise<void> => {
    await io.clock.sleep(0);
    if (stop.aborted)
      throw new OutboxError("busy", "the count was interrupted, and nothing was done");
  };
  if (many.verb !== "retry" || many.gapS === 0) {
    const survey = await store.survey();
    return whenUnlocked(io, stop, () =>
      survey.foresee({ selection, change: many, maySample }, pause),
    );
  }
  // With a rate, each message is due at its own time, and may expire before that.
  const counts = new Map<string, number>();
  const batches = store.changeMany({
    selection,
    change: many,
    actor: actorOf(io),
    dryRun: true,
    onWouldChange: (to) => counts.set(to, (counts.get(to) ?? 0) + 1),
  });
  for (;;) {
    const step = await whenUnlocked(io, stop, () => batches.next());
    if (step.done) return { refused: step.refused, changed: counts, unread: 0 };
    await pause();
  }
}
