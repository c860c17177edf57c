/**
 * The loop of `outbox.deliver`, which makes the first attempt of given messages and of no others.
 *
 * Its passes only write outcomes and renew leases, as those of `enqueue --now` do, and it runs no
 * background tasks. `given_claims.ts` supplies the claims, in the order that `given_queue.ts`
 * decides. All calls of one outbox reach the database through `shared_connection.ts`.
 */
import { OutboxError } from "../../core/errors.ts";
import type { SettledAndClaimed } from "../../store/delivery.ts";
import type { Store } from "../../store/store.ts";
import { BackgroundCall } from "../background_call.ts";
import type { RunnerDeps, Write } from "../deps.ts";
import { newCounters } from "../events.ts";
import { type Given, GivenClaims } from "./given_claims.ts";
import { Notices } from "../notices.ts";
import { HEARTBEAT_MS, type RunResult } from "../runner.ts";
import { newSource, notResponding } from "../server_source.ts";
import { Signals } from "../signals.ts";
import type { RunnerSource, SourceResult } from "../source.ts";

type SharedDeps = "clock" | "plan" | "onEvent" | "holder" | "stop" | "now";

export interface GivenDeps extends Pick<RunnerDeps, SharedDeps>, Given {
  readonly path: string;
  readonly onWrite: (write: Write, result: SettledAndClaimed) => void;
}

export class GivenRun {
  private readonly deps: GivenDeps;
  private readonly signals: Signals;
  private readonly notices: Notices;
  private readonly reporting: BackgroundCall;
  private readonly source: RunnerSource;
  private readonly claims: GivenClaims;

  constructor(deps: GivenDeps) {
    const { clock } = deps;
    this.deps = deps;
    this.signals = new Signals({ ...deps, graceMs: () => deps.plan().shutdownGraceMs });
    this.notices = new Notices(clock, deps.onEvent, true);
    this.reporting = new BackgroundCall(clock, () => this.signals.wake());
    this.source = this.newSource();
    this.claims = new GivenClaims(deps, this.source);

    // Otherwise the first answer of every call would cost a search for a notice of an outage.
    this.source.outage.hasAnswered = true;
  }

  async run(): Promise<RunResult> {
    const { source, claims, signals } = this;
    const { clock, plan, now } = this.deps;
    try {
      for (;;) {
        signals.killIfLate();
        if (now.aborted) source.running.abandon();

        const passBeganMs = clock.monotonicMs();
        const { result } = await source.pass(plan(), 0);
        await this.reporting.run(() => this.reportNotices());
        claims.advance();

        const ending = this.ending();
        if (ending !== null)
          return { counters: source.deps.counters, problem: ending === "done" ? null : ending };

        if (result === "moved") continue;
        const waitMs = await source.nextPassInMs(passBeganMs);
        await signals.sleep(Math.min(waitMs, claims.retryInMs ?? Infinity, HEARTBEAT_MS));
      }
    } finally {
      claims.close();
      await source.close();
    }
  }

  /** Returns null while the call has to go on. */
  private ending(): SourceResult | null {
    const { source, claims } = this;
    const ending = source.ending();
    if (ending !== "done") return ending;

    const isWaiting = claims.isAsking || claims.retryInMs !== null || this.reporting.late !== null;
    if (isWaiting && !this.signals.hasTimedOut(source.running.lastFinishedMs)) return null;
    return claims.isAsking ? notResponding(source.path) : (claims.problem ?? "done");
  }

  private reportNotices(): Promise<void> {
    const tryUse = <T>(work: (store: Store) => Promise<T>): Promise<T | null> =>
      this.deps.connection.use(work).catch(() => null);
    return this.notices.flush(this.source.isAnswering ? [{ tryUse }] : []);
  }

  private newSource(): RunnerSource {
    const { deps, signals, notices } = this;
    const open = (): never => {
      throw new OutboxError("bug", "deliver() must use the connection that its calls share");
    };

    return newSource(
      { name: "default", path: deps.path, naming: { source: null, flags: "" }, open },
      {
        ...deps,
        signals,
        notices,
        write: async (write) => {
          const result = await deps.connection.write(write);
          deps.onWrite(write, result);
          return result;
        },
        onEvent: (event) => {
          if (event.kind === "settled") this.claims.settled(event.dispatch);
          deps.onEvent(event);
        },
        counters: newCounters(),
        faults: null,
        capacity: null,
        isAlive: () => false,
        isGone: () => false,
        program: null,
        drainSinceMs: null,
        watch: null,
      },
    );
  }
}
