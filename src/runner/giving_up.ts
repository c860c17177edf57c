/**
 * Decides when a runner that wants to end gives up on a database. It never does while an attempt is
 * running there. After that, one of two things can keep it waiting:
 *
 * - An error: the database has an outage, or an outcome is locked or refused. The wait depends on
 *   that error, on whether the runner was stopped, and on whether it has outcomes to lose.
 * - Silence: a call to a server has neither answered nor failed. Only a runner that was stopped
 *   gives up on such a call, because the call's own timeout ends it sooner or later.
 */
import type { OutboxError } from "../core/errors.ts";
import type { InFlight } from "./claims/in_flight.ts";
import type { Outcomes } from "./claims/outcomes.ts";
import type { SourceDeps } from "./deps.ts";
import type { Outage } from "./outage.ts";

/** How long a runner that is stopped tries to write its outcomes. */
const STOPPED_WITH_OUTCOMES_MS = 5_000;
/** How long a runner that has nothing to write waits for the end of a lock. */
const LOCKED_MS = 30_000;
/**
 * How long a runner with outcomes to write waits for the end of a lock. If it gives up, their
 * messages are sent again.
 */
const LOCKED_WITH_OUTCOMES_MS = 300_000;
/**
 * The same for a full disk or an I/O error. It is shorter, because the database may stay like that.
 */
const FAILING_WITH_OUTCOMES_MS = 30_000;

interface Source {
  readonly deps: Pick<SourceDeps, "clock" | "signals" | "plan">;
  readonly inFlight: Pick<InFlight, "running" | "lastEndedMs">;
  readonly outcomes: Pick<Outcomes, "count" | "hasReady" | "blocker">;
  readonly outage: Pick<Outage, "current" | "hasAnswered">;
  /** Whether a signal or a newer schema stops the runner. False if it ends by itself. */
  readonly isStopping: boolean;
  /** When the latest pass with outcomes to write began, on the monotonic clock. */
  readonly settlingMs: number;
}

/** Returns the error that makes the runner give up; null if it should wait or nothing is wrong. */
export function errorToGiveUpOn(source: Source): OutboxError | null {
  const { inFlight, outcomes, outage, deps } = source;
  const blocker = outage.current ?? outcomes.blocker;
  if (blocker === null || inFlight.running > 0) return null;
  const nextPassWrites = outage.current === null && outcomes.hasReady;
  if (nextPassWrites) return null;

  // The wait begins with the error, the end of the last attempt or the signal, whichever is last.
  // A pass can write the last outcomes although the outage goes on, as when only the routes cannot
  // be stored. The shorter wait of a runner without outcomes then begins with that pass.
  const waitsSinceMs = Math.max(
    blocker.sinceMs,
    inFlight.lastEndedMs,
    deps.signals.stoppedAtMs ?? 0,
    outcomes.count === 0 ? source.settlingMs : 0,
  );
  const waitedMs = deps.clock.monotonicMs() - waitsSinceMs;
  return waitedMs >= longestWaitMs(source, blocker.error) ? blocker.error : null;
}

/** Whether a runner that was stopped has waited long enough for a call that is still under way. */
export function givesUpOnSilence({ inFlight, deps }: Source): boolean {
  return inFlight.running === 0 && deps.signals.hasTimedOut(inFlight.lastEndedMs);
}

function longestWaitMs(source: Source, error: OutboxError): number {
  const hasOutcomes = source.outcomes.count > 0;
  if (source.isStopping) return hasOutcomes ? STOPPED_WITH_OUTCOMES_MS : 0;
  if (error.kind !== "busy") return hasOutcomes ? FAILING_WITH_OUTCOMES_MS : 0;
  if (hasOutcomes) return LOCKED_WITH_OUTCOMES_MS;

  // Cron soon starts another run, whereas a library's drain may have no successor.
  const isStartingOnce = !source.outage.hasAnswered && source.deps.plan().runsHandlers !== true;
  const leavesItToNextRun = error.isStandby === true && isStartingOnce;
  return leavesItToNextRun ? 0 : LOCKED_MS;
}
