/**
 * The filters that select messages. The command line, the library, the dashboard, the audit log and
 * both engines derive theirs from this table.
 */
import { OutboxError } from "./errors.ts";
import { REASONS, type Status } from "./lifecycle.ts";

/** The value of each type of filter. A message matches a list if it has any of its values. */
export interface FilterValues {
  /** Exact values of the column that has the filter's key as its name. */
  readonly column: readonly string[];
  /** Each engine defines the SQL condition for this type and the others, except for `text`. */
  readonly strings: readonly string[];
  readonly statuses: readonly (Status | "cancelled" | "replaced")[];
  readonly reasons: readonly string[];
  /** Epoch seconds. */
  readonly time: number;
  readonly text: string;
  /** A flag without a value. It cannot be negated. */
  readonly switch: true;
}

export type FilterType = keyof FilterValues;

interface Row<Flag extends string, Type extends FilterType> {
  /** The name of the flag, and of the dashboard's query parameter. */
  readonly flag: Flag;
  readonly type: Type;
  /** The placeholder in the help; empty for a switch. */
  readonly valueHint: string;
  readonly description: string;
}

function row<Flag extends string, Type extends FilterType>(
  flag: Flag,
  type: Type,
  valueHint: string,
  description: string,
): Row<Flag, Type> {
  return { flag, type, valueHint, description };
}

const STATUSES = "pending, delivering, delivered, acked, dead_letter, expired, cancelled, replaced";

/** The keys are the names in the library and the audit log. The comments document the library. */
export const FILTERS = {
  /** `cancelled` and `replaced` select the expired messages with that reason. */
  status: row("status", "statuses", "STATUS", STATUSES),
  /**
   * Pending after a failed attempt, or due and behind an open circuit breaker. A retry with this
   * filter also resets the circuit breaker and any rate limit pause.
   */
  failing: row("failing", "switch", "", "Pending after a failure, or blocked by a circuit breaker"),
  /** Pending, due later, and not attempted since it was enqueued or retried. */
  scheduled: row("scheduled", "switch", "", "Pending, not attempted yet and due later"),
  /** Pending, with the next attempt before this time. A duration such as `"1d"` looks forward. */
  due_before: row(
    "due-before",
    "time",
    "TIME",
    "Pending and due before this time (2h: in 2 hours)",
  ),
  kind: row("kind", "column", "KIND", "Filter by kind"),
  deliver_to: row("to", "strings", "DEST", "Filter by destination"),
  dedup_key: row("dedup-key", "strings", "KEY", "Filter by dedup key"),
  ordering_key: row("ordering-key", "column", "KEY", "Filter by ordering key"),
  /** The last word of the latest reason, such as `max_attempts`. */
  reason: row("reason", "reasons", "REASON", "Filter by reason code, such as max_attempts"),
  /** The latest transition was at this time or later, in epoch seconds. */
  since: row("since", "time", "TIME", "Updated at or after this time (2h: two hours ago)"),
  /** The latest transition was before this time, in epoch seconds. */
  before: row("before", "time", "TIME", "Updated before this time"),
  correlation_id: row("correlation-id", "column", "ID", "Filter by correlation ID"),
  tenant_id: row("tenant-id", "column", "ID", "Filter by tenant ID"),
  user_id: row("user-id", "column", "ID", "Filter by user ID"),
  /** Literal text in the body, correlation ID, tenant ID or a key. Case is ignored. */
  search: row("search", "text", "TEXT", "Filter by text in the body or keys"),
  /** Literal text in the last error. Case is ignored. */
  error: row("error", "text", "TEXT", "Filter by text in the last error"),
};

export type Filters = typeof FILTERS;

/** In a `Selection`, a filter has the name of its flag in camel case. */
export type FieldOf<Flag> = Flag extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<FieldOf<Rest>>}`
  : Flag & string;

/** The values of some filters. A message must match all of them. */
export type FilterFields = {
  readonly [F in Filters[keyof Filters] as FieldOf<F["flag"]>]?: FilterValues[F["type"]];
};

export interface FilterDefinition extends Row<string, FilterType> {
  readonly key: keyof Filters;
  readonly field: keyof FilterFields;
}

export const FILTER_LIST = Object.entries(FILTERS).map(([key, filter]) => {
  const field = filter.flag.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  return { ...filter, key, field } as FilterDefinition;
});

const IS_REPEATABLE: Readonly<Record<FilterType, boolean>> = {
  column: true,
  strings: true,
  statuses: true,
  reasons: true,
  time: false,
  text: false,
  switch: false,
};

export function isRepeatable(type: FilterType): boolean {
  return IS_REPEATABLE[type];
}

/** Returns the filters that are set, in the order of the table. An empty list sets no filter. */
export function filtersIn(fields: FilterFields): readonly FilterDefinition[] {
  return FILTER_LIST.filter(({ field }) => {
    const value = fields[field];
    return Array.isArray(value) ? value.length > 0 : value !== undefined;
  });
}

/** The filters that no database evaluates. `app/messages/search.ts` matches them. */
export const TEXT_FILTERS: readonly FilterDefinition[] = FILTER_LIST.filter(
  ({ type }) => type === "text",
);

export function hasTextFilter(fields: FilterFields): boolean {
  return TEXT_FILTERS.some(({ field }) => fields[field] !== undefined);
}

export function withoutTextFilters<Fields extends FilterFields>(fields: Fields): Fields {
  const rest = { ...fields };
  for (const { field } of TEXT_FILTERS) delete rest[field];
  return rest;
}

/**
 * The filters that select a part of the pending messages, each with the reason codes that its
 * messages can have. No message matches both filters.
 */
export const PENDING_FILTERS = {
  failing: ["retry_backoff", "released", "config_fault", "enqueued", "operator_retry"],
  scheduled: ["enqueued", "operator_retry"],
} as const;

export type PendingFilter = keyof typeof PENDING_FILTERS;

export function isPendingFilter(name: string): name is PendingFilter {
  return Object.hasOwn(PENDING_FILTERS, name);
}

/** Returns the statuses that the filters name or imply. An empty list allows every status. */
export function statusesIn(fields: FilterFields): FilterValues["statuses"] {
  const { status = [] } = fields;
  return status.length === 0 && pendingFlagIn(fields) !== null ? ["pending"] : status;
}

/** How far `before` may be ahead in a change, because clocks differ. In seconds. */
const BEFORE_TOLERANCE_S = 60;

/**
 * Whether `before` is in the future and ends no range. It then matches every message, so it was
 * probably meant for the due time.
 */
export function hasFutureBefore({ since, before = 0 }: FilterFields, now: number): boolean {
  return since === undefined && before > now + BEFORE_TOLERANCE_S;
}

/**
 * Checks the filter of a change, in the CLI, the library or the dashboard.
 * @param names what the caller calls `before` and `due_before`
 * @throws OutboxError of this kind if the filter `hasFutureBefore`
 */
export function refuseFutureBefore(
  fields: FilterFields,
  now: number,
  kind: "usage" | "data",
  [before, dueBefore]: readonly [string, string],
): void {
  if (!hasFutureBefore(fields, now)) return;
  throw new OutboxError(
    kind,
    `${before} is in the future, so every message matches it: it compares the time of the last update`,
    `use ${dueBefore} to select messages by when they are due`,
  );
}

type PendingFlag = PendingFilter | "due-before";

/** Returns the narrowest of the given flags that select only pending messages, or null. */
export function pendingFlagIn({ failing, scheduled, dueBefore }: FilterFields): PendingFlag | null {
  if (failing ?? scheduled) return failing ? "failing" : "scheduled";
  return dueBefore === undefined ? null : "due-before";
}

/** A flag or query parameter with one of its values. A switch has "". */
export type Parameter = readonly [name: string, value: string];

function contradicts(filter: PendingFlag, [name, value]: Parameter): boolean {
  if (name === "status") return value !== "pending";
  if (filter === "due-before")
    return name === "reason" && !REASONS.some((code) => code === `dispatch.pending.${value}`);
  if (name === "reason") return !PENDING_FILTERS[filter].some((reason) => reason === value);
  return name !== filter && isPendingFilter(name);
}

/**
 * Finds two filters that no message can match together, such as `--failing` and
 * `--status delivered`. The first selects only pending messages. Returns null if there are none.
 */
export function contradictionIn(fields: FilterFields): readonly [PendingFlag, Parameter] | null {
  const filter = pendingFlagIn(fields);
  if (filter === null) return null;
  const other = filtersIn(fields)
    .flatMap(({ flag, field }) =>
      [fields[field]].flat().map((value): Parameter => [flag, value === true ? "" : `${value}`]),
    )
    .find((each) => contradicts(filter, each));
  return other === undefined ? null : [filter, other];
}

/** Adds `failing` or `scheduled`, and removes the parameters that it implies or contradicts. */
export function narrowedTo(filter: PendingFilter, parameters: readonly Parameter[]): Parameter[] {
  const replaced = [filter, "status", "all"];
  const kept = parameters.filter(
    (each) => !replaced.includes(each[0]) && !contradicts(filter, each),
  );
  return [[filter, ""], ...kept];
}

/**
 * Turns the `search` parameter into `error`, to look for the same text in the last errors. Returns
 * null if there is no `search`, or if `error` is already set.
 */
export function searchInErrors(parameters: readonly Parameter[]): Parameter[] | null {
  const names = parameters.map(([name]) => name);
  if (!names.includes("search") || names.includes("error")) return null;
  return parameters.map(([name, value]) => [name === "search" ? "error" : name, value]);
}

/** Whether a query parameter sets a filter. An empty form field does not, but a switch does. */
export function setsFilter([name, value]: Parameter): boolean {
  return FILTER_LIST.some(({ flag, type }) => flag === name && (value !== "" || type === "switch"));
}
