/** Finds out who delivers from a database, by the entries of its runners. Pure. */
import type { Standing } from "../core/clock.js";
import type { Priority } from "../core/priority.js";
export interface Ranking {
    /** The high and low kinds of a runner, if it has any. */
    readonly priorities?: Readonly<Record<string, Priority>> | undefined;
}
/** The entry that a runner makes. */
interface Registered extends Ranking {
    readonly holder: string;
    /** Epoch seconds. */
    readonly since: number;
    /** The PATH in which it looks for commands. */
    readonly path: string;
    /** Its latest sign of life, if the database records those. */
    readonly seen?: {
        readonly at: number;
        readonly isFresh: boolean;
    };
}
/** The entries of the runners of a database. */
export interface RegisteredRunners {
    /** Each `run` that has not noted its end, oldest first. Killed runners are among them. */
    readonly running: readonly Registered[];
    readonly ended: (Registered & {
        readonly ended_at: number;
    }) | null;
    /**
     * The latest `run --once`. `gap_s` is the usual time between two, in seconds; null if there was
     * only one.
     */
    readonly once: {
        readonly latest: Registered;
        readonly gap_s: number | null;
    } | null;
}
export type Deliverer = Ranking & Presence;
type Presence = {
    readonly is: "running";
    /** The machine of the runner; null if unknown. */
    readonly host: string | null;
    readonly since: number;
    readonly path: string;
}
/** Something, such as cron, starts `run --once` again and again. */
 | {
    readonly is: "cron";
    readonly since: number;
    readonly gapS: number;
    readonly path: string;
} | {
    readonly is: "none";
    /** The last runner and its end; null if there never was one. */
    readonly last: {
        readonly how: "run" | "run --once" | "killed" | "silent";
        /** Epoch seconds. When a killed runner began, or a silent one was last heard of. */
        readonly endedAt: number;
    } | null;
    readonly path: string | null;
};
/** What this machine knows about the processes of runners. */
export interface Processes {
    readonly standingOf: (holder: string) => Standing;
    readonly parseHolder: (holder: string) => {
        readonly host: string;
    } | null;
}
/** Cron starts nothing more often than once a minute. */
export declare const CRON_TICK_S = 60;
/** @param now epoch seconds */
export declare function delivererOf({ running, ended, once }: RegisteredRunners, now: number, { standingOf, parseHolder }: Processes): Deliverer;
/** Returns the host of each runner that gives signs of life. Only a server records those. */
export declare function hostsAtWork({ running }: RegisteredRunners, { standingOf, parseHolder }: Processes): readonly string[];
/** Returns how many seconds a message may be due: twice the usual time between two looks. */
export declare function pickupTimeoutS(deliverer: Deliverer): number;
export {};
