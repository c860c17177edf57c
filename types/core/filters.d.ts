/**
 * The filters that select messages. The command line, the library, the dashboard, the audit log and
 * both engines derive theirs from this table.
 */
import type { Status } from "./lifecycle.js";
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
    /** Literal text in the body, correlation ID, tenant ID or a key. Case is ignored. */
    search: Row<"search", "text">;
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
/** Whether a query parameter sets a filter. An empty form field does not, but a switch does. */
export declare function setsFilter([name, value]: readonly [name: string, value: string]): boolean;
export {};
