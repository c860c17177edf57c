/** Reads how an attempt ended from the history of a message. */
import type { Transition } from "../core/dispatch.ts";
import { parseOrText } from "../core/json.ts";
import { shortReason } from "../core/lifecycle.ts";
import { isTimeoutSummary } from "../core/stored_text.ts";

/** How an attempt ended. */
export interface Result {
  /** Which fact the text reports. */
  readonly is: "running" | "unknown" | "http" | "timeout" | "signal" | "exit" | "handler";
  readonly isSuccess: boolean;
  /** For people: "exit 1", "HTTP 503", "SIGKILL", "timed out". */
  readonly text: string;
}

const RUNNING: Result = { is: "running", isSuccess: false, text: "running" };
const UNKNOWN: Result = { is: "unknown", isSuccess: false, text: "unknown" };

/** One delivery attempt. */
export interface RecordedAttempt {
  readonly number: string;
  /** Epoch seconds. */
  readonly startedAt: number;
  /** Null if it is still running, or if unknown. */
  readonly tookMs: number | null;
  readonly result: Result;
  /** The beginning of its output, and the end. `tail` is empty if `head` has all of it. */
  readonly head: string;
  readonly tail: string;
  /** All that was stored about its end. Secrets are not hidden in it. */
  readonly report: AttemptMetadata;
}

/** Each claim begins an attempt, and the next transition has its result. */
export function attemptsOf(
  history: readonly Transition[],
  isRunning: boolean,
): readonly RecordedAttempt[] {
  return history.flatMap((claim, at) => {
    if (shortReason(claim.reason_code) !== "attempt") return [];

    const { attempt } = reportOf(claim);
    const end = history[at + 1];
    const report = end === undefined ? {} : reportOf(end);
    const begun = {
      report,
      number: typeof attempt === "number" ? String(attempt) : "?",
      startedAt: claim.created_at,
      head: "",
      tail: "",
    };

    if (end === undefined) return { ...begun, tookMs: null, result: isRunning ? RUNNING : UNKNOWN };
    if (typeof report.duration_ms !== "number")
      // A claim that was given back without a report never started.
      return ["released", "config_fault"].includes(shortReason(end.reason_code))
        ? []
        : { ...begun, tookMs: null, result: UNKNOWN };
    return {
      ...begun,
      tookMs: report.duration_ms,
      result: resultOf(report, end),
      head: typeof report.head === "string" ? report.head : "",
      tail: typeof report.tail === "string" ? report.tail : "",
    };
  });
}

/** The metadata of a transition. Other programs may write there too, so every type is checked. */
export type AttemptMetadata = Readonly<Partial<Record<ReportKey, unknown>>>;
type ReportKey =
  | "attempt"
  | "status"
  | "exit"
  | "signal"
  | "duration_ms"
  | "head"
  | "tail"
  | "error"
  | "refusal"
  | "unanswered"
  | "worker";

export function reportOf({ metadata }: Transition): AttemptMetadata {
  const report = parseOrText(metadata);
  return typeof report === "object" && report !== null ? report : {};
}

/** Returns the `name` of the worker that wrote this outcome; null if it had none. */
export function workerOf({ worker }: AttemptMetadata): string | null {
  return typeof worker === "string" ? worker : null;
}

export function resultOf(
  { status, signal, exit }: AttemptMetadata,
  { reason_code, reason_summary }: Transition,
): Result {
  const isSuccess = shortReason(reason_code) === "transport_ok";
  if (typeof status === "number") return { is: "http", isSuccess, text: `HTTP ${status}` };
  if (isTimeoutSummary(reason_summary))
    return { is: "timeout", isSuccess: false, text: "timed out" };
  if (typeof signal === "string") return { is: "signal", isSuccess: false, text: signal };
  if (typeof exit === "number") return { is: "exit", isSuccess: exit === 0, text: `exit ${exit}` };
  return { is: "handler", isSuccess, text: isSuccess ? "finished" : "failed" };
}
