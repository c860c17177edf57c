/** A replacement keeps the place of the message that it replaces, if both are due. */
import { expect } from "bun:test";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { beginBookmark } from "../../fixtures/postgres/bookmark.ts";
import { callEnqueue } from "../../fixtures/postgres/program.ts";
import { T0 } from "../../support/basics.ts";
import { FAILED, only, request, type World } from "../../support/world.ts";

const REPLACE = { dedup_key: "k", on_duplicate: "replace" } as const;
const RELEASED = { kind: "released", error: "no slot became free", exhausted: false } as const;

/** Enqueues messages a second apart, and lets another second pass. */
async function enqueueInTurn(world: World, ...requests: object[]): Promise<void> {
  for (const each of requests) {
    await world.enqueue(each);
    await world.advanceClock(1);
  }
}

/** Delivers the due messages one at a time, and returns their `seq`. */
async function deliveryOrder(world: World): Promise<number[]> {
  const [claim] = await world.claim({ atMost: 1 });
  if (claim === undefined) return [];
  await world.settle(claim);
  return [claim.seq, ...(await deliveryOrder(world))];
}

forEachEngine((open, engine) => {
  test("a replacement keeps the place among the due messages, however often it happens", async () => {
    await using world = await open();
    await enqueueInTurn(world, {}, REPLACE, {}, REPLACE, {});
    const answers = await world.enqueueAll([{}, REPLACE, REPLACE]);
    expect(answers.map((each) => each.next_attempt_at)).toEqual([T0 + 5, T0 + 1, T0 + 1]);
    expect(await deliveryOrder(world)).toEqual([1, 8, 3, 5, 6]);
    expect(await world.breaches()).toEqual([]);
  });

  test("a replaced claim that never started passes its place to the key's holder", async () => {
    await using world = await open();
    await enqueueInTurn(world, REPLACE, {});
    const claim = only(await world.claim({ atMost: 1 }));
    await enqueueInTurn(world, REPLACE, REPLACE);
    await world.settle(claim, RELEASED);
    expect(await deliveryOrder(world)).toEqual([4, 2]);
    expect(await world.breaches()).toEqual([]);
  });

  rareTest.each([
    ["has failed", FAILED, {}, T0 + 1],
    ["has a delayed replacement", RELEASED, { not_before: T0 + 60 }, T0 + 60],
  ])("a replaced claim that %s passes no place on", async (_, outcome, fields, dueAt) => {
    await using world = await open();
    await enqueueInTurn(world, REPLACE);
    const claim = only(await world.claim());
    await enqueueInTurn(world, { ...REPLACE, ...fields });
    await world.settle(claim, outcome);
    expect((await world.row(2)).next_attempt_at).toBe(dueAt);
  });

  if (engine === "postgres")
    rareTest(
      "a released claim does not wait for a replacement that others have locked",
      async () => {
        await using world = await open();
        await enqueueInTurn(world, REPLACE);
        const claim = only(await world.claim());
        await enqueueInTurn(world, REPLACE);
        const program = await world.begin();
        await program.run("SELECT FROM outbox.dispatch_outbox WHERE seq = 2 FOR UPDATE");
        expect((await world.settle(claim, RELEASED)).result).toBe("applied");
        await program.run("COMMIT");
        expect(await deliveryOrder(world)).toEqual([2]);
      },
    );

  rareTest("it still joins the end of its ordering key", async () => {
    await using world = await open();
    const ordered = { ...REPLACE, ordering_key: "o" };
    await enqueueInTurn(world, ordered, {}, { ordering_key: "o" }, {}, ordered);
    expect(await deliveryOrder(world)).toEqual([2, 3, 5, 4]);
  });

  rareTest("it keeps the place for another kind and destination", async () => {
    await using world = await open();
    const other = { kind: "other", deliver_to: "seat-2" };
    await enqueueInTurn(world, REPLACE, other, { ...REPLACE, ...other });
    expect(await deliveryOrder(world)).toEqual([3, 2]);
  });

  rareTest("it keeps the place when it is enqueued with SQL", async () => {
    await using world = await open();
    await enqueueInTurn(world, REPLACE, {});
    if (engine === "postgres") await callEnqueue(world.db, REPLACE);
    else
      await world.sql(`INSERT INTO dispatch_enqueue_dedup (kind, deliver_to, dedup_key, on_duplicate)
        VALUES ('ping', 'seat-1', 'k', 'replace')`);
    expect((await world.row(3)).next_attempt_at).toBe(T0);
  });

  rareTest("a schedule's message keeps the place of the previous one", async () => {
    await using world = await open();
    for (const _ of [1, 2]) {
      const stamp = (await world.store.schedules()).get("s")?.stamp ?? null;
      const position = { name: "s", stamp, served: "[1]", last_at: world.now, last_id: null };
      await world.store.advanceSchedules([{ ...position, request: request(REPLACE) }], null);
      await world.advanceClock(1);
      await enqueueInTurn(world, {});
    }
    expect(await deliveryOrder(world)).toEqual([3, 2, 4]);
  });

  rareTest("a delay of either message leaves the replacement its own due time", async () => {
    await using world = await open();
    await enqueueInTurn(world, REPLACE, { ...REPLACE, not_before: T0 + 60 }, REPLACE);
    expect((await world.row(3)).next_attempt_at).toBe(T0 + 2);
    const delayed = await world.enqueue({ ...REPLACE, not_before: T0 + 60 });
    expect(delayed.next_attempt_at).toBe(T0 + 60);
    expect(await world.claimSeqs()).toEqual([]);
  });

  rareTest("a message that is running or has expired has no place to pass on", async () => {
    await using world = await open();
    await enqueueInTurn(world, REPLACE);
    await world.claim();
    await enqueueInTurn(world, { ...REPLACE, expires_at: T0 + 1.5 });
    expect((await world.row(2)).expires_at).toBe(T0 + 1.5);
    expect((await world.enqueue(REPLACE)).next_attempt_at).toBe(T0 + 2);
  });

  rareTest("a retry passes on its place only once it is due", async () => {
    await using world = await open();
    await world.enqueue(REPLACE);
    await world.settle(only(await world.claim()), FAILED);
    await world.advanceClock(1);
    expect((await world.enqueue(REPLACE)).next_attempt_at).toBe(T0 + 1);

    await world.settle(only(await world.claim()), FAILED);
    const { next_attempt_at: retryAt } = await world.row(2);
    await world.advanceClock(3_600);
    expect((await world.enqueue(REPLACE)).next_attempt_at).toBe(retryAt);
  });

  rareTest("the wait counts on, but the expiry and a repeat go by the new request", async () => {
    await using world = await open();
    await enqueueInTurn(world, REPLACE);
    await world.advanceClock(99);
    const asked = { dedup_key: "k", not_before: T0 + 50, expires_at: T0 + 110 };
    await world.enqueue({ ...REPLACE, ...asked });
    expect((await world.store.metrics()).oldest_due_age).toBe(100);
    expect(await world.enqueue(asked)).toMatchObject({ outcome: "duplicate", differs: [] });
    expect((await world.enqueue({ ...asked, not_before: T0 + 105 })).differs).toEqual([
      "not_before",
    ]);
    expect(await world.claim()).toMatchObject([{ seq: 2, status: "delivering" }]);
  });

  rareTest("it keeps the place of a message that was set aside", async () => {
    await using world = await open();
    const paced = { routeLimits: new Map([["ping", { paceS: 60 }]]) };
    const toEach = Array.from({ length: 90 }, (_, n) => ({ deliver_to: `seat-${n}` }));
    await world.enqueueAll(toEach);
    for (const claim of await world.claim(paced)) await world.settle(claim);
    await enqueueInTurn(world, REPLACE);
    await world.enqueueAll(toEach);
    await world.advanceClock(1);
    await world.enqueue({ deliver_to: "z" });
    expect(await world.claimSeqs(paced)).toEqual([182]);
    expect(await world.count("dispatch_aside_lanes")).toBeGreaterThan(0);

    const { seq } = await world.enqueue(REPLACE);
    await world.advanceClock(60);
    const claims = await world.claim(paced);
    expect(claims.filter((each) => each.deliver_to === "seat-1")).toMatchObject([{ seq }]);
    expect(await world.breaches()).toEqual([]);
  });

  if (engine === "postgres")
    rareTest(
      "a bookmark that has passed the place finds a replacement that commits late",
      async () => {
        await using world = await open();
        await enqueueInTurn(world, { ...REPLACE, kind: "other" }, {}, {}, {});
        await beginBookmark(world.client);
        const program = await world.begin();
        await callEnqueue(program, { ...REPLACE, kind: "ping", deliver_to: "seat-1" });
        expect(await world.claimSeqs({ atMost: 1 })).toEqual([2]);
        expect(await world.claimSeqs({ atMost: 1 })).toEqual([3]);
        await program.run("COMMIT");
        expect(await deliveryOrder(world)).toEqual([5, 4]);
      },
    );
});
