/** Generates the manual's figures from the results of `npm run bench:manual` and `npm run torture`. */
import type { PartName } from "../bench/manual_parts.ts";
import { figure } from "../bench/report.ts";
import { grouped, measured, numberIn, result, results, rounded, sides } from "./measured.ts";
import { table } from "./sections.ts";
import torture from "../../test/fixtures/torture/results.json" with { type: "json" };

const QUEUES = ["outbox", "graphile-worker", "pg-boss"];

/** The rows of the worker tables on PostgreSQL, and their names in the benchmark. */
const WORKERS = {
  outbox: "outbox",
  "outbox, `prefetch: 0`": "outbox without prefetch",
  "graphile-worker": "graphile-worker",
  "graphile-worker, batched": "graphile-worker in batches",
  "pg-boss (one run)": "pg-boss",
  "pg-boss, batched": "pg-boss in batches",
};

/** The highest of the results whose names start with `prefix`. */
function worst(part: PartName, prefix: string): string {
  return figure(results(part, prefix).reduce((a, b) => (b.value > a.value ? b : a)));
}

/** The first rate whose name starts with `prefix`. */
export function rate(part: PartName, prefix: string): string {
  return `${grouped(result(part, prefix).value.toFixed(0))}/s`;
}

export function machineSection(): string {
  const { date, machine, bun, server } = measured().conditions;
  return `All figures were measured on ${date}, on one idle machine:\n${machine},\nwith Bun ${bun} and ${server}.`;
}

export function commandLineTable(): string {
  const compare = (label: string, prefix: string, baselineName: string): string[] => {
    const [subject, baseline] = sides("commands", prefix);
    return [label, subject, `${baselineName}: ${baseline}`];
  };
  return table(
    ["On SQLite", "outbox", "Compared with"],
    [
      compare("`enqueue`", "enqueue, nobody else", "the same SQL in Bun"),
      compare("`enqueue`, peak memory", "enqueue: peak memory", "an empty Bun program"),
      compare("Command deliveries", "run --once:", "spawning only"),
      compare("HTTP deliveries, 8 at a time", "HTTP at 8:", "a curl script"),
      compare("HTTP deliveries, 64 at a time", "HTTP at 64: of bare", "`fetch` only"),
      compare(
        "Peak memory, 100,000 HTTP deliveries (one run)",
        "HTTP peak memory, 100,000",
        "20,000",
      ),
      ["From a commit until an idle runner claims it", worst("commands", "commit to claim"), ""],
      ["Idle runner CPU, above an idle Bun (one run)", worst("commands", "idle run:"), ""],
    ],
  );
}

export function workerTable(): string {
  const loads = {
    Enqueue: "enqueue",
    "Enqueue, 100 per call": "enqueueMany",
    "10 waiting handlers": "waiting handlers at 10",
    "8 empty handlers": "worker at 8",
  };
  const onNode = ["outbox", "plainjob", "liteque"].map((name) => `${name} on Node`);
  const onBun = ["outbox", "plainjob", "bunqueue"].map((name) => `${name} on Bun`);
  return table(
    ["Queue", ...Object.keys(loads)],
    [...onNode, ...onBun].map((queue) => [
      queue,
      ...Object.values(loads).map((load) => rate("library", `synced, ${queue}, ${load}:`)),
    ]),
  );
}

function workerRates(heading: string, columns: Record<string, [PartName, load: string]>): string {
  return table(
    [heading, ...Object.keys(columns)],
    Object.entries(WORKERS).map(([label, queue]) => [
      label,
      ...Object.values(columns).map(([part, load]) => rate(part, `${load}, ${queue}:`)),
    ]),
  );
}

export function postgresTable(): string {
  const waiting = workerRates("8 waiting handlers per worker", {
    "1 worker": ["workers", "3 ms syncs, 1 x 8"],
    "4 workers": ["workers", "3 ms syncs, 4 x 8"],
    "8 workers": ["workers", "3 ms syncs, 8 x 8"],
    "8 workers, 20 ms syncs": ["slow-syncs", "20 ms syncs, 8 x 8"],
  });
  const empty = workerRates("One worker", {
    "8 empty handlers": ["empty-handlers", "8 empty handlers"],
    "64 empty handlers": ["empty-handlers", "64 empty handlers"],
  });

  const single = (peer: string) => sides("enqueues", `enqueue, a commit each: of ${peer}`);
  const [batch, calls] = sides("enqueues", "enqueueMany of 2,000");
  const enqueues = table(
    ["One producer", "Enqueue"],
    [
      ["outbox, a commit each", single("pg-boss")[0]],
      ["graphile-worker, a commit each", single("graphile-worker")[1]],
      ["pg-boss, a commit each", single("pg-boss")[1]],
      ["outbox, 2,000 calls in one transaction", calls],
      ["outbox, 2,000 per `enqueueMany`", batch],
    ],
  );
  return [waiting, empty, enqueues].join("\n\n");
}

export function snapshotSection(): string {
  const job = "CPU of a job after 30000";
  const rows = {
    "outbox: CPU per job, after 30,000": `outbox: ${job}`,
    "graphile-worker: the same": `graphile-worker: ${job}`,
    "pg-boss, batched: the same": `pg-boss in batches: ${job}`,
    "outbox: the same, if jobs expire after a day": `outbox with expiries: ${job}`,
    "outbox: CPU per job, after 10,000 with a `pace`": "outbox with a pace",
    "outbox: CPU per job, after 10,000 have passed a held ordering key": "outbox with held keys",
    "outbox: 8 busy workers with waiting handlers (one run)": "8 busy workers",
    "outbox: CPU per enqueue, after 3,000 with its ordering key": "CPU of an enqueue after 3000",
    "outbox: CPU per job, after 3,000 with its ordering key": "CPU of a job after 3000 ",
  };
  return table(
    ["Server", "Vacuum is free", "Vacuum is held back"],
    Object.entries(rows).map(([label, prefix]) => {
      const [held, free] = sides("snapshot", `open transaction, ${prefix}`);
      return [label, free, held];
    }),
  );
}

export function webhookSection(): string {
  const rows = ["outbox", "graphile-worker"].map((queue) => {
    const [early, healthy] = sides("webhooks", `webhooks, ${queue}: outages begin`);
    const [late] = sides("webhooks", `webhooks, ${queue}: outages last`);
    return [queue, healthy, early, late, worst("webhooks", `webhooks, ${queue}: wait of an email`)];
  });
  const [heap, firstHeap] = sides("webhooks", "webhooks, heap");
  const [rss, firstRss] = sides("webhooks", "webhooks, RSS");
  return [
    table(
      ["One run", "All are healthy", "The outages have begun", "They last", "Wait of an email"],
      rows,
    ),
    `After 20,000 requests, outbox's worker had a heap of ${firstHeap} and an RSS of ${firstRss}. After\n` +
      `100,000, it had ${heap} and ${rss}.`,
  ].join("\n\n");
}

export function backlogTable(): string {
  const beside = "cost of a claim beside";
  /** The prefix of each row's results on SQLite, and on PostgreSQL if it differs. */
  const rows: Record<string, [onFile: string, onServer?: string]> = {
    "1,000,000 finished messages": ["claim of 8, 1000 to 1000000", `${beside} 1000000 finished`],
    "100,000 behind one ordering key": [
      "claim behind 100000 rows of one failing",
      `${beside} 100000 rows behind one key`,
    ],
    "100,000 for a busy destination": [
      "claim behind 100000 rows of one saturated",
      `${beside} 100000 rows for a full`,
    ],
    "100,000 without a route": ["run --once beside", `${beside} 100000 rows without a route`],
    "Up to 5,000 destinations that wait for their `pace`": ["CPU beside paced destinations"],
    "3,000 of those, beside 30,000 scheduled messages": ["CPU beside many scheduled"],
    "Up to 5,000 with an open circuit breaker": ["CPU beside broken destinations"],
    "Up to 5,000 on hold": ["CPU beside held destinations"],
    "Longest claim lock beside 5,000": ["longest claim lock"],
    "Longest wait of a paced message after its turn": ["longest wait of a paced"],
    "`status` with 250,000 pending messages instead of 1,000": ["status with 250000 "],
  };
  return table(
    ["Backlog", "SQLite", "PostgreSQL"],
    Object.entries(rows).map(([label, [onFile, onServer = onFile]]) => [
      label,
      worst(onFile.startsWith("claim of 8") ? "growth" : "backlog-sqlite", onFile),
      worst("backlog-postgres", onServer),
    ]),
  );
}

export function agentSection(): string {
  const rows = [
    "Without the setting",
    "With 20 panes, five of them idle agents",
    "With 20 panes, five of them limited agents",
    "With 20 panes, all of them idle agents",
    "With 20 panes, all of them limited agents",
  ].map((name) => [name, figure(result("agents", name))]);
  return table(["An idle `run --once`", "Time"], rows);
}

export function execSection(): string {
  const rows = [
    [
      "`exec --name x -- true`, against an `enqueue`",
      sides("exec", "exec --name x -- true").join(" against "),
    ],
    ["Memory with 1 GiB of output", figure(result("exec", "1 GiB to a fast"))],
    ["The same with a slow reader", figure(result("exec", "1 GiB to a slow"))],
  ];
  return table(["Measurement", "Result"], rows);
}

export function producerSection(): string {
  const commits = (what: string): string => rate("producers", what);
  const handled = (what: string): string =>
    `${rounded(numberIn(result("producers", what).note))}/s`;
  const delay = (what: string): string => {
    const { lines } = measured().part("producers");
    const fellBehind = lines.some((line) => line.what === what && line.value === null);
    return fellBehind ? "falls behind" : figure(result("producers", what));
  };
  const row = (label: string, name: string, cell: typeof commits): string[] => [
    label,
    ...QUEUES.map((queue) => cell(`${queue}: ${name}`)),
  ];
  const queues = table(
    ["With 3 ms added to each sync", ...QUEUES],
    [
      row("Commits of 1 producer, without a worker", "1 producer, no worker", commits),
      row("The same beside a worker", "1 producer, a worker", commits),
      row("Commits of 16 producers, without a worker", "16 producers, no worker", commits),
      row("The same beside a worker", "16 producers, a worker", commits),
      row("Messages that this worker handles meanwhile", "16 producers, a worker", handled),
      row("Delay until a handler starts, in an idle worker", "delay, when idle", delay),
      row("The same while 1 producer sends 50/s", "delay, 1 producer, 50 a second", delay),
      row("The same while 16 producers send 150/s", "delay, 16 producers, 150 a second", delay),
    ],
  );

  const ownDisk = table(
    ["Without an added delay", ...QUEUES],
    Object.entries({
      "Commits of 16 producers, without a worker": "no worker",
      "The same beside a worker": "a worker",
    }).map(([label, name]) => [
      label,
      ...QUEUES.map((queue) => rate("producers-own-disk", `0 ms, ${queue}: 16 producers, ${name}`)),
    ]),
  );

  const withRange = (part: PartName, what: string): string => {
    const line = result(part, what);
    return `${figure(line)} (${line.note.replace(/.* rounds /, "").replace("-", " to ")})`;
  };
  const peers = table(
    ["Commits of 16 producers beside a worker in outbox", "No delay", "3 ms added"],
    QUEUES.slice(1).map((peer) => [
      `Against ${peer}`,
      withRange("producers-own-disk", `0 ms, beside a worker: of ${peer}`),
      withRange("producers", `3 ms, beside a worker: of ${peer}`),
    ]),
  );
  const fleets = table(
    ["Commits of 16 producers in outbox, against no worker", "3 ms added", "20 ms added"],
    [
      "1 worker",
      "4 workers",
      "4 workers, one of another kind",
      "1 worker of another kind",
      "1 worker, 5 s after another was killed",
    ].map((fleet) => [
      fleet,
      withRange("producers", `3 ms, ${fleet}:`),
      withRange("producers-slow-syncs", `20 ms, ${fleet}:`),
    ]),
  );
  return [queues, ownDisk, peers, fleets].join("\n\n");
}

export function broadcastSection(): string {
  const rows = Object.entries({
    "Enqueue without dedup keys": "1,000 without keys",
    "Enqueue with new keys": "1,000 new keys",
    "Enqueue the same batch again": "1,000 old keys",
    "Enqueue with new keys, and a known one at the end": "one old key at the end",
    "Deliver with 1 worker": "1 worker, 1,000 destinations",
    "Deliver with 4 workers": "4 workers, 1,000 destinations",
  }).map(([label, name]) => [label, ...sides("broadcast", `${name}: of graphile-worker`)]);
  return table(["Messages on PostgreSQL", "outbox", "graphile-worker"], rows);
}

export function deliverSection(): string {
  const rows = Object.entries({
    "With its connection open": "open connection",
    "With a new connection": "new connection",
  }).map(([label, name]) => [label, ...sides("deliver", name), figure(result("deliver", name))]);
  return table(["Server CPU for one message", "`deliver`", "`drain`", "Ratio"], rows);
}

export function tenantSection(): string {
  const beside = (engine: string, what: string): string => `${engine} with 1000000: ${what}`;
  const time = (what: string) => (engine: string) => sides("tenants", beside(engine, what))[0];
  const highest = (what: string) => (engine: string) => worst("tenants", beside(engine, what));
  const rows = {
    "A tenant's first page": time("page, plain"),
    "A page, against 10,000 messages (worst variant)": highest("page"),
    "A dry run of `purge`, against 10,000 messages": highest("purge"),
    "A filter that matches none of a tenant's 100,000 messages": time("no match"),
  };
  const engines = ["SQLite", "PostgreSQL"];
  return table(
    ["Beside 1,000,000 messages", ...engines],
    Object.entries(rows).map(([label, cell]) => [label, ...engines.map(cell)]),
  );
}

export function countSection(): string {
  const setups = ["SQLite", "PostgreSQL"].flatMap((engine) => [
    `${engine} on Node`,
    `${engine} on Bun`,
  ]);
  const rows = Object.entries({
    "All messages": "whole",
    "A status with 1,000 messages": "few pending",
    "The same, for a tenant with half of all messages": "few pending of a large tenant",
    "A status with 50,000 messages": "many dead letters",
    "A tenant with 1,000 messages": "small tenant",
    "The same, for the status of most messages": "small tenant, delivered",
    "Longest stall of the event loop (one run)": "longest stall",
    "Longest `list` meanwhile (one run)": "longest read",
  }).map(([label, name]) => [
    label,
    ...setups.map((where) => figure(result("count", `${where} with 1000000: ${name}.`))),
  ]);
  return table(["Beside 1,000,000 messages", ...setups], rows);
}

export function webTable(): string {
  const requests = {
    Overview: /overview$/,
    "List or search": /: list/,
    "Preview of a bulk change": /: preview/,
  };
  const engines = ["SQLite", "PostgreSQL"];
  const rows = Object.entries(requests).map(([label, pattern]) => [
    label,
    ...engines.map((engine) => {
      const slowest = results("web", engine)
        .filter(({ what }) => pattern.test(what))
        .reduce((a, b) => (b.value > a.value ? b : a));
      return figure(slowest);
    }),
  ]);
  const backlog = engines.map(
    (engine) => sides("web", `${engine}: overview, 1,000,000 pending`)[0],
  );
  rows.push(["Overview with 1,000,000 pending messages instead", ...backlog]);
  return table(["Request", ...engines], rows);
}

export function diskSpaceSection(): string {
  const bytes = (stage: string, part: string): number =>
    result("disk-space", `disk space after ${stage}: ${part}`).value;
  const inKb = (size: number): string => `${(size / 1_000).toFixed(1)} KB`;
  const rows = Object.entries({
    "After the enqueue": "enqueue",
    "After the delivery": "delivery",
    "After `VACUUM`": "VACUUM",
    "After `VACUUM FULL`": "VACUUM FULL",
  }).map(([label, stage]) => [label, inKb(bytes(stage, "tables")), inKb(bytes(stage, "WAL"))]);
  const deletion = inKb(bytes("purge", "WAL") - bytes("VACUUM FULL", "WAL"));
  return [
    table(["Total per message", "Tables and indexes", "Write-ahead log (WAL)"], rows),
    `Retries and larger bodies take more, and purging a message then writes another ${deletion} of WAL.`,
  ].join("\n\n");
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
