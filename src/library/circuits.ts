/** Lists the open circuit breakers for a program. */
import type { Circuit } from "../store/view.ts";
import type { Admin } from "./api.ts";
import { bad, hasMethods, nameOf } from "./arguments.ts";

/** An open circuit breaker. Times are epoch seconds. */
export interface OpenCircuit {
  /** Null for the breaker that a destination's kinds share. A webhook has its own. */
  readonly kind: string | null;
  readonly deliver_to: string;
  /** How many attempts have failed in a row. */
  readonly failures: number;
  /** When the first attempt since the last success failed. */
  readonly failing_since: number;
  /** When the next probe may start. The breaker stays open until a probe succeeds. */
  readonly open_until: number;
}

/** @internal Uses `Symbol.for`, so that a second copy of the package has the same key. */
export const READ_CIRCUITS: unique symbol = Symbol.for("outbox.circuits");

/** @internal */
export interface ReadsCircuits {
  [READ_CIRCUITS](): Promise<readonly Circuit[]>;
}

/**
 * Returns the open circuit breakers, in the order in which they opened.
 *
 * This is the older form of `circuits` in `OutboxClient`.
 * @example (await circuits(outbox)).filter(({ kind }) => kind === "event")
 */
export async function circuits(outbox: Admin): Promise<readonly OpenCircuit[]> {
  if (!hasMethods<ReadsCircuits>(outbox, READ_CIRCUITS))
    throw bad(
      `circuits() takes an OutboxClient or the result of createOutbox(), not ${nameOf(outbox)}`,
    );
  const open = await outbox[READ_CIRCUITS]();
  return open.map(({ kind, deliver_to, failures, failing_since, open_until }) => ({
    kind,
    deliver_to,
    failures,
    failing_since,
    open_until,
  }));
}
