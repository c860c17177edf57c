/** Passes the events of a worker to `on_event`. Without a listener, it logs the failures. */
import { shownDestination } from "../core/destination.ts";
import type { Dispatch } from "../core/dispatch.ts";
import { shortDuration } from "../core/duration.ts";
import { errorLine } from "../core/error_line.ts";
import { ACKNOWLEDGED } from "../core/lifecycle.ts";
import type { FailingSeries } from "../core/series.ts";
import { failingText } from "../core/series_reports.ts";
import { hostClock } from "../platform/host.ts";
import type { Event } from "../runner/events.ts";
import type { WorkerEvent } from "./api.ts";
import type { Listener } from "./listener.ts";
import { areWarningsShown, log, messageName, warn, withHint, withLibraryHint } from "./log.ts";

type MessageEvent = Exclude<WorkerEvent["type"], "error">;
type SettledEvent = Extract<Event, { kind: "settled" }>;

const MAY_REPEAT = "so the message may be handled again";

export class Reporter {
  /** What the handler of each message has thrown, and its stack trace without secrets. */
  readonly thrown = new WeakMap<Dispatch, { readonly error: unknown; readonly trace: string }>();
  private readonly listener: Listener;
  /** The attempts that were reported as `lost`. Their outcomes may still be written. */
  private readonly lost = new WeakSet<Dispatch>();

  constructor(listener: Listener) {
    this.listener = listener;
  }

  onRunnerEvent(event: Event): void {
    if (event.kind === "outage" || event.kind === "task failed" || event.kind === "outcome refused")
      return this.problem(withLibraryHint(event.error));
    if (event.kind === "series failing") return this.problem(seriesError(event.series));
    // `WorkerEvent` has no type for circuit breakers, so they are logged even with a listener.
    if (event.kind === "circuit open" || event.kind === "circuit closed")
      return log(`${shownDestination(event.deliverTo)} ${circuitText(event)}`);

    if (!("dispatch" in event)) return;
    const { dispatch } = event;
    if (this.lost.has(dispatch)) return;
    if (event.kind === "ended") {
      const type = dispatch.status === "expired" ? "expired" : "dead_letter";
      return this.about(dispatch, type, dispatch.reason_summary);
    }

    // A released claim never started, so it is no attempt, even if its release was not stored.
    if (event.outcome.kind === "released") return;

    const attempt = `attempt ${dispatch.attempt} of ${dispatch.max_attempts}`;
    if (event.kind === "outcome lost" || event.result === "lost")
      return this.about(dispatch, "lost", `the result of ${attempt} was not stored, ${MAY_REPEAT}`);

    const { outcome, move, result } = event;
    const whyNoResult = outcome.kind === "ok" ? (outcome.returned?.result_error ?? null) : null;
    if (whyNoResult !== null)
      log(`${messageName(dispatch)} was delivered without a result: ${whyNoResult}`);

    const isRefunded = outcome.kind === "refunded";
    // `WorkerEvent` has no type for a refund either.
    if (isRefunded && result === "applied" && move.to === "pending")
      return log(`${messageName(dispatch)}: ${move.summary}`);
    if (isRefunded || outcome.kind === "snoozed") return;
    if (outcome.kind === "ok" || result === "acked")
      return this.about(dispatch, "delivered", "", event);

    const type = move.to === "dead_letter" || move.to === "expired" ? move.to : "retried";
    const hasNumber = type === "retried" || move.reason === "dispatch.dead_letter.max_attempts";
    const what = hasNumber ? move.summary : `${attempt} failed (${move.summary})`;
    this.about(dispatch, type, what, event);
  }

  abandoned(dispatch: Dispatch): void {
    this.about(dispatch, "lost", `attempt ${dispatch.attempt} was abandoned, ${MAY_REPEAT}`);
  }

  /**
   * Reports a problem of the worker itself. It also warns if it is urgent, or if nobody listens.
   */
  problem(error: Error, isUrgent = false): void {
    this.listener.call({ type: "error", error });
    if (isUrgent || !this.listener.isSet) warn(error);
  }

  /** Always prints the error, even with a listener, because nothing is delivered from then on. */
  fatal(cause: unknown): void {
    const error = new Error(`the outbox worker has stopped: ${withHint(cause)}`, { cause });
    this.problem(error, true);
    if (!areWarningsShown()) log(error.message);
  }

  private about(
    dispatch: Dispatch,
    type: MessageEvent,
    what: string,
    settled?: SettledEvent,
  ): void {
    if (type === "lost") this.lost.add(dispatch);

    const { error, trace } = this.thrown.get(dispatch) ?? {};
    if (this.listener.isSet)
      return this.listener.call({
        type,
        dispatch: settled ? withOutcome(settled) : dispatch,
        error,
      });

    if (type === "delivered") return;
    const ending = {
      dead_letter: " was dead-lettered",
      expired: " expired",
      retried: "",
      lost: "",
    };
    log(
      `${messageName(dispatch)}${ending[type]}: ${what}`,
      error === undefined ? undefined : trace,
    );
  }
}

/** The claimed row with what was committed. Its other fields still describe the attempt. */
function withOutcome({ dispatch, move, result, at }: SettledEvent): Dispatch {
  if (result === "acked")
    return {
      ...dispatch,
      status: "acked",
      reason_code: "dispatch.acked.consumer",
      reason_summary: ACKNOWLEDGED,
      last_error: null,
      next_attempt_at: at ?? hostClock.now(),
    };
  return {
    ...dispatch,
    ...(move.limit && { max_attempts: move.limit.maxAttempts, retry_limit: move.limit.retryLimit }),
    status: move.to,
    reason_code: move.reason,
    reason_summary: move.summary,
    last_error: move.lastError,
    next_attempt_at: move.nextAttemptAt,
  };
}

function seriesError(series: FailingSeries): Error {
  const { kind, last_error: error } = series.message;
  return new Error(
    `${failingText(series)} (kind ${kind}); last error: ${errorLine(error ?? "unknown")}`,
  );
}

function circuitText(event: Extract<Event, { kind: "circuit open" | "circuit closed" }>): string {
  if (event.kind === "circuit closed") return "recovered: circuit breaker is closed";
  return (
    `keeps failing: circuit breaker is open for ${shortDuration(event.cooldownMs)} ` +
    `(no attempts are used); last error: ${errorLine(event.error ?? "unknown")}`
  );
}
