/** Questions about holds and their scopes. */
import { OutboxError } from "../../core/errors.ts";
import {
  effectOfHold,
  type HoldOptions,
  type HoldResult,
  isHeldByApplication,
  requestedEnd,
} from "../../store/holds.ts";
import { destinationOf, type Resumed, type ResumeOptions } from "../../store/operations.ts";
import type { Store } from "../../store/store.ts";
import type { Hold, HoldScope, Selection } from "../../store/view.ts";

export function hasScope(hold: Hold, scope: HoldScope): boolean {
  return (
    hold.deliver_to === scope.deliverTo &&
    hold.kind === scope.kind &&
    hold.ordering_key === scope.orderingKey
  );
}

export function scopeOfHold({ deliver_to, kind, ordering_key }: Hold): HoldScope {
  return { deliverTo: deliver_to, kind, orderingKey: ordering_key };
}

/** Whether the scope covers all messages. */
export function isEverything({ deliverTo, kind, orderingKey }: HoldScope): boolean {
  return deliverTo === null && kind === null && orderingKey === null;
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
  const earlier = (await store.holds()).filter((hold) => hasScope(hold, scope));
  const { longer, replaced } = effectOfHold(earlier, options, now);
  if (longer !== undefined) return { ...longer, kept: true };

  const before = replaced?.[0];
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

/** Returns the holds of this scope that the library placed, if the operation spares them. */
export async function sparedHolds(
  store: Store,
  { scope, only, sparesApplication }: ResumeRequest,
): Promise<readonly Hold[]> {
  if (sparesApplication !== true || only === "circuit") return [];
  const now = await store.now();
  return (await store.holds()).filter(
    (hold) => isHeldByApplication(hold, now) && (scope === "all" || hasScope(hold, scope)),
  );
}

type ResumeRequest = Omit<ResumeOptions, "actor"> & { readonly scope: HoldScope | "all" };

export interface ResumeResult extends Resumed {
  /** Set if `circuit` was paused by the receiver's rate limit, and no circuit breaker was open. */
  readonly wasRateLimited?: true;
}

/** Returns what a `resume` would end. */
export async function plannedResume(store: Store, request: ResumeRequest): Promise<ResumeResult> {
  const { scope, only } = request;
  const spared = new Set((await sparedHolds(store, request)).map(({ id }) => id));
  const all = only === "circuit" ? [] : await store.holds();
  const holds = all.filter(({ id, moving_to }) => moving_to === null && !spared.has(id));
  if (scope === "all") return { holds: holds.length, circuit: null };
  const destination = only === "hold" ? null : destinationOf(scope);
  const isThere = ({ deliver_to }: { deliver_to: string }): boolean => deliver_to === destination;
  const isOpen = (await store.circuits()).some(isThere);
  const isOnlyPaused = !isOpen && (await store.pauses()).some(isThere);

  return {
    holds: holds.filter((hold) => hasScope(hold, scope)).length,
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
