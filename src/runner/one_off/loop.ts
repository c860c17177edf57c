/**
 * The loop of a one-off send: `enqueue --now` or `outbox.deliver`. Such a send brings its own
 * claims, so its passes only write outcomes and renew leases, and it runs no background tasks. The
 * other rules are those of a runner, also in an outage and after a signal.
 */
import type { OutboxError } from "../../core/errors.ts";
import type { RunnerDeps, SourceDeps, SourceSpec } from "../deps.ts";
import { newCounters } from "../events.ts";
import { Notices } from "../notices.ts";
import { newSource } from "../server_source.ts";
import { Signals } from "../signals.ts";
import type { RunnerSource, SourceResult } from "../source.ts";

export type OneOffDeps = Pick<RunnerDeps, "clock" | "plan" | "onEvent" | "holder" | "stop" | "now">;

/** What a send does besides settling and renewing. */
export interface OneOffSend {
  /** Reports notices, and begins further claims if it has any. */
  afterVisit(): Promise<void>;
  /** How the send ends, now that all its claims so far are settled; null if it has to go on. */
  ending(): SourceResult | null;
  /** Milliseconds until `afterVisit` has more to do; Infinity if it wakes the loop by itself. */
  dueInMs(): number;
}

/** A jump of the clock makes the leases due, and no event reports it. */
const LONGEST_SLEEP_MS = 1_000;

/** Returns a source that never searches for messages, and does not register as a runner. */
export function oneOffSource(
  spec: SourceSpec,
  deps: OneOffDeps & Pick<SourceDeps, "write" | "isWatched">,
): RunnerSource {
  return newSource(spec, {
    ...deps,
    signals: new Signals({ ...deps, graceMs: () => deps.plan().shutdownGraceMs }),
    notices: new Notices(deps.clock, deps.onEvent, deps.isWatched),
    counters: newCounters(),
    faults: null,
    capacity: null,
    isAlive: () => false,
    isGone: () => false,
    program: null,
    drainSinceMs: null,
    watch: null,
  });
}

/**
 * Visits the source until the send has ended, and then closes it.
 * @returns the error that ended the send early; null if every outcome is written
 */
export async function runToEnd(
  source: RunnerSource,
  send: OneOffSend,
): Promise<OutboxError | null> {
  const { clock, signals, plan } = source.deps;
  try {
    for (;;) {
      signals.killIfLate();
      if (signals.now.aborted) source.inFlight.abandon();

      const beganMs = clock.monotonicMs();
      const { result } = await source.visit(plan(), 0);
      await send.afterVisit();

      const ofSource = source.ending();
      const ending = ofSource === "done" ? send.ending() : ofSource;
      if (ending !== null) return ending === "done" ? null : ending;

      if (result === "moved") continue;
      const waitMs = await source.nextVisitInMs(beganMs);
      await signals.sleep(Math.min(waitMs, send.dueInMs(), LONGEST_SLEEP_MS));
    }
  } finally {
    await source.close();
  }
}
