/**
 * One call of `outbox.deliver`, which makes the first attempt of given messages and of no others.
 *
 * `given_claims.ts` supplies the claims, in the order that `given_queue.ts` decides, and `loop.ts`
 * settles them. All calls of one outbox reach the database through `shared_connection.ts`.
 */
import { OutboxError } from "../../core/errors.ts";
import type { Store } from "../../store/store.ts";
import { BackgroundCall } from "../background_call.ts";
import type { RunResult } from "../deps.ts";
import { notResponding } from "../errors.ts";
import type { RunnerSource, SourceResult } from "../source.ts";
import { type Given, GivenClaims } from "./given_claims.ts";
import { type OneOffDeps, type OneOffSend, oneOffSource, runToEnd } from "./loop.ts";

export interface GivenDeps extends OneOffDeps, Given {
  readonly path: string;
}

export class GivenRun implements OneOffSend {
  readonly source: RunnerSource;

  private readonly deps: GivenDeps;
  private readonly reporting: BackgroundCall;
  private readonly claims: GivenClaims;

  constructor(deps: GivenDeps) {
    this.deps = deps;
    this.source = this.newSource();
    this.reporting = new BackgroundCall(deps.clock, () => this.source.deps.signals.wake());
    this.claims = new GivenClaims(deps, this.source);

    // Otherwise the first answer of every call would cost a search for a notice of an outage.
    this.source.outage.hasAnswered = true;
  }

  async run(): Promise<RunResult> {
    const { source, claims } = this;
    const problem = await runToEnd(source, this).finally(() => claims.close());
    return { counters: source.deps.counters, problem };
  }

  async afterVisit(): Promise<void> {
    await this.reporting.run(() => this.reportNotices());
    this.claims.advance();
  }

  ending(): SourceResult | null {
    const { source, claims, reporting } = this;
    const isWaiting = claims.isAsking || claims.retryInMs !== null || reporting.late !== null;
    if (isWaiting && !source.deps.signals.hasTimedOut(source.inFlight.lastEndedMs)) return null;
    return claims.isAsking ? notResponding(source.path) : (claims.problem ?? "done");
  }

  dueInMs(): number {
    return this.claims.retryInMs ?? Infinity;
  }

  private reportNotices(): Promise<void> {
    const { source, deps } = this;
    const tryUse = <T>(work: (store: Store) => Promise<T>): Promise<T | null> =>
      deps.connection.use(work).catch(() => null);
    return source.deps.notices.flush(source.isAnswering ? [{ tryUse }] : []);
  }

  private newSource(): RunnerSource {
    const { deps } = this;
    const open = (): never => {
      throw new OutboxError("bug", "deliver() must use the connection that its calls share");
    };

    return oneOffSource(
      { name: "default", path: deps.path, naming: { source: null, flags: "" }, open },
      {
        ...deps,
        isWatched: true,
        write: (write) => deps.connection.write(write),
        onEvent: (event) => {
          if (event.kind === "settled") this.claims.settled(event.dispatch);
          deps.onEvent(event);
        },
      },
    );
  }
}
