/**
 * Fills a SQLite queue or works it off, with every commit synced: `backlog.mjs FILE OPTIONS`, where
 * the options are a `Role` of ../beside/lab.ts. A worker prints a line when it has started, and
 * goes on until it is killed.
 */
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const [file, json] = process.argv.slice(2);
const { library, role, count, handlerMs } = JSON.parse(json);
const isBun = process.versions.bun !== undefined;
const Database = isBun
  ? (await import("bun:sqlite")).Database
  : (await import("better-sqlite3")).default;

/** As many as an outbox worker has by default. */
const SLOTS = 8;
const db = new Database(file, isBun ? { strict: true } : {});
db.exec("PRAGMA busy_timeout = 5000; PRAGMA journal_mode = WAL");

const job = async () => {
  if (handlerMs > 0) await sleep(handlerMs * (0.5 + Math.random()));
};
const bodies = () => Array.from({ length: count }, (_, n) => ({ n }));

async function outbox() {
  const { OutboxClient } = createRequire(import.meta.url)(library);
  const client = new OutboxClient(db, { kinds: { job: {} } });
  const options = { concurrency: SLOTS, on_event() {} };
  return {
    async fill() {
      await client.install();
      await client.enqueueMany(db, bodies().map((body) => ({ kind: "job", body })));
    },
    work: () => void client.work({ job }, options),
    drain: () => void client.drain({ job }, options),
  };
}

async function plainjob() {
  const { better, bun, defineQueue, defineWorker } = await import("plainjob");
  const logger = { error() {}, warn() {}, info() {}, debug() {} };
  const queue = defineQueue({ connection: (isBun ? bun : better)(db), logger });
  db.exec("PRAGMA synchronous = FULL");

  // A worker of plainjob ends when it times out on the lock, so it is started again.
  const keepWorking = () => defineWorker("job", job, { queue, logger }).start().catch(keepWorking);
  return {
    fill: () => queue.addMany("job", bodies()),
    work: () => Array.from({ length: SLOTS }, () => setImmediate(keepWorking)),
  };
}

const queue = await (library === null ? plainjob() : outbox());
await queue[role]();
if (role === "fill") {
  db.exec("CREATE TABLE orders (id)");
  db.close();
  process.exit(0);
}
console.log("started");
