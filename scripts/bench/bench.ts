/**
 * Measures what outbox costs, next to a yardstick measured in the same minute: `npm run bench`.
 * Absolute times vary between runs and machines, so each goal is a ratio or a count. If a yardstick
 * is missing on this machine (the sqlite3 shell, strace, the peers), the result says so. This is
 * not a test: a busy machine misses goals that a quiet one meets.
 *
 *   npm run bench                       all goals; growth in its short form
 *   npm run bench -- --only 1,2,4       only these goals
 *   npm run bench -- --only 11          enqueue and run --once against the last release
 *   npm run bench -- --only 12,13       HTTP delivery: rate and memory
 *   npm run bench -- --only 15          what schedules cost
 *   npm run bench -- --only 17          a backlog for real ntfy and nginx, which limit its rate
 *   npm run bench -- --only 18          many blocked destinations; on PostgreSQL this is goal 13
 *   npm run bench -- --growth           growth to a million rows, with a chart
 *   npm run bench -- --only 6 --growth --sizes 1000,100000
 *   npm run bench -- library            on SQLite: 1 beside other queues, 2 with priorities,
 *                                       3 batches against the last release,
 *                                       4 only the workers of outbox and plainjob
 *   npm run bench -- postgres           the goals of PostgreSQL, on servers that it starts itself
 *   npm run bench -- postgres --only 10 several workers on a slow disk
 *   npm run bench -- postgres --only 11 eight workers with syncs of 20 ms
 *   npm run bench -- postgres --only 12 priorities and turns
 *   npm run bench -- postgres --only 14 what an open transaction costs
 *   npm run bench -- postgres --only 15 webhooks to 1,000 customers, some of which are down
 *   npm run bench -- postgres --only 16 the disk space of a message
 *   npm run bench -- overdue            beside messages left to a runner: 1 SQLite, 2 PostgreSQL
 *   npm run bench -- web                the page with a million messages: 1 SQLite, 2 PostgreSQL
 *   npm run bench -- tenants            1 a tenant's page, 2 the cost of a job
 *   npm run bench -- tenants --only 1 --sizes 50000
 *   npm run bench -- count              counts beside a million messages: 1 SQLite, 2 PostgreSQL
 *   npm run bench -- broadcast          an event for 1,000 customers: 1 enqueueing, 2 delivering
 *   npm run bench -- producers          on PostgreSQL: 1 commits beside workers, and peers,
 *                                       2 a slower disk, 3 delays against release 0.9.0,
 *                                       4 the peers on the machine's own disk,
 *                                       5 commits beside a worker, against the last release
 *   npm run bench -- deliver            on PostgreSQL: the server CPU of deliver against a drain
 *   npm run bench -- agents             what watching agents adds to an idle run --once
 *   npm run bench -- exec               1 the time of exec beside an enqueue, 2 its memory,
 *                                       3 relaying 1 GiB against the last release
 *   npm run bench -- send               1 the time of send beside enqueue --now, 2 its memory
 *   npm run bench -- jobs               a default worker's CPU against the last release:
 *                                       1 SQLite, 2 PostgreSQL, with its throughput
 *   npm run bench -- results            a worker without results, against the commit before them:
 *                                       1 SQLite, 2 PostgreSQL; the delay of wait: 3 and 4
 *   npm run bench -- progress           a worker without progress, against the commit before it:
 *                                       1 SQLite, 2 PostgreSQL; its commits and delay: 3 and 4
 *   npm run bench -- turns              a job against the last release: 1 SQLite, 2 PostgreSQL
 *   npm run bench -- stored             stored schedules on SQLite and PostgreSQL:
 *                                       1 and 2 many due at once, 3 and 4 many that are not due
 *   npm run bench -- beside             a backlog on SQLite, against the last release and plainjob:
 *                                       1 the waits of another writer, 2 its first write,
 *                                       3 the rate of a worker alone, 4 that of run --once
 *
 * Other options: --rounds N (30; 15 for postgres, 7 for web, 36 for tenants, 9 for broadcast,
 * 5 for producers, 9 for deliver, 3 for count and beside), --json, --svg FILE (dist/growth.svg).
 * The figures of the manual come from bench/manual.ts.
 * To tune one workload on PostgreSQL, use bench/postgres/cell.ts.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { findPrograms } from "../../test/fixtures/postgres/programs.ts";
import { watchingCosts } from "./agents.ts";
import { ENGINES } from "./by_tenant/application.ts";
import { jobCosts } from "./by_tenant/jobs.ts";
import { tenantPages } from "./by_tenant/pages.ts";
import { batchCosts } from "./batches.ts";
import { aloneRates, besideWriter, firstWrites, runOnceRate } from "./beside/goals.ts";
import { blocked } from "./claim.ts";
import { commits } from "./commits.ts";
import { countCosts } from "./count/counts.ts";
import { crowd, longestWait, losses } from "./crowd.ts";
import { drain } from "./drain.ts";
import { execMemory, execRelay, execTime } from "./exec.ts";
import { growth, growthLines, SIZES } from "./growth.ts";
import { endlessResponses, httpMemory, httpRates } from "./http.ts";
import { besideOverdue } from "./overdue.ts";
import { picture } from "./picture.ts";
import { benchPlace, type Place } from "./place.ts";
import { broadcastBatches, broadcastDeliveries } from "./postgres/broadcast.ts";
import { deliverCosts } from "./postgres/deliver.ts";
import { diskSpace } from "./postgres/disk_space.ts";
import { DESTINATIONS, FINISHED, flatness, IN_THE_WAY, peersBehindKey } from "./postgres/flat.ts";
import { priorityRates, slotsUntilServed } from "./postgres/priorities.ts";
import {
  besideWorker,
  commitsAgainstRelease,
  onOwnDisk,
  onSlowerDisk,
  startDelays,
} from "./postgres/producers.ts";
import { batchRate, drainRates, enqueueRates, functionRates } from "./postgres/rates.ts";
import { idleToStart, takeover } from "./postgres/runners.ts";
import { healthyDatabase, jobsBesideSnapshot, reusedKey } from "./postgres/snapshot.ts";
import { webhooks, webhooksAgainstRelease } from "./postgres/webhooks.ts";
import { severalWorkers, workersWithSlowSyncs } from "./postgres/workers.ts";
import { rateLimits } from "./rate_limits.ts";
import { againstRelease } from "./release.ts";
import { isMet, type Line, type Results, table, today } from "./report.ts";
import { scheduleCosts } from "./schedules.ts";
import { sendMemory, sendTime } from "./send.ts";
import { starts } from "./start.ts";
import { dueAtOnce, notDue } from "./stored_schedules/costs.ts";
import { statusOfFile, statusOfServer } from "./status.ts";
import { tenantsOfFile, tenantsOfServer } from "./tenants.ts";
import { workerCosts } from "./jobs/cpu.ts";
import { BEFORE_RESULTS, waitDelays } from "./results/delays.ts";
import { BEFORE_PROGRESS, progressReports } from "./progress/reports.ts";
import { enqueueCost } from "./plain_enqueue.ts";
import { turnCosts } from "./turns.ts";
import { unrouted } from "./unrouted.ts";
import { waking } from "./wake.ts";
import { viewsOfFile, viewsOfServer } from "./web/views.ts";
import { againstPlainjob, peerRates, priorityCosts } from "./worker.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string" },
    only: { type: "string" },
    growth: { type: "boolean", default: false },
    sizes: { type: "string" },
    svg: { type: "string", default: join(import.meta.dir, "../../dist/growth.svg") },
    json: { type: "boolean", default: false },
  },
});
const givenSizes = values.sizes?.split(",").map(Number);

interface Measurement {
  readonly goals: readonly number[];
  readonly measure: (place: Place) => readonly Line[] | Promise<readonly Line[]>;
}

const ON_SQLITE: readonly Measurement[] = [
  { goals: [1, 2, 3, 4], measure: (place) => starts(place, ROUNDS) },
  { goals: [5], measure: (place) => drain(place, Math.ceil(ROUNDS / 6)) },
  { goals: [6], measure: grow },
  { goals: [7], measure: blocked },
  { goals: [7], measure: (place) => unrouted(place, Math.ceil(ROUNDS / 6)) },
  { goals: [8], measure: (place) => waking(place, 100) },
  { goals: [9], measure: (place) => commits(place, Math.ceil(ROUNDS / 3)) },
  { goals: [1, 10], measure: (place) => crowd(place, Math.ceil(ROUNDS / 6)) },
  { goals: [10], measure: (place) => longestWait(place, 2_000) },
  { goals: [10], measure: (place) => losses(place, ROUNDS) },
  { goals: [11], measure: (place) => againstRelease(place, ROUNDS) },
  { goals: [12], measure: (place) => httpRates(place, Math.ceil(ROUNDS / 6)) },
  { goals: [13], measure: httpMemory },
  { goals: [13], measure: endlessResponses },
  { goals: [15], measure: (place) => scheduleCosts(place, ROUNDS) },
  { goals: [17], measure: rateLimits },
  { goals: [18], measure: (place) => tenantsOfFile(place, ROUNDS) },
  { goals: [20], measure: (place) => statusOfFile(place, 20) },
];

const OVERDUE = ENGINES.map((engine, at): Measurement => ({
  goals: [at + 1],
  measure: (place) => besideOverdue(engine, place, ROUNDS),
}));

const LIBRARY: readonly Measurement[] = [
  { goals: [1], measure: (place) => peerRates(place, Math.ceil(ROUNDS / 10)) },
  { goals: [2], measure: (place) => priorityCosts(place, ROUNDS) },
  { goals: [3], measure: (place) => batchCosts(place, Math.ceil(ROUNDS / 6)) },
  { goals: [4], measure: (place) => againstPlainjob(place, Math.ceil(ROUNDS / 6)) },
];

const ON_POSTGRES: readonly Measurement[] = [
  { goals: [1], measure: () => enqueueRates(ROUNDS) },
  { goals: [1], measure: () => functionRates(ROUNDS) },
  { goals: [2], measure: () => drainRates(ROUNDS) },
  { goals: [3], measure: () => flatness(3, IN_THE_WAY, ROUNDS) },
  { goals: [4], measure: () => flatness(4, [FINISHED], ROUNDS) },
  { goals: [5], measure: () => flatness(5, [DESTINATIONS], ROUNDS) },
  { goals: [6], measure: peersBehindKey },
  { goals: [7], measure: idleToStart },
  { goals: [8], measure: takeover },
  { goals: [9], measure: () => batchRate(ROUNDS) },
  { goals: [10], measure: () => severalWorkers(Math.ceil(ROUNDS / 5)) },
  { goals: [11], measure: () => workersWithSlowSyncs(Math.ceil(ROUNDS / 5)) },
  { goals: [12], measure: () => priorityRates(Math.ceil(ROUNDS / 5)) },
  { goals: [12], measure: slotsUntilServed },
  { goals: [13], measure: () => tenantsOfServer(ROUNDS) },
  { goals: [14], measure: () => jobsBesideSnapshot(Math.ceil(ROUNDS / 5)) },
  { goals: [14], measure: () => reusedKey(Math.ceil(ROUNDS / 3)) },
  { goals: [14], measure: healthyDatabase },
  { goals: [15], measure: webhooks },
  { goals: [15], measure: () => webhooksAgainstRelease(ROUNDS) },
  { goals: [16], measure: diskSpace },
  { goals: [20], measure: (place) => statusOfServer(place, 20) },
];

const OF_THE_PAGE: readonly Measurement[] = [
  { goals: [1], measure: (place) => viewsOfFile(place, ROUNDS) },
  { goals: [2], measure: (place) => viewsOfServer(place, ROUNDS) },
];

const BY_TENANT = ENGINES.flatMap((engine): Measurement[] => [
  { goals: [2], measure: (place) => jobCosts(engine, place, Math.ceil(ROUNDS / 2)) },
  { goals: [1], measure: (place) => tenantPages(engine, place, ROUNDS, givenSizes?.at(-1)) },
]);

const COUNT = ENGINES.map((engine, at): Measurement => ({
  goals: [at + 1],
  measure: (place) =>
    countCosts(at + 1, engine, place, { rounds: ROUNDS, size: givenSizes?.at(-1) }),
}));

const BROADCAST: readonly Measurement[] = [
  { goals: [1], measure: () => broadcastBatches(ROUNDS * 3) },
  { goals: [2], measure: () => broadcastDeliveries(ROUNDS) },
];

const PRODUCERS: readonly Measurement[] = [
  { goals: [1], measure: () => besideWorker(ROUNDS) },
  { goals: [2], measure: () => onSlowerDisk(ROUNDS) },
  { goals: [3], measure: () => startDelays(ROUNDS) },
  { goals: [4], measure: () => onOwnDisk(ROUNDS) },
  { goals: [5], measure: () => commitsAgainstRelease(ROUNDS) },
];

const DELIVER: readonly Measurement[] = [{ goals: [1], measure: () => deliverCosts(ROUNDS) }];

const AGENTS: readonly Measurement[] = [
  { goals: [1], measure: (place) => watchingCosts(place, ROUNDS) },
];

const SEND: readonly Measurement[] = [
  { goals: [1], measure: (place) => sendTime(place, ROUNDS) },
  { goals: [2], measure: sendMemory },
];

const EXEC: readonly Measurement[] = [
  { goals: [1], measure: (place) => execTime(place, ROUNDS) },
  { goals: [2], measure: execMemory },
  { goals: [3], measure: (place) => execRelay(place, Math.ceil(ROUNDS / 40)) },
];

const STORED = ENGINES.flatMap((engine, at): Measurement[] => [
  { goals: [at + 1], measure: (place) => dueAtOnce(at + 1, engine, place, ROUNDS) },
  { goals: [at + 3], measure: (place) => notDue(at + 3, engine, place, 30 * ROUNDS) },
]);

const JOBS = ENGINES.map((engine, at): Measurement => ({
  goals: [at + 1],
  measure: (place) => workerCosts(engine, place, ROUNDS),
}));

const RESULTS = ENGINES.flatMap((engine, at): Measurement[] => [
  { goals: [at + 1], measure: (place) => workerCosts(engine, place, ROUNDS, BEFORE_RESULTS) },
  { goals: [at + 3], measure: (place) => waitDelays(at + 3, engine, place, 5 * ROUNDS) },
]);

const PROGRESS = ENGINES.flatMap((engine, at): Measurement[] => [
  { goals: [at + 1], measure: (place) => workerCosts(engine, place, ROUNDS, BEFORE_PROGRESS) },
  { goals: [at + 3], measure: (place) => progressReports(at + 3, engine, place, ROUNDS + 2) },
]);

const TURNS = ENGINES.flatMap((engine, at): Measurement[] => [
  { goals: [at + 1], measure: (place) => turnCosts(engine, place, ROUNDS) },
  { goals: [at + 3], measure: (place) => enqueueCost(engine, place, ROUNDS) },
]);

const BESIDE: readonly Measurement[] = [
  { goals: [1], measure: (place) => besideWriter(place, ROUNDS) },
  { goals: [2], measure: (place) => firstWrites(place, ROUNDS) },
  { goals: [3], measure: (place) => aloneRates(place, ROUNDS) },
  { goals: [4], measure: (place) => runOnceRate(place, 3 * ROUNDS) },
];

const name = positionals.join(" ");
const benchmark = new Map([
  ["", { measurements: ON_SQLITE, rounds: 30 }],
  ["library", { measurements: LIBRARY, rounds: 30 }],
  ["postgres", { measurements: ON_POSTGRES, rounds: 15 }],
  ["overdue", { measurements: OVERDUE, rounds: 30 }],
  ["web", { measurements: OF_THE_PAGE, rounds: 7 }],
  ["tenants", { measurements: BY_TENANT, rounds: 36 }],
  ["count", { measurements: COUNT, rounds: 3 }],
  ["broadcast", { measurements: BROADCAST, rounds: 9 }],
  ["producers", { measurements: PRODUCERS, rounds: 5 }],
  ["deliver", { measurements: DELIVER, rounds: 9 }],
  ["agents", { measurements: AGENTS, rounds: 30 }],
  ["send", { measurements: SEND, rounds: 200 }],
  ["exec", { measurements: EXEC, rounds: 200 }],
  ["jobs", { measurements: JOBS, rounds: 8 }],
  ["results", { measurements: RESULTS, rounds: 8 }],
  ["progress", { measurements: PROGRESS, rounds: 8 }],
  ["turns", { measurements: TURNS, rounds: 8 }],
  ["stored", { measurements: STORED, rounds: 3 }],
  ["beside", { measurements: BESIDE, rounds: 3 }],
]).get(name);
if (benchmark === undefined) {
  report(
    `there is no benchmark "${name}"; say "library", "postgres", "overdue", "web", "tenants", "count", "broadcast", "producers", "deliver", "agents", "send", "exec", "jobs", "results", "progress", "turns", "beside", or nothing`,
  );
  process.exit(64);
}
const MEASUREMENTS = benchmark.measurements;
const ROUNDS: number = Number(values.rounds ?? benchmark.rounds);

const asked = values.only?.split(",").map(Number) ?? MEASUREMENTS.flatMap(({ goals }) => goals);
const lines: Line[] = [];
using place = await benchPlace();
for (const { goals, measure } of MEASUREMENTS) {
  if (!goals.some((goal) => asked.includes(goal))) continue;
  report(`goal ${goals.join(", ")} ...`);
  lines.push(
    ...(await tried(goals, () => measure(place))).filter(({ goal }) => asked.includes(goal)),
  );
}
lines.sort((one, other) => one.goal - other.goal);
const results: Results = {
  ...today(),
  ...(name !== "" && { server: (await findPrograms()).description }),
  rounds: ROUNDS,
  lines: lines.map((line) => ({ ...line, met: isMet(line) })),
};
console.log(values.json ? JSON.stringify(results, null, 1) : `\n${table(lines)}`);

/** If a measurement fails, reports the failure as its result, and the others go on. */
async function tried(
  goals: readonly number[],
  measure: () => ReturnType<Measurement["measure"]>,
): Promise<readonly Line[]> {
  try {
    return await measure();
  } catch (error) {
    const note = `failed: ${error instanceof Error ? error.message : String(error)}`;
    return goals.map((goal) => ({
      goal,
      what: "could not be measured",
      value: null,
      unit: "",
      atMost: 0,
      note,
    }));
  }
}

function grow(here: Place): readonly Line[] {
  const sizes = givenSizes ?? (values.growth ? SIZES : [1_000, 100_000]);
  const grown = growth(here, sizes, report);
  if (values.growth) {
    writeFileSync(values.svg, picture(grown));
    report(`the picture is ${values.svg}`);
  }
  return growthLines(grown);
}

/** Writes to stderr, so that the output of --json stays pure. */
function report(text: string): void {
  console.error(text);
}
