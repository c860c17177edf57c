/**
 * The filters that select messages. The command line, the library, the dashboard, the audit log and
 * both engines derive theirs from this table.
 */
import type { Status } from "./lifecycle.ts";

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
  /** Literal text in the body, correlation ID, tenant ID or a key. Case is ignored. */
  search: row("search", "text", "TEXT", "Filter by text in the body or keys"),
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

export function isRepeatable(type: FilterType): boolean {
  return type !== "time" && type !== "text" && type !== "switch";
}

/** Returns the filters that are set, in the order of the table. An empty list sets no filter. */
export function filtersIn(fields: FilterFields): readonly FilterDefinition[] {
  return FILTER_LIST.filter(({ field }) => {
    const value = fields[field];
    return Array.isArray(value) ? value.length > 0 : value !== undefined;
  });
}

/** Whether a query parameter sets a filter. An empty form field does not, but a switch does. */
export function setsFilter([name, value]: readonly [name: string, value: string]): boolean {
  return FILTER_LIST.some(({ flag, type }) => flag === name && (value !== "" || type === "switch"));
}
