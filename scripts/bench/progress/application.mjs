/**
 * Handlers that report progress, on Node or Bun: `application.mjs OPTIONS`, where the options are a
 * `Run` of ./reports.ts. It prints what that file calls a `Measured`. The worker has its own client
 * and connections, so a waiter learns of a value only through the database.
 */
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";

const { library, path, isServer, handlers, callsPerS, reports, seconds } = JSON.parse(
  process.argv[2],
);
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

/** Returns a function that counts the commits that have written something since this call. */
function countCommits() {
  // Each transaction that writes takes one ID.
  const sql = "SELECT pg_snapshot_xmax(pg_current_snapshot())::text AS next";
  const nextId = async () => Number((await db.query(sql)).rows[0].next);
  if (isServer) {
    const first = nextId();
    return async () => (await nextId()) - (await first);
  }

  // Two commits within one look count as one.
  const version = db.prepare("PRAGMA data_version");
  let [seen, commits] = [version.get().data_version, 0];
  setInterval(() => {
    const current = version.get().data_version;
    if (current !== seen) commits += 1;
    seen = current;
  }, 1).unref();
  return async () => commits;
}

let isOver = false;
let [started, calls] = [0, 0];
/** For each message, when each of its calls was made. Rare calls are all timed. */
const calledAtMs = new Map();

async function job({ id, progress }) {
  started += 1;
  const times = calledAtMs.get(id);
  const beganMs = performance.now();
  let done = 0;
  // The flag changes while this sleeps.
  for (const goesOn = () => !isOver; goesOn(); ) {
    await sleep(callsPerS > 100 ? 5 : (2_000 * Math.random()) / callsPerS);
    const wanted = callsPerS > 100 ? ((performance.now() - beganMs) * callsPerS) / 1_000 : done + 1;
    const before = done;
    for (; done < wanted; done += 1) if (reports) progress({ done, total: 1e9 });
    calls += done - before;
    times.push({ done: done - 1, ms: performance.now() });
  }
}

/** A call has arrived once the waiter has its value or a later one. */
const delays = [];
function noteArrival(id, { done }) {
  const times = calledAtMs.get(id);
  while (times.length > 0 && times[0].done <= done)
    delays.push(performance.now() - times.shift().ms);
}

const jobs = Array.from({ length: handlers }, () => ({ kind: "job", body: {} }));
const answers = await outbox.enqueueMany(db, jobs);
for (const { id } of answers) calledAtMs.set(id, []);
const waits = answers.map(({ id }) =>
  outbox.wait(id, { timeout: "1h", on_progress: (value) => noteArrival(id, value) }),
);

// A free slot makes the worker look for messages whenever the database changes.
const options = { concurrency: handlers + 1 };
const worker = new OutboxClient(await connect(), { kinds: outbox.kinds }).work({ job }, options);

// After five seconds, the waits poll as rarely as they ever do.
await sleep(5_000);
if (started !== handlers) throw new Error(`only ${started} handlers have started`);
delays.length = calls = 0;
const commits = countCommits();
await sleep(seconds * 1_000);
const measured = {
  commitsPerS: (await commits()) / seconds,
  callsPerS: calls / seconds / handlers,
  delays: [...delays],
};

isOver = true;
await Promise.all(waits);
await worker.stop();
if (isServer) await db.end();
console.log(JSON.stringify(measured));
