/** The queue that the arguments name, with a handler that sends signed webhooks. */
import { createHmac, randomBytes } from "node:crypto";
import { Logger, makeWorkerUtils, run } from "graphile-worker";
import pg from "pg";
import { clientOf } from "./client.mjs";

export const [name, connectionString, origin, broken, library] = process.argv.slice(2);
export const BODY = { text: "x".repeat(200) };
const SLOTS = 64;
const KEY = randomBytes(32);

export const pool = new pg.Pool({ connectionString });
export let delivered = 0;
/** The receiver reads from the URL whether the outages have begun. */
export const receiver = { base: `${origin}/healthy` };

async function ours() {
  const { webhook } = await import(library);
  const kinds = { event: { retry_for: "3d" }, email: {} };
  const outbox = await clientOf(library, pool, { kinds });
  await outbox.install();
  const sign = `whsec_${KEY.toString("base64")}`;
  const event = webhook(({ dispatch }) => ({
    url: `${receiver.base}/${dispatch.deliver_to}`,
    sign,
    allow_private: true,
  }));
  console.error = () => {}; // a line for each breaker
  return {
    add: (customers, keys = []) =>
      outbox.enqueueMany(
        pool,
        customers.map((deliver_to, at) => ({
          kind: "event",
          body: BODY,
          deliver_to,
          dedup_key: keys[at],
        })),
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
    clear: () => pool.query("TRUNCATE outbox.dispatch_outbox, outbox.status_transitions CASCADE"),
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
    const response = await fetch(`${receiver.base}/${customer}`, { method: "POST", headers, body, signal });
    await response.text();
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
    delivered += 1;
  }
  const preset = { worker: { connectionString, concurrentJobs: SLOTS } };
  return {
    add: (customers, keys = []) =>
      utils.addJobs(
        customers.map((customer, at) => ({
          identifier: "event",
          payload: { customer, ...BODY },
          jobKey: keys[at],
        })),
      ),
    // Without a priority, they would wait for the whole backlog.
    addEmails: (bodies) =>
      utils.addJobs(bodies.map((payload) => ({ identifier: "email", payload, priority: -1 }))),
    work: (others) =>
      run({ preset, logger, noHandleSignals: true, taskList: { event, ...others } }),
    // It has no breakers, so its rate stays as it is.
    isSettled: async () => true,
    clear: () => pool.query("TRUNCATE graphile_worker._private_jobs"),
  };
}

export const queue = await (name === "outbox" ? ours() : graphile());
