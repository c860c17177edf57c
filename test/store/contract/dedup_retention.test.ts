/** Retention keeps a message until the dedup window with which it was stored has ended. */
import { describe, expect } from "bun:test";
import { finish, move } from "../../fixtures/store/changes.ts";
import { attempt, DAY_S, OPERATOR, REJECTED, sweep } from "../../fixtures/store/reading.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { only, type World } from "../../support/world.ts";

const WEEK = { deliveredS: 7 * DAY_S, deadLetterS: 7 * DAY_S, inboxS: 0 };
const MONTHLY = { dedup_key: "cert", dedup_window_seconds: 30 * DAY_S };

/** Lets some days pass, sweeps, and returns how many messages are left. */
async function leftAfter(world: World, days: number): Promise<number> {
  await world.advanceClock(days * DAY_S);
  await sweep(world.store, WEEK);
  return world.count("dispatch_outbox");
}

function enqueueInSql(world: World, key: string, windowS: number | null): Promise<unknown> {
  return world.sql(
    world.engine === "sqlite"
      ? `INSERT INTO dispatch_enqueue_dedup (kind, deliver_to, dedup_key, dedup_window_seconds)
         VALUES ('k', 'me', '${key}', ${windowS})`
      : `SELECT enqueue('k', 'me', dedup_key => '${key}', dedup_window_seconds => ${windowS})`,
  );
}

forEachEngine((open) => {
  test("a dedup window that outlasts retention keeps its message, and no other", async () => {
    await using world = await open();
    await attempt(world, [
      MONTHLY,
      { dedup_key: "hourly", dedup_window_seconds: 3_600 },
      { dedup_key: "plain" },
      {},
    ]);
    expect(await leftAfter(world, 6)).toBe(4);
    expect(await leftAfter(world, 2)).toBe(1);
    expect(await world.store.pastRetention(WEEK)).toEqual([]);

    await world.advanceClock(22 * DAY_S - 1);
    expect(await leftAfter(world, 0)).toBe(1);
    expect(await world.enqueue(MONTHLY)).toMatchObject({ outcome: "duplicate" });
    await world.advanceClock(1);
    expect(await leftAfter(world, 0)).toBe(0);
  });

  rareTest("a window keeps a dead letter and a cancelled message too", async () => {
    await using world = await open();
    await attempt(world, [MONTHLY], REJECTED);
    const { seq } = await world.enqueue({ ...MONTHLY, dedup_key: "cancelled" });
    await world.store.cancel({ seq }, OPERATOR);
    expect([await leftAfter(world, 8), await leftAfter(world, 22)]).toEqual([2, 0]);
  });

  rareTest("a message that has lost its key is not kept for its window", async () => {
    await using world = await open();
    const replacing = { ...MONTHLY, on_duplicate: "replace" } as const;
    await attempt(world, [replacing, replacing, replacing]);
    expect(await leftAfter(world, 8)).toBe(1);
    expect(await world.enqueue(MONTHLY)).toMatchObject({ outcome: "duplicate" });
  });

  rareTest("a longer retention period still applies to a kept message", async () => {
    await using world = await open();
    await attempt(world, [MONTHLY]);
    expect(await leftAfter(world, 8)).toBe(1);
    await world.advanceClock(30 * DAY_S);
    expect(await sweep(world.store, { deliveredS: 90 * DAY_S })).toMatchObject({ removed: 0 });
  });

  rareTest("a sweep reaches the messages behind more kept ones than a batch holds", async () => {
    await using world = await open();
    const kept = Array.from({ length: 450 }, (_, at) => ({
      dedup_key: `key ${at}`,
      dedup_window_seconds: (at < 250 ? 10 : 30) * DAY_S + at / 7,
    }));
    await attempt(world, kept);
    await world.advanceClock(1);
    await attempt(world, [{}]);
    expect([await leftAfter(world, 8), await leftAfter(world, 3)]).toEqual([450, 200]);
  });

  rareTest("SQL stores the window of a new message, and not that of a duplicate", async () => {
    await using world = await open();
    await enqueueInSql(world, "windowed", 30 * DAY_S);
    await enqueueInSql(world, "plain", null);
    await enqueueInSql(world, "windowed", 60 * DAY_S);
    await enqueueInSql(world, "plain", 60 * DAY_S);

    // SQLite's views read the real clock.
    const [first] = await world.sql<{ at: number }>(
      "SELECT max(created_at) AS at FROM dispatch_outbox",
    );
    await world.advanceClock(Number(first?.at) - world.now);
    await attempt(world, [{}]);
    expect([await leftAfter(world, 8), await leftAfter(world, 23)]).toEqual([1, 0]);
  });

  describe("moved into", () =>
    forEachEngine((into) => {
      rareTest("a message keeps its window", async () => {
        await using here = await open();
        await using there = await into();
        await here.enqueue(MONTHLY);
        await finish(move(here, there));
        await there.settle(only(await there.claim()));
        expect([await leftAfter(there, 8), await leftAfter(there, 22)]).toEqual([1, 0]);
      });
    }));
});
