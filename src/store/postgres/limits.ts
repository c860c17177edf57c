/** How long anything may take on a server. */

export interface Limits {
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
 * A runner waits briefly for locks, and so gives up a silent server within its lease of 15 s.
 * @param busyMs how long the caller wants to wait for a lock
 */
export function limitsFor(busyMs: number): Limits {
  const lockMs = Math.max(Math.round(busyMs), 2_000);
  const [statementMs, answerMs] = [lockMs + 6_000, lockMs + 8_000];
  return { connectMs: 10_000, lockMs, statementMs, answerMs, idleMs: 5_000 };
}

/** Rejects if the answer takes longer. Bun's client alone would wait for ever. */
export async function within<T>(ms: number, answer: Promise<T>): Promise<T> {
  const { promise: late, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(new Error(`no answer within ${ms / 1_000}s`)), ms);
  try {
    return await Promise.race([answer, late]);
  } finally {
    clearTimeout(timer);
  }
}
