/**
 * The CPU time of a worker's job beside messages that it leaves to a runner, against the same
 * backlog before its expiry. On PostgreSQL, the time is that of the server.
 */
import { hostClock, hostEntropy } from "../../src/platform/host.ts";
import { openStore } from "../../src/store/open.ts";
import { times } from "../../test/fixtures/store/guards.ts";
import { RUN } from "../../test/fixtures/store/losses.ts";
import { openOptions } from "../../test/fixtures/store/open_options.ts";
import { connectTo } from "../../test/fixtures/postgres/server.ts";
import { claiming, request, settlement } from "../../test/support/world.ts";
import { type Engine, labOf } from "./by_tenant/application.ts";
import { cpuMs, isServer } from "./cpu_cost.ts";
import type { Place } from "./place.ts";
import { inTurns } from "./postgres/lab.ts";
import type { Line } from "./report.ts";
import { median, ratio } from "./rounds.ts";

const BACKLOG = 100_000;
const JOBS = 200;
/** A small claim shows the fixed cost of a pass best. */
const WORKER = claiming({
  atMost: 4,
  forHandlers: true,
  kinds: new Map([["job", 15]]),
  defaultLeaseS: null,
});
const RUNNER = { ...claiming(), claim: null, holder: "elsewhere 1 1", enter: RUN };

async function startSide(path: string, expiresInS: number) {
  const deps = { clock: hostClock, entropy: hostEntropy };
  const store = await openStore({ ...openOptions(path), missing: "make" }, deps);
  const server = isServer(path) ? connectTo(path) : null;
  await store.reserveKinds(["job"]);
  for (let done = 0; done < BACKLOG; done += 10_000) {
    const expires_at = hostClock.now() + expiresInS;
    await store.enqueue(times(10_000, () => request({ kind: "page", expires_at })));
  }

  return {
    async cost(): Promise<number> {
      await store.settleAndClaim(RUNNER); // a sign of life
      await store.enqueue(times(JOBS, () => request({ kind: "job", deliver_to: "shop" })));

      const before = await cpuMs(server);
      let { taken } = await store.settleAndClaim(WORKER);
      while (taken.length > 0) {
        if (taken.some(({ kind }) => kind !== "job")) throw new Error("the worker ended a page");
        const settle = taken.map((row) => settlement(row));
        ({ taken } = await store.settleAndClaim({ ...WORKER, settle }));
      }
      return ((await cpuMs(server)) - before) / JOBS;
    },
    [Symbol.asyncDispose]: () => store.close().then(() => server?.close()),
  };
}

export async function besideOverdue(engine: Engine, place: Place, rounds: number): Promise<Line[]> {
  await using lab = await labOf(engine, place);
  await using overdue = await startSide(await lab.database(), 1);
  await using waiting = await startSide(await lab.database(), 86_400);
  await Bun.sleep(1_000);

  const costs = await inTurns([overdue, waiting], rounds, (side) => side.cost());
  const { median: value, spread } = ratio(costs(overdue), costs(waiting));
  const [ours, theirs] = [overdue, waiting].map((side) => median(costs(side)).toFixed(2));
  return [
    {
      goal: engine === "SQLite" ? 1 : 2,
      what: `${engine}: a job beside ${BACKLOG} overdue messages`,
      value,
      unit: "x",
      atMost: 1.3,
      note: `${ours} against ${theirs} ms, rounds ${spread}`,
    },
  ];
}
