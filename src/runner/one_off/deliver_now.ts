/**
 * Sends the message of `enqueue --now` in the process that enqueued and claimed it. The rules are
 * those of a runner: it renews the lease, lets the attempt finish after a signal, and writes the
 * outcome.
 */
import type { Dispatch } from "../../core/dispatch.ts";
import type { OutboxError } from "../../core/errors.ts";
import type { Moment } from "../../core/clock.ts";
import { newCounters } from "../events.ts";
import { Notices } from "../notices.ts";
import { Pass } from "../pass.ts";
import type { Plan } from "../plan.ts";
import { HEARTBEAT_MS } from "../runner.ts";
import { Signals } from "../signals.ts";
import { newSource } from "../server_source.ts";
import type { RunnerDeps, SourceSpec } from "../deps.ts";

type SharedDeps = "clock" | "onEvent" | "holder" | "stop" | "now";

export interface DeliverNowDeps extends Pick<RunnerDeps, SharedDeps> {
  readonly source: SourceSpec;
  readonly plan: Plan;
  readonly beforeClaim: Moment;
}

/**
 * Sends a claimed message and writes its outcome. Never rejects because of the database.
 * @returns the error that kept the outcome from being written; null when it is written
 */
export async function deliverNow(
  claim: Dispatch,
  deps: DeliverNowDeps,
): Promise<OutboxError | null> {
  const { clock, plan } = deps;
  const signals = new Signals({ ...deps, graceMs: () => plan.shutdownGraceMs });
  const notices = new Notices(clock, deps.onEvent);
  const source = newSource(deps.source, {
    ...deps,
    signals,
    notices,
    counters: newCounters(),
    plan: () => plan,
    faults: null,
    capacity: null,
    isAlive: () => false,
    isGone: () => false,
    program: null,
    drainSinceMs: null,
    watch: null,
  });

  await new Pass(source, plan).start([claim], deps.beforeClaim);
  for (;;) {
    signals.killIfLate();
    const passBeganMs = clock.monotonicMs();
    const { result } = await source.pass(plan, 0);
    await notices.flush(source.isAnswering ? [source] : []);

    const ending = source.ending();
    if (ending !== null) {
      await source.close();
      return ending === "done" ? null : ending;
    }

    if (result === "moved") continue;
    const waitMs = await source.nextPassInMs(passBeganMs);
    await signals.sleep(Math.min(waitMs, HEARTBEAT_MS));
  }
}
