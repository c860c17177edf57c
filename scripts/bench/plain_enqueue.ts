/**
 * The CPU time of one plain `enqueue` of the library, against the last release. On PostgreSQL, the
 * time is that of the server.
 */
import { buildRelease } from "../../test/compatibility/releases.ts";
import { connectTo } from "../../test/fixtures/postgres/server.ts";
import { application, type Engine, labOf } from "./by_tenant/application.ts";
import { cpuMs, isServer } from "./cpu_cost.ts";
import type { Place } from "./place.ts";
import { inTurns } from "./postgres/lab.ts";
import { BODY } from "./postgres/ours.ts";
import { LAST_RELEASE } from "./release.ts";
import type { Line } from "./report.ts";
import { median, ratio } from "./rounds.ts";

const MESSAGES = 100;
const TURNS_IN_A_ROUND = 20;
const WARM_UPS = 10;

async function startSide(path: string, checkout?: string) {
  const stack = new AsyncDisposableStack();
  const { outbox, db } = stack.use(await application(path, checkout));
  const server = isServer(path) ? stack.use(connectTo(path)) : null;
  await outbox.enqueue(db, "event", BODY); // opens the session whose time is read
  return {
    async cost(): Promise<number> {
      const before = await cpuMs(server);
      for (let done = 0; done < MESSAGES; done += 1) await outbox.enqueue(db, "event", BODY);
      return ((await cpuMs(server)) - before) / MESSAGES;
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

export async function enqueueCost(engine: Engine, place: Place, rounds: number): Promise<Line[]> {
  await using lab = await labOf(engine, place);
  await using ours = await startSide(await lab.database());
  await using theirs = await startSide(await lab.database(), await buildRelease(LAST_RELEASE));

  const turns = rounds * TURNS_IN_A_ROUND;
  const costs = await inTurns([ours, theirs], turns, (side) => side.cost(), WARM_UPS);
  const { median: value, spread } = ratio(costs(ours), costs(theirs));
  return [
    {
      goal: engine === "SQLite" ? 3 : 4,
      what: `${engine}: A plain enqueue: of ${LAST_RELEASE}`,
      value,
      unit: "x",
      atMost: 1.03,
      note: `${median(costs(ours)).toFixed(2)} ms, turns ${spread}`,
    },
  ];
}
