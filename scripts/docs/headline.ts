/** Generates the README's table of speeds from the measured figures. */
import type { PartName } from "../bench/manual_parts.ts";
import { rate } from "./figures.ts";
import { measured, numberIn, rounded, sides } from "./measured.ts";
import { table } from "./sections.ts";

/** A smaller difference is within the noise of the rounds. */
const CLEAR_LEAD = 1.1;

const QUEUES = [
  "outbox with its defaults",
  "graphile-worker",
  "graphile-worker, batched",
  "pg-boss",
  "plainjob, set to sync",
];

/**
 * Makes the highest rate of a row bold, and also those that it does not clearly lead. It judges the
 * rates as they are printed, so that equal figures look the same.
 * @param rates a cell for each queue, which is empty if that queue was not measured
 */
export function withFastestInBold(rates: readonly string[]): string[] {
  const highest = Math.max(...rates.filter((cell) => cell !== "").map(numberIn));
  const isFastest = (cell: string): boolean => highest / numberIn(cell) < CLEAR_LEAD;
  return rates.map((cell) => (cell !== "" && isFastest(cell) ? `**${cell}**` : cell));
}

function postgresWorkers(part: PartName, load: string): string[] {
  const of = (queue: string): string => rate(part, `${load}, ${queue}:`);
  return [
    of("outbox"),
    of("graphile-worker"),
    of("graphile-worker in batches"),
    `${of("pg-boss in batches")}, batched`,
    "",
  ];
}

function postgresBatches(): string[] {
  const [outbox, graphileWorker] = sides("broadcast", "1,000 without keys");
  return [outbox, graphileWorker, "", "", ""];
}

function sqlite(load: string): string[] {
  const of = (queue: string): string => rate("library", `synced, ${queue} on Node, ${load}:`);
  return [of("outbox"), "", "", "", of("plainjob")];
}

export function headline(): string {
  const workloads = {
    "PostgreSQL: 8 workers with jobs of 20 ms, and 3 ms added to each sync": postgresWorkers(
      "workers",
      "3 ms syncs, 8 x 8",
    ),
    "PostgreSQL: enqueues in batches of 1,000": postgresBatches(),
    "SQLite on Node: 8 handlers with empty jobs": sqlite("worker at 8"),
    "SQLite on Node: single enqueues": sqlite("enqueue"),
  };
  const rows = Object.entries(workloads).map(([workload, rates]) => [
    workload,
    ...withFastestInBold(rates),
  ]);

  const cores = Number.parseInt(measured().conditions.machine, 10);
  const enqueueMs = rounded(numberIn(sides("commands", "enqueue, nobody else")[0]));
  return [
    `These [figures](docs/reference/performance.md) are for ${cores} cores, with every commit synced to disk.`,
    `Bold marks the fastest, and any near tie. In a shell, \`outbox enqueue\` on SQLite takes about ${enqueueMs} ms.`,
    "",
    table(["Workload", ...QUEUES], rows),
  ].join("\n");
}
