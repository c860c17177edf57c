/** What a sweep deletes, and what it keeps. */
import { expect } from "bun:test";
import { forEachEngine } from "../../support/engines.ts";
import {
  attempt,
  DAY_S,
  many,
  OPERATOR,
  REJECTED,
  RETRY,
  sweep,
  TOUCHY,
} from "../../fixtures/store/reading.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, only, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

async function audit(world: World, action: string): Promise<unknown[]> {
  const rows = await world.sql<{ details: string }>(
    `SELECT details FROM admin_events WHERE action = 'dispatch.${action}' ORDER BY id`,
  );
  return rows.map(({ details }) => JSON.parse(details));
}

/** Delivers a message, and sweeps it after some seconds. */
async function sweepAfter(world: World, seconds: number, store = world.store): Promise<void> {
  await attempt(world, [{}]);
  await world.advanceClock(seconds);
  await sweep(store, { deliveredS: 1 });
}

forEachEngine((open) => {
  test("an old finished message goes, with its history and its dedup key", async () => {
    await using world = await open();
    const { store } = world;
    await attempt(world, [{ dedup_key: "d" }]);
    await attempt(world, [{}], REJECTED);
    const { seq, ack_token } = await world.enqueue({ ack_required: true });
    await world.claim();
    await store.ack({ seq }, ack_token ?? "");
    await world.enqueueAll(many(2));
    await store.cancel({ seq: 4 }, OPERATOR);
    const kept = { deliveredS: 10, deadLetterS: 20 };
    await world.advanceClock(9);
    expect(await sweep(store, kept)).toEqual({ removed: 0, deadLetters: 0 });
    await world.advanceClock(1);
    expect(await sweep(store, kept)).toEqual({ removed: 2, deadLetters: 0 });
    await world.advanceClock(10);
    expect(await sweep(store, { deadLetterS: 0 })).toEqual({ removed: 0, deadLetters: 0 });
    expect(await sweep(store, kept)).toEqual({ removed: 2, deadLetters: 1 });
    expect(await audit(world, "sweep")).toEqual([
      { delivered: 1, acked: 1, dead_letter: 0, expired: 0, inbox: 0, ended_at: T0 + 10 },
      { delivered: 0, acked: 0, dead_letter: 1, expired: 1, inbox: 0, ended_at: T0 + 20 },
    ]);
    expect(await world.count("status_transitions")).toBe(1);
    expect((await store.metrics()).status).toMatchObject({ pending: 1, delivered: 0, expired: 0 });
    expect((await world.enqueue({ dedup_key: "d" })).outcome).toBe("created");
  });

  rareTest("all batches of a sweep share one audit row, which is right after each", async () => {
    await using world = await open();
    await attempt(world, many(201));
    await world.advanceClock(1);
    const kept = { deliveredS: 1, deadLetterS: 1, inboxS: 1 };
    expect(await world.store.sweep(kept, () => false)).toMatchObject({ removed: 200, more: true });
    expect(await audit(world, "sweep")).toMatchObject([{ delivered: 200 }]);
    await sweep(world.store, kept);
    expect(await audit(world, "sweep")).toMatchObject([{ delivered: 201 }]);
  });

  test("the routine sweeps of all runners share one audit row for each UTC day", async () => {
    await using world = await open();
    await sweepAfter(world, 10);
    await world.store.cancel({ seq: (await world.enqueue()).seq }, OPERATOR);
    const cancels = await audit(world, "cancel");
    await sweepAfter(world, DAY_S - 11, await world.connect());
    await sweepAfter(world, 1);
    expect(await audit(world, "sweep")).toMatchObject([
      { delivered: 2, ended_at: T0 + DAY_S - 1 },
      { delivered: 1, ended_at: T0 + DAY_S },
    ]);
    expect(await audit(world, "cancel")).toEqual(cancels);
  });

  rareTest("a sweep of dead letters has its own audit row, for all its batches", async () => {
    await using world = await open();
    await sweepAfter(world, 1);
    for (const deadLetters of [201, 1]) {
      await attempt(world, many(deadLetters), REJECTED);
      await world.advanceClock(1);
      await sweep(world.store, { deadLetterS: 1 });
    }
    await sweepAfter(world, 1);
    expect(await audit(world, "sweep")).toMatchObject([
      { delivered: 2, dead_letter: 0 },
      { delivered: 0, dead_letter: 201 },
      { delivered: 0, dead_letter: 1 },
    ]);
  });

  rareTest("a sweep of dead letters has one audit row, however its batches fall", async () => {
    await using world = await open();
    await attempt(world, many(200));
    await attempt(world, [{}], REJECTED);
    await world.advanceClock(1);
    await sweep(world.store, { deliveredS: 1, deadLetterS: 1 });
    expect(await audit(world, "sweep")).toMatchObject([{ delivered: 200, dead_letter: 1 }]);
  });

  test("an audit row from a clock that was ahead gets no further counts", async () => {
    await using world = await open();
    await sweepAfter(world, 9 * DAY_S);
    await world.advanceClock(-9 * DAY_S);
    await sweepAfter(world, 1);
    await sweepAfter(world, 1);
    expect(await audit(world, "sweep")).toMatchObject([{ delivered: 1 }, { delivered: 2 }]);
  });

  test("`since` selects sweeps by their end, and other entries by their time", async () => {
    await using world = await open();
    await sweepAfter(world, 10);
    await world.store.cancel({ seq: (await world.enqueue()).seq }, OPERATOR);
    await sweepAfter(world, 90.5);
    const searcher = await world.store.searcher();
    const since = (seconds: number) => searcher.audit({ id: null, since: T0 + seconds, limit: 0 });
    expect(await since(10)).toHaveLength(2);
    expect(await since(100.5)).toMatchObject([{ action: "dispatch.sweep", created_at: T0 + 10 }]);
    expect(await since(101)).toEqual([]);
  });

  test("the audit of a swept message stays, without the output of its command", async () => {
    await using world = await open();
    await attempt(world, [{}], REJECTED);
    await world.store.retry({ seq: 1 }, RETRY);
    expect(only(await audit(world, "retry"))).toHaveProperty("last_error", "refused");
    await world.settle(only(await world.claim()));
    await world.advanceClock(1);
    await sweep(world.store, { deliveredS: 1 });
    expect(only(await audit(world, "retry"))).not.toHaveProperty("last_error");
  });

  test("an inbox entry stays while its message may come, or work may go on", async () => {
    await using world = await open();
    const { id } = await world.enqueue();
    const [other, old] = ["f".repeat(32), T0 - DAY_S];
    await world.sql(
      `INSERT INTO dispatch_inbox (consumer, dispatch_id, begun_at, done_at, holder, token) VALUES
         ('goes: done', '${other}', ${old}, ${T0 - 10}, NULL, NULL),
         ('goes: forsaken', '${other}', ${old}, NULL, 'unseen', 't'),
         ('stays: young', '${other}', ${old}, ${T0 - 9}, NULL, NULL),
         ('stays: may come', '${id}', ${old}, ${old}, NULL, NULL),
         ('stays: at work', '${other}', ${old}, NULL, 'alive', 't'),
         ('stays: may be at work', '${other}', ${old + 1}, NULL, 'unseen', 't')`,
    );
    expect((await sweep(world.store, { inboxS: 0 })).removed).toBe(0);
    expect((await sweep(world.store, { inboxS: 10 })).removed).toBe(2);
    expect(await world.count("dispatch_inbox WHERE consumer LIKE 'stays%'")).toBe(4);
    expect(await audit(world, "sweep")).toMatchObject([{ inbox: 2 }]);
  });

  test("idle destinations and old notices are forgotten", async () => {
    await using world = await open();
    await attempt(
      world,
      ["idle", "awaited"].map((deliver_to) => ({ deliver_to, max_attempts: 1 })),
      FAILED,
      TOUCHY,
    );
    await world.store.beginNotice("old", "text");
    await world.advanceClock(7 * DAY_S);
    await world.store.beginNotice("new", "text");
    await attempt(world, [{ deliver_to: "recent", max_attempts: 1 }], FAILED);
    await world.enqueue({ deliver_to: "awaited", not_before: world.now + 9 });
    await sweep(world.store, { deadLetterS: 1 });
    const failing = await world.store.failing();
    expect(failing.map(({ deliver_to }) => deliver_to)).toEqual(["awaited", "recent"]);
    expect([...(await world.store.notices("")).keys()]).toEqual(["new"]);
  });
});
