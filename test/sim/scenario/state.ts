/** What the invariant checker knows: the rows as the journal reports them, and its own counts. */
import type { SettleAndClaimOptions } from "../../../src/store/delivery.ts";
import type { VirtualClock } from "../time.ts";
import type { Act } from "./actions.ts";
import type { Command } from "./commands.ts";
import type { CircuitRow, Entry, HoldRow, Row } from "./journal.ts";
import type { Process } from "./process.ts";
import { PLAIN, type Rules } from "./rules.ts";

/** The checks of features. A run can use a single one, so that no fault hides another. */
export const CHECKS = [
  "arrival",
  "neighbours",
  "probes",
  "good message",
  "missing copy",
  "early copy",
  "needless copy",
  "copy before an ack",
  "copy behind a key",
  "stale copy",
  "wrong copy",
  "silent status",
  "false alarm",
  "false calm",
  "last error",
  "schedule",
  "replacement",
  "revival",
  "catch-up",
  "pause",
  "pace",
  "priority",
  "turns",
  "age",
  "claimed ahead",
  "behind prefetch",
  "place",
  "counters",
  "withdrawal",
] as const;

export type CheckName = (typeof CHECKS)[number];

/** The checks of one feature. They report with `State.fail`. */
export interface Check {
  /** Called before each transaction. */
  begins?(by: Process): void;
  /** Called when the state includes the transaction. */
  commit?(transaction: Transaction): void;
  starts?(command: Command): void;
  /** Called when a `run --once` of the office has ended that nothing disturbed. */
  drained?(by: Process): void;
  /** Called once a second. */
  pulse?(): void;
}

/** What a runner passes to a transaction, and when, on the monotonic clock. */
export interface Pass {
  readonly options: SettleAndClaimOptions;
  readonly atMs: number;
}

export interface Transaction {
  readonly by: Process;
  /** Null if it is no pass of a runner. */
  readonly pass: Pass | null;
  readonly entries: readonly Entry[];
  readonly entered: Row[];
  readonly moves: { readonly was: Row; readonly is: Row }[];
  /** The moves that are claims. */
  readonly claims: Transaction["moves"];
}

/** A claim: its process, its time on the monotonic clock, and the command that started under it. */
export interface Claimed {
  readonly by: Process;
  readonly atMs: number;
  /** The row before the claim, and after it. */
  readonly was: Row;
  readonly is: Row;
  /** By how many seconds a catch-up has brought it forward. */
  readonly earlyS: number;
  /** When its lease was last renewed; null for never. */
  renewedAtMs: number | null;
  command: Command | null;
}

/** The invariant checker's counts for a row. */
export interface Tally {
  /** Moves since the row was inserted, including the insert. */
  moves: number;
  /** Claims since the insert or the last retry by an operator, without released ones. */
  claims: number;
  /** Commands since then. */
  starts: number;
  /** Whether an operator has ever retried it. */
  wasRetried?: boolean;
  /** When it would be due without a catch-up, and when its receiver wants it; epoch seconds. */
  backoffUntil?: number;
  askedUntil?: number;
}

/** What a `revive` asks for. The reset is in epoch seconds. */
export interface Revival {
  readonly seats: readonly string[];
  readonly resetAt: number;
  readonly ttlS: number;
  readonly replaces: boolean;
}

export interface State {
  readonly clock: VirtualClock;
  readonly rules: Rules;
  readonly fail: (check: CheckName, what: string) => void;
  /** The receivers that are down, and until when on the monotonic clock. */
  readonly outages: Map<string, { readonly act: Act; readonly untilMs: number }>;
  readonly revivals: Map<Process, Revival>;
  /** Whether the end has begun, in which every command succeeds and no schedule runs. */
  isCalm: boolean;
  readonly rows: Map<number, Row>;
  readonly tallies: Map<number, Tally>;
  readonly claims: Map<string, Claimed>;
  readonly commands: Command[];
  readonly holds: Map<number, HoldRow>;
  readonly circuits: Map<string, CircuitRow>;
  /** For each receiver, how many attempts have failed in a row. */
  readonly failures: Map<string, number>;
  readonly processes: Map<string, Process>;
  /** The latest claim that may delay the next under each pace, on the monotonic clock. */
  readonly pacedAtMs: Map<string, number>;
  /** How many claims were made. */
  claimed: number;
  /** The tokens of consumers' claims, with their processes. */
  readonly handling: Map<string, Process>;
  /** How many attempts have ended. */
  attempts: number;
  /** Runners that go on until they are stopped, with their start on the monotonic clock. */
  readonly runners: Map<Process, number>;
  /** Each `run --once`. */
  readonly drains: Set<Process>;
  /** For each kind, until when its command cannot be found, on the monotonic clock. */
  readonly brokenUntilMs: Map<string, number>;
  /** When a command last failed to start, on the monotonic clock; -1 for never. */
  refusedAtMs: number;
  /**
   * When the last slow transaction ended, on the monotonic clock; -1 for never. During it, no other
   * process could write.
   */
  stalledAtMs: number;
  /** When the wall clock was last changed, on the monotonic clock; -1 for never. */
  steppedAtMs: number;
  /** By how many seconds. */
  steppedS: number;
  /** The latest time that the wall clock showed before a change. */
  latest: number;
  /** Whether the wall clock was ever set back. */
  setBack: boolean;
}

export function newState(
  clock: VirtualClock,
  rules = PLAIN,
  fail: State["fail"] = () => {},
): State {
  return {
    clock,
    rules,
    fail,
    outages: new Map(),
    revivals: new Map(),
    isCalm: false,
    rows: new Map(),
    tallies: new Map(),
    claims: new Map(),
    commands: [],
    holds: new Map(),
    circuits: new Map(),
    failures: new Map(),
    processes: new Map(),
    pacedAtMs: new Map(),
    claimed: 0,
    handling: new Map(),
    attempts: 0,
    runners: new Map(),
    drains: new Set(),
    brokenUntilMs: new Map(),

    refusedAtMs: -1,
    stalledAtMs: -1,
    steppedAtMs: -1,
    steppedS: 0,
    latest: 0,
    setBack: false,
  };
}

export function isOver({ status }: Pick<Row, "status">): boolean {
  return status !== "pending" && status !== "delivering";
}

/** Whether the row waits for a time that its sender or an operator chose. */
export function isScheduled({ reason_code, next_attempt_at }: Row, at: number): boolean {
  return /\.(enqueued|operator_retry)$/.test(reason_code) && next_attempt_at > at;
}

export function isReplaced({ replaced_by, reason_code }: Row): boolean {
  return replaced_by !== null && reason_code !== "dispatch.pending.operator_retry";
}

/** Returns the rows that a transaction has replaced, whether they were waiting or being sent. */
export function withdrawnIn({ entries }: Transaction): Transaction["moves"] {
  return entries.flatMap(({ what, was, is }) =>
    what === "row" && was?.replaced_by === null && is?.replaced_by != null ? { was, is } : [],
  );
}

/** Returns the dedup key of a row that replaces its predecessor, otherwise null. */
export function replaceKeyOf({ dedup_key: key }: Row): string | null {
  return key === "schedule:beat" || key?.startsWith("latest ") === true ? key : null;
}

/** Whether a waiting row got another due time without a move. */
export function isCaughtUp(was: Row, is: Row): boolean {
  return (
    was.status === "pending" &&
    was.reason_code === is.reason_code &&
    was.updated_at === is.updated_at &&
    is.reason_code !== "dispatch.pending.operator_retry"
  );
}

/** Whether the row is claimed with a lease that is not over at this time. */
export function isLive(row: Row, at: number): boolean {
  return row.status === "delivering" && row.next_attempt_at > at;
}
