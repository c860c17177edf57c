/**
 * Works out when cron started `run --once` on time. A database keeps only the latest starts, so
 * each run passes on in its report what the earlier starts showed. Pure.
 */
/** Epoch seconds. */
interface Period {
    readonly from: number;
    readonly until: number;
}
/** This is JSON, so its keys must stay. A punctual run changes nothing, and so writes nothing. */
export interface CronHistory {
    /** From this start until the latest one, every outage is listed. */
    readonly since: number;
    /** Each reaches from a start to the next one, which came late. The oldest is first. */
    readonly outages: readonly Period[];
}
/**
 * @param starts the latest starts in the order of their runs; at least one
 * @param gapS the usual time between two starts
 * @param earlier what the previous run knew
 */
export declare function cronHistory(starts: readonly number[], gapS: number, earlier?: CronHistory): CronHistory;
/** Returns the periods between the outages. The last one ends with the latest start. */
export declare function punctualPeriods({ since, outages }: CronHistory, latest: number): Period[];
export {};
