/** Decides which occurrence becomes a message (docs/internals/decisions.md#schedules). */
import type { Zone } from "./clock.js";
import { type ScheduleTiming } from "./recurrence.js";
import type { CheckedRequest } from "./request.js";
export declare const SCHEDULE_NAME: RegExp;
export declare const BAD_NAME = "is not a valid name; use up to 64 letters, digits, '_', '-' and '.'";
export declare const MAX_SCHEDULES = 1000;
export declare const EVERY_MS: {
    readonly min: number;
    readonly max: number;
};
/** A schedule as the settings or a program give it. Durations are in milliseconds. */
export interface ScheduleFields {
    readonly name: string;
    readonly cron?: string | undefined;
    readonly timezone?: string | undefined;
    readonly every?: number | undefined;
    readonly missed?: "latest" | "skip" | undefined;
    readonly paused?: boolean | undefined;
    readonly replace?: boolean | undefined;
    readonly expires_in?: number | undefined;
    /** What the messages of all occurrences have in common. */
    readonly request: CheckedRequest;
}
export interface Schedule extends ScheduleFields {
    readonly timing: ScheduleTiming;
    /** What the dedup keys of its occurrences begin with, if that is not its `scheduleKey`. */
    readonly key?: string;
}
/** Returns what is wrong with the timing, or null. */
export declare function conflictIn({ cron, every, timezone }: Partial<ScheduleFields>): string | null;
/**
 * Adds the timing to a schedule. On PostgreSQL the default zone is UTC, because the runners of one
 * server may be in different zones.
 */
export declare function scheduleIn(fields: ScheduleFields, database: string): Schedule;
/**
 * The entry by which a runner records that it serves a schedule. This is stored as JSON, so its
 * keys must stay.
 */
export interface Served {
    /** The host and its settings file; null for library workers. */
    readonly owner: string | null;
    readonly timing: ScheduleTiming;
    readonly kind: string;
    readonly deliver_to: string;
    /** The occurrences up to this time are done, or came before the schedule was known. */
    readonly at: number;
    /** The first occurrence after `at`, which saves an idle run the calculation. */
    readonly next: number;
    /** The entries of version 0.3.0 lack the keys from here on. */
    readonly paused?: boolean;
    /** The end of the latest pause. This runner owes no occurrence up to that time. */
    readonly resumed_at?: number | undefined;
    /** The runner's zone, and its offset at `at`, if the timing depends on it. */
    readonly zone?: {
        readonly name: string;
        readonly offset_s: number;
    } | undefined;
}
/** What a database knows of a schedule. */
export interface Position {
    /** The latest occurrence that was enqueued or skipped; null if there is none yet. */
    readonly last_at: number | null;
    readonly served: readonly Served[];
}
/** The part of a position that decides which occurrences are owed. */
export interface Owed extends Pick<Position, "last_at"> {
    readonly served: readonly Pick<Served, "timing" | "at" | "paused">[];
}
/** The time in epoch seconds, and the machine's zone. */
interface Present {
    readonly now: number;
    readonly zone: Zone;
}
/** The runner that looks at a position. */
export interface Viewer extends Present, Pick<Served, "owner"> {
    /** When this runner first checked its schedules. */
    readonly startedAt?: number;
    readonly zoneName?: () => string;
}
export declare const NEW: Position;
/** How often a runner records that it still serves a schedule. */
export declare const REFRESH_S = 600;
export declare const SKIP_AFTER_S = 300;
export declare function isSameTiming(one: {
    timing: ScheduleTiming;
}, other: {
    timing: ScheduleTiming;
}): boolean;
/** Returns the latest occurrence that still needs a message; null if there is none. */
export declare function dueOf(timing: ScheduleTiming, position: Owed, { now, zone }: Present): number | null;
/** Returns the first occurrence after now that will need a message. */
export declare function nextOf(timing: ScheduleTiming, position: Owed, { now, zone }: Present): number;
/**
 * Returns the earliest `at` of all entries, or 0 for a new schedule. It is in the future if the
 * clock was set back.
 */
export declare function knownSince(served: Owed["served"]): number;
type Timed = Pick<Schedule, "timing" | "paused">;
/** Returns the position in which the occurrences of this runner's pause count as done. */
export declare function pastPause(schedule: Timed, position: Position, viewer: Viewer): Position;
/** Returns the message for an occurrence; null if it is skipped. */
export declare function requestFor(schedule: Schedule, at: number, now: number): CheckedRequest | null;
/** Returns the message that stands for the time `at`, without a dedup key. */
export declare function messageOf(schedule: Schedule, at: number, now: number): CheckedRequest;
/**
 * Returns the position to store after a runner has looked at it; null if it can stay. A runner
 * removes only its own entry, and others that have long been silent.
 * @param schedule undefined if this runner has none of that name
 */
export declare function advance(schedule: Schedule | undefined, position: Position, viewer: Viewer): Position | null;
export {};
