/** Measures what workers cost the commits that enqueue: `npm run bench -- producers`. */
import type { Line } from "../report.ts";
import { median, quantile, shuffled } from "../rounds.ts";
import { compared, startLab } from "./lab.ts";
import { type Round, type RunRound, startQueue, type Workload } from "./producer_rounds.ts";
import { QUIET } from "./workers.ts";

const SYNC_MS = 3;
/** Release 0.9.0, whose idle workers always waited for a notification. */
const BASELINE = "outbox aa1a355a";
const QUEUES = ["outbox", "graphile-worker", "pg-boss"];

/** The warm-up covers the switch to polling, which takes up to a second on a slow disk. */
const BUSY: Workload = { producers: 16, workers: ["job"], warmUpMs: 1_500, windowMs: 2_000 };
const ALONE: Workload = { ...BUSY, workers: [] };
const ONE_PRODUCER: Workload = { ...BUSY, producers: 1, warmUpMs: 200, windowMs: 1_000 };
const RATES = {
  "1 producer, no worker": { ...ONE_PRODUCER, workers: [] },
  "1 producer, a worker": ONE_PRODUCER,
  "16 producers, no worker": ALONE,
  "16 producers, a worker": BUSY,
};
const DELAYS = {
  // The gaps are longer than pg-boss's polling interval, so that no queue has a backlog.
  "when idle": {
    ...ONE_PRODUCER,
    gapMs: { min: 2_000, max: 2_600 },
    windowMs: 7_700,
    lingerMs: 2_100,
  },
  "1 producer, 50 a second": steady(1, 50),
  "16 producers, 150 a second": steady(16, 150),
};

function steady(producers: number, perS: number): Workload {
  const gapMs = { min: 0, max: (2_000 * producers) / perS };
  return { ...BUSY, producers, gapMs, warmUpMs: 500, lingerMs: 500 };
}

export async function besideWorker(rounds: number): Promise<Line[]> {
  const goal = 1;
  const results = await measure(QUEUES, { ...RATES, ...DELAYS }, rounds);
  const lines: Line[] = [];
  for (const queue of QUEUES) {
    for (const name of Object.keys(RATES)) {
      const all = results(queue, name);
      const note = `${median(all.map(({ startsPerS }) => startsPerS)).toFixed(1)} handled a second`;
      lines.push({ goal, what: `${queue}: ${name}`, value: median(rates(all)), unit: "/s", note });
    }

    for (const name of Object.keys(DELAYS)) {
      const all = delays(results(queue, name));
      const started = all.filter(Number.isFinite).length;
      const value = started === all.length ? median(all) : null;
      const note = `${started} of ${all.length} started`;
      lines.push({ goal, what: `${queue}: delay, ${name}`, value, unit: "ms", note });
    }
  }

  const ours = rates(results("outbox", "16 producers, a worker"));
  const alone = rates(results("outbox", "16 producers, no worker"));
  const peer = rates(results("graphile-worker", "16 producers, a worker"));
  return [
    ...lines,
    { goal, what: "beside a worker: of no worker", ...compared(ours, alone), atLeast: 0.8 },
    { goal, what: "beside a worker: of graphile-worker", ...compared(ours, peer), atLeast: 3 },
  ];
}

/** On two cores, producers and workers compete for the CPU unless the disk is much slower. */
export async function besideFleets(rounds: number, syncMs: number): Promise<Line[]> {
  const fleets = {
    "1 worker": BUSY,
    "4 workers": { ...BUSY, workers: ["job", "job", "job", "job"] },
    "4 workers, one of another kind": { ...BUSY, workers: ["job", "job", "job", "other"] },
    "1 worker of another kind": { ...BUSY, workers: ["other"] },
    "1 worker, 5 s after another was killed": { ...BUSY, hasKilled: true, warmUpMs: 5_000 },
  };
  const results = await measure(["outbox"], { alone: ALONE, ...fleets }, rounds, syncMs);
  return Object.keys(fleets).map((name) => ({
    goal: 2,
    what: `${syncMs} ms, ${name}: of no worker`,
    ...compared(rates(results("outbox", name)), rates(results("outbox", "alone"))),
    atLeast: 0.8,
  }));
}

export async function startDelays(rounds: number): Promise<Line[]> {
  const workloads = {
    "after a quiet second": { ...steady(1, 1), gapMs: { min: 1_000, max: 1_200 }, windowMs: 4_400 },
    "50 a second": steady(16, 50),
    "150 a second": steady(16, 150),
  };
  const results = await measure(["outbox", BASELINE], workloads, rounds);
  return Object.keys(workloads).map((name) => {
    const ours = delays(results("outbox", name));
    const theirs = delays(results(BASELINE, name));
    return {
      goal: 3,
      what: `${name}: 99th percentile of the delay, above ${BASELINE}`,
      value: quantile(ours, 0.99) - quantile(theirs, 0.99),
      unit: "ms",
      atMost: 100,
      note: `medians ${median(ours).toFixed(1)} against ${median(theirs).toFixed(1)} ms`,
    };
  });
}

/** Runs each workload on each queue once a round. The workloads of a queue stay close in time. */
async function measure(
  names: readonly string[],
  workloads: Readonly<Record<string, Workload>>,
  rounds: number,
  syncMs: number = SYNC_MS,
): Promise<(queue: string, workload: string) => Round[]> {
  await using lab = await startLab(QUIET, syncMs);
  const queues = new Map<string, RunRound>();
  for (const name of names) queues.set(name, await startQueue(lab, name));

  const results: (Round & { queue: string; name: string })[] = [];
  for (let round = 0; round < rounds; round += 1)
    for (const [queue, run] of shuffled([...queues]))
      for (const [name, workload] of shuffled(Object.entries(workloads)))
        results.push({ queue, name, ...(await run(workload)) });
  return (queue, name) => results.filter((each) => each.queue === queue && each.name === name);
}

function rates(rounds: readonly Round[]): number[] {
  return rounds.map(({ commitsPerS }) => commitsPerS);
}

function delays(rounds: readonly Round[]): number[] {
  return rounds.flatMap(({ delaysMs }) => delaysMs);
}
