/**
 * The producers or the workers of one queue, with that queue's defaults. Each line of the input is
 * a step and its argument as JSON, for which the result is printed as JSON.
 */
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import { clientOf } from "./client.mjs";

const [name, connectionString, library] = process.argv.slice(2);
const pool = new pg.Pool({ connectionString, max: 16, idleTimeoutMillis: 0 });
pool.on("error", console.error).on("connect", (client) => client.on("error", console.error));

/** All processes of a machine share this clock. */
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

async function ours() {
  const outbox = await clientOf(library, pool);
  await outbox.install();
  return {
    tables: "outbox.dispatch_outbox, outbox.status_transitions, outbox.dispatch_sleepers",
    add: (body) => outbox.enqueue(pool, "job", body),
    work: (kind, onJob) => outbox.work({ [kind]: ({ body }) => onJob(body) }),
  };
}

async function graphile() {
  const { Logger, makeWorkerUtils, run } = await import("graphile-worker");
  const logger = new Logger(() => () => {});
  const utils = await makeWorkerUtils({ pgPool: pool, logger });
  await utils.migrate();
  return {
    tables: "graphile_worker._private_jobs",
    add: (body) => utils.addJob("job", body),
    work: (kind, onJob) =>
      run({ connectionString, logger, noHandleSignals: true, taskList: { [kind]: onJob } }),
  };
}

async function pgBoss() {
  const { PgBoss } = await import("pg-boss");
  const boss = new PgBoss({ db: { executeSql: (text, values) => pool.query(text, values) } });
  await boss.start();
  await boss.createQueue("job");
  return {
    tables: "pgboss.job",
    add: (body) => boss.send("job", body),
    work: async (kind, onJob) => {
      await boss.work(kind, async ([{ data }]) => onJob(data));
      return { stop: () => boss.offWork(kind, { wait: true }) };
    },
  };
}

const queue = await { outbox: ours, "graphile-worker": graphile, "pg-boss": pgBoss }[name]();
let workers = [];
let starts = [];

/** With `gapMs`, each producer enqueues at random times within that range of gaps. */
async function produce({ producers, warmUpMs, windowMs, gapMs }) {
  const fromMs = nowMs() + warmUpMs;
  const untilMs = fromMs + windowMs;
  let commits = 0;

  async function producer() {
    for (let dueMs = nowMs(); ; ) {
      if (gapMs) dueMs += gapMs.min + Math.random() * (gapMs.max - gapMs.min);
      if (Math.max(dueMs, nowMs()) >= untilMs) return;
      if (dueMs > nowMs()) await sleep(dueMs - nowMs());

      const sentMs = nowMs();
      await queue.add({ sentMs });
      if (sentMs >= fromMs) commits += 1;
    }
  }

  await Promise.all(Array.from({ length: producers }, producer));
  return { commits, fromMs, untilMs };
}

async function work(kinds) {
  starts = [];
  const onJob = ({ sentMs }) => void starts.push({ sentMs, startedMs: nowMs() });
  workers = await Promise.all(kinds.map((kind) => queue.work(kind, onJob)));
}

async function stop() {
  await Promise.all(workers.map((worker) => worker.stop()));
  return starts;
}

async function clear() {
  await pool.query(`TRUNCATE ${queue.tables} CASCADE`);
}

for await (const line of createInterface({ input: process.stdin })) {
  const [step, argument] = JSON.parse(line);
  console.log(JSON.stringify((await { produce, work, stop, clear }[step](argument)) ?? null));
}
process.exit(0);
