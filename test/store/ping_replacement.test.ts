/** Pings that replace those of their seat, in each kind of an application's transaction. */
import { expect, test } from "bun:test";
import type { Answer } from "../../src/core/dispatch.ts";
import type { CheckedRequest } from "../../src/core/request.ts";
import { revivalRequests } from "../../src/core/revival.ts";
import { prepareRequest } from "../../src/store/postgres/enqueue.ts";
import { enqueueReserving } from "../../src/store/postgres/enqueue_in_transaction.ts";
import { ProducerGuard } from "../../src/store/postgres/producer_guard.ts";
import { enqueueThroughView } from "../../src/store/sqlite/enqueue_view.ts";
import { BY } from "../fixtures/store/changes.ts";
import { forEachEngine, SqliteWorld } from "../support/engines.ts";
import type { PostgresWorld } from "../support/postgres_world.ts";
import { request, type World } from "../support/world.ts";

type Enter = (requests: CheckedRequest[]) => Promise<readonly Answer[]>;

/** Enqueues as the library does over an asynchronous client. */
function clientOf(world: World): Enter {
  if (world instanceof SqliteWorld) {
    const db = world.handle();
    db.run("PRAGMA busy_timeout = 5000");
    const query = async (sql: string, values: (string | null)[]) => ({
      rows: db.query<object, (string | null)[]>(sql).all(...values),
    });
    return (requests) => enqueueThroughView(query, requests, []);
  }
  const prepare = (each: CheckedRequest) => prepareRequest(each, world.deps.entropy);
  return (requests) =>
    enqueueReserving((world as PostgresWorld).db, new ProducerGuard(), requests.map(prepare), []);
}

/** @param reset tells the resets apart; all of them are far ahead of any clock */
function pings(seats: string[], reset: number): CheckedRequest[] {
  const requests = revivalRequests(seats, { resetEpoch: 9e10 + reset, ttlS: 60 });
  return requests.map((ping) => ({ ...request(ping), replaces: "seat" }));
}

async function waiting(world: World): Promise<string> {
  const rows = await world.sql<{ seq: number; deliver_to: string }>(
    "SELECT seq, deliver_to FROM dispatch_outbox WHERE status = 'pending' ORDER BY seq",
  );
  return rows.map(({ seq, deliver_to }) => `${deliver_to}${seq}`).join(" ");
}

forEachEngine((open) => {
  test("a reset that moves and moves back leaves one ping for each seat", async () => {
    await using world = await open();
    const enter = clientOf(world);
    await enter(pings(["a", "b", "c"], 1));
    await enter(pings(["a", "b", "a"], 2));
    await enter(pings(["a"], 2));
    expect(await waiting(world)).toBe("c3 a4 b5");
    await enter(pings(["a"], 1));
    expect(await waiting(world)).toBe("c3 b5 a6");
  });

  test("repeating the reset of a cancelled ping enqueues nothing", async () => {
    await using world = await open();
    const enter = clientOf(world);
    const [ping] = await enter(pings(["a"], 1));
    await world.store.cancel(ping, BY);
    expect(await enter(pings(["a"], 1))).toMatchObject([{ outcome: "duplicate", id: ping.id }]);
    expect(await waiting(world)).toBe("");
  });

  test("two callers outside a transaction leave one ping", async () => {
    await using world = await open();
    const enter = clientOf(world);
    await Promise.all([enter(pings(["a"], 1)), enter(pings(["a"], 2))]);
    expect(await waiting(world)).toMatch(/^a\d$/);
  });
});
