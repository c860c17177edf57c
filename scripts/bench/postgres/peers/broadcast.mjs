/**
 * Enqueues or delivers events for many customers, with the arguments of webhooks.mjs. Each line of
 * its input is a step and its workload as JSON, for which it prints the messages a second.
 */
import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { delivered, pool, queue } from "./webhook_queues.mjs";

const WARM_UP_MS = 500;
const WINDOW_MS = 1_500;

const customersOf = (length, destinations = length) =>
  Array.from({ length }, (_, at) => String(at % destinations));

/** The last `old` keys of each batch have been enqueued before, which is not timed. */
async function enqueue({ size, hasKeys, old = 0, calls = 1 }) {
  const customers = customersOf(size);
  let spentMs = 0;
  for (let call = 0; call < calls; call += 1) {
    const event = randomUUID();
    const keys = hasKeys ? customers.map((customer) => `${event}:${customer}`) : [];
    if (old > 0) await queue.add(customers.slice(-old), keys.slice(-old));
    const began = performance.now();
    await queue.add(customers, keys);
    spentMs += performance.now() - began;
  }
  return ((size * calls) / spentMs) * 1_000;
}

/** The value that `delivered` has once the backlog is empty. */
let enqueued = 0;

async function clear() {
  await queue.clear();
  enqueued = delivered;
  return 0;
}

async function deliver({ workers, destinations, isPlain = false }) {
  const customers = customersOf(3_000, destinations);
  for (; enqueued - delivered < 12_000; enqueued += customers.length) await queue.add(customers);
  await pool.query("VACUUM ANALYZE");
  const handlers = isPlain ? { event() {} } : {};
  const running = await Promise.all(Array.from({ length: workers }, () => queue.work(handlers)));
  await sleep(WARM_UP_MS);
  const [before, began] = [delivered, performance.now()];
  await sleep(WINDOW_MS);
  const rate = ((delivered - before) / (performance.now() - began)) * 1_000;
  if (enqueued - delivered < customers.length) throw new Error("the backlog ran out");
  await Promise.all(running.map((worker) => worker.stop()));
  return rate;
}

console.log("ready");
for await (const line of createInterface({ input: process.stdin })) {
  const [step, workload] = JSON.parse(line);
  console.log(await { enqueue, deliver, clear }[step](workload));
}
process.exit(0);
