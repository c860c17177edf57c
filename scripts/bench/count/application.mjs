/**
 * Counts in an application of its own, on Node or Bun: `application.mjs OPTIONS`, where the options
 * are a `Run` of ./counts.ts. Prints a `Result`.
 */
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";

const { library, path, isServer, counts, rounds } = JSON.parse(process.argv[2]);
const { OutboxClient } = createRequire(import.meta.url)(library);

async function connect() {
  if (isServer) return new pg.Pool({ connectionString: path });
  if (process.versions.bun === undefined)
    return new (await import("node:sqlite")).DatabaseSync(path);
  return new (await import("bun:sqlite")).Database(path);
}

const db = await connect();
const outbox = new OutboxClient(db);

async function count(name) {
  const { filter, expected } = counts[name];
  const rows = await outbox.count(filter);
  const found = rows.reduce((sum, it) => sum + it.pending + it.delivered + it.dead_letter, 0);
  if (found !== expected) throw new Error(`${name}: ${found} messages instead of ${expected}`);
}

async function timed(call) {
  const beganMs = performance.now();
  await call();
  return performance.now() - beganMs;
}

/** Returns the longest time that a call took, of those that are repeated until `work` has ended. */
async function longest(work, call, pauseMs) {
  const ended = work.then(() => true);
  let longestMs = 0;
  do {
    longestMs = Math.max(longestMs, await timed(call));
    if (pauseMs > 0) await sleep(pauseMs);
  } while (!(await Promise.race([ended, Promise.resolve(false)])));
  return longestMs;
}

const names = Object.keys(counts);
const tookMs = Object.fromEntries(names.map((name) => [name, []]));
// This loads the library's code and the database's pages.
await count(names[0]);
for (let round = 0; round < rounds; round += 1)
  for (const name of names) tookMs[name].push(await timed(() => count(name)));

const allAtOnce = Promise.all(names.map(count));
const [stallMs, readMs] = await Promise.all([
  longest(allAtOnce, () => sleep(1), 0),
  // The timer is included, because on SQLite a read waits for the event loop before it can begin.
  longest(allAtOnce, () => sleep(1).then(() => outbox.list({ limit: 1 })), 5),
]);

console.log(JSON.stringify({ tookMs, stallMs, readMs }));
await (isServer ? db.end() : db.close());
