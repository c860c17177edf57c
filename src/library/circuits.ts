/** Lists the open circuit breakers for a program. */
import type { Circuit } from "../store/view.ts";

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

/** @internal Leaves out the fields that only outbox needs. */
export function openCircuitOf(circuit: Circuit): OpenCircuit {
  const { kind, deliver_to, failures, failing_since, open_until } = circuit;
  return { kind, deliver_to, failures, failing_since, open_until };
}
