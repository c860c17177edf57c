/** Generates the manual's figures from stored results of `npm run bench` and `npm run torture`. */
import { figure, type Line, type Results, sharedConditions } from "../bench/report.ts";
import { table } from "./sections.ts";
import agents from "../../test/fixtures/bench/agents.json" with { type: "json" };
import broadcast from "../../test/fixtures/bench/broadcast.json" with { type: "json" };
import count from "../../test/fixtures/bench/count.json" with { type: "json" };
import deliver from "../../test/fixtures/bench/deliver.json" with { type: "json" };
import exec from "../../test/fixtures/bench/exec.json" with { type: "json" };
import library from "../../test/fixtures/bench/library.json" with { type: "json" };
import postgres from "../../test/fixtures/bench/postgres.json" with { type: "json" };
import producers from "../../test/fixtures/bench/producers.json" with { type: "json" };
import sqlite from "../../test/fixtures/bench/results.json" with { type: "json" };
import tenants from "../../test/fixtures/bench/tenants.json" with { type: "json" };
import web from "../../test/fixtures/bench/web.json" with { type: "json" };
import torture from "../../test/fixtures/torture/results.json" with { type: "json" };

interface Benchmark extends Omit<Results, "lines"> {
  readonly lines: readonly { readonly what: string }[];
}

const QUEUES = ["outbox", "graphile-worker", "pg-boss"];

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

/** The first rate whose name starts with `prefix`. */
function rate(benchmark: Benchmark, prefix: string): string {
  return `${grouped(result(benchmark, prefix).value?.toFixed(0))}/s`;
}

/** The rate of a queue with so many workers on a slow disk. */
function onSlowDisk(queue: string, workers: number): string {
  return rate(postgres, `slow disk, ${queue}: ${workers} x 8`);
}

/** A figure such as `1,123/s` or `48.6 ms`, without its unit and rounded to two digits. */
function rounded(measured: string): string {
  return grouped(Number.parseFloat(measured.replaceAll(",", "")).toPrecision(2));
}

export function headlineFigures(): string {
  const [enqueue] = sides(sqlite, "enqueue, nobody else").map(rounded);
  const [ours, prefetching, peer, batched] = [
    "outbox",
    "outbox with prefetch",
    "graphile-worker",
    "graphile-worker in batches",
  ].map((queue) => rounded(onSlowDisk(queue, 8)));
  const [slow, own] = [3, 0].map((syncMs) =>
    ["graphile-worker", "pg-boss"].map(
      (peer) =>
        `${result(producers, `${syncMs} ms, beside a worker: of ${peer}`).value?.toPrecision(2)}x`,
    ),
  );
  return [
    `- From a shell, \`outbox enqueue\` takes about ${enqueue} ms on SQLite.`,
    "- On PostgreSQL with 3 ms added to each sync, as on a network disk, 8 workers with 8 handlers of",
    `  about 20 ms finish ${ours} messages a second, or ${prefetching} with \`prefetch\`. The best peer,`,
    `  graphile-worker, finishes ${peer}, or ${batched} with batching. The gap grows with spare CPU, and if`,
    "  handlers do almost nothing, the peers can be several times faster.",
    `- With the same 3 ms, 16 producers beside a worker commit ${slow?.[0]} as many messages as with`,
    `  graphile-worker, and ${slow?.[1]} as many as with pg-boss. Without the delay, it is ${own?.[0]} and ${own?.[1]}.`,
  ].join("\n");
}

function setup({ machine, bun, server }: ReturnType<typeof sharedConditions>): string {
  return `on one idle machine:\n${machine},\nwith Bun ${bun} and ${server}`;
}

export function machineSection(): string {
  const page = sharedConditions([sqlite, postgres, web]);
  return `Unless a section says otherwise, its figures were measured on ${page.date}, ${setup(page)}.`;
}

export function commandLineTable(): string {
  const compare = (label: string, prefix: string, baselineName: string): string[] => {
    const [subject, baseline] = sides(sqlite, prefix);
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
      ["From a commit until an idle runner claims it", worst(sqlite, "commit to claim"), ""],
      ["Idle runner CPU, above an idle Bun (one run)", worst(sqlite, "idle run:"), ""],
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
  const rates = table(
    ["Queue", ...Object.keys(loads)],
    [...onNode, ...onBun].map((queue) => [
      queue,
      ...Object.values(loads).map((load) => rate(library, `synced, ${queue}, ${load}:`)),
    ]),
  );
  return withConditions(library, rates);
}

function slowDiskTable(): string {
  const queues = {
    outbox: "outbox",
    "outbox, `prefetch: 8`": "outbox with a short prefetch",
    "outbox, `prefetch: 24`": "outbox with prefetch",
    "graphile-worker": "graphile-worker",
    "graphile-worker, batched": "graphile-worker in batches",
    "pg-boss, batched": "pg-boss in batches",
  };
  return table(
    ["8 waiting handlers per worker", "1 worker", "4 workers", "8 workers"],
    Object.entries(queues).map(([label, queue]) => [
      label,
      ...[1, 4, 8].map((workers) => onSlowDisk(queue, workers)),
    ]),
  );
}

export function postgresTable(): string {
  const enqueue = (peer: string, side: 0 | 1 = 1): string =>
    sides(postgres, `enqueue, a commit each: of ${peer}`)[side];
  const handled = (peer: string, side: 0 | 1 = 1): string[] =>
    [8, 64].map(
      (slots) => sides(postgres, `handlers of 5 kinds, ${slots} at a time: of ${peer}`)[side],
    );
  return [
    slowDiskTable(),
    table(
      ["One producer or worker", "Enqueue", "8 empty handlers", "64 empty handlers"],
      [
        ["outbox", enqueue("pg-boss", 0), ...handled("pg-boss", 0)],
        ["outbox, 2,000 per `enqueueMany`", sides(postgres, "enqueueMany")[0], "", ""],
        ["graphile-worker", enqueue("graphile-worker"), ...handled("graphile-worker")],
        ["graphile-worker, batched", "", ...handled("graphile-worker in batches")],
        ["pg-boss, batched handlers", enqueue("pg-boss"), ...handled("pg-boss in batches")],
      ],
    ),
  ].join("\n\n");
}

export function snapshotSection(): string {
  const job = "CPU of a job after 50000";
  const rows = {
    "outbox: CPU per job, after 50,000": `outbox: ${job}`,
    "graphile-worker: the same": `graphile-worker: ${job}`,
    "pg-boss, batched: the same": `pg-boss in batches: ${job}`,
    "outbox: the same, if jobs expire after a day": `outbox with expiries: ${job}`,
    "outbox: CPU per job, after 10,000 with a `pace`": "outbox with a pace",
    "outbox: CPU per job, after 10,000 have passed a held ordering key": "outbox with held keys",
    "outbox: 8 busy workers with waiting handlers (one run)": "8 busy workers",
    "outbox: CPU per enqueue, after 5,000 with its ordering key": "CPU of an enqueue",
    "outbox: CPU per job, after 5,000 with its ordering key": "CPU of a job",
  };
  return table(
    ["Server", "Vacuum is free", "Vacuum is held back"],
    Object.entries(rows).map(([label, prefix]) => {
      const [held, free] = sides(postgres, `open transaction, ${prefix}`);
      return [label, free, held];
    }),
  );
}

export function webhookSection(): string {
  const rows = ["outbox", "graphile-worker"].map((queue) => {
    const [early, healthy] = sides(postgres, `webhooks, ${queue}: outages begin`);
    const [late] = sides(postgres, `webhooks, ${queue}: outages last`);
    return [queue, healthy, early, late, worst(postgres, `webhooks, ${queue}: wait of an email`)];
  });
  const [heap, firstHeap] = sides(postgres, "webhooks, heap");
  const [rss, firstRss] = sides(postgres, "webhooks, RSS");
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
    "5,000,000 finished messages (PostgreSQL: 1,000,000)": [
      "claim of 8, 1000 to 5000000",
      `${beside} 1000000 finished`,
    ],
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
    "`status` with 1,000,000 pending messages instead of 1,000": ["status with"],
  };
  return table(
    ["Backlog", "SQLite", "PostgreSQL"],
    Object.entries(rows).map(([label, [onFile, onServer = onFile]]) => [
      label,
      worst(sqlite, onFile),
      worst(postgres, onServer),
    ]),
  );
}

/** Puts a benchmark's date and machine above its figures, where they differ from the page's. */
function withConditions(benchmark: Benchmark, figures: string): string {
  const own = sharedConditions([benchmark]);
  const page = sharedConditions([sqlite, postgres, web]);
  const measured = `These figures were measured on ${own.date}`;
  if (setup(own) !== setup(page)) return `${measured}, ${setup(own)}.\n\n${figures}`;
  return own.date === page.date ? figures : `${measured}.\n\n${figures}`;
}

export function agentSection(): string {
  const rows = [
    "Without the setting",
    "With 20 panes, five of them idle agents",
    "With 20 panes, five of them limited agents",
    "With 20 panes, all of them idle agents",
    "With 20 panes, all of them limited agents",
  ].map((name) => [name, sides(agents, name)[0]]);
  return withConditions(agents, table(["An idle `run --once`", "Time"], rows));
}

export function execSection(): string {
  const rows = [
    [
      "`exec --name x -- true`, against an `enqueue`",
      sides(exec, "exec --name x -- true").join(" against "),
    ],
    ["Memory with 1 GiB of output", figure(result(exec, "1 GiB to a fast"))],
    ["The same with a slow reader", figure(result(exec, "1 GiB to a slow"))],
  ];
  return withConditions(exec, table(["Measurement", "Result"], rows));
}

export function producerSection(): string {
  const commits = (what: string): string => rate(producers, what);
  const handled = (what: string): string => `${rounded(result(producers, what).note)}/s`;
  const delay = (what: string): string => {
    const fellBehind = producers.lines.some((line) => line.what === what && line.value === null);
    return fellBehind ? "falls behind" : figure(result(producers, what));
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
      ...QUEUES.map((queue) => commits(`0 ms, ${queue}: 16 producers, ${name}`)),
    ]),
  );

  const withRange = (what: string): string => {
    const line = result(producers, what);
    return `${figure(line)} (${line.note.replace(/.* rounds /, "").replace("-", " to ")})`;
  };
  const peers = table(
    ["Commits of 16 producers beside a worker in outbox", "No delay", "3 ms added"],
    QUEUES.slice(1).map((peer) => [
      `Against ${peer}`,
      ...[0, 3].map((syncMs) => withRange(`${syncMs} ms, beside a worker: of ${peer}`)),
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
    ].map((fleet) => [fleet, ...[3, 20].map((syncMs) => withRange(`${syncMs} ms, ${fleet}:`))]),
  );
  return withConditions(producers, [queues, ownDisk, peers, fleets].join("\n\n"));
}

export function broadcastSection(): string {
  const rows = Object.entries({
    "Enqueue without dedup keys": "1,000 without keys",
    "Enqueue with new keys": "1,000 new keys",
    "Enqueue the same batch again": "1,000 old keys",
    "Enqueue with new keys, and a known one at the end": "one old key at the end",
    "Deliver with 1 worker": "1 worker, 1,000 destinations",
    "Deliver with 4 workers": "4 workers, 1,000 destinations",
  }).map(([label, name]) => [label, ...sides(broadcast, `${name}: of graphile-worker`)]);
  const rates = table(["Messages on PostgreSQL", "outbox", "graphile-worker"], rows);
  return withConditions(broadcast, rates);
}

export function deliverSection(): string {
  const rows = Object.entries({
    "With its connection open": "open connection",
    "With a new connection": "new connection",
  }).map(([label, name]) => [label, ...sides(deliver, name), figure(result(deliver, name))]);
  const costs = table(["Server CPU for one message", "`deliver`", "`drain`", "Ratio"], rows);
  return withConditions(deliver, costs);
}

export function tenantSection(): string {
  const beside = (engine: string, what: string): string => `${engine} with 1000000: ${what}`;
  const time = (what: string) => (engine: string) => sides(tenants, beside(engine, what))[0];
  const highest = (what: string) => (engine: string) => worst(tenants, beside(engine, what));
  const rows = {
    "A tenant's first page": time("page, plain"),
    "A page, against 10,000 messages (worst variant)": highest("page"),
    "A dry run of `purge`, against 10,000 messages": highest("purge"),
    "A filter that matches none of a tenant's 100,000 messages": time("no match"),
    "Longest `enqueue` while a migration indexes the tenants (one run)": highest("longest"),
  };
  const engines = ["SQLite", "PostgreSQL"];
  const costs = table(
    ["Beside 1,000,000 messages", ...engines],
    Object.entries(rows).map(([label, cell]) => [label, ...engines.map(cell)]),
  );
  return withConditions(tenants, costs);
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
    ...setups.map((where) => figure(result(count, `${where} with 2000000: ${name}.`))),
  ]);
  return withConditions(count, table(["Beside 2,000,000 messages", ...setups], rows));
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
      const slowest = web.lines
        .filter(({ what }) => what.startsWith(engine) && pattern.test(what))
        .reduce((a, b) => (b.value > a.value ? b : a));
      return figure(slowest as Line);
    }),
  ]);
  const backlog = engines.map((engine) => sides(web, `${engine}: overview, 1,000,000 pending`)[0]);
  rows.push(["Overview with 1,000,000 pending messages instead", ...backlog]);
  return table(["Request", ...engines], rows);
}

export function diskSpaceSection(): string {
  const bytes = (stage: string, part: string): number =>
    result(postgres, `disk space after ${stage}: ${part}`).value ?? 0;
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
