/**
 * Queries over many messages, which the dashboard repeats often. Finished messages have no index by
 * kind, destination or key, because each delivery would pay for it. So the queries read a limited
 * number of rows, and report when they stopped early.
 */
import type { AdminEvent } from "../../core/dispatch.ts";
import type { KeyFacts } from "../../diagnostics/key_order.ts";
import type { LostMessages, Lost } from "../../diagnostics/losses.ts";
import type { Failed } from "../../diagnostics/shares.ts";
import type { Situation } from "../../diagnostics/explain_context.ts";
import type { Status } from "../../core/lifecycle.ts";
import type { CountedLosses } from "../counted_losses.ts";
import type { ChangeManyOptions, ChangeCounts } from "../operations.ts";
import type { Listed, PageQuery, Selection } from "../view.ts";
import type { ManualRun } from "./manual_runs.ts";

/** What `lost` returned for these times. */
export interface KnownLosses {
  readonly seen: number;
  readonly recent: number;
  readonly losses: LostMessages;
  /**
   * Whether one filter retries all new dead letters, and no retry listed before probes a circuit.
   */
  readonly hasOneRetry: boolean;
}

export interface Searcher {
  /** Returns the newest messages of a selection. */
  search(options: SearchOptions): Promise<Searched>;
  /** Reads one step of a content search. */
  scan(options: ScanOptions): Promise<ScanStep>;
  /** With `head`, long payloads are cut off. */
  contents(
    seqs: readonly number[],
    extent: "head" | "whole",
  ): Promise<readonly SearchableMessage[]>;
  /** Yields these messages, oldest first. Only a few payloads are in memory at a time. */
  originals(seqs: readonly number[]): AsyncIterable<OriginalRequestFields>;
  /** Returns entries of the audit log, newest first. */
  audit(page: AuditPage): Promise<readonly Audited[]>;
  /** Returns the latest `schedules run` of each schedule, by its name. */
  manualRuns(): Promise<ReadonlyMap<string, ManualRun>>;
  /** Returns the ID of a message that was purged by ID or moved away; null for any other. */
  deletedId(seq: number): Promise<string | null>;
  /** Returns these messages, oldest first. */
  listed(seqs: readonly number[]): Promise<Searched["rows"]>;
  /** Counts a selection by status. `expired` includes cancelled messages. */
  counts(selection: Selection): Promise<Readonly<Record<Status, Count>>>;
  /** Returns the highest `seq`; 0 if there is no message. */
  top(): Promise<number>;
  /** Counts the messages of a selection that have a higher `seq`. */
  newer(selection: Selection, than: number): Promise<Count>;
  /** Returns the destinations with unfinished or recent messages, in the order `worstFirst`. */
  destinations(options: {
    readonly withinS: number;
    readonly atMost: number;
  }): Promise<readonly Traffic[]>;
  /**
   * Counts what a change by filter would do. It is exact, and so has no limit. It takes all retries
   * to be due at once.
   * @param pause called between its steps; it may throw to end the count
   */
  foresee(options: ForeseeOptions, pause?: () => Promise<void>): Promise<Foreseen>;
  /** Returns the newest dead letter of each reason. */
  deadExamples(): Promise<readonly DeadExample[]>;
  /**
   * Returns when past runners were active, oldest first. A killed runner leaves no
   * end, and is missing. Of `run --once`, only the latest starts are known.
   */
  shifts(): Promise<readonly Shift[]>;
  /** Returns what was lost after `seen`. Only a loss after `recent` can need attention. */
  lost(seen: number, recent: number): Promise<LostMessages>;
  /** Returns the text of the notice by which `lost` remembers the losses that were made up for. */
  madeUp(seen: number, recent: number): Promise<string>;
  /** Counts the newest dead letters after this time by destination and last error. */
  deadErrors(since: number): Promise<readonly Failed[]>;
  /** Returns the newest dead letters after this time: some past their expiry, and some not. */
  newestDead(since: number): Promise<readonly Lost[]>;
  /** Returns the oldest dead letters after this time if a recent one is superseded, else none. */
  deadIfSuperseded(since: number): Promise<readonly Lost[]>;
  /** Returns what decides the order of retries; null if no fix can reorder an ordering key. */
  keyFacts(known: KnownLosses): Promise<KeyFacts | null>;
  /** Returns those of these messages whose dedup key a newer message has taken. */
  superseded(seqs: readonly number[]): Promise<ReadonlySet<number>>;
  /**
   * Counts the pending messages of a recent period by when they were enqueued, oldest first.
   * Returns null if too many are pending, because no index has that time.
   */
  arrivals(period: {
    readonly spanS: number;
    readonly stepS: number;
  }): Promise<readonly Arrivals[] | null>;
}

/** The messages that were enqueued in one step of time and are pending now. */
export interface Arrivals {
  /** When the last of them was enqueued. */
  readonly at: number;
  readonly count: number;
}

export interface SearchOptions {
  readonly selection: Selection;
  /** The most rows; at least 1. */
  readonly limit: number;
  /** Only messages with a lower `seq`; null means all. */
  readonly after: number | null;
}

export interface Searched {
  readonly rows: readonly (Listed & Situation)[];
  /**
   * Set if the search stopped before it had `limit` rows or reached the oldest message. Pass it as
   * `after` to go on.
   */
  readonly stoppedAt: number | null;
}

export interface ScanOptions extends Omit<PageQuery, "limit"> {
  readonly words: Words;
}

/**
 * For each text filter, the runs of lowercase ASCII letters and digits that every match contains,
 * in this order. Null if the filter is not set.
 */
export type Words = Readonly<Record<"search" | "error", readonly string[] | null>>;

export interface ScanStep {
  /** Every match of this step, and possibly other messages. */
  readonly candidates: readonly SearchableMessage[];
  /** The `after` of the next step; null at the end of the table. */
  readonly next: number | null;
}

export interface SearchableMessage extends Pick<
  Listed,
  | "seq"
  | "id"
  | "kind"
  | "correlation_id"
  | "dedup_key"
  | "ordering_key"
  | "tenant_id"
  | "last_error"
  | "attempt"
  | "ack_required"
> {
  readonly payload: string;
}

/** The fields of a message's original request that lists leave out. */
export interface OriginalRequestFields {
  readonly seq: number;
  readonly payload: string;
  readonly traceparent: string | null;
  readonly retry_limit: "count" | "time" | null;
  readonly limit_is_default: 1 | null;
  /** Positive if a newer message has taken its dedup key. */
  readonly dedup_released: number;
  /** Set if it was replaced or cancelled, even if its running attempt has yet to end. */
  readonly replaced_by: string | null;
}

export interface AuditPage {
  /** Only the entries that name this message. */
  readonly id: string | null;
  /** Epoch seconds. For sweeps, it is compared with their `ended_at`. */
  readonly since: number | null;
  /** Only the purges by filter and the sweeps, which delete messages without naming them. */
  readonly isBulkDeletion?: boolean;
  /** The most entries; 0 means all. */
  readonly limit: number;
}

export interface Audited extends AdminEvent {
  /** The number that its message has or had; null if that is not known. */
  readonly seq: number | null;
}

export interface Count {
  readonly count: number;
  /** Whether counting stopped early. Then there are at least `count`, which may be 0. */
  readonly isMore: boolean;
}

/** What goes to one destination. Of finished messages, the latest 2,000 of each status count. */
export interface Traffic {
  readonly deliver_to: string;
  /**
   * Set if too many messages are pending to read them all. Then `waiting`, `failing`, `stuck` and
   * `failed` are lower bounds, and other destinations may be missing.
   */
  readonly isSampled?: true;
  /** Pending messages. */
  readonly waiting: number;
  /** Those of them that the filter `failing` selects. */
  readonly failing: number;
  /** Unfinished messages that have been tried often, or whose circuit is open. */
  readonly stuck: number;
  readonly running: number;
  readonly delivered: number;
  readonly dead: number;
  /** The dead letters that the destination permanently rejected. */
  readonly rejected: number;
  /** The failed attempts of the messages that changed in the period. */
  readonly failed: number;
  /** The median seconds from enqueueing to delivery; null if none was delivered. */
  readonly delay_s: number | null;
}

export interface ForeseeOptions extends Pick<ChangeManyOptions, "selection" | "change"> {
  /** Whether messages may stay unread if counters tell their number. */
  readonly maySample?: boolean;
}

export interface Foreseen extends Omit<ChangeCounts, "changed" | "statuses"> {
  /** How many messages would change, by destination. */
  readonly changed: ReadonlyMap<string, number>;
  /** Those messages, oldest first. An erasure of a tenant or user also has the running ones. */
  readonly seqs: readonly number[];
  /** The dead-lettered and expired ones among them. */
  readonly losses: CountedLosses;
  /** The statuses whose messages are missing from `seqs`. `changed` has a sample of them. */
  readonly sampled: readonly Status[];
  /** How many more would change, whose destinations were not read. */
  readonly unread: number;
}

export interface DeadExample extends Pick<Listed, "seq" | "deliver_to" | "last_error"> {
  /** The last word of the reason. */
  readonly reason: string;
}

/** Epoch seconds. Both are the same for a `run --once`. */
export interface Shift {
  readonly from: number;
  readonly until: number;
}
