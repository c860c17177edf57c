/**
 * Interfaces to the clock, the time zone and randomness. `platform/host.ts` implements them, and
 * tests pass their own.
 */
/**
 * A moment of a monotonic clock that all processes of a machine share. The clock stops while the
 * machine sleeps, and nobody can set it.
 */
export interface MachineTime {
    /** Identifies the boot from which `s` counts. No two machines share one. */
    readonly boot: string;
    readonly s: number;
}
export interface Clock {
    /** Wall clock in epoch seconds, to the millisecond. Due times and leases use it. */
    now(): number;
    /** Monotonic clock in milliseconds. Timeouts use it. */
    monotonicMs(): number;
    /** Leases use this clock beside the wall clock. Null if this machine does not have it. */
    machine(): MachineTime | null;
    /** Seconds since the machine booted. Unlike `machine`, it includes the time asleep. */
    uptimeS?(): number;
    /**
     * Resolves after `ms` milliseconds, or at once when `signal` aborts. With 0 it resolves after one
     * turn of the event loop. Never rejects.
     */
    sleep(ms: number, signal?: AbortSignal): Promise<void>;
}
/** How long a machine has been awake and asleep since it booted, in seconds. */
export interface Uptime {
    readonly boot: string;
    readonly awakeS: number;
    readonly sleptS: number;
}
export declare function uptimeOf(clock: Clock): Uptime | null;
/** Local time. `utcOffsetS` returns the seconds to add to UTC at an instant in epoch seconds. */
export interface Zone {
    utcOffsetS(epochS: number): number;
}
export interface Entropy {
    /** A time-ordered UUID in 32 hex digits: the id of a message. */
    id(): string;
    /** A random UUID with hyphens: the id of the envelope. */
    signalId(): string;
    /** 128 random bits in 32 hex digits: a lock token or an acknowledgement token. */
    token(): string;
    /** Uniform in [0, 1). */
    random(): number;
}
/**
 * What this process can find out about another one. `unknown`: the other process has another host
 * name or PID namespace, or its pid may belong to a later process.
 */
export type Standing = "alive" | "gone" | "unknown";
/** One moment on both clocks. Waits use the monotonic time, due times the wall clock. */
export interface Moment {
    readonly monotonicMs: number;
    readonly epochS: number;
}
export declare function momentOf(clock: Clock): Moment;
/**
 * Seconds since a moment, by whichever clock shows more. The monotonic clock may stop while the
 * machine sleeps, and the wall clock may be set.
 */
export declare function ageS(clock: Clock, { epochS, monotonicMs }: Moment): number;
/** Whether somebody set the wall clock, or the machine slept, between two moments. */
export declare function hasClockJumped(before: Moment, after: Moment): boolean;
/** Unlike `instanceof Date`, this also works while fake timers have replaced the `Date` class. */
export declare function isDate(value: unknown): value is Date;
