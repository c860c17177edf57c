/** A store that is driven as a worker would, and the CPU time that each message costs. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Dispatch, Outcome } from "../../src/core/dispatch.ts";
import { hostClock, hostEntropy } from "../../src/platform/host.ts";
import type * as opening from "../../src/store/open.ts";
import { connectTo } from "../../test/fixtures/postgres/server.ts";
import { EVERYTHING, times } from "../../test/fixtures/store/guards.ts";
import { openOptions } from "../../test/fixtures/store/open_options.ts";
import { claiming, FAILED, OK, request, settlement } from "../../test/support/world.ts";
import { BATCH, HOUR_S } from "./postgres/ours.ts";

/** The messages of one call of `cost`. */
export const MESSAGES = 20 * BATCH;
export const BLOCKS = ["paced", "broken", "held"] as const;

interface Setup {
  readonly block?: (typeof BLOCKS)[number];
  readonly tenants?: number;
  /** Messages for tomorrow, and messages that wait for a retry. Each has its own destination. */
  readonly scheduled?: number;
  readonly failing?: number;
  readonly destinations?: number;
  readonly checkout?: string;
}

export interface Side extends AsyncDisposable {
  readonly path: string;
  /** Delivers unrelated messages, and returns the milliseconds of CPU time for each. */
  cost(): Promise<number>;
  /** How long each of those passes took. */
  readonly passesMs: number[];
}

export async function start(path: string, setup: Setup): Promise<Side> {
  const { block, tenants = 0, destinations = 4, checkout = join(import.meta.dir, "../..") } = setup;
  const { openStore } = (await import(join(checkout, "src/store/open.ts"))) as typeof opening;
  const store = await openStore(
    { ...openOptions(path), missing: "make" },
    { clock: hostClock, entropy: hostEntropy },
  );
  const current = claiming({
    atMost: BATCH,
    takesTurns: true,
    forHandlers: true,
    ...(block === "paced" && { routeLimits: new Map([["hook", { paceS: HOUR_S }]]) }),
  });
  // The store of an older checkout reads the default lease under its earlier name.
  const claim = current.claim && { ...current.claim, fallbackLeaseS: current.claim.defaultLeaseS };
  const options = { ...current, claim };
  const circuit = { failures: block === "broken" ? 1 : 0, cooldownS: HOUR_S };
  const passesMs: number[] = [];
  const deliver = async (count: number, outcome: Outcome): Promise<void> => {
    for (let done = 0, taken: readonly Dispatch[] = []; done < count;) {
      done += taken.length;
      const settle = taken.map((row) => settlement(row, outcome));
      const beganMs = performance.now();
      ({ taken } = await store.settleAndClaim({ ...options, circuit, settle }));
      passesMs.push(performance.now() - beganMs);
    }
  };
  const { scheduled = 0, failing = 0 } = setup;
  const backingOff = { ...FAILED, retryAfterMs: HOUR_S * 1_000 };
  await store.enqueue(times(failing, (n) => request({ deliver_to: `failing-${n}` })));
  await deliver(failing, backingOff);
  const not_before = hostClock.now() + 24 * HOUR_S;
  await store.enqueue(times(scheduled, (n) => request({ deliver_to: `later-${n}`, not_before })));
  const hooks = times(tenants, (n) => request({ kind: "hook", deliver_to: `tenant-${n}` }));
  await store.enqueue(hooks);
  await deliver(tenants, block === "broken" ? backingOff : OK);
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

export function isServer(path: string): boolean {
  return path.startsWith("postgres");
}

/** The CPU time of outbox's sessions on the server, or else of this process. */
export async function cpuMs(server: Bun.SQL | null): Promise<number> {
  const { user, system } = process.cpuUsage();
  if (server === null) return (user + system) / 1_000;
  const sessions: { pid: number }[] = await server`SELECT pid FROM pg_stat_activity
    WHERE datname = current_database() AND application_name LIKE 'outbox%'`;
  const ns = sessions.map(({ pid }) =>
    Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8")),
  );
  return ns.reduce((sum, each) => sum + each) / 1e6;
}
