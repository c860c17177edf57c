/** Compares the CPU time of `enqueueMany` on SQLite with that of the last release. */
import { peers, type Run } from "./peers.ts";
import type { Place } from "./place.ts";
import { LAST_RELEASE } from "./release.ts";
import type { Line } from "./report.ts";
import { median, ratio, shuffled } from "./rounds.ts";

/** Ten events for 1,000 customers, each in its own transaction. */
const FAN_OUTS = { queue: "outbox", load: "addMany", count: 10_000, perCall: 1_000 } as const;

/** What each message has of its own, and the goal. */
const BATCHES: readonly (readonly [own: NonNullable<Run["own"]>, atMost: number])[] = [
  ["nothing", 0.88],
  ["dedup key", 0.5],
  ["tenant", 0.5],
  ["time", 0.5],
  ["known key", 1.03],
];

export async function batchCosts(place: Place, count: number): Promise<readonly Line[]> {
  const sides = [await peers(place), await peers(place, LAST_RELEASE)];
  return (["Node", "Bun"] as const).flatMap((runtime) =>
    BATCHES.map(([own, atMost]): Line => {
      const run: Run = { ...FAN_OUTS, runtime, own };
      const [ours, theirs]: [number[], number[]] = [[], []];
      for (let round = 0; round < count; round += 1)
        for (const [at, measure] of shuffled([...sides.entries()]))
          (at === 0 ? ours : theirs).push(measure(run).cpuUs);
      const { median: value, spread } = ratio(ours, theirs);
      const [one, other] = [ours, theirs].map((costs) => median(costs).toFixed(0));
      const what = `CPU against ${LAST_RELEASE}: enqueueMany on ${runtime}, own ${own}`;
      const note = `${one} against ${other} µs a message, rounds ${spread}`;
      return { goal: 3, what, value, unit: "x", atMost, note };
    }),
  );
}
