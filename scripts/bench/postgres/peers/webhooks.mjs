/**
 * Sends signed webhooks to 1,000 customers from a backlog: `node --expose-gc webhooks.mjs NAME
 * ADDRESS ORIGIN BROKEN [LIBRARY]`. Each line of its input names a measurement, for which it starts
 * a worker and prints a line of JSON.
 */
import { createHmac, randomBytes } from "node:crypto";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Logger, makeWorkerUtils, run } from "graphile-worker";
import pg from "pg";

const [name, connectionString, origin, broken, library] = process.argv.slice(2);
const CUSTOMERS = 1_000;
const BACKLOG = 500_000;
const SLOTS = 64;
const BODY = { text: "x".repeat(200) };
const KEY = randomBytes(32);
const WINDOW_MS = 25_000;
const EMAILS = 24;
/** Memory is compared after these numbers of delivered requests. */
const SAMPLED = [20_000, 100_000];

const pool = new pg.Pool({ connectionString });
let delivered = 0;
let emails = 0;
/** The receiver reads from the URL whether the outages have begun. */
let base = `${origin}/healthy`;

async function ours() {
  const { createOutbox, webhook } = await import(library);
  const outbox = createOutbox(pool, { kinds: { event: { retry_for: "3d" }, email: {} } });
  await outbox.install();
  const sign = `whsec_${KEY.toString("base64")}`;
  const event = webhook(({ dispatch }) => ({
    url: `${base}/${dispatch.deliver_to}`,
    sign,
    allow_private: true,
  }));
  console.error = () => {}; // a line for each breaker
  return {
    add: (customers) =>
      outbox.enqueueMany(
        pool,
        customers.map((deliver_to) => ({ kind: "event", body: BODY, deliver_to })),
      ),
    addEmails: (bodies) =>
      outbox.enqueueMany(
        pool,
        bodies.map((body) => ({ kind: "email", body })),
      ),
    work: (others) =>
      outbox.work(
        { event, ...others },
        { on_event: ({ type }) => (delivered += type === "delivered") },
      ),
    isSettled: async () => (await outbox.stats()).open_circuits >= Number(broken),
  };
}

async function graphile() {
  const logger = new Logger(() => () => {});
  const utils = await makeWorkerUtils({ connectionString, logger });
  await utils.migrate();
  async function event({ customer }, { job }) {
    const [body, timestamp] = [JSON.stringify(BODY), Math.floor(Date.now() / 1_000)];
    const hmac = createHmac("sha256", KEY).update(`${job.id}.${timestamp}.${body}`);
    const headers = {
      "content-type": "application/json",
      "webhook-id": job.id,
      "webhook-timestamp": timestamp,
      "webhook-signature": `v1,${hmac.digest("base64")}`,
    };
    const signal = AbortSignal.timeout(10_000);
    const response = await fetch(`${base}/${customer}`, { method: "POST", headers, body, signal });
    await response.text();
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
    delivered += 1;
  }
  const preset = { worker: { connectionString, concurrentJobs: SLOTS } };
  return {
    add: (customers) =>
      utils.addJobs(
        customers.map((customer) => ({ identifier: "event", payload: { customer, ...BODY } })),
      ),
    // Without a priority, they would wait for the whole backlog.
    addEmails: (bodies) =>
      utils.addJobs(bodies.map((payload) => ({ identifier: "email", payload, priority: -1 }))),
    work: (others) =>
      run({ preset, logger, noHandleSignals: true, taskList: { event, ...others } }),
    // It has no breakers, so its rate stays as it is.
    isSettled: async () => true,
  };
}

async function rate(windowMs = WINDOW_MS) {
  const [before, began] = [delivered, performance.now()];
  await sleep(windowMs);
  if (delivered > BACKLOG * 0.9) throw new Error("the backlog ran out");
  return ((delivered - before) / (performance.now() - began)) * 1_000;
}

async function rates() {
  await sleep(10_000);
  const before = await rate();
  base = `${origin}/outages`;
  // Until the first timeouts, hanging requests are still taking slots.
  await sleep(11_000);
  const early = await rate();
  while (!(await queue.isSettled())) await sleep(1_000);
  const late = await rate();
  // A run becomes faster as it goes on, which must not hide the cost of the outages.
  base = `${origin}/healthy`;
  await sleep(11_000);
  return { healthy: Math.max(before, await rate()), early, late };
}

async function memory() {
  const samples = [];
  for (const count of name === "outbox" ? SAMPLED : []) {
    const isReached = () => delivered >= count;
    while (!isReached()) await sleep(20);
    globalThis.gc();
    const { heapUsed, rss } = process.memoryUsage();
    samples.push({ heapMiB: heapUsed / 2 ** 20, rssMiB: rss / 2 ** 20 });
  }
  return samples;
}

async function outages() {
  const [measured, samples] = await Promise.all([rates(), memory()]);
  return { ...measured, samples };
}

async function briefRate() {
  await sleep(500);
  return rate(2_000);
}

/** Milliseconds from enqueueing some emails until the last of them has started. */
async function emailWait() {
  await sleep(2_000);
  const [all, began] = [emails + EMAILS, performance.now()];
  await queue.addEmails(Array.from({ length: EMAILS }, () => BODY));
  const isDone = () => emails >= all;
  while (!isDone()) await sleep(5);
  return performance.now() - began;
}

const email = async () => void (emails += 1);
/** Each measurement, with the worker's other handlers. */
const MEASUREMENTS = {
  outages: [outages, {}],
  alone: [briefRate, {}],
  "beside emails": [briefRate, { email }],
  "email wait": [emailWait, { email }],
};

const queue = await (name === "outbox" ? ours() : graphile());
const customers = Array.from({ length: CUSTOMERS }, (_, at) => String(at));
for (let added = 0; added < BACKLOG; added += CUSTOMERS) await queue.add(customers);
await pool.query("VACUUM ANALYZE");
await pool.query("CHECKPOINT");
console.log("ready");
for await (const line of createInterface({ input: process.stdin })) {
  const [measure, others] = MEASUREMENTS[line];
  const worker = await queue.work(others);
  const result = await measure();
  await worker.stop();
  console.log(JSON.stringify(result));
}
process.exit(0);
