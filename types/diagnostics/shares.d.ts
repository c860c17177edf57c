/** Breaks down the messages of a problem by destination and error. Pure. */
import type { Dispatch } from "../core/dispatch.js";
import type { View } from "./causes.js";
/** Messages to one destination with the same last error. */
export interface Failed extends Pick<Dispatch, "deliver_to" | "last_error"> {
    readonly count: number;
}
/** Unfinished messages of one kind that have failed. */
export interface FailuresOfKind extends Failed, Pick<Dispatch, "kind"> {
    /** Their `seq`, separated by commas. Null if they are running, so that no retry reaches them. */
    readonly seqs: string | null;
}
/** A group of waiting messages that was counted, but not read. */
export interface UnreadGroup extends Pick<Dispatch, "deliver_to"> {
    readonly count: number;
    readonly held_by: number | null;
    readonly failures: readonly FailuresOfKind[];
}
/** A part of the messages of a problem. */
export interface Share {
    /** The destination; null if the messages have something else in common, such as a hold. */
    readonly to: string | null;
    readonly source: string | null;
    /** `to nas`, or the reason why they wait. */
    readonly name: string;
    /** The last error, or the note of a hold. */
    readonly errorOrNote: string | null;
    readonly count: number;
    readonly isLowerBound: boolean;
}
export declare function shareOf({ deliver_to: to, last_error: errorOrNote, count }: Failed, { naming: { source }, shown }: View, isLowerBound?: boolean): Share;
export declare function sumOf(all: readonly {
    readonly count: number;
}[]): number;
/**
 * Counts the distinct destinations of all sources. A share without one, such as a hold, counts on
 * its own.
 */
export declare function subjectsIn(shares: readonly Share[]): number;
/** The largest shares of a problem. */
export interface Breakdown {
    readonly largest: readonly Share[];
    /** `and 37 more with 111 messages`; empty if there are no more. */
    readonly more: string;
}
/** Adds up the shares with the same destination and error line. Equal sizes keep their order. */
export declare function breakdownOf(shares: readonly Share[], atMost: number, isByError?: boolean): Breakdown;
/** @example sizeOf(share) === "at least 12" */
export declare function sizeOf({ count, isLowerBound }: Share): string;
