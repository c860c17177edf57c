/**
 * Measures one workload of one SQLite queue, through its public API and with every commit synced:
 * `queue.mjs FILE OPTIONS`, where the options are a `Run` of ../peers.ts. Prints a `Result`.
 */
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const [file, json] = process.argv.slice(2);
const { queue: name, library, load, count, concurrency, ...more } = JSON.parse(json);
const isBun = process.versions.bun !== undefined;
const Database = isBun
  ? (await import("bun:sqlite")).Database
  : (await import("better-sqlite3")).default;

const KINDS = ["a", "b", "c", "d", "e"];
const FULL = "PRAGMA synchronous = FULL";
const body = (n) => ({ n, text: "x".repeat(200) });
const keyed = (n) => ({ dedup_key: `event:${n}` });
const own = {
  nothing: () => ({}),
  "dedup key": keyed,
  "known key": keyed,
  tenant: (n) => ({ tenant_id: `customer-${n % 1_000}` }),
  time: (n) => ({ not_before: Date.now() / 1_000 + 60 + n / 7 }),
}[more.own ?? "nothing"];
/** The peers have workers for each kind, which share the concurrency. */
const share = Math.ceil(concurrency / KINDS.length);

async function openOutbox(kinds) {
  const db = new Database(file);
  db.exec(`PRAGMA journal_mode = WAL; ${FULL}`);
  const { OutboxClient } = createRequire(import.meta.url)(library);
  const outbox = new OutboxClient(db, { kinds });
  await outbox.install();
  return { db, outbox };
}

/** `work` calls `handle` for each job, and `done` when its result is written. */
const QUEUES = {
  async outbox() {
    // A sixth priority belongs to a kind without messages.
    const names = [...KINDS, "idle"];
    const kinds = names.map((kind, at) => [kind, { priority: more.priorities?.[at] }]);
    const { db, outbox } = await openOutbox(Object.fromEntries(kinds));
    return {
      add: (kind, n) => outbox.enqueue(db, kind, body(n)),
      addMany: (kind, ns) =>
        outbox.enqueueMany(db, ns.map((n) => ({ kind, body: body(n), ...own(n) }))),
      work(handle, done) {
        const handlers = names.map((kind) => [kind, async (job) => handle(job.body.n)]);
        const on_event = ({ type }) => type === "delivered" && done();
        outbox.work(Object.fromEntries(handlers), { concurrency, on_event });
      },
    };
  },
  async plainjob() {
    const { better, bun, defineQueue, defineWorker } = await import("plainjob");
    const db = new Database(file, isBun ? { strict: true } : {});
    const logger = { error() {}, warn() {}, info() {}, debug() {} };
    const queue = defineQueue({ connection: (isBun ? bun : better)(db), logger });
    db.exec(FULL);
    return {
      add: (kind, n) => queue.add(kind, body(n)),
      addMany: (kind, ns) => queue.addMany(kind, ns.map(body)),
      work(handle, onCompleted) {
        const run = async (job) => handle(JSON.parse(job.data).n);
        for (const kind of KINDS)
          for (let n = 0; n < share; n += 1)
            defineWorker(kind, run, { queue, logger, onCompleted }).start();
      },
    };
  },
  async liteque() {
    const { buildDBClient, Runner, SqliteQueue } = await import("liteque");
    const db = buildDBClient(file, { runMigrations: true });
    const { client } = db.session;
    client.exec(FULL);
    // Its runner returns a promise from a transaction, which current better-sqlite3 refuses.
    const transaction = client.transaction.bind(client);
    client.transaction = (run) => ({
      deferred: (...args) => transaction(() => [run(...args)]).deferred()[0],
    });
    const options = { defaultJobArgs: { numRetries: 0 }, keepFailedJobs: true };
    const queues = new Map(KINDS.map((kind) => [kind, new SqliteQueue(kind, db, options)]));
    return {
      add: (kind, n) => queues.get(kind).enqueue(body(n)),
      async addMany(kind, ns) {
        client.exec("BEGIN IMMEDIATE");
        for (const n of ns) await queues.get(kind).enqueue(body(n));
        client.exec("COMMIT");
      },
      async work(handle, done) {
        const run = async (job) => handle(job.data.n);
        const limits = { concurrency: share, pollIntervalMs: 1, timeoutSecs: 60 };
        const runners = [...queues.values()].map((queue) => new Runner(queue, { run }, limits));
        await Promise.all(runners.map((runner) => runner.runUntilEmpty()));
        for (let n = 0; n < count; n += 1) done();
      },
    };
  },
  async bunqueue() {
    // It sets NORMAL on a private connection, so its SQL is rewritten.
    for (const method of ["run", "exec"]) {
      const real = Database.prototype[method];
      Database.prototype[method] = function (sql, ...rest) {
        return real.call(this, sql.replace("synchronous = NORMAL", "synchronous = FULL"), ...rest);
      };
    }
    const { Queue, Worker } = await import("bunqueue/client");
    const [place, opts] = [{ embedded: true, dataPath: file }, { durable: true }];
    const queues = new Map(KINDS.map((kind) => [kind, new Queue(kind, place)]));
    return {
      add: (kind, n) => queues.get(kind).add(kind, body(n), opts),
      addMany: (kind, ns) =>
        queues.get(kind).addBulk(ns.map((n) => ({ name: kind, data: body(n), opts }))),
      work(handle, done) {
        const run = async (job) => handle(job.data.n);
        for (const kind of KINDS)
          new Worker(kind, run, { ...place, concurrency: share }).on("completed", done);
      },
    };
  },
};

async function timed() {
  const queue = await QUEUES[name]();
  const kindOf = (n) => KINDS[n % KINDS.length];
  const runs = new Uint8Array(count);
  const loads = {
    async add() {
      for (let n = 0; n < count; n += 1) await queue.add(kindOf(n), n);
    },
    async addMany() {
      const length = more.perCall ?? 100;
      for (let n = 0; n < count; n += length)
        await queue.addMany(kindOf(n / length), Array.from({ length }, (_, at) => n + at));
    },
    async work() {
      let left = count;
      const handle = (n) => {
        runs[n] += 1;
        return more.waits ? sleep(10 + ((n * 13) % 21)) : undefined;
      };
      await new Promise((end) => queue.work(handle, () => --left || end()));
      if (runs.some((each) => each !== 1)) throw new Error("a job did not run exactly once");
    },
  };
  if (load === "work" || more.own === "known key") await loads.addMany();
  const [beganMs, beganCpu] = [performance.now(), process.cpuUsage()];
  await loads[load]();
  const { user, system } = process.cpuUsage(beganCpu);
  return { perS: (count * 1_000) / (performance.now() - beganMs), cpuUs: (user + system) / count };
}

/** Counts the messages that start between the enqueue and the start of an urgent one. */
async function overtake() {
  const { db, outbox: producer } = await openOutbox();
  const message = (_, n) => ({ kind: "bulk", body: {}, deliver_to: `d${n % more.destinations}` });
  db.transaction(() => producer.enqueueMany(db, Array.from({ length: count }, message)))();
  const passed = [];
  for (const [urgent, bulk, prefetch] of more.cases) {
    const { outbox } = await openOutbox({ bulk: { priority: bulk }, urgent: { priority: urgent } });
    let started = 0;
    let onUrgent;
    const handlers = {
      bulk: () => ((started += 1), sleep(20 + Math.random() * 60)),
      urgent: () => onUrgent(started),
    };
    const worker = outbox.work(handlers, { concurrency, prefetch });
    const counts = [];
    for (let round = 0; round < 5; round += 1) {
      await sleep(100);
      const before = started;
      producer.enqueue(db, "urgent", {}, { deliver_to: "d0" });
      const giveUp = sleep(2_000).then(() => started);
      counts.push((await Promise.race([new Promise((end) => (onUrgent = end)), giveUp])) - before);
    }
    await worker.stop();
    passed.push(Math.max(...counts));
  }
  return { passed };
}

console.log(JSON.stringify(await (load === "overtake" ? overtake() : timed())));
process.exit(0);
