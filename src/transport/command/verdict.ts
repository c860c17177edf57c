/**
 * Turns the end of a command into an outcome for its message, from exit code, signal and output.
 */
import { timeoutError } from "../../core/stored_text.ts";
import { truncateError } from "../../core/error_line.ts";
import { LAST_ERROR_LIMIT } from "../../core/transition.ts";
import { parseRetryAfter } from "../../core/retry_after.ts";
import type { Outcome, Report } from "../../core/dispatch.ts";
import type { Captured } from "./capture.ts";
import type { Job } from "./start.ts";

/** How a command ended. */
export interface CommandExit extends Captured {
  /** Exit code; null if a signal ended it. */
  readonly exit: number | null;
  /** Signal name; null if the command exited. */
  readonly signal: string | null;
  /**
   * Why we ended the command; null if it ended by itself. This overrides its exit code, which may
   * be 0 after our signal.
   */
  readonly stopped: Stopped | null;
  readonly durationMs: number;
  /** Epoch seconds. */
  readonly endedAt: number;
}

export type Stopped = "timeout" | "kill";

/** The settings that decide about the outcome. */
type VerdictOptions = Pick<Job, "timeoutMs" | "permanentExitCodes">;

/**
 * Makes the outcome of a command that started. The error is its stderr, or says how the command
 * ended.
 */
export function verdict(ending: CommandExit, options: VerdictOptions): Outcome {
  const { exit, signal, durationMs, head, tail } = ending;
  const stderr = truncateError(ending.stderr, LAST_ERROR_LIMIT);
  const report: Report = { exit, signal, durationMs, head, tail };
  const failed = (error: string): Outcome & { kind: "failed" } => ({
    kind: "failed",
    report,
    error,
    retryAfterMs: retryAfterMs(ending.lastLine, ending.endedAt),
  });

  // If we stopped the command, the error says why, because stderr may hold only a shell's remark
  // about our signal. The report keeps the output.
  switch (ending.stopped) {
    case "timeout":
      return failed(timeoutError(options.timeoutMs));
    case "kill":
      return { ...failed("stopped by the runner before it finished"), isInterrupted: true };
    case null:
      break;
    default:
      return ending.stopped satisfies never;
  }

  if (signal !== null) return failed(stderr || `signal ${signal}`);
  if (exit === 0) return { kind: "ok", report };
  if (exit !== null && options.permanentExitCodes.includes(exit))
    return { kind: "rejected", report, error: stderr || `exit ${exit}` };
  return failed(stderr || `exit ${exit ?? "unknown"}`);
}

/**
 * Reads the wait that a failed command asks for with a last line like `retry-after: 90s`; null if
 * there is none. Plain seconds and dates mean the same as in HTTP, so a command can print that
 * header unchanged.
 */
function retryAfterMs(lastLine: string, now: number): number | null {
  const value = /^retry-after:(.+)$/i.exec(lastLine)?.[1];
  return value === undefined ? null : parseRetryAfter(value, now);
}
