import type { Zone } from "./clock.js";
/** A null `timezone` is the machine's. This is stored as JSON, so its keys must stay. */
export type ScheduleTiming = {
    readonly cron: string;
    readonly timezone: string | null;
}
/** `from` is when a stored schedule was created. Its intervals count from then. */
 | {
    readonly every_ms: number;
    readonly from?: number;
};
export interface Recurrence {
    /** The first occurrence after this time. */
    readonly next: (after: number) => number;
    /** The last occurrence that is not after this time. */
    readonly latest: (at: number) => number;
}
/** @param local the machine's zone */
export declare function recurrenceOf(timing: ScheduleTiming, local: Zone): Recurrence;
/**
 * Rewrites what Croner does not accept: `monday` becomes `mon`, and the minutes `0/5` become
 * `0-59/5`. Timings are stored in this form, so that older releases can read them.
 */
export declare function standardCron(cron: string): string;
/** @throws OutboxError `data` unless the expression is valid and fires */
export declare function checkCron(cron: string): string;
/** @throws OutboxError `data` unless this names a time zone */
export declare function checkZone(name: string): string;
