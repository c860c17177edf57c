/** Turns the counters of attempts and dead letters into metrics. */
import { shortReason } from "../core/lifecycle.ts";
import type { Metrics } from "./view.ts";

export interface Counter {
  readonly name: string;
  readonly kind: string;
  readonly reason: string;
  readonly n: number;
}

export function byReason(
  counters: readonly Counter[],
): Pick<Metrics, "dead_letters" | "attempts" | "dead_letters_total"> {
  const of = (name: string): Metrics["dead_letters_total"] =>
    counters
      .filter((counter) => counter.name === name)
      .map(({ kind, reason, n }) => ({ kind, reason: shortReason(reason), count: n }));
  return {
    dead_letters: Object.fromEntries(of("dead").map(({ reason, count }) => [reason, count])),
    attempts: of("attempts").map(({ kind, reason, count }) => ({ kind, result: reason, count })),
    dead_letters_total: of("dead_letters"),
  };
}
