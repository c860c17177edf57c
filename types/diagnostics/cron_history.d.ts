/** Epoch seconds. */
interface Period {
    readonly from: number;
    readonly until: number;
}
/** It reaches from a start to the next one, which came late. */
interface Outage extends Period {
    /** It interrupted a steady interval, so later runs do not judge it again. */
    readonly is_final?: true;
}
/** This is JSON, so its keys must stay. A punctual run changes nothing, and so writes nothing. */
export interface CronHistory {
    /** From this start until the latest one, every outage is listed. */
    readonly since: number;
    /** The oldest is first. */
    readonly outages: readonly Outage[];
    /** An interval that most gaps have had. It holds while any of the latest gaps still has it. */
    readonly steady_s?: number;
}
/**
 * @param starts the latest starts in the order of their runs; at least one
 * @param usualS the usual time between two starts, which counts while no interval is steady
 * @param earlier what the previous run knew
 */
export declare function cronHistory(starts: readonly number[], usualS: number, earlier?: CronHistory): CronHistory;
/** Returns the periods between the outages. The last one ends with the latest start. */
export declare function punctualPeriods({ since, outages }: CronHistory, latest: number): Period[];
/**
 * The median of the gaps between starts that agree with another. Runs by hand seldom do, but they
 * crowd out the starts of cron. So a proven interval yields to a shorter one only if all gaps
 * agree.
 */
export declare function usualGapS(starts: readonly number[], provenS: number | null): number | null;
export {};
