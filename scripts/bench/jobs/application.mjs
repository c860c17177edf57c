/**
 * A worker with the defaults and an empty handler, on Node or Bun: `application.mjs OPTIONS`, where
 * the options are a `Run` of ./cpu.ts. It answers two messages. "enqueue" adds a backlog without
 * committing it. "commit" has it delivered, and returns the CPU time and the time that this took.
 */
import { createRequire } from "node:module";
import pg from "pg";

const { library, path, isServer, jobs, body } = JSON.parse(process.argv[2]);
const { OutboxClient } = createRequire(import.meta.url)(library);

async function connect() {
  if (isServer) return new pg.Pool({ connectionString: path });
  if (process.versions.bun === undefined)
    return new (await import("node:sqlite")).DatabaseSync(path);
  return new (await import("bun:sqlite")).Database(path);
}

const db = await connect();
const outbox = new OutboxClient(db, { kinds: { job: {} } });
await outbox.install();
const tx = isServer ? await db.connect() : db;
const sql = (text) => (isServer ? tx.query(text) : tx.exec(text));

let delivered = 0;
let backlog = Promise.withResolvers();
function onEvent({ type, error }) {
  if (type !== "delivered") backlog.reject(new Error(`${type}: ${String(error)}`));
  else if ((delivered += 1) % jobs === 0) backlog.resolve();
}
outbox.work({ job() {} }, { on_event: onEvent });

async function enqueue() {
  backlog = Promise.withResolvers();
  await sql(isServer ? "BEGIN" : "BEGIN IMMEDIATE");
  const requests = Array.from({ length: jobs }, () => ({ kind: "job", body }));
  await outbox.enqueueMany(tx, requests);
}

async function commit() {
  await sql("COMMIT");
  const [before, beganMs] = [process.cpuUsage(), performance.now()];
  await backlog.promise;
  const { user, system } = process.cpuUsage(before);
  return { cpuMs: (user + system) / 1_000, elapsedMs: performance.now() - beganMs };
}

const STEPS = { enqueue, commit };
process.on("message", (step) => void STEPS[step]().then((spent) => process.send({ ...spent })));
process.send({});
