/** Filters as programs write them: named like the columns, each with one value or several. */
import type { Database } from "./database.ts";
import { OutboxError } from "../core/errors.ts";
import { REASONS, shortReason, STATUSES, type Status } from "../core/lifecycle.ts";
import { hostClock } from "../platform/host.ts";
import {
  type Change,
  CHANGEABLE,
  countRefused,
  storedStatus,
  type Withdrawn,
} from "../store/operations.ts";
import { changeAll } from "../store/sqlite/change.ts";
import { asOperator } from "../store/sqlite/sync.ts";
import type { Page, Selection } from "../store/view.ts";
import { bad, boolean, checkOptions, number, texts, wholeNumber } from "./arguments.ts";
import { onOurs } from "./handle.ts";

/** Selects dispatches. All given filters must match; for a list, any of its values. */
export interface Filter {
  /** `cancelled` and `replaced` select the expired dispatches with that reason. */
  readonly status?: Status | Withdrawn | readonly (Status | Withdrawn)[] | undefined;
  readonly kind?: string | readonly string[] | undefined;
  readonly deliver_to?: string | readonly string[] | undefined;
  readonly dedup_key?: string | readonly string[] | undefined;
  readonly ordering_key?: string | readonly string[] | undefined;
  /** Last word of the latest reason, such as `max_attempts`. */
  readonly reason?: string | readonly string[] | undefined;
  /** Its latest transition was at this time or later, epoch seconds. */
  readonly since?: number | undefined;
  /** Its latest transition was before this time, epoch seconds. */
  readonly before?: number | undefined;
}

/** Selects the dispatches to change. An empty filter is refused; `{ all: true }` selects all. */
export type ChangeFilter = (Filter & { readonly all?: undefined }) | { readonly all: true };

/** The result of a change by filter. */
export interface Changed {
  readonly changed: number;
  /**
   * How many matched but did not change: their command is running, or their expiry is too early.
   */
  readonly refused: number;
}

const FILTERS = {
  status: texts,
  kind: texts,
  deliver_to: texts,
  dedup_key: texts,
  ordering_key: texts,
  reason: texts,
  since: number,
  before: number,
};

/**
 * Checks a filter. Refuses an empty list: if it counted as no filter, a change would hit too much.
 * @throws OutboxError `data` if a status or reason is unknown, or a list is empty
 */
function selectionOf(filter: Filter): Selection {
  for (const [name, value] of Object.entries(filter))
    if (Array.isArray(value) && value.length === 0)
      throw bad(`${name} must not be empty`, "pass at least one value, or omit it");
  const {
    status,
    kind,
    deliver_to: to,
    dedup_key: dedupKey,
    ordering_key: orderingKey,
    reason,
    since,
    before,
  } = filter;
  const statuses = several(status);
  for (const given of statuses)
    if (!STATUSES.includes(storedStatus(given)))
      throw new OutboxError(
        "data",
        `invalid status "${given}"`,
        `valid statuses: ${STATUSES.join(", ")}`,
      );
  const words = [...new Set(REASONS.map(shortReason))];
  for (const given of several(reason))
    if (!words.includes(given))
      throw bad(`invalid reason "${given}"`, `valid reasons: ${words.join(", ")}`);
  return {
    status: statuses,
    kind: several(kind),
    to: several(to),
    dedupKey: several(dedupKey),
    orderingKey: several(orderingKey),
    reason: several(reason),
    ...(since === undefined ? {} : { since }),
    ...(before === undefined ? {} : { before }),
  };
}

export interface ChangeOptions {
  readonly actor?: string | undefined;
  readonly dry_run?: boolean | undefined;
}

/**
 * Changes all that match, oldest first, in the caller's transaction or one of its own.
 * @throws OutboxError as `retry`
 */
export function changeBy(
  db: Database,
  filter: ChangeFilter,
  change: Change,
  options: ChangeOptions,
): Changed {
  const selection = selectionToChange(filter, change.verb);
  const { actor = "library", dry_run: dryRun = false } = options;
  return onOurs(db, (db) => {
    const terms = { change, selection, actor, dryRun };
    const { changed, refused } = asOperator(
      db,
      hostClock,
      () => changeAll(db, terms, hostClock.now()),
      dryRun,
    );
    return { changed, refused: countRefused(refused) };
  });
}

function several<T>(value: T | readonly T[] | undefined): readonly T[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? (value as readonly T[]) : [value as T];
}

/** @throws OutboxError `data` if the filter is empty, invalid or unsuitable for the change */
export function selectionToChange(filter: ChangeFilter, verb: Change["verb"]): Selection {
  checkOptions("the filters", filter, { ...FILTERS, all: boolean });
  const { all, ...rest } = filter;
  const given = Object.values(rest).filter(
    (value) => value !== undefined && !(Array.isArray(value) && value.length === 0),
  );
  if (all === true && given.length > 0)
    throw bad("all cannot be combined with other filters", "pass one or the other");
  if (all !== true && given.length === 0)
    throw bad("the filter is empty", "pass { all: true } to select every message");
  const selection = selectionOf(rest);
  const { allowed } = CHANGEABLE[verb];
  const wrong = selection.status?.find((status) => !allowed.includes(storedStatus(status)));
  if (wrong !== undefined)
    throw bad(
      `cannot ${verb} messages with status ${wrong}`,
      `status must be ${allowed.join(" or ")}`,
    );
  return selection;
}

/** Which dispatches `list` returns, and how many. */
export interface ListFilter extends Filter {
  /** The most dispatches to return; 50 by default. 0 means all. */
  readonly limit?: number | undefined;
  readonly oldest_first?: boolean | undefined;
  /** Continues after this `seq`: the last one of the previous page. */
  readonly after?: number | undefined;
}

export function pageOf(filter: ListFilter): Page {
  checkOptions("the filters", filter, {
    ...FILTERS,
    limit: wholeNumber,
    oldest_first: boolean,
    after: wholeNumber,
  });
  const { limit = 50, oldest_first: oldestFirst = false, after, ...rest } = filter;
  return { selection: selectionOf(rest), limit, oldestFirst, after: after ?? null };
}
