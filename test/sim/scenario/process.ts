/**
 * A simulated process. Everything that it awaits goes through `cross`, so it can be killed or
 * frozen at any await.
 */
import type { Clock } from "../../../src/core/clock.ts";
import type { VirtualClock } from "../time.ts";
import type { House } from "./rules.ts";
import type { Mishap } from "./actions.ts";

export interface Process {
  /** Its name as a holder in the database: host, process ID, start time. */
  readonly name: string;
  /** On the monotonic clock. */
  readonly startedMs: number;
  readonly clock: Clock;
  /**
   * Resolves to the value, after a freeze if there is one. Never resolves if the process was
   * killed.
   */
  cross<T>(value: T): Promise<T>;
  isAlive(): boolean;
  /** SIGKILL: all its objects are lost, and the database stays. */
  kill(): void;
  /** SIGKILL at the n-th await from now on. */
  doom(crossings: number): void;
  isDoomed(): boolean;
  /** SIGSTOP, and SIGCONT after this many milliseconds. */
  freeze(ms: number): void;
  /** Says that the process ended by itself. */
  end(): void;
  /** Resolves when the process is killed. */
  readonly killed: Promise<null>;
  /** What will go wrong with its next transactions. */
  readonly mishaps: Mishap[];
  /** Records that the process had problem with its database. */
  faulty(): void;
  /**
   * When the process last had problem with its database or was frozen, in milliseconds of the
   * monotonic clock; -1 for never.
   */
  faultAtMs(): number;
  /** How long each reading of the clock takes. */
  lookMs: number;
  /** The lock tokens of the claims that it made. */
  readonly tokens: Set<string>;
  /** Whether it is a program that calls `deliver`, not a runner or a worker. */
  readonly isProgram: boolean;
  /** Whether its settings name the database. */
  isNamed: boolean;
  /** When its settings last changed, in milliseconds of the monotonic clock. */
  settingsAtMs: number;
  /** Called after its settings have changed. */
  hearsOfSettings: () => void;
  /** Whose settings it has. */
  house: House;
  /** Whose settings it had before. */
  readonly formerHouses: Set<House>;
  /** Its two signals. After `stop`, running commands may finish. `now` kills them. */
  readonly stop: AbortController;
  readonly now: AbortController;
}

export interface ProcessOptions {
  readonly pid: number;
  readonly isProgram: boolean;
  readonly house: House;
  /** Called if the process awaits again and again while no time passes. */
  readonly spins: () => void;
}

/** More awaits than any process needs within SPIN_MS. */
const SPINS = 5_000;
const SPIN_MS = 50;

export function startProcess(
  clock: VirtualClock,
  { pid, isProgram, house, spins }: ProcessOptions,
): Process {
  let fate: "alive" | "killed" | "ended" = "alive";
  let crossingsLeft = Number.POSITIVE_INFINITY;
  let thawsAtMs = 0;
  let crossedAtMs = 0;
  let crossedSince = 0;
  let faultAtMs = -1;
  const isThere = (): boolean => fate !== "killed";
  const deadLetterReason = Promise.withResolvers<null>();
  const never = <T>(): Promise<T> => new Promise(() => {});
  const process: Process = {
    name: `desk ${pid} 1`,
    startedMs: clock.monotonicMs(),
    clock: {
      now: () => {
        clock.advanceMs(process.lookMs);
        return clock.now();
      },
      monotonicMs: () => clock.monotonicMs(),
      machine: () => clock.machine(),
      sleep: async (ms, signal) => {
        await clock.sleep(ms, signal);
        return process.cross(undefined);
      },
    },
    async cross(value) {
      crossingsLeft -= 1;
      if (crossingsLeft <= 0) process.kill();
      const isSoon = clock.monotonicMs() - crossedAtMs < SPIN_MS;
      crossedSince = isSoon ? crossedSince + 1 : 0;
      if (!isSoon) crossedAtMs = clock.monotonicMs();
      if (crossedSince > SPINS) {
        spins();
        process.kill();
      }
      while (isThere() && clock.monotonicMs() < thawsAtMs)
        await clock.sleep(thawsAtMs - clock.monotonicMs());
      return isThere() ? value : never();
    },
    isAlive: () => fate === "alive",
    kill() {
      if (fate !== "alive") return;
      fate = "killed";
      deadLetterReason.resolve(null);
    },
    doom: (crossings) => {
      crossingsLeft = crossings;
    },
    isDoomed: () => crossingsLeft < Infinity,
    freeze(ms) {
      thawsAtMs = clock.monotonicMs() + ms;
      faultAtMs = Math.max(faultAtMs, thawsAtMs);
    },
    end: () => {
      if (fate === "alive") fate = "ended";
    },
    killed: deadLetterReason.promise,
    mishaps: [],
    faulty: () => {
      faultAtMs = Math.max(faultAtMs, clock.monotonicMs());
    },
    faultAtMs: () => faultAtMs,
    lookMs: 0,
    tokens: new Set(),
    isProgram,
    isNamed: true,
    settingsAtMs: 0,
    hearsOfSettings: () => {},
    house,
    formerHouses: new Set(),
    stop: new AbortController(),
    now: new AbortController(),
  };
  return process;
}
