/** Builds lag histograms from the counters of either engine. */
import type { Lag } from "./view.ts";

/** The upper bounds of the buckets, in seconds. */
const BOUNDS = [0.1, 0.5, 1, 5, 15, 60, 300, 900, 3_600, 21_600, 86_400];

/** The claims of one kind whose lag is above the previous bound and at most `le`. */
export interface LagCounter {
  readonly kind: string;
  readonly le: number;
  readonly n: number;
  readonly sum_s: number;
}

export function histogramOf(counters: readonly LagCounter[]): Lag {
  const upTo = (bound: number): number =>
    counters.reduce((sum, { le, n }) => (le <= bound ? sum + n : sum), 0);
  return {
    count: upTo(Infinity),
    sum: counters.reduce((sum, { sum_s }) => sum + sum_s, 0),
    buckets: BOUNDS.map((le) => ({ le, count: upTo(le) })),
  };
}
