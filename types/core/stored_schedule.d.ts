/**
 * The schedules that applications store, and what a runner does with one. Times are epoch seconds.
 *
 * 1. A schedule and its positions are separate rows. Applications write the schedule and runners
 *    the positions, so neither ever changes a row that the other has changed.
 * 2. A new schedule gets its first position, which says when a runner must look at it. An edit of
 *    its times, or the end of a pause, adds another position that is due at once. So does an edit
 *    of its kind, which only release 0.14.0 can make.
 * 3. A runner that looks at a schedule takes each position for a runner's entry of schedule.ts, and
 *    so finds the occurrence that is owed by the same rule. One commit enqueues that occurrence,
 *    and merges the positions into the first.
 * 4. If the schedule is locked or cannot fire, the runner only postpones its next look. The
 *    occurrence stays owed, and the schedule is out of the way of others.
 */
import type { Dispatch } from "./dispatch.js";
import { type ScheduleTiming } from "./recurrence.js";
import { type AttemptLimit, type CheckedRequest } from "./request.js";
import type { Schedule } from "./schedule.js";
/** The longest name, in bytes of UTF-8. With a time, it fits into a `schedule_run_id`. */
export declare const STORED_NAME_BYTES = 200;
/** What an application says of a schedule. Equal schedules have equal values here. */
export interface ScheduleDefinition {
    readonly name: string;
    readonly kind: string;
    readonly deliver_to: string;
    readonly tenant_id: string | null;
    readonly user_id: string | null;
    /** A `ScheduleTiming`, as JSON. */
    readonly timing: string;
    readonly paused: 0 | 1;
    /** `StoredOptions`, as JSON. */
    readonly options: string;
    readonly body: string;
}
export interface StoredSchedule extends ScheduleDefinition {
    /** A schedule that is removed and stored again has a new ID. */
    readonly id: string;
    /** Starts at 1, and rises with each edit. */
    readonly revision: number;
    readonly created_at: number;
    readonly updated_at: number;
    /** The end of its latest pause. No occurrence up to that time is owed. */
    readonly resumed_at: number | null;
}
export interface StoredPosition {
    /** The revision of the schedule that added this position. */
    readonly revision: number;
    readonly moves: number;
    readonly timing: string;
    /** The occurrences of `timing` up to this time are done, or came before it was stored. */
    readonly at: number;
    /** The latest occurrence that was enqueued or skipped. Only the first position has one. */
    readonly last_at: number | null;
    /** Why the latest look has left an occurrence owed. */
    readonly error: string | null;
}
export interface ScheduleWithPositions extends StoredSchedule {
    /** In the order of their revisions. */
    readonly positions: readonly StoredPosition[];
}
/** What `outbox.schedules` returns for a stored schedule. Times are epoch seconds. */
export interface ListedStoredSchedule {
    readonly name: string;
    readonly kind: string;
    readonly deliver_to: string;
    readonly body: unknown;
    readonly tenant_id: string | null;
    readonly user_id: string | null;
    /** With `cron`, `timezone` is set and `every` is null. */
    readonly cron: string | null;
    readonly timezone: string | null;
    /** A duration, such as `"1h"`. */
    readonly every: string | null;
    readonly missed: "latest" | "skip";
    readonly paused: boolean;
    readonly replace: boolean;
    readonly expires_in: string | null;
    readonly ordering_key: string | null;
    /** The limit that its kind had when it was stored; missing if the kind had none. */
    readonly attempt_limit?: {
        readonly max_attempts: number;
        readonly retry_limit: "count" | "time";
    };
    readonly created_at: number;
    readonly updated_at: number;
    /** The next occurrence in the future; null if the schedule is paused or its times are invalid. */
    readonly next_at: number | null;
    /** An occurrence that is due, but has not been enqueued yet. */
    readonly due_at: number | null;
    /** The latest occurrence that was enqueued or skipped. */
    readonly last_at: number | null;
    /** The message of that occurrence; null if it was skipped or has been deleted. */
    readonly last_message: Pick<Dispatch, "id" | "seq" | "status" | "reason_code"> | null;
    /** Why the schedule cannot fire; null if nothing keeps it from firing. */
    readonly error: string | null;
}
export declare function definitionOf(schedule: Schedule): ScheduleDefinition;
/** Returns the first occurrence of a new schedule, if it is created at `now`. */
export declare function firstOccurrence(timing: ScheduleTiming, now: number): number;
/** The first position of a schedule after a runner has looked at it. */
export interface Advanced {
    readonly timing: string;
    readonly at: number;
    readonly next_at: number | null;
    /** The occurrence that was owed; null if none was. */
    readonly last_at: number | null;
    /** Its message; null if there is no occurrence, or it is skipped. */
    readonly request: CheckedRequest | null;
}
/**
 * @param declared the limit that this process declares for the kind, in place of the stored one
 * @throws if this process cannot read the schedule, for example because it lacks its time zone
 */
export declare function advanceStored(stored: ScheduleWithPositions, time: number, declared?: AttemptLimit): Advanced;
/**
 * Returns the message of a manual run. Its dedup key is no occurrence's, but lets a removal of the
 * schedule cancel it.
 */
export declare function manualRunOf(stored: StoredSchedule, now: number): CheckedRequest;
/** Never throws for a schedule that cannot be read, so that a list shows the others too. */
export declare function listedOf(stored: ScheduleWithPositions, last_message: ListedStoredSchedule["last_message"], now: number): ListedStoredSchedule;
interface Occurrences {
    /** The latest one that still needs a message. */
    readonly due: number | null;
    readonly next: number | null;
}
export declare function occurrencesOf(stored: ScheduleWithPositions, now: number): Occurrences;
export {};
