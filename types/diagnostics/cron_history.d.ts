/**
 * Works out when cron started `run --once` on time. A database keeps only the latest starts, so
 * each run passes on in its report what the earlier starts showed. Pure.
 */
/** Epoch seconds. */
interface Period {
    readonly from: number;
    readonly until: number;
}
/** The time from one start to the next, if that next start came late. */
interface Outage extends Period {
    /**
     * Set if the outage interrupted a steady interval of `gap_s` seconds. `nth` is its number in a
     * series of outages. Such an outage is never judged again.
     */
    readonly broke?: {
        readonly gap_s: number;
        readonly nth: number;
    };
}
/**
 * When cron was late. It is stored as JSON, so keys must not be renamed. It lists only outages, so
 * a punctual run leaves it unchanged, which saves a write.
 */
export interface CronHistory {
    /** From this start until the latest one, every outage is listed. */
    readonly since: number;
    /** The oldest is first. */
    readonly outages: readonly Outage[];
}
/** An interval is steady once cron has kept it so many times. */
export declare const STEADY_GAPS = 10;
/**
 * @param starts the latest starts in the order of their runs; at least one
 * @param gapS the usual time between two starts
 * @param earlier what the previous run knew
 */
export declare function cronHistory(starts: readonly number[], gapS: number, earlier?: CronHistory): CronHistory;
/**
 * Records the new gaps that interrupt a steady interval as outages, before they can be mistaken for
 * a new, longer interval.
 * @param gapS the usual time between two starts when the history was written
 */
export declare function withInterruptions(history: CronHistory, starts: readonly number[], gapS: number): CronHistory;
/** Whether this time between two starts is longer than an interval of `gapS` seconds explains. */
export declare function isLate({ from, until }: Period, gapS: number): boolean;
/** Returns the periods between the outages. The last one ends with the latest start. */
export declare function punctualPeriods({ since, outages }: CronHistory, latest: number): Period[];
export {};
