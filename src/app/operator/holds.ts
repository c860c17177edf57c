/** Questions about holds and their scopes. */
import { OutboxError } from "../../core/errors.ts";
import {
  endedByResume,
  type HoldOptions,
  type HoldResult,
  outlasting,
  ownHolds,
  requestedEnd,
} from "../../store/holds.ts";
import { destinationOf, type Resumed, type ResumeOptions } from "../../store/operations.ts";
import type { Store } from "../../store/store.ts";
import type { Hold, HoldScope, Selection } from "../../store/view.ts";

export function scopeOfHold({ deliver_to, kind, ordering_key }: Hold): HoldScope {
  return { deliverTo: deliver_to, kind, orderingKey: ordering_key };
}

/** Leaves out the holds that have ended. The next claim removes them from the database. */
export async function currentHolds(store: Store): Promise<readonly Hold[]> {
  const now = await store.now();
  return (await store.holds()).filter(({ ends_at }) => ends_at === null || ends_at > now);
}

/**
 * Throws if the requested end of a hold is in the past, by the clock of the database.
 * @param what the flag or option, for the error
 */
export async function requireFuture(
  store: Store,
  epochS: number | undefined,
  what: string,
  errorKind: "usage" | "data" = "usage",
): Promise<void> {
  if (epochS === undefined || epochS > (await store.now())) return;
  throw new OutboxError(
    errorKind,
    `${what} is in the past`,
    "give a later time, or resume to end a hold",
  );
}

/** Whether one of the holds keeps back everything in the scope. */
function isCovered(scope: HoldScope, holds: readonly Hold[]): boolean {
  return holds.some(
    ({ deliver_to, kind, ordering_key, moving_to }) =>
      moving_to === null &&
      (deliver_to === null || deliver_to === scope.deliverTo) &&
      (kind === null || kind === scope.kind) &&
      (ordering_key === null || ordering_key === scope.orderingKey),
  );
}

/** In a dry run, a new hold has no ID. */
export type PlannedHold = Omit<HoldResult, "id"> & { readonly id: number | null };

/** Returns what `store.hold()` would return. */
export async function plannedHold(
  store: Store,
  scope: HoldScope,
  options: HoldOptions,
): Promise<PlannedHold> {
  const now = await store.now();
  const own = ownHolds(await store.holds(), scope, options.actor);
  const longer = outlasting(own, options, now);
  if (longer !== undefined) return { ...longer, kept: true };

  const [before] = own;
  return {
    id: before?.id ?? null,
    deliver_to: scope.deliverTo,
    kind: scope.kind,
    ordering_key: scope.orderingKey,
    note: options.note ?? before?.note ?? null,
    created_at: now,
    ends_at: requestedEnd(options, now),
    actor: options.actor,
    moving_to: null,
  };
}

/**
 * Returns the holds that can keep back messages of this scope. The hold of a move has no scope of
 * its own, so it can keep back those of any.
 */
export async function holdsOver(store: Store, scope: HoldScope): Promise<readonly Hold[]> {
  const meets = (held: string | null, wanted: string | null): boolean =>
    held === null || wanted === null || held === wanted;
  const meetsScope = ({ deliver_to, kind, ordering_key }: Hold): boolean =>
    meets(deliver_to, scope.deliverTo) &&
    meets(kind, scope.kind) &&
    meets(ordering_key, scope.orderingKey);

  return (await currentHolds(store)).filter((hold) => hold.moving_to !== null || meetsScope(hold));
}

export interface ResumeResult extends Resumed {
  /** The holds that still keep back some messages of the scope. */
  readonly left: readonly Hold[];
  /** Set if `circuit` was paused by the receiver's rate limit, and no circuit breaker was open. */
  readonly wasRateLimited?: true;
}

/** Returns what a `resume` would end. */
export async function plannedResume(
  store: Store,
  scope: HoldScope,
  options: ResumeOptions,
): Promise<ResumeResult> {
  const ended = new Set(endedByResume(await store.holds(), scope, options).map(({ id }) => id));
  const left = (await holdsOver(store, scope)).filter(({ id }) => !ended.has(id));

  const destination = options.only === "hold" ? null : destinationOf(scope);
  if (destination === null) return { holds: ended.size, circuit: null, left };
  const isThere = ({ deliver_to }: { deliver_to: string }): boolean => deliver_to === destination;
  const isOpen = (await store.circuits()).some(isThere);
  const isOnlyPaused = !isOpen && (await store.pauses()).some(isThere);

  return {
    holds: ended.size,
    left,
    circuit: isOpen || isOnlyPaused ? destination : null,
    ...(isOnlyPaused && { wasRateLimited: true }),
  };
}

/** Returns the scopes that hold some of these messages in `from` but not in `into`. */
export async function holdsLostByMove(
  from: Store,
  into: Store,
  which: readonly number[] | Selection,
): Promise<HoldScope[]> {
  const there = await currentHolds(into);
  const lost: HoldScope[] = [];
  for (const hold of await currentHolds(from)) {
    const scope = scopeOfHold(hold);
    if (hold.moving_to !== null || isCovered(scope, there)) continue;
    if (await holdsAny(from, hold, which)) lost.push(scope);
  }
  return lost;
}

/** Whether the hold keeps back one of these messages. */
async function holdsAny(
  store: Store,
  hold: Hold,
  which: readonly number[] | Selection,
): Promise<boolean> {
  if ("length" in which) {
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

/** Intersects the values of a filter with that of a hold. Undefined and null both mean "any". */
function narrow(
  values: readonly string[] | undefined,
  value: string | null,
): readonly string[] | undefined {
  if (value === null) return values;
  return values === undefined || values.includes(value) ? [value] : [];
}
