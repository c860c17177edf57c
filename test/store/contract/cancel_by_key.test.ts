/** A cancel by dedup key beside dedup windows, moves, crashes and other transactions. */
import { expect, test } from "bun:test";
import { prepareRequest } from "../../../src/store/postgres/enqueue.ts";
import * as postgres from "../../../src/store/postgres/enqueue_in_transaction.ts";
import { ProducerGuard } from "../../../src/store/postgres/producer_guard.ts";
import { cancelKey } from "../../../src/store/sqlite/cancel_by_key.ts";
import { advance, FIRST, move, RETRY } from "../../fixtures/store/changes.ts";
import { forEachEngine, SqliteWorld } from "../../support/engines.ts";
import { PostgresWorld } from "../../support/postgres_world.ts";
import { until } from "../../fixtures/library.ts";
import { FAILED, only, request, type World } from "../../support/world.ts";

const KEY = { dedup_key: "trial" };

async function cancel(world: World) {
  return world instanceof SqliteWorld
    ? cancelKey(world.handle(), "trial", world.now)
    : postgres.cancelKey((world as PostgresWorld).db, new ProducerGuard(), "trial");
}

forEachEngine((open) => {
  test("messages of earlier dedup windows are cancelled too, and their queue goes on", async () => {
    await using world = await open();
    for (const _ of [1, 2]) {
      await world.enqueue({ ...KEY, ordering_key: "k", dedup_window_seconds: 5 });
      await world.advanceClock(10);
    }
    const { seq } = await world.enqueue({ ordering_key: "k" });
    expect(await cancel(world)).toEqual({ changed: 2, refused: 0 });
    expect(await world.claimSeqs()).toEqual([seq]);
    expect(await world.breaches()).toEqual([]);
  });

  test("a retry undoes the cancel", async () => {
    await using world = await open();
    await world.enqueue(KEY);
    await cancel(world);
    await world.store.retry(FIRST, RETRY);
    expect((await world.settle(only(await world.claim()), FAILED)).move.to).toBe("pending");
    expect(await cancel(world)).toEqual({ changed: 1, refused: 0 });
  });

  test("a message that is being moved is refused", async () => {
    await using world = await open();
    await using there = new SqliteWorld();
    await world.enqueue(KEY);
    await advance(move(world, there), "entered");
    expect(await cancel(world)).toEqual({ changed: 0, refused: 1 });
  });

  test("the attempt of a runner that vanishes is not repeated", async () => {
    await using world = await open();
    await world.enqueue(KEY);
    await world.claim();
    await cancel(world);
    await world.advanceClock(60);
    expect(await world.claim()).toMatchObject([{ status: "expired", attempt: 1 }]);
    expect((await world.row(1)).reason_code).toBe("dispatch.expired.cancelled");
  });
});

test("on PostgreSQL, a cancel waits for a replacement and cancels the new message", async () => {
  await using world = await PostgresWorld.open();
  await world.enqueue(KEY);
  const other = await world.begin();
  const newer = prepareRequest(request({ ...KEY, on_duplicate: "replace" }), world.deps.entropy);
  await postgres.enqueueReserving(other, new ProducerGuard(), [newer], []);
  const cancelled = cancel(world);
  await until(() => other.isAwaited());
  await other.run("COMMIT");
  expect(await cancelled).toEqual({ changed: 1, refused: 0 });
  expect(await world.claim()).toEqual([]);
});
