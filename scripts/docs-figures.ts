/** Generates the manual's figures from stored results of `npm run bench` and `npm run torture`. */
import { type Conditions, figure, type Line, type Results } from "./bench/report.ts";
import { table } from "./docs-sections.ts";
import postgres from "../test/fixtures/bench/postgres.json" with { type: "json" };
import sqlite from "../test/fixtures/bench/results.json" with { type: "json" };
import web from "../test/fixtures/bench/web.json" with { type: "json" };
import torture from "../test/fixtures/torture/results.json" with { type: "json" };

interface Benchmark extends Omit<Results, "lines"> {
  readonly lines: readonly { readonly what: string }[];
}

/** The first result whose name starts with `prefix`. Throws if it was not measured. */
function result({ lines }: Benchmark, prefix: string): Line {
  const line = lines.find(({ what }) => what.startsWith(prefix)) as Line | undefined;
  if (line === undefined || line.value === null)
    throw new Error(
      `docs: the stored benchmark has no result for "${prefix}"; ` +
        "measure its part with `npm run bench`, `--only` and `--save`",
    );
  return line;
}

/** The highest of the results whose names start with `prefix`. */
function worst({ lines, ...benchmark }: Benchmark, prefix: string): string {
  const highest = (lines as readonly Line[]).toSorted((a, b) => (b.value ?? 0) - (a.value ?? 0));
  return figure(result({ ...benchmark, lines: highest }, prefix));
}

/** Both sides of a comparison, each with its unit. */
function sides(benchmark: Benchmark, prefix: string): [subject: string, baseline: string] {
  const { note } = result(benchmark, prefix);
  const match = /([\d.]+) against ([\d.]+) (a second|ms|MiB)/.exec(note);
  if (match === null) throw new Error(`docs: "${prefix}" is not a comparison: ${note}`);
  const unit = match[3] === "a second" ? "/s" : ` ${match[3]}`;
  return [grouped(match[1]) + unit, grouped(match[2]) + unit];
}

function grouped(number: unknown): string {
  return Number(number).toLocaleString("en-US");
}

/** The command, date and machine of a run. */
function described({ date, machine, server, bun, rounds }: Conditions, command: string): string {
  const setup = [`${machine}, Bun ${bun}`, server].filter((part) => part !== undefined);
  return `\`${command}\`, medians of up to ${rounds} rounds on ${date}:\n${setup.join(",\n")}.`;
}

/** Describes the run of a part that has its own tables. */
function conditionsOf(benchmark: Benchmark, command: string, part: number): string {
  const run = benchmark.updates?.find(({ goals }) => goals.includes(part)) ?? benchmark;
  return described(run, `${command} --only ${part}`);
}

/** Describes the whole run, and each later run of parts other than those with `ownTables`. */
function conditions(benchmark: Benchmark, command: string, ownTables: number[] = []): string {
  const later = (benchmark.updates ?? [])
    .filter((run) => described(run, command) !== described(benchmark, command))
    .filter(({ goals }) => goals.some((goal) => !ownTables.includes(goal)))
    .map((run) => described(run, `${command} --only ${run.goals.join()}`))
    .map((text) => `Some rows come from a separate run:\n${text}`);
  return [described(benchmark, command), ...later].join("\n\n");
}

/** The rate of a queue with so many workers on a slow disk. */
function onSlowDisk(queue: string, workers: number): string {
  const { value } = result(postgres, `slow disk, ${queue}: ${workers} x 8`);
  return `${grouped(value?.toFixed(0))}/s`;
}

/** A table with one measured value per row. `rows` maps each label to the prefix of its results. */
function values(benchmark: Benchmark, head: string[], rows: Record<string, string>): string {
  return table(
    head,
    Object.entries(rows).map(([label, prefix]) => [label, worst(benchmark, prefix)]),
  );
}

/** A figure such as `1,123/s` or `48.6 ms`, without its unit and rounded to two digits. */
function rounded(measured: string): string {
  return grouped(Number.parseFloat(measured.replaceAll(",", "")).toPrecision(2));
}

export function headlineFigures(): string {
  const [enqueue] = sides(sqlite, "enqueue, a run").map(rounded);
  const [commands] = sides(sqlite, "run --once:").map(rounded);
  const [requests] = sides(sqlite, "HTTP at 8:").map(rounded);
  const handled = "handlers of 5 kinds, 8 at a time: of graphile-worker";
  const [ours, peer] = sides(postgres, handled).map(rounded);
  const [, batched] = sides(postgres, `${handled} in batches`).map(rounded);
  return [
    `- On SQLite, \`outbox enqueue\` takes about ${enqueue} ms. A runner delivers about ${commands} messages a second by`,
    `  command, or ${requests} by HTTP.`,
    `- On PostgreSQL, a library worker with empty handlers handles about ${ours} messages a second, where`,
    `  graphile-worker handles ${peer}, or ${batched} with batching.`,
  ].join("\n");
}

export function performanceTable(): string {
  const compare = (label: string, prefix: string, baselineName: string): string[] => {
    const [subject, baseline] = sides(sqlite, prefix);
    return [label, subject, `${baselineName}: ${baseline}`];
  };
  const value = (prefix: string): string => figure(result(sqlite, prefix));
  const growth = result(sqlite, "claim of 8,").what.replace(/^.*?, /, "");
  return [
    conditions(sqlite, "npm run bench -- --growth", [15, 16, 17, 18]),
    table(
      ["Measurement", "outbox", "Compared with"],
      [
        compare(
          "`enqueue` beside a runner",
          "enqueue: of sqlite3, the same",
          "same SQL in `sqlite3`",
        ),
        compare("`enqueue` with no runner", "enqueue, nobody else", "minimal Bun program"),
        compare("`enqueue` peak memory", "enqueue: peak memory", "empty Bun program"),
        compare("`ls`", "outbox ls", "empty Bun program"),
        ["`show`", sides(sqlite, "outbox show")[0], ""],
        compare("Command deliveries", "run --once:", "spawning only"),
        compare("HTTP deliveries, 8 at a time", "HTTP at 8:", "a curl script"),
        compare("HTTP deliveries, 64 at a time", "HTTP at 64: of bare", "`fetch` only"),
        compare(
          "Peak memory, 100,000 HTTP deliveries",
          "HTTP peak memory, 100,000",
          "20,000 deliveries",
        ),
        [
          "Peak memory, HTTP responses that never end",
          sides(sqlite, "HTTP peak memory, 1,000")[0],
          "",
        ],
        compare("Library enqueue, one per commit", "library, a commit", "synced 4 KiB writes"),
        compare("Library enqueue, 100 per commit", "library, 100", "synced 4 KiB writes"),
        [
          "Disk syncs per `enqueue`, beside a runner",
          value("fsyncs, a run"),
          `no runner: ${value("fsyncs, nobody")}`,
        ],
        [
          "From a commit until an idle runner claims it",
          value("commit to claim"),
          `worst case: ${value("the longest of")}`,
        ],
        ["Idle runner CPU", value("idle run:"), ""],
      ],
    ),
    values(sqlite, ["Scaling", "Relative time"], {
      [`Enqueue, from ${growth.replaceAll(/\d+/g, grouped)}`]: `enqueue, ${growth}`,
      "Duplicate enqueue, same range": "enqueue of a known key",
      "Claim, same range": "claim of 8,",
      "List, same range": "newest page",
      "Claim, with 100,000 messages behind one ordering key":
        "claim behind 100000 rows of one failing",
      "Claim, with 100,000 messages for a busy destination":
        "claim behind 100000 rows of one saturated",
      "Delivery CPU, with 100,000 messages that have no route": "run --once beside",
      "`status`, from 1,000 to 1,000,000 pending messages": "status with",
    }),
    conditionsOf(sqlite, "npm run bench --", 17),
    table(
      ["Rate-limited backlog", "Time until all have arrived", "Refused requests"],
      ["90 messages to ntfy", "20 messages to nginx"].map((name) => [
        name,
        `${result(sqlite, `${name}: seconds`).value} s`,
        `${result(sqlite, `${name}: refusals`).value}`,
      ]),
    ),
    conditionsOf(sqlite, "npm run bench --", 15),
    values(sqlite, ["Schedules", "CPU time"], {
      "100 schedules in four time zones: added to `enqueue`": "100 schedules, CPU added to enqueue",
      "100 schedules in four time zones: added to an idle run":
        "100 schedules, CPU added to an idle run",
      "The same idle run with extended cron syntax, such as `L`":
        "100 schedules, CPU added to a run that",
    }),
  ].join("\n\n");
}

export function workerTable(): string {
  const loads = ["enqueue", "enqueueMany", "worker at 8", "worker at 64"];
  const onNode = ["outbox", "plainjob", "liteque"].map((name) => `${name} on Node`);
  const onBun = ["outbox", "plainjob", "bunqueue"].map((name) => `${name} on Bun`);
  const rate = (prefix: string): string => `${grouped(result(sqlite, prefix).value?.toFixed(0))}/s`;
  const urgent = {
    "`high` beside `normal`": "high message, prefetch 0",
    "`normal` beside `low`": "normal message, prefetch 0",
    "`high` beside `normal`, with `prefetch: 24`": "high message, prefetch 24",
  };
  return [
    conditionsOf(sqlite, "npm run bench --", 16),
    table(
      [
        "Queue",
        "Enqueue",
        "Enqueue, 100 per call",
        "Handled, 8 at a time",
        "Handled, 64 at a time",
      ],
      [...onNode, ...onBun].map((queue) => [
        queue,
        ...loads.map((load) => rate(`synced, ${queue}, ${load}:`)),
      ]),
    ),
    values(sqlite, ["outbox", "Ratio"], {
      "Rate with a priority that has nothing due, relative to no priorities": "rate with a level",
      "Rate with messages due in all three priorities": "rate with messages due",
      "Time of `run --once` if each of 300 routes has a `pace`, relative to none": "300 routes",
    }),
    table(
      [
        "Starts before an urgent message, beside 100,000",
        "To 1 destination",
        "To 20",
        "To 100,000",
      ],
      Object.entries(urgent).map(([label, name]) => [
        label,
        ...[1, 20, 100_000].map((count) =>
          figure(result(sqlite, `slots before a ${name}, ${count} dest`)),
        ),
      ]),
    ),
  ].join("\n\n");
}

function slowDiskTable(): string {
  const queues = {
    "Limit set by the handlers": "limit",
    outbox: "outbox",
    "outbox, `prefetch: 24`": "outbox with prefetch",
    "graphile-worker": "graphile-worker",
    "graphile-worker, batched": "graphile-worker in batches",
  };
  return table(
    ["Slow disk, 10 to 30 ms handlers", "1 worker", "4 workers", "8 workers"],
    Object.entries(queues).map(([label, queue]) => [
      label,
      ...[1, 4, 8].map((workers) => onSlowDisk(queue, workers)),
    ]),
  );
}

/** The cost of priorities. All rates of a workload come from the same rounds. */
function priorityTable(): string {
  const part = { ...postgres, lines: postgres.lines.filter(({ goal }) => goal === 12) };
  const rate = (load: string, setup: string): string => sides(part, `${load}, ${setup}`)[0];
  const setups = {
    None: "outbox:",
    "One that has nothing due": "outbox with an idle level",
    "Messages due in all three": "outbox with three levels",
  };
  return table(
    ["Priorities", "1 worker, fast disk", "8 workers, slow disk"],
    Object.entries(setups).map(([label, setup]) => [
      label,
      rate("fast disk, 1 worker", setup),
      rate("slow disk, 8 workers", setup),
    ]),
  );
}

export function postgresTable(): string {
  const enqueue = (peer: string): string[] => sides(postgres, `enqueue, a commit each: of ${peer}`);
  const handled = (peer: string, side = 1): string[] =>
    [8, 64].map(
      (slots) => sides(postgres, `handlers of 5 kinds, ${slots} at a time: of ${peer}`)[side] ?? "",
    );
  const row = (label: string, peer: string, side: number): string[] => [
    label,
    enqueue(peer)[side] ?? "",
    ...handled(peer, side),
  ];
  const [many, calls] = sides(postgres, "enqueueMany");
  const beside = "cost of a claim beside";
  return [
    conditions(postgres, "npm run bench -- postgres", [12, 13]),
    table(
      ["Queue", "Enqueue", "Handled, 8 at a time", "Handled, 64 at a time"],
      [
        row("outbox", "pg-boss", 0),
        ["`outbox.enqueue()` in SQL", sides(postgres, "outbox.enqueue()")[0], "", ""],
        row("pg-boss", "pg-boss", 1),
        ["pg-boss, batched", "", ...handled("pg-boss in batches")],
        row("graphile-worker", "graphile-worker", 1),
        ["graphile-worker, batched", "", ...handled("graphile-worker in batches")],
        ["Bare table in pgbench", enqueue("a bare table")[1] ?? "", "", ""],
      ],
    ),
    slowDiskTable(),
    table(
      ["2,000 messages in one transaction", "Enqueue"],
      [
        ["One `enqueueMany`", many],
        ["2,000 calls of `enqueue`", calls],
      ],
    ),
    values(postgres, ["Messages in the database", "Claim slowdown"], {
      "100,000 behind one ordering key": `${beside} 100000 rows behind one key`,
      "The same in pg-boss": "pg-boss with keys",
      "The same in graphile-worker": "graphile-worker: cost",
      "100,000 for a busy destination": `${beside} 100000 rows for a full`,
      "100,000 on hold": `${beside} 100000 rows on hold`,
      "100,000 behind a circuit breaker": `${beside} 100000 rows behind an open`,
      "100,000 due later": `${beside} 100000 rows that are due later`,
      "100,000 without a route": `${beside} 100000 rows without a route`,
      "1,000,000 finished": `${beside} 1000000 finished`,
      "Due messages for 10,000 destinations": `${beside} 10000 destinations`,
    }),
    values(postgres, ["Latency", "Result"], {
      "Enqueue to command start": "call of enqueue",
      "Takeover from a runner killed 1 s into a 15 s lease": "kill -9",
      "`status`, 1,000,000 pending messages relative to 1,000": "status with",
    }),
    conditionsOf(postgres, "npm run bench -- postgres", 12),
    priorityTable(),
    values(postgres, ["Urgent message", "Result"], {
      "Free slots until it has one, beside 100,000 of low priority": "free slots",
    }),
  ].join("\n\n");
}

export function blockedTable(): string {
  const rows = {
    "CPU for an unrelated message, if they wait for their `pace`": "CPU beside 5000 paced",
    "If their circuit breakers are open": "CPU beside 5000 broken",
    "If they are on hold": "CPU beside 5000 held",
    "Longest time that a claim holds the lock": "longest claim lock",
    "Longest wait of a paced message after its turn": "longest wait of a paced",
  };
  return [
    conditionsOf(sqlite, "npm run bench --", 18),
    conditionsOf(postgres, "npm run bench -- postgres", 13),
    table(
      ["Beside 5,000 blocked destinations", "SQLite", "PostgreSQL"],
      Object.entries(rows).map(([label, name]) => [
        label,
        worst(sqlite, name),
        worst(postgres, name),
      ]),
    ),
  ].join("\n\n");
}

export function webTable(): string {
  const requests = {
    Overview: /overview/,
    List: /: list(?!, content)/,
    Search: /: list, content/,
    Message: /: message/,
    "Preview a change": /: preview(?!.*by destination)/,
    "Preview a purge with a full scan": /: preview.*by destination/,
  };
  const engines = ["SQLite", "PostgreSQL"];
  const rows = Object.entries(requests).map(([label, pattern]) => [
    label,
    ...engines.map((engine) => {
      const slowest = web.lines
        .filter(({ what }) => what.startsWith(engine) && pattern.test(what))
        .reduce((a, b) => (b.value > a.value ? b : a));
      return figure(slowest as Line);
    }),
  ]);
  return `${conditions(web, "npm run bench -- web")}\n\n${table(["Request", ...engines], rows)}`;
}

const COUNTED: Readonly<Record<string, string>> = {
  images: "disk images",
  cuts: "power cuts",
  "of them opened by the program": "images that outbox was run on",
  recordings: "recorded workloads",
};

/** The faults that `npm run torture` injected, and the violations that it found. */
export function proofTable(): string {
  const rows = torture.parts.map(({ part, violations, seconds: _, line: __, ...counts }) => [
    part,
    Object.entries(counts)
      .map(([what, count]) => `${grouped(count)} ${COUNTED[what] ?? what}`)
      .join(", "),
    `${violations}`,
  ]);
  return table(["Fault", `Cases (${torture.date})`, "Violations"], rows);
}
