/** What the audit says about each change by an operator. */
import { shownDestination } from "../core/destination.ts";
import type { Dispatch } from "../core/dispatch.ts";
import { filtersIn, type FilterType } from "../core/filters.ts";
import { HIDDEN } from "../core/text.ts";
import type { ChangeBatchOptions } from "./batches.ts";
import {
  type BulkAction,
  countRefused,
  isEverything,
  type Resumed,
  type ChangeCounts,
} from "./operations.ts";
import type { Hold, HoldScope, Selection } from "./view.ts";

/** A row of `admin_events`, without its time and its actor. */
export interface AuditEntry {
  readonly action: string;
  /** The id of the message; null if the entry is not about a single one. */
  readonly target: string | null;
  readonly details: object;
}

type Forcible = Pick<BulkAction, "force">;

function forcedMark({ force }: Forcible): object {
  return force === true ? { forced: true } : {};
}

export function retryEntry(
  { id, status, attempt, last_error }: Dispatch,
  options: Forcible & { readonly dueAt?: number },
): AuditEntry {
  const due = options.dueAt === undefined ? {} : { due_at: options.dueAt };
  return {
    action: "dispatch.retry",
    target: id,
    details: { status, attempt, last_error, ...due, ...forcedMark(options) },
  };
}

export function cancelEntry({ id, status, attempt }: Dispatch, options: Forcible): AuditEntry {
  return {
    action: "dispatch.cancel",
    target: id,
    details: { status, attempt, ...forcedMark(options) },
  };
}

export function purgeEntry(row: Dispatch, forced: boolean): AuditEntry {
  const { id, seq, kind, status, attempt } = row;
  return { action: "dispatch.purge", target: id, details: { seq, kind, status, attempt, forced } };
}

export function holdEntry(scope: HoldScope, { note, ends_at }: Hold): AuditEntry {
  return { action: "dispatch.hold", target: null, details: { ...namesOf(scope), note, ends_at } };
}

/** Returns null if nothing ended. */
export function resumeEntry(
  scope: HoldScope,
  { holds, circuit }: Resumed,
  force: boolean,
): AuditEntry | null {
  if (holds === 0 && circuit === null) return null;
  const closed = circuit === null ? {} : { circuit_closed: true };
  const names = isEverything(scope) ? { all: true } : namesOf(scope);
  const details = { ...names, ended: holds, ...closed, ...(force && { force }) };
  return { action: "dispatch.resume", target: null, details };
}

/** Says that a retry has reset the circuit breaker or the pause of a destination. */
export function resetEntry(deliverTo: string): AuditEntry {
  const names = namesOf({ deliverTo, kind: null, orderingKey: null });
  const details = { ...names, ended: 0, circuit_closed: true };
  return { action: "dispatch.resume", target: null, details };
}

function namesOf({ deliverTo, kind, orderingKey }: HoldScope): object {
  return { deliver_to: deliverTo && shownDestination(deliverTo), kind, ordering_key: orderingKey };
}

/** The one entry of a change by filter, with the totals so far. */
export function manyEntry(
  { change, selection }: ChangeBatchOptions,
  { changed, refused }: ChangeCounts,
  now: number,
): AuditEntry {
  const totals = { changed, refused: countRefused(refused), ended_at: now };
  const details = { ...filterOf(selection), ...how(change), ...forcedMark(change), ...totals };
  return { action: `dispatch.${change.verb}`, target: null, details };
}

/** Has no names of schedules, because they may be personal data. */
export function erasedSchedulesEntry(
  owners: Pick<Selection, "tenantId" | "userId">,
  removed: number,
): Omit<AuditEntry, "target"> {
  return { action: "dispatch.schedule_forget", details: { ...filterOf(owners), removed } };
}

/** A search text quotes message bodies or errors, so it must not outlive their purge. */
const IS_HIDDEN: Readonly<Record<FilterType, boolean>> = {
  column: false,
  strings: false,
  statuses: false,
  reasons: false,
  time: false,
  text: true,
  switch: false,
};

/** Returns the filter with the library's key names. Keys that a `Selection` renames come last. */
function filterOf(selection: Selection): object {
  const filter = filtersIn(selection)
    .toSorted((one, other) => Number(one.key !== one.field) - Number(other.key !== other.field))
    .map(({ key, field, type }) => {
      if (IS_HIDDEN[type]) return [key, HIDDEN];
      return [key, field === "to" ? selection.to?.map(shownDestination) : selection[field]];
    });
  return filter.length === 0 ? { all: true } : { filter: Object.fromEntries(filter) };
}

function how(change: BulkAction): object {
  if (change.verb !== "retry") return {};
  const { dueAt, gapS, expiresAt } = change;
  return {
    ...(dueAt === null ? {} : { due_at: dueAt }),
    ...(gapS === 0 ? {} : { gap_seconds: gapS }),
    ...(expiresAt === null ? {} : { expires_at: expiresAt }),
  };
}
