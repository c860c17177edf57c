/** Breaks down the messages of a problem by destination and error. Pure. */
import type { Dispatch } from "../core/dispatch.ts";
import { errorLine } from "../core/error_line.ts";
import { count as counted } from "../core/format.ts";
import type { View } from "./causes.ts";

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

export function shareOf(
  { deliver_to: to, last_error: errorOrNote, count }: Failed,
  { naming: { source }, shown }: View,
  isLowerBound = false,
): Share {
  const name = `to ${shown(to)}${source === null ? "" : ` in source ${source}`}`;
  return { to, source, name, errorOrNote, count, isLowerBound };
}

export function sumOf(all: readonly { readonly count: number }[]): number {
  return all.reduce((sum, { count }) => sum + count, 0);
}

/**
 * Counts the distinct destinations of all sources. A share without one, such as a hold, counts on
 * its own.
 */
export function subjectsIn(shares: readonly Share[]): number {
  return new Set(shares.map((share) => share.to ?? share)).size;
}

function subjectOf(share: Share): string | Share {
  return share.to === null ? share : `${share.source ?? ""}\n${share.to}`;
}

/** The largest shares of a problem. */
export interface Breakdown {
  readonly largest: readonly Share[];
  /** `and 37 more with 111 messages`; empty if there are no more. */
  readonly more: string;
}

/** Adds up the shares with the same destination and error line. Equal sizes keep their order. */
export function breakdownOf(shares: readonly Share[], atMost: number, isByError = true): Breakdown {
  const lines = new Map<string | null, string>([[null, ""]]);
  const lineOf = (errorOrNote: string | null): string =>
    lines.get(errorOrNote) ??
    lines.set(errorOrNote, errorLine(errorOrNote ?? "")).get(errorOrNote) ??
    "";

  const sums = new Map<unknown, Share>();
  for (const share of shares) {
    const subject = subjectOf(share);
    const key =
      isByError && typeof subject === "string"
        ? `${subject}\n${lineOf(share.errorOrNote)}`
        : subject;
    const before = sums.get(key);
    sums.set(key, before === undefined ? share : { ...before, count: before.count + share.count });
  }

  const all = [...sums.values()].toSorted((one, other) => other.count - one.count);
  const rest = all.slice(atMost);
  const bound = all.some(({ isLowerBound }) => isLowerBound) ? "at least " : "";
  const messages = sumOf(rest) === 0 ? "" : ` with ${counted(sumOf(rest), "message")}`;
  const more = rest.length === 0 ? "" : `and ${bound}${rest.length} more${messages}`;
  return { largest: all.slice(0, atMost), more };
}

/** @example sizeOf(share) === "at least 12" */
export function sizeOf({ count, isLowerBound }: Share): string {
  return count === 0 ? "" : `${isLowerBound ? "at least " : ""}${count}`;
}
