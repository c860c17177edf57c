/** What the invariant checker knows: the rows as the journal reports them, and its own counts. */
import type { Outcome } from "../../../src/core/dispatch.ts";
import type { VirtualClock } from "../time.ts";
import type { Command } from "./commands.ts";
import type { CircuitRow, HoldRow, Row } from "./journal.ts";
import type { Process } from "./process.ts";

/** A claim: its process, its time on the monotonic clock, and the command that started under it. */
export interface Claimed {
  readonly by: Process;
  readonly atMs: number;
  /** Whether its lease was ever renewed. */
  renewed: boolean;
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
}

export interface State {
  readonly clock: VirtualClock;
  readonly rows: Map<number, Row>;
  readonly tallies: Map<number, Tally>;
  readonly claims: Map<string, Claimed>;
  readonly commands: Command[];
  readonly holds: Map<number, HoldRow>;
  readonly circuits: Map<string, CircuitRow>;
  /** For each destination, how many attempts have failed in a row. */
  readonly failures: Map<string, number>;
  readonly processes: Map<string, Process>;
  /**
   * When a message was last claimed for each destination, on the monotonic clock. Only kept in
   * scenarios with a pace.
   */
  readonly claimedAtMs: Map<string, number>;
  /** When a command last started for each destination, in the same scenarios. */
  readonly startedAtMs: Map<string, number>;
  /** How many claims were made. */
  claimed: number;
  /** The tokens of consumers' claims, with their processes. */
  readonly handling: Map<string, Process>;
  /** How many attempts have ended. */
  attempts: number;
  /** Runners that go on until they are stopped, with their start on the monotonic clock. */
  readonly runners: Map<Process, number>;
  /** For each kind, until when its command cannot be found, on the monotonic clock. */
  readonly brokenUntilMs: Map<string, number>;
  /**
   * When a claim was last made or ended, and when a command last failed to start, on the monotonic
   * clock; -1 for never.
   */
  workedAtMs: number;
  refusedAtMs: number;
  /**
   * When the last slow transaction ended, on the monotonic clock; -1 for never. During it, no other
   * process could write.
   */
  stalledAtMs: number;
  /** When the wall clock was last changed, on the monotonic clock; -1 for never. */
  steppedAtMs: number;
  /** Whether the wall clock was ever set back. */
  setBack: boolean;
}

/** An outcome that a runner passes to a transaction. */
export interface Settling {
  readonly token: string;
  readonly seq: number;
  readonly to: string;
  readonly outcome: Outcome["kind"];
}

export function newState(clock: VirtualClock): State {
  return {
    clock,
    rows: new Map(),
    tallies: new Map(),
    claims: new Map(),
    commands: [],
    holds: new Map(),
    circuits: new Map(),
    failures: new Map(),
    processes: new Map(),
    claimedAtMs: new Map(),
    startedAtMs: new Map(),
    claimed: 0,
    handling: new Map(),
    attempts: 0,
    runners: new Map(),
    brokenUntilMs: new Map(),
    workedAtMs: -1,
    refusedAtMs: -1,
    stalledAtMs: -1,
    steppedAtMs: -1,
    setBack: false,
  };
}

export function isOver({ status }: Pick<Row, "status">): boolean {
  return status !== "pending" && status !== "delivering";
}

/** Whether the row is claimed with a lease that is not over at this time. */
export function isLive(row: Row, at: number): boolean {
  return row.status === "delivering" && row.next_attempt_at > at;
}
