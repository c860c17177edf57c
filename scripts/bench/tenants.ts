/** Measures what blocked destinations cost the others: goal 18 on SQLite, and 13 on PostgreSQL. */
import { Database } from "bun:sqlite";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import pg from "pg";
import type { Dispatch, Outcome } from "../../src/core/dispatch.ts";
import { createOutbox } from "../../src/index.ts";
import { hostClock, hostEntropy } from "../../src/platform/host.ts";
import type * as opening from "../../src/store/open.ts";
import { Client } from "../../src/store/postgres/connection/client.ts";
import { buildRelease } from "../../test/compatibility/releases.ts";
import { connectTo } from "../../test/fixtures/postgres/server.ts";
import { EVERYTHING, times } from "../../test/fixtures/store/guards.ts";
import { openOptions } from "../../test/fixtures/store/open_options.ts";
import { claiming, FAILED, OK, request, settlement } from "../../test/fixtures/store/world.ts";
import type { Place } from "./place.ts";
import { inTurns, startLab } from "./postgres/lab.ts";
import { BATCH, HOUR_S } from "./postgres/ours.ts";
import { QUIET } from "./postgres/workers.ts";
import type { Line } from "./report.ts";
import { median, ratio } from "./rounds.ts";

/** The last commit that sets nothing aside. */
const BASELINE = "4c9c9a4b";
const TENANTS = 5_000;
const MESSAGES = 20 * BATCH;
/** A difference of a few percent takes this many rounds to show. */
const CLOSE_ROUNDS = 180;
const PACE_MS = 3_000;
const BLOCKS = ["paced", "broken", "held"] as const;

interface Setup {
  readonly block?: (typeof BLOCKS)[number];
  readonly tenants?: number;
  readonly destinations?: number;
  readonly checkout?: string;
}

interface Side extends AsyncDisposable {
  readonly path: string;
  /** Delivers unrelated messages, and returns the milliseconds of CPU time for each. */
  cost(): Promise<number>;
  /** How long each of those passes took. */
  readonly passesMs: number[];
}

export function tenantsOfFile(place: Place, rounds: number): Promise<Line[]> {
  return measure(18, rounds, async () => place.file(`${crypto.randomUUID()}.db`));
}

export async function tenantsOfServer(rounds: number): Promise<Line[]> {
  await using lab = await startLab(QUIET);
  return await measure(13, rounds, () => lab.database());
}

async function measure(goal: number, rounds: number, make: () => Promise<string>): Promise<Line[]> {
  const lines: Line[] = [];
  const compare = async (
    what: string,
    atMost: number,
    a: Side,
    b: Side,
    count: number,
  ): Promise<void> => {
    const costs = await inTurns([a, b], count, (side) => side.cost());
    const { median: value, spread } = ratio(costs(a), costs(b));
    const both = [a, b].map((side) => median(costs(side)).toFixed(2)).join(" against ");
    lines.push({ goal, what, value, unit: "x", atMost, note: `${both} ms, rounds ${spread}` });
  };
  for (const block of BLOCKS) {
    await using beside = await start(await make(), { block, tenants: TENANTS });
    await using alone = await start(await make(), { block });
    using held = watchingLock();
    await compare(`CPU beside ${TENANTS} ${block} destinations`, 1.5, beside, alone, rounds);
    const value = Math.max(...(isServer(beside.path) ? held.ms : beside.passesMs));
    const what = `longest claim lock beside ${block} destinations`;
    lines.push({ goal, what, value, unit: "ms", atMost: 100, note: "including the first passes" });
    if (block === "paced") lines.push({ goal, ...(await lateness(beside.path)) });
  }
  const checkout = await buildRelease(BASELINE);
  for (const [destinations, atMost] of [
    [4, 1.03],
    [40, 1.1],
  ] as const) {
    await using now = await start(await make(), { destinations });
    await using before = await start(await make(), { destinations, checkout });
    const what = `CPU with ${destinations} open destinations: of ${BASELINE}`;
    await compare(what, atMost, now, before, CLOSE_ROUNDS);
  }
  return lines;
}

async function start(path: string, setup: Setup): Promise<Side> {
  const { block, tenants = 0, destinations = 4, checkout = join(import.meta.dir, "../..") } = setup;
  const { openStore } = (await import(join(checkout, "src/store/open.ts"))) as typeof opening;
  const store = await openStore(
    { ...openOptions(path), missing: "make" },
    { clock: hostClock, entropy: hostEntropy },
  );
  const options = claiming({
    atMost: BATCH,
    takesTurns: true,
    forHandlers: true,
    ...(block === "paced" && { routeLimits: new Map([["hook", { paceS: HOUR_S }]]) }),
  });
  const circuit = { failures: block === "broken" ? 1 : 0, cooldownS: HOUR_S };
  const passesMs: number[] = [];
  const deliver = async (count: number, outcome: Outcome): Promise<void> => {
    for (let done = 0, taken: readonly Dispatch[] = []; done < count;) {
      done += taken.length;
      const settle = taken.map((claim) => settlement(claim, outcome));
      const beganMs = performance.now();
      ({ taken } = await store.settleAndClaim({ ...options, circuit, settle }));
      passesMs.push(performance.now() - beganMs);
    }
  };
  const hooks = times(tenants, (n) => request({ kind: "hook", deliver_to: `tenant-${n}` }));
  await store.enqueue(hooks);
  await deliver(tenants, block === "broken" ? { ...FAILED, retryAfterMs: HOUR_S * 1_000 } : OK);
  for (const { deliver_to: deliverTo } of block === "held" ? hooks : [])
    await store.hold({ ...EVERYTHING, deliverTo }, { actor: "bench", forS: null, note: null });
  await store.enqueue(hooks);
  passesMs.length = 0;
  const server = isServer(path) ? connectTo(path) : null;
  return {
    path,
    passesMs,
    async cost() {
      await store.enqueue(times(MESSAGES, (n) => request({ deliver_to: `m${n % destinations}` })));
      const before = await cpuMs(server);
      await deliver(MESSAGES, OK);
      return ((await cpuMs(server)) - before) / MESSAGES;
    },
    [Symbol.asyncDispose]: () => store.close().then(() => server?.close()),
  };
}

function isServer(path: string): boolean {
  return path.startsWith("postgres");
}

/** The CPU time of outbox's sessions on the server, or else of this process. */
async function cpuMs(server: Bun.SQL | null): Promise<number> {
  const { user, system } = process.cpuUsage();
  if (server === null) return (user + system) / 1_000;
  const sessions: { pid: number }[] = await server`SELECT pid FROM pg_stat_activity
    WHERE datname = current_database() AND application_name LIKE 'outbox%'`;
  const ns = sessions.map(({ pid }) =>
    Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8")),
  );
  return ns.reduce((sum, each) => sum + each) / 1e6;
}

/** Collects how long the server says that each call has held the lock of all claims. */
function watchingLock(): Disposable & { readonly ms: number[] } {
  const ms: number[] = [];
  const value = Reflect.get(Client.prototype, "value");
  Client.prototype.value = async function <T>(...args: Parameters<typeof value>): Promise<T> {
    const reply = (await value.apply(this, args)) as { held_ms?: number } | null;
    if (reply?.held_ms !== undefined) ms.push(reply.held_ms);
    return reply as T;
  };
  return { ms, [Symbol.dispose]: () => void (Client.prototype.value = value) };
}

/** Runs a worker that sends four paced messages to each of 200 further destinations. */
async function lateness(path: string): Promise<Omit<Line, "goal">> {
  const db = (
    isServer(path) ? new pg.Pool({ connectionString: path }) : new Database(path)
  ) as pg.Pool;
  const outbox = createOutbox(db, {
    kinds: { hook: { pace: "1h" }, tick: { pace: `${PACE_MS}ms` } },
  });
  await outbox.enqueueMany(
    db,
    times(800, (n) => ({ kind: "tick" as const, body: {}, deliver_to: `t${n % 200}` })),
  );
  const starts = new Map<string, number>();
  const lateMs: number[] = [];
  const worker = outbox.work({
    hook() {},
    tick({ dispatch: { deliver_to: to } }) {
      lateMs.push(performance.now() - (starts.get(to) ?? Infinity) - PACE_MS);
      starts.set(to, performance.now());
    },
  });
  while (lateMs.length < 800) await Bun.sleep(100);
  await worker.stop();
  await (db instanceof Database ? db.close() : db.end());
  const what = "longest wait of a paced message after its turn";
  return { what, value: Math.max(...lateMs), unit: "ms", atMost: 1_000, note: "of 600 turns" };
}
