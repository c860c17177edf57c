/**
 * Works out when cron started `run --once` on time. A database keeps only the latest starts, so
 * each run passes on in its report what the earlier starts showed. Pure.
 */
/** Epoch seconds. */
interface Period {
    readonly from: number;
    readonly until: number;
}
/** It reaches from a start to the next one, which came late. */
interface Outage extends Period {
    /** The steady interval that it interrupted, and its place in a series. Such an outage is final. */
    readonly broke?: {
        readonly gap_s: number;
        readonly nth: number;
    };
}
/** This is JSON, so its keys must stay. A punctual run changes nothing, and so writes nothing. */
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
 * Adds the new gaps that interrupt a steady interval, before they can be taken for a longer one.
 * @param gapS the usual time between two starts when the history was written
 */
export declare function withInterruptions(history: CronHistory, starts: readonly number[], gapS: number): CronHistory;
/** Returns the periods between the outages. The last one ends with the latest start. */
export declare function punctualPeriods({ since, outages }: CronHistory, latest: number): Period[];
export {};
