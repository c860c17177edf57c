/** Finds what an operation would do, so that a user can confirm it before it is applied. */
import { hasTextFilter } from "../../core/filters.ts";
import { type Missed, NEW_DEAD_LETTER_S } from "../../diagnostics/losses.ts";
import { erasesOwner, leftUnfinished, selectsWaiting, targeted } from "../../store/batches.ts";
import { noLosses, rememberIfLost } from "../../store/counted_losses.ts";
import { endedByResume } from "../../store/holds.ts";
import type {
  ChangeManyOptions,
  Counted,
  OperatorOutcome,
  BulkChangeProgress,
  ResumeOptions,
} from "../../store/operations.ts";
import type { Foreseen, ForeseeOptions } from "../../store/search/search.ts";
import type { Store } from "../../store/store.ts";
import { isLostWithKey } from "../../store/superseded.ts";
import { unseenLosses } from "../../store/unseen.ts";
import type { HoldScope, Selection } from "../../store/view.ts";
import { selectionIn } from "../messages/filters.ts";
import { plannedResume, type ResumeResult } from "./holds.ts";
import { clockAheadS } from "../database/database_clock.ts";
import {
  apply,
  type ApplyOptions,
  type MessageChangeByFilter,
  type MessageChangeByIds,
  gapOf,
  type HoldOperation,
  type Operation,
  type ResumeOperation,
  startOf,
  whenUnlocked,
} from "./operations.ts";
import { beginChange, pause } from "../messages/search.ts";

export interface Effect {
  /** Makes the previewed change and no larger one, even if it is applied later. */
  readonly operation: Operation;
  /** Whether anything would change. A hold does so even if no message waits. */
  readonly changes: boolean;
  /** How many messages would change, by destination. */
  readonly counts: ReadonlyMap<string, number>;
  /** How many more would change, whose destinations were not read. */
  readonly unread?: number;
  /** If some were not read: lists all counted messages, or returns null if there are more now. */
  readonly listCounted?: (store: Store, options: ApplyOptions) => Promise<Counted | null>;
  /** For a filter: how many matches would be refused, by reason. */
  readonly refused?: BulkChangeProgress["refused"];
  readonly skipped?: NonNullable<BulkChangeProgress["skipped"]>;
  /** How many waiting and running matches a purge of finished messages would leave. */
  readonly unfinished?: number | undefined;
  /** How many running messages the erasure of a tenant or user would leave for now. */
  readonly running?: number;
  /** How many stored schedules it would delete. */
  readonly schedules?: number;
  /** How many scheduled messages a retry would send early. */
  readonly early?: number;
  /** How many superseded messages a retry would send. */
  readonly superseded?: number;
  /** For IDs: the outcome for each message. */
  readonly outcomes?: readonly OperatorOutcome[];
  /** The copies from restores that a purge would leave. */
  readonly kept?: readonly string[];
  readonly resumed?: ResumeResult;
  /** Whether a destination has a hold and an open circuit, and one of the two would stay. */
  readonly leavesOther?: boolean;
  /** Checks that the operation would still do no more than was previewed. Absent means yes. */
  readonly isCurrent?: (store: Store, options: ApplyOptions) => Promise<boolean>;
}

export async function preview(
  store: Store,
  operation: Operation,
  options: ApplyOptions,
): Promise<Effect> {
  const effect = await effectOf(store, operation, options);
  return operation.verb === "purge" ? { ...effect, kept: await store.keptCopies() } : effect;
}

function effectOf(store: Store, operation: Operation, options: ApplyOptions): Promise<Effect> {
  if ("refs" in operation) return previewIds(store, operation, options);
  if ("filter" in operation) return previewFilter(store, operation, options);
  return operation.verb === "seen" ? previewSeen(store) : previewScope(store, operation, options);
}

async function previewIds(
  store: Store,
  operation: MessageChangeByIds,
  options: ApplyOptions,
): Promise<Effect> {
  const outcomes = await whenUnlocked(options, () =>
    apply(store, operation, { ...options, dryRun: true }),
  );
  const existing = outcomes.filter((each) => each.outcome !== "not_found");
  const changed = existing.filter(({ outcome }) => outcome === "changed");
  // Refused messages are left out, because they could become eligible before the user confirms.
  const found = changed.length > 0 ? changed : existing;

  const counts = new Map<string, number>();
  for (const { row } of changed) counts.set(row.deliver_to, (counts.get(row.deliver_to) ?? 0) + 1);
  const lost = changed.flatMap(({ row }) =>
    operation.verb === "retry" && isLostWithKey(row) ? row.seq : [],
  );

  return {
    operation: { ...operation, refs: found.map(({ row }) => ({ seq: row.seq })) },
    changes: counts.size > 0,
    counts,
    early: changed.filter((each) => "sent_early" in each).length,
    superseded: lost.length === 0 ? 0 : (await (await store.searcher()).superseded(lost)).size,
    outcomes,
  };
}

/** The operation that it returns names the counted messages, and changes no others. */
async function previewFilter(
  store: Store,
  { filter, ...change }: MessageChangeByFilter,
  options: ApplyOptions,
): Promise<Effect> {
  const given = selectionIn(filter, await clockAheadS(store, options));
  const request = { change, selection: given, actor: options.actor, dryRun: true };

  // `before` keeps the equivalent command from selecting later messages. But it would miss a
  // waiting message after its next attempt, and would turn an erasure into a routine cleanup.
  const mayAddBefore = !selectsWaiting(targeted(request)) && leftUnfinished(request) === null;
  const now = await store.now();
  const selection = {
    ...given,
    ...(given.since !== undefined && { since: wholeMs(given.since) }),
    ...(mayAddBefore && { before: wholeMs(Math.min(given.before ?? now, now)) }),
  };

  const query = { change, selection, maySample: mayAddBefore };
  const foreseen = await countMatches(store, query, options);
  const { changed, seqs, losses, sampled, refused, ...others } = foreseen;
  const at = await store.now();

  const isErasure = erasesOwner(change, selection);
  const owners = { tenantId: given.tenantId, userId: given.userId, existedAt: at };
  const schedules = isErasure
    ? await whenUnlocked(options, () => store.countStoredSchedules(owners))
    : 0;

  // An erasure is meant to leave nothing, so a retry must not take a message out of it.
  const counted: Counted = { seqs, at, losses: isErasure ? noLosses() : losses };

  // A delivered message is never sent again, so `before` still selects the same ones later. Their
  // list can wait until the user has confirmed. It grows only if a backup is put back.
  const listCounted = async (later: Store, laterOptions: ApplyOptions): Promise<Counted | null> => {
    const rest = { change, selection: { ...selection, status: sampled } };
    const all = seqs.concat((await countMatches(later, rest, laterOptions)).seqs);
    const total = changed.values().reduce((sum, each) => sum + each, others.unread);
    if (all.length > total) return null;
    return { ...counted, seqs: all.toSorted((one, other) => one - other) };
  };

  const running = isErasure ? refused.live : 0;
  return {
    ...others,
    ...(sampled.length > 0 && { listCounted }),
    operation: { ...change, filter: selection, counted },
    changes: changed.size > 0 || running > 0 || schedules > 0,
    counts: changed,
    refused: { ...refused, live: refused.live - running },
    running,
    schedules,
  };
}

/** Truncates a time to the precision of the equivalent command. */
function wholeMs(epochS: number): number {
  return Math.trunc(epochS * 1_000) / 1_000;
}

async function previewScope(
  store: Store,
  operation: HoldOperation | ResumeOperation,
  options: ApplyOptions,
): Promise<Effect> {
  const { verb, scope } = operation;
  const asked = { ...operation, actor: options.actor };
  const resumed = verb === "resume" ? await plannedResume(store, scope, asked) : null;
  if (resumed?.holds === 0 && resumed.circuit === null)
    return { operation, changes: false, counts: new Map() };

  const only = (field: keyof HoldScope): readonly string[] =>
    scope[field] === null ? [] : [scope[field]];
  const selection: Selection = {
    status: ["pending"],
    to: only("deliverTo"),
    kind: only("kind"),
    orderingKey: only("orderingKey"),
  };
  // Count the waiting messages in the scope by previewing their cancellation.
  const { changed } = await countMatches(store, { change: { verb: "cancel" }, selection }, options);
  const effect = { operation, changes: true, counts: changed };
  if (resumed === null) return effect;

  const both = await plannedResume(store, scope, { ...asked, only: undefined });
  const shown = await holdsToEnd(store, scope, asked);
  return {
    ...effect,
    resumed,
    leavesOther: both.holds !== resumed.holds || both.circuit !== resumed.circuit,
    isCurrent: async (later) => (await holdsToEnd(later, scope, asked)).isSubsetOf(shown),
  };
}

/** Identifies each hold by all its fields, because a new hold may reuse the ID of an ended one. */
async function holdsToEnd(
  store: Store,
  scope: HoldScope,
  options: ResumeOptions,
): Promise<Set<string>> {
  const holds = endedByResume(await store.holds(), scope, options);
  return new Set(holds.map((hold) => JSON.stringify(hold)));
}

/** Returns the dead letters and expiries that `status --seen` would mark. */
async function unseen(store: Store): Promise<Pick<Missed, "deliver_to" | "count" | "lastAt">[]> {
  const dead = await store.newDeadLetters(NEW_DEAD_LETTER_S);
  return [
    ...dead.map((each) => ({ ...each, lastAt: each.died_at })),
    ...(await unseenLosses(store)).groups,
  ];
}

async function previewSeen(store: Store): Promise<Effect> {
  const counts = new Map<string, number>();
  let latest = 0;
  for (const { deliver_to, count, lastAt } of await unseen(store)) {
    counts.set(deliver_to, (counts.get(deliver_to) ?? 0) + count);
    latest = Math.max(latest, lastAt);
  }
  return {
    operation: { verb: "seen" },
    changes: counts.size > 0,
    counts,
    isCurrent: async (later) => (await unseen(later)).every(({ lastAt }) => lastAt <= latest),
  };
}

async function countMatches(
  store: Store,
  query: ForeseeOptions,
  options: ApplyOptions,
): Promise<Foreseen> {
  const { change, selection } = query;
  const isTimed = gapOf(change) > 0 || startOf(change, options.clock.now()) !== null;
  if (!isTimed && !hasTextFilter(selection)) {
    const searcher = await store.searcher();
    return whenUnlocked(options, () => searcher.foresee(query, () => pause(options)));
  }

  // With a rate or a delay, a message may expire before it is due. A search also decides message
  // by message.
  const counts = new Map<string, number>();
  const seqs: number[] = [];
  const losses = noLosses();
  const request: ChangeManyOptions = {
    selection,
    change,
    actor: options.actor,
    dryRun: true,
    onWouldChange: (row) => {
      seqs.push(row.seq);
      rememberIfLost(losses, row);
      counts.set(row.deliver_to, (counts.get(row.deliver_to) ?? 0) + 1);
    },
  };

  const batches = await whenUnlocked(options, () => beginChange(store, request, options));
  for (;;) {
    const step = await whenUnlocked(options, () => batches.next());
    if (step.done) return { ...step, changed: counts, seqs, losses, sampled: [], unread: 0 };
    await pause(options);
  }
}
