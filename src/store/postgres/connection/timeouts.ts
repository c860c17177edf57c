/** How long anything may take on a server. */
import { real } from "../../../platform/timers.ts";
import type { ServerOptions } from "../../options.ts";

export interface ConnectionTimeouts extends Pick<ServerOptions, "isInterrupted"> {
  /** For a host to accept a login. */
  readonly connectMs: number;
  /** For a lock that another transaction holds. */
  readonly lockMs: number;
  /** For a statement. Then the server cancels it. */
  readonly statementMs: number;
  /** For any answer. Then the network or the server is silent, and the client hangs up. */
  readonly answerMs: number;
  /** For a client that is silent within a transaction. Then the server frees its locks. */
  readonly idleMs: number;
}

/**
 * Derives the timeouts from the wait for a lock. A runner's wait is short, so it gives up on a
 * silent server within the usual lease of 15 s.
 * @param lockTimeoutMs how long the caller wants to wait for a lock
 */
export function limitsFor(lockTimeoutMs: number): ConnectionTimeouts {
  const lockMs = Math.max(Math.round(lockTimeoutMs), 2_000);
  const statementMs = lockMs + 6_000;
  const answerMs = lockMs + 8_000;
  return { connectMs: 10_000, lockMs, statementMs, answerMs, idleMs: 5_000 };
}

/** After a signal, an answer may take about this long. A commit that is under way can finish. */
const AFTER_SIGNAL_S = 3;

/** The `code` of the error for an answer that took too long. */
export const NO_RESPONSE = "NO_RESPONSE";

/** Rejects if the answer takes longer than `ms`. A driver alone would wait for ever. */
export async function within<T>(
  ms: number,
  answer: Promise<T>,
  isInterrupted?: () => boolean,
): Promise<T> {
  const { promise: late, reject } = Promise.withResolvers<never>();
  const timer = real.setTimeout(() => {
    reject(Object.assign(new Error(`no response within ${ms / 1_000}s`), { code: NO_RESPONSE }));
  }, ms);

  let leftS = AFTER_SIGNAL_S;
  const countDown = (): void => {
    if (isInterrupted?.() === true) leftS -= 1;
    if (leftS === 0) reject(new Error("interrupted while waiting for a response"));
  };
  const seconds = isInterrupted && setInterval(countDown, 1_000);

  try {
    return await Promise.race([answer, late]);
  } finally {
    real.clearTimeout(timer);
    clearInterval(seconds);
  }
}
