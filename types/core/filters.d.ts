import { type Status } from "./lifecycle.js";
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
/** The keys are the names in the library and the audit log. The comments document the library. */
export declare const FILTERS: {
    /** `cancelled` and `replaced` select the expired messages with that reason. */
    status: Row<"status", "statuses">;
    /**
     * Pending after a failed attempt, or due and behind an open circuit breaker. A retry with this
     * filter also resets the circuit breaker and any rate limit pause.
     */
    failing: Row<"failing", "switch">;
    /** Pending, due later, and not attempted since it was enqueued or retried. */
    scheduled: Row<"scheduled", "switch">;
    /** Pending, with the next attempt before this time. A duration such as `"1d"` looks forward. */
    due_before: Row<"due-before", "time">;
    kind: Row<"kind", "column">;
    deliver_to: Row<"to", "strings">;
    dedup_key: Row<"dedup-key", "strings">;
    ordering_key: Row<"ordering-key", "column">;
    /** The last word of the latest reason, such as `max_attempts`. */
    reason: Row<"reason", "reasons">;
    /** The latest transition was at this time or later, in epoch seconds. */
    since: Row<"since", "time">;
    /** The latest transition was before this time, in epoch seconds. */
    before: Row<"before", "time">;
    correlation_id: Row<"correlation-id", "column">;
    tenant_id: Row<"tenant-id", "column">;
    user_id: Row<"user-id", "column">;
    /** Literal text in the body, correlation ID, tenant ID or a key. Case is ignored. */
    search: Row<"search", "text">;
    /** Literal text in the last error. Case is ignored. */
    error: Row<"error", "text">;
};
export type Filters = typeof FILTERS;
/** In a `Selection`, a filter has the name of its flag in camel case. */
export type FieldOf<Flag> = Flag extends `${infer First}-${infer Rest}` ? `${First}${Capitalize<FieldOf<Rest>>}` : Flag & string;
/** The values of some filters. A message must match all of them. */
export type FilterFields = {
    readonly [F in Filters[keyof Filters] as FieldOf<F["flag"]>]?: FilterValues[F["type"]];
};
export interface FilterDefinition extends Row<string, FilterType> {
    readonly key: keyof Filters;
    readonly field: keyof FilterFields;
}
export declare const FILTER_LIST: FilterDefinition[];
export declare function isRepeatable(type: FilterType): boolean;
/** Returns the filters that are set, in the order of the table. An empty list sets no filter. */
export declare function filtersIn(fields: FilterFields): readonly FilterDefinition[];
/** The filters that no database evaluates. `app/messages/search.ts` matches them. */
export declare const TEXT_FILTERS: readonly FilterDefinition[];
export declare function hasTextFilter(fields: FilterFields): boolean;
export declare function withoutTextFilters<Fields extends FilterFields>(fields: Fields): Fields;
/**
 * The filters that select a part of the pending messages, each with the reason codes that its
 * messages can have. No message matches both filters.
 */
export declare const PENDING_FILTERS: {
    readonly failing: readonly ["retry_backoff", "released", "config_fault", "enqueued", "operator_retry"];
    readonly scheduled: readonly ["enqueued", "operator_retry"];
};
export type PendingFilter = keyof typeof PENDING_FILTERS;
export declare function isPendingFilter(name: string): name is PendingFilter;
/** Returns the statuses that the filters name or imply. An empty list allows every status. */
export declare function statusesIn(fields: FilterFields): FilterValues["statuses"];
/**
 * Whether `before` is in the future and ends no range. It then matches every message, so it was
 * probably meant for the due time.
 */
export declare function hasFutureBefore({ since, before }: FilterFields, now: number): boolean;
/**
 * Checks the filter of a change, in the CLI, the library or the dashboard.
 * @param names what the caller calls `before` and `due_before`
 * @throws OutboxError of this kind if the filter `hasFutureBefore`
 */
export declare function refuseFutureBefore(fields: FilterFields, now: number, kind: "usage" | "data", [before, dueBefore]: readonly [string, string]): void;
type PendingFlag = PendingFilter | "due-before";
/** Returns the narrowest of the given flags that select only pending messages, or null. */
export declare function pendingFlagIn({ failing, scheduled, dueBefore }: FilterFields): PendingFlag | null;
/** A flag or query parameter with one of its values. A switch has "". */
export type Parameter = readonly [name: string, value: string];
/**
 * Finds two filters that no message can match together, such as `--failing` and
 * `--status delivered`. The first selects only pending messages. Returns null if there are none.
 */
export declare function contradictionIn(fields: FilterFields): readonly [PendingFlag, Parameter] | null;
/** Adds `failing` or `scheduled`, and removes the parameters that it implies or contradicts. */
export declare function narrowedTo(filter: PendingFilter, parameters: readonly Parameter[]): Parameter[];
/**
 * Turns the `search` parameter into `error`, to look for the same text in the last errors. Returns
 * null if there is no `search`, or if `error` is already set.
 */
export declare function searchInErrors(parameters: readonly Parameter[]): Parameter[] | null;
/** Whether a query parameter sets a filter. An empty form field does not, but a switch does. */
export declare function setsFilter([name, value]: Parameter): boolean;
export {};
