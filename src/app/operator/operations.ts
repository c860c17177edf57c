/** Changes by an operator, as plain data, and `apply`, which makes them in an open store. */
import type { MessageRef } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { erasedSchedulesEntry } from "../../store/audit.ts";
import { erasesOwner, leftUnfinished } from "../../store/batches.ts";
import {
  type ChangeManyOptions,
  dueAtOf,
  type OperatorOutcome,
  type ResumeOptions,
  type BulkChangeProgress,
} from "../../store/operations.ts";
import type { Store } from "../../store/store.ts";
import type { HoldScope } from "../../store/view.ts";
import type { Context } from "../context.ts";
import { type FlagFilter, selectionIn } from "../messages/filters.ts";
import { type PlannedHold, plannedHold, plannedResume, type ResumeResult } from "./holds.ts";
import { clockAheadS } from "../database/database_clock.ts";
import { erase, eraseCounted } from "./erasure.ts";
import { inChangeOrder, type MessageInStore } from "./id_order.ts";
import { beginChange } from "../messages/search.ts";

export type MessageChange = ChangeManyOptions["change"];
export type MessageChangeByIds = MessageChange & { readonly refs: readonly MessageRef[] };
export type MessageChangeByFilter = MessageChange &
  Pick<ChangeManyOptions, "counted"> & { readonly filter: FlagFilter };

export interface HoldOperation {
  readonly verb: "hold";
  readonly scope: HoldScope;
  /** Null holds until resumed. */
  readonly forS: number | null;
  /** The end in epoch seconds, instead of `forS`. */
  readonly until?: number | undefined;
  readonly note: string | null;
  /** Replaces a hold that would last longer. */
  readonly force?: boolean | undefined;
}

export interface ResumeOperation extends Omit<ResumeOptions, "actor"> {
  readonly verb: "resume";
  readonly scope: HoldScope;
}

export type Operation =
  | MessageChangeByIds
  | MessageChangeByFilter
  | HoldOperation
  | ResumeOperation
  | { readonly verb: "seen" };

export type ResultOf<O extends Operation> = O extends MessageChangeByIds
  ? OperatorOutcome[]
  : O extends MessageChangeByFilter
    ? BulkChangeProgress
    : O extends HoldOperation
      ? PlannedHold
      : O extends ResumeOperation
        ? ResumeResult
        : void;

export interface ApplyOptions extends Pick<Context, "actor" | "clock"> {
  /** Returns the result without changing anything. */
  readonly dryRun?: boolean;
  /** Stops a bulk change after its current batch. Earlier batches stay committed. */
  readonly signal?: AbortSignal;
  /** Called after each batch of a bulk change, with the number of messages changed so far. */
  readonly onProgress?: (changed: number) => void;
}

/** How long SQLite waits for a lock in one call. The process handles no signal during the call. */
export const SHORT_BUSY_MS = 100;
/** How long the command waits for a lock in total, like every other command. */
const TIMEOUT_MS = 30_000;
const RETRY_MS = 50;
/**
 * The pause between two batches lets other processes write. SQLite has no queue for its write lock.
 */
export const PAUSE_MS = 25;

const SCHEDULES_IN_BATCH = 500;

export const NO_CHANGES: BulkChangeProgress = {
  changed: 0,
  statuses: {},
  refused: { wrong_status: 0, live: 0, past_expiry: 0, expires_first: 0, moving: 0 },
  early: 0,
  done: false,
  lastDueAt: null,
};

export function apply<O extends Operation>(
  store: Store,
  operation: O,
  options: ApplyOptions,
): Promise<ResultOf<O>>;
export async function apply(
  store: Store,
  operation: Operation,
  options: ApplyOptions,
): Promise<ResultOf<Operation>> {
  const { actor, dryRun = false } = options;
  if ("filter" in operation)
    return applyToFilter(store, await withCopies(store, operation), options);
  if ("refs" in operation) {
    const targets = operation.refs.map((ref) => ({ store, ref }));
    const outcomes = new Map<MessageInStore, OperatorOutcome>();
    for await (const [target, outcome] of applyToEach(targets, operation, options))
      outcomes.set(target, outcome);
    return targets.flatMap((target) => outcomes.get(target) ?? []);
  }

  if (operation.verb === "hold") {
    const { scope, forS, until, note, force } = operation;
    const hold = { actor, forS, until, note, force };
    return dryRun ? plannedHold(store, scope, hold) : store.hold(scope, hold);
  }
  if (operation.verb === "resume") {
    const { scope, only, owner, force } = operation;
    return (dryRun ? plannedResume : resume)(store, scope, { actor, only, owner, force });
  }
  return dryRun ? undefined : store.markSeen();
}

async function resume(
  store: Store,
  scope: HoldScope,
  options: ResumeOptions,
): Promise<ResumeResult> {
  // `store.resume` reports an open circuit and a rate limit pause alike, but the plan does not.
  const planned = await plannedResume(store, scope, options);
  const resumed = await store.resume(scope, options);
  const wasRateLimited = resumed.circuit !== null && planned.wasRateLimited === true;
  return { ...resumed, left: planned.left, ...(wasRateLimited && { wasRateLimited }) };
}

/** Returns the seconds between the due times of two messages, or 0 if they are not spread. */
export function gapOf(change: MessageChange): number {
  return change.verb === "retry" ? change.gapS : 0;
}

/**
 * Returns when a retry makes its first message due, in epoch seconds. Returns null if the retry
 * does not reschedule, and for any other change.
 */
export function startOf(change: MessageChange, now: number): number | null {
  return change.verb === "retry" ? dueAtOf(change, now) : null;
}

/** Whether the change makes all its messages due immediately. */
export function isRetryNow(change: MessageChange, now: number): boolean {
  return change.verb === "retry" && change.gapS === 0 && startOf(change, now) === null;
}

/** Changes messages one by one, in any number of stores. A message named twice is changed once. */
export async function* applyToEach<T extends MessageInStore>(
  targets: readonly T[],
  change: MessageChange,
  { actor, dryRun = false }: ApplyOptions,
): AsyncGenerator<readonly [T, OperatorOutcome]> {
  const options = { actor, dryRun, force: change.force === true };
  const done = new Set<string>();
  let changed = 0;

  for (const target of await inChangeOrder(targets, change, options)) {
    const { store, ref } = target;
    const keyOf = (id: string | number): string => `${id} ${store.path}`;
    if (ref === null) yield [target, { outcome: "not_found" }];
    else if (!done.has(keyOf("id" in ref ? ref.id : ref.seq))) {
      const result = await (change.verb === "retry"
        ? store.retry(ref, {
            ...options,
            notBefore: change.notBefore,
            dueInS: (change.dueInS ?? 0) + changed * change.gapS,
            expiresInS: change.expiresInS,
          })
        : store[change.verb](ref, options));

      // A later ref may name the same message by its number or by its ID.
      if (result.outcome !== "not_found") done.add(keyOf(result.row.seq)).add(keyOf(result.row.id));
      if (result.outcome === "changed") changed += 1;
      yield [target, result];
    }
  }
}

/**
 * Whether an outcome counts as a refusal. A claimed message is being sent anyway, so its retry
 * counts as refused only if it was meant to postpone the message.
 */
export function isRefused(
  { outcome }: OperatorOutcome,
  change: MessageChange,
  now: number,
): boolean {
  if (outcome === "live" && change.verb === "retry") return startOf(change, now) !== null;
  return outcome !== "changed";
}

/**
 * A cancelled message takes its fallback copy along. One that has ended, such as a dead letter,
 * cannot be cancelled, so a cancel of its dedup key selects the copy by that copy's own key.
 */
async function withCopies(
  store: Store,
  operation: MessageChangeByFilter,
): Promise<MessageChangeByFilter> {
  const { verb, filter, counted } = operation;
  const { dedupKey = [] } = filter;
  if (verb !== "cancel" || dedupKey.length === 0 || counted !== undefined) return operation;
  const ofCopies = await store.keysOfCopies(dedupKey);
  return { ...operation, filter: { ...filter, dedupKey: [...dedupKey, ...ofCopies] } };
}

async function applyToFilter(
  store: Store,
  operation: MessageChangeByFilter,
  options: ApplyOptions,
): Promise<BulkChangeProgress> {
  const { filter, counted, ...change } = operation;
  const { actor, dryRun = false } = options;
  const isErasure = erasesOwner(change, filter);
  const applyOnce = isErasure ? eraseOnce : applyInBatches;
  const countLeft = (): Promise<BulkChangeProgress> =>
    applyOnce(store, { ...change, filter }, { ...options, dryRun: true, onProgress() {} });

  if (isErasure) {
    const purge = (earlier: number): Promise<BulkChangeProgress> => {
      const onProgress = (changed: number): void => options.onProgress?.(earlier + changed);
      return eraseOnce(store, operation, { ...options, onProgress });
    };
    return counted ? eraseCounted({ purge, countLeft }) : erase({ purge, countLeft }, dryRun);
  }

  const step = await applyInBatches(store, operation, options);
  const countsRest = leftUnfinished({ change, actor, dryRun, selection: filter }) !== null;
  const hasCountedRest = counted === undefined && (dryRun || step.changed === 0);
  if (!countsRest || hasCountedRest || !step.done) return step;

  // Any other erasure reports how many messages remain. Count them again, because a runner may have
  // added fallback copies or alerts since the purge chose its messages.
  const left = await countLeft();
  const unfinished = left.changed + (left.unfinished ?? 0);
  const since = counted && { finishedSince: left.changed };
  return { ...step, ...since, done: left.done, ...(unfinished > 0 && { unfinished }) };
}

/** Makes one pass of an erasure: over the stored schedules, and then over the messages. */
async function eraseOnce(
  store: Store,
  operation: MessageChangeByFilter,
  options: ApplyOptions,
): Promise<BulkChangeProgress> {
  const schedules = await eraseSchedules(store, operation, options);
  const step = await applyInBatches(store, operation, options);
  return schedules === 0 ? step : { ...step, schedules };
}

/** Returns how many stored schedules it has deleted, or would delete in a dry run. */
async function eraseSchedules(
  store: Store,
  { filter, counted }: MessageChangeByFilter,
  options: ApplyOptions,
): Promise<number> {
  const { actor, clock, dryRun = false, signal } = options;
  // `forTenant` purges the hidden alerts in a call of its own.
  if (filter.isOwnedAlert === true) return 0;

  const owners = { tenantId: filter.tenantId ?? [], userId: filter.userId ?? [] };
  const page = { ...owners, existedAt: counted?.at, limit: SCHEDULES_IN_BATCH };
  const removeBatch = (): Promise<number> =>
    store.removeStoredSchedules(page, (removed) => erasedSchedulesEntry(owners, removed), actor);

  let total = 0;
  try {
    const found = await whenUnlocked(options, () => store.countStoredSchedules(page));
    if (dryRun) return found;

    while (total < found && options.signal?.aborted !== true) {
      const removed = await whenUnlocked(options, removeBatch);
      if (removed === 0) break;
      total += removed;
      if (total < found) await clock.sleep(PAUSE_MS, signal);
    }
  } catch (error) {
    if (signal?.aborted !== true || !isBusy(error)) throw error;
  }
  return total;
}

/** Works in batches, so that others can write in between. `lastDueAt` is by the local clock. */
async function applyInBatches(
  store: Store,
  { filter, counted, ...change }: MessageChangeByFilter,
  options: ApplyOptions,
): Promise<BulkChangeProgress> {
  const { actor, clock, dryRun = false, signal } = options;
  const aheadS = await clockAheadS(store, options);
  const request = { change, actor, dryRun, counted, selection: selectionIn(filter, aheadS) };

  let step = NO_CHANGES;
  try {
    const batches = await whenUnlocked(options, () => beginChange(store, request, options));
    while (!step.done && options.signal?.aborted !== true) {
      step = await whenUnlocked(options, () => batches.next());
      options.onProgress?.(step.changed);
      if (!dryRun && !step.done) await clock.sleep(PAUSE_MS, signal);
    }
  } catch (error) {
    // An abort while waiting for the lock is not an error: return the progress so far.
    if (signal?.aborted !== true || !isBusy(error)) throw error;
  }

  return { ...step, lastDueAt: step.lastDueAt === null ? null : step.lastDueAt - aheadS };
}

/** Tries again while another process holds the lock. */
export async function whenUnlocked<T>(
  { clock, signal }: Pick<ApplyOptions, "clock" | "signal">,
  work: () => Promise<T>,
): Promise<T> {
  const untilMs = clock.monotonicMs() + TIMEOUT_MS;
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!isBusy(error) || signal?.aborted === true || clock.monotonicMs() >= untilMs) throw error;
      await clock.sleep(RETRY_MS, signal);
    }
  }
}

export function isBusy(error: unknown): boolean {
  return error instanceof OutboxError && error.kind === "busy";
}
