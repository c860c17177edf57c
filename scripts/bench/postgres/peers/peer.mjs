/**
 * Drives another queue through its own API: `node peer.mjs NAME ADDRESS`. Each line of the input is
 * a verb and a count. The answer is a line with the jobs a second.
 */
import { createInterface } from "node:readline";
import { Logger, makeWorkerUtils, run } from "graphile-worker";
import { PgBoss } from "pg-boss";

const [name, connectionString] = process.argv.slice(2);
const BODY = { text: "x".repeat(200) };
const BATCH = 8;

async function pgBoss(policy) {
  const boss = new PgBoss({ connectionString, schedule: false, supervise: false });
  await boss.start();
  await boss.createQueue("q", { policy });
  const job = (key) => ({
    data: BODY,
    ...(policy !== "standard" && { singletonKey: key ?? crypto.randomUUID() }),
  });
  return {
    add: () => boss.send("q", BODY),
    addMany: (keys) => boss.insert("q", keys.map(job)),
    keepOne: () => boss.fetch("q"),
    work: async (onJob) => {
      const options = { batchSize: BATCH, pollingIntervalSeconds: 0.5, burstWhenBatchFull: true };
      await boss.work("q", options, async (jobs) => jobs.forEach(onJob));
      return () => boss.offWork("q", { wait: true });
    },
  };
}

async function graphile(options) {
  const logger = new Logger(() => () => {});
  const utils = await makeWorkerUtils({ connectionString, logger });
  await utils.migrate();
  const start = (worker, q) => {
    const preset = { worker: { connectionString, ...worker } };
    return run({ preset, logger, noHandleSignals: true, taskList: { q } });
  };
  const job = (queueName) => ({ identifier: "q", payload: BODY, queueName });
  return {
    add: () => utils.addJob("q", BODY),
    addMany: (keys) => utils.addJobs(keys.map(job)),
    keepOne: () =>
      new Promise((kept) => void start({ concurrentJobs: 1 }, () => new Promise(() => kept()))),
    work: async (onJob) => {
      const runner = await start({ concurrentJobs: BATCH, ...options }, onJob);
      return () => runner.stop();
    },
  };
}

const queue = await {
  "pg-boss": () => pgBoss("standard"),
  "pg-boss with keys": () => pgBoss("key_strict_fifo"),
  "graphile-worker": () => graphile({}),
  "graphile-worker in batches": () =>
    graphile({ localQueue: { size: BATCH }, completeJobBatchDelay: 0, failJobBatchDelay: 0 }),
}[name]();

const perSecond = (count, began) => (count / (performance.now() - began)) * 1_000;

const VERBS = {
  async enqueue(count) {
    const began = performance.now();
    for (let done = 0; done < count; done += 1) await queue.add();
    return perSecond(count, began);
  },

  /** The first fifth is not timed, because a new worker opens its connections then. */
  async drain(count) {
    const untimed = count / 4;
    await queue.addMany(Array.from({ length: untimed + count }));
    const { promise, resolve } = Promise.withResolvers();
    let [seen, began] = [0, 0];
    const stop = await queue.work(() => {
      seen += 1;
      if (seen === untimed) began = performance.now();
      if (seen === untimed + count) resolve(perSecond(count, began));
    });
    return promise.finally(stop);
  },

  /** Puts jobs behind one that never ends. */
  async block(count) {
    const began = performance.now();
    await queue.addMany(["busy"]);
    await queue.keepOne();
    for (let done = 0; done < count; done += 1_000) await queue.addMany(Array(1_000).fill("busy"));
    return perSecond(count, began);
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [verb, count] = line.split(" ");
  console.log(String(await VERBS[verb](Number(count))));
}
process.exit(0);
