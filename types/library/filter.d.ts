/** Filters as programs write them: named like the columns, each with one value or several. */
import type { Database } from "./database.js";
import { type Status } from "../core/lifecycle.js";
import { type Change, type Withdrawn } from "../store/operations.js";
import type { Page, Selection } from "../store/view.js";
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
export type ChangeFilter = (Filter & {
    readonly all?: undefined;
}) | {
    readonly all: true;
};
/** The result of a change by filter. */
export interface Changed {
    readonly changed: number;
    /**
     * How many matched but did not change: their command is running, or their expiry is too early.
     */
    readonly refused: number;
}
export interface ChangeOptions {
    readonly actor?: string | undefined;
    readonly dry_run?: boolean | undefined;
}
/**
 * Changes all that match, oldest first, in the caller's transaction or one of its own.
 * @throws OutboxError as `retry`
 */
export declare function changeBy(db: Database, filter: ChangeFilter, change: Change, options: ChangeOptions): Changed;
/** @throws OutboxError `data` if the filter is empty, invalid or unsuitable for the change */
export declare function selectionToChange(filter: ChangeFilter, verb: Change["verb"]): Selection;
/** Which dispatches `list` returns, and how many. */
export interface ListFilter extends Filter {
    /** The most dispatches to return; 50 by default. 0 means all. */
    readonly limit?: number | undefined;
    readonly oldest_first?: boolean | undefined;
    /** Continues after this `seq`: the last one of the previous page. */
    readonly after?: number | undefined;
}
export declare function pageOf(filter: ListFilter): Page;
