/** The world of a scenario: one database, its processes, their clock, and the invariant checker. */
import type { Database } from "bun:sqlite";
import type { Plan } from "../../../src/runner/plan.ts";
import type { SettleAndClaimOptions } from "../../../src/store/delivery.ts";
import type { Event } from "../../../src/runner/events.ts";
import type { Store } from "../../../src/store/store.ts";
import { countedEntropy, T0 } from "../../support/basics.ts";
import type { Production } from "../production.ts";
import { type VirtualClock, virtualClock } from "../time.ts";
import { type Stage, senderOf } from "./commands.ts";
import { changesOf, handleOf, type Shared } from "./disk.ts";
import { type InvariantChecker, createChecker } from "./checker.ts";
import { type Process, startProcess } from "./process.ts";
import { verdictOf } from "../status.ts";
import type { House, Rules } from "./rules.ts";
import { plan, schedules } from "./settings.ts";
import type { CheckName } from "./state.ts";

export interface SimulatedHost {
  readonly production: Production;
  readonly clock: VirtualClock;
  readonly checker: InvariantChecker;
  readonly entropy: ReturnType<typeof countedEntropy>;
  readonly stage: Stage;
  /** For each kind, until when its command cannot be found, on the monotonic clock. */
  readonly brokenUntilMs: Map<string, number>;
  readonly plan: (house: House, of: Process) => Plan;
  /** Changes the wall clock by this many seconds. */
  setClock(seconds: number): void;
  /** Restarts the machine after this many seconds. All processes and commands are lost. */
  reboot(seconds: number): void;

  spawn(options?: { readonly isProgram?: boolean; readonly house?: House }): Process;
  handle(of: Process): Database;
  store(of: Process): Store;
  /** Gets every event of every runner. */
  readonly onEvent: (event: Event) => void;
  /** Calls `look` soon after another process committed. */
  watch(by: Process, look: () => void): void;
}

/** Time from a commit until a watching runner checks the database. */
const WAKE_MS = 2;
/** Time from a commit until its own process learns of it. Other processes run in between. */
const ANSWER_MS = 1;
/** Time from what a task has read until it writes. Other runners may read the same meanwhile. */
const WRITE_MS = 3;

/** @param only the one check of a feature to use; all by default */
export function host(
  db: Database,
  production: Production,
  rules: Rules,
  only?: CheckName,
): SimulatedHost {
  const clock = virtualClock(T0);
  const entropy = countedEntropy();
  const checker: InvariantChecker = createChecker(db, clock, { rules, only }, (then) => {
    const store = production.createStore(db, ":memory:", { clock, entropy });
    const standingOf = (holder: string) =>
      checker.state.processes.get(holder)?.isAlive() === true ? "alive" : "gone";
    const verdict = verdictOf(production, store, { clock, entropy }, standingOf);
    clock.standStill(
      verdict.then(then, (error: unknown) => checker.accuse(`status failed: ${String(error)}`)),
    );
  });
  const { brokenUntilMs } = checker.state;
  const watchers: { readonly by: Process; readonly look: () => void }[] = [];
  let pids = 0;
  /** A runner takes another object for other settings. */
  const plans = new Map<string, Plan>();
  const broken = (kind: string): string | null =>
    (brokenUntilMs.get(kind) ?? 0) > clock.monotonicMs() ? "no such command" : null;
  const shared: Shared = {
    db,
    changes: changesOf(db),
    writing: false,
    commits: 0,
    checkDatabase: (by, when) => checker.checkDatabase(by, when),
    begins: (by) => checker.begins(by),
    stalled: () => {
      checker.state.stalledAtMs = clock.monotonicMs();
    },
    rang: (by) => {
      for (const watcher of watchers)
        if (watcher.by !== by && watcher.by.isAlive())
          clock.at(clock.monotonicMs() + WAKE_MS, watcher.look);
    },
  };
  const stage: Stage = {
    state: checker.state,
    http: production.http,
    acts: new Map(),
    starts: (command) => checker.starts(command),
    refuses: () => {
      checker.state.refusedAtMs = clock.monotonicMs();
    },
    acknowledge(seq) {
      const token = checker.state.rows.get(seq)?.ack_token ?? null;
      if (token !== null) void place.store(place.spawn()).ack({ seq }, token);
    },
  };
  const place: SimulatedHost = {
    production,
    clock,
    checker,
    entropy,
    stage,
    brokenUntilMs,
    plan(house, of) {
      const { isCalm } = checker.state;
      const key = `${of.name} ${house} ${isCalm}`;
      const made = plans.get(key) ?? {
        ...plan(production, house, rules, (kind) => ({
          check: () => broken(kind),
          send: senderOf(stage, of),
        })),
        schedules: schedules(production, isCalm ? "annex" : house, rules),
      };
      plans.set(key, made);
      return made;
    },
    setClock(seconds) {
      if (seconds !== 0) checker.steps(seconds);
      clock.step(seconds);
    },
    reboot(seconds) {
      for (const process of checker.state.processes.values()) process.kill();
      for (const command of checker.state.commands) command.endedMs ??= clock.monotonicMs();
      clock.reboot();
      place.setClock(seconds);
    },

    spawn({ isProgram = false, house = "office" } = {}) {
      const pid = (pids += 1);
      const spins = (): void => checker.accuse(`process ${pid} spins: time does not go on`);
      const process = startProcess(clock, { pid, isProgram, house, spins });
      checker.state.processes.set(process.name, process);
      return process;
    },
    handle: (of) => handleOf(shared, of),
    store(of) {
      const store = production.createStore(handleOf(shared, of), ":memory:", {
        clock: of.clock,
        entropy,
      });
      return crossing(store, of, place);
    },
    onEvent: (event) => {
      if (event.kind === "outcome refused")
        checker.accuse(
          `the database refuses what became of row ${event.dispatch.seq}: ${event.error.message}`,
        );
      if (event.kind === "outage" && event.error.kind === "bug")
        checker.accuse(`an error of a kind that must not be: ${event.error.message}`);
    },
    watch: (by, look) => void watchers.push({ by, look }),
  };
  return place;
}

/**
 * Wraps a store so that its process can die before and after each call. Reports errors that the
 * scenario did not cause.
 */
function crossing(store: Store, process: Process, { checker, clock }: SimulatedHost): Store {
  return new Proxy(store, {
    get(target, name) {
      const method: unknown = Reflect.get(target, name);
      if (typeof method !== "function") return method;
      return async (...given: unknown[]): Promise<unknown> => {
        await process.cross(undefined);
        if (name === "advanceSchedules" || name === "fallBack") await process.clock.sleep(WRITE_MS);
        if (name === "settleAndClaim") {
          const { claim, ...rest } = given[0] as SettleAndClaimOptions;
          const options = {
            ...rest,
            claim: claim && { ...claim, forHandlers: process.house === "worker" },
          };
          given[0] = options;
          checker.passes(process, options);
        }
        try {
          const answer: unknown = await Reflect.apply(method, target, given);
          if (name === "settleAndClaim") await clock.sleep(ANSWER_MS);
          return await process.cross(answer);
        } catch (error) {
          if (!isOfTheMachine(error)) checker.accuse(`${String(name)} failed: ${String(error)}`);
          await process.cross(undefined);
          throw error;
        } finally {
          if (name === "settleAndClaim") checker.passes(process, null);
        }
      };
    },
  });
}

/** Whether the scenario caused this error: a lock, a full disk or an I/O error. */
export function isOfTheMachine(error: unknown): boolean {
  return (
    error instanceof Error &&
    "kind" in error &&
    (error.kind === "busy" || error.kind === "io") &&
    error.cause instanceof Error &&
    "errno" in error.cause
  );
}
