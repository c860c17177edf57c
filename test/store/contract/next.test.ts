/** What a runner asks when it has nothing to do. */
import { expect, test } from "bun:test";
import { forEachEngine } from "../../support/engines.ts";
import { GUARDS, hold, openCircuit, STRICT } from "../../fixtures/store/guards.ts";
import { claiming, FAILED, only, request } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

forEachEngine((open) => {
  test("the next wake-up is the end of a lease or of a backoff", async () => {
    await using world = await open();
    const { store } = world;
    expect(await store.nextInMs()).toBeNull();
    await world.enqueue();
    const claim = only(await world.claim());
    expect(await store.nextInMs()).toBe(15_000);
    await world.settle(claim, { ...FAILED, retryAfterMs: 40_000 });
    expect(await store.nextInMs()).toBe(40_000);
    await world.advanceClock(40);
    await world.settle(only(await world.claim()));
    expect(await store.nextInMs()).toBeNull();
  });

  test("a wake-up is found up to the end of the longest sleep", async () => {
    await using world = await open();
    await world.enqueueAll([{ not_before: T0 + 5 }, { expires_at: T0 + 10 }]);
    expect(await world.store.nextInMs(5_000)).toBe(5_000);
    expect((await world.store.nextInMs(4_999)) ?? 5_000).toBe(5_000);
    await world.advanceClock(5);
    expect(await world.store.nextInMs(5_000)).toBe(5_000);
  });

  test.each(GUARDS)("a due message that is blocked lets a runner sleep: %s", async (_, guard) => {
    await using world = await open();
    await guard(world);
    await world.enqueue({ ordering_key: "a" });
    await world.advanceClock(1);
    expect(await world.claim(STRICT)).toEqual([]);
    expect((await world.store.nextInMs()) ?? Infinity).toBeGreaterThan(9_000);
  });

  test("the next wake-up covers a message behind a blocked one, the end of a hold, and a held message's expiry", async () => {
    await using world = await open();
    const { store } = world;
    await store.enqueue([
      request({ kind: "faulty" }),
      request({ not_before: T0 + 40 }),
      request({ deliver_to: "seat-2", expires_at: T0 + 30 }),
    ]);
    await store.hold(
      { deliverTo: "seat-2", kind: null, orderingKey: null },
      { actor: "anna", forS: 20, note: null },
    );
    expect(await store.nextInMs()).toBe(20_000);
    await world.advanceClock(20);
    expect(await store.nextInMs()).toBe(10_000);
    await world.advanceClock(10);
    expect(await store.nextInMs()).toBe(10_000);
  });

  test("a message that became due after the latest claim causes a wake-up, since that claim may have missed it", async () => {
    await using world = await open();
    const { store } = world;
    await store.enqueue([request({ not_before: T0 + 10 }), request({ not_before: T0 + 20 })]);
    await world.advanceClock(15);
    expect(await store.nextInMs()).toBe(5_000);
    await world.advanceClock(-6);
    expect((await store.settleAndClaim(claiming())).taken).toEqual([]);
    expect(await store.nextInMs()).toBe(1_000);
    await world.advanceClock(6);
    expect(await store.nextInMs()).toBe(0);
    await world.advanceClock(-3_600);
    expect(await store.nextInMs()).toBe(3_595_000);
  });

  test("a store notices the commit of another", async () => {
    await using world = await open();
    const other = await world.connect();
    expect(await other.changed()).toBe(true);
    await world.enqueue();
    expect(await other.changed()).toBe(true);
    await hold(world, {});
    expect(await other.changed()).toBe(true);
  });

  test("the due kinds are those that wait for nothing but a route", async () => {
    await using world = await open();
    await openCircuit(world);
    await hold(world, { kind: "held" });
    await hold(world, { orderingKey: "held" });
    await world.enqueue({ kind: "failing" });
    const waiting = [
      { kind: "first", ordering_key: "a" },
      { kind: "second", ordering_key: "a" },
      { kind: "held" },
      { kind: "held_key", ordering_key: "held" },
      { kind: "known" },
      { kind: "soon", not_before: T0 + 1 },
      { kind: "later", not_before: T0 + 2 },
    ];
    await world.enqueueAll(waiting.map((each) => ({ ...each, deliver_to: "seat-2" })));
    await world.advanceClock(1);
    await world.claim({ defaultLeaseS: null });
    const due = (dueBy: number | null) => world.store.dueKinds({ except: ["known"], dueBy });
    expect([await due(null), await due(T0)]).toEqual([["first", "soon"], ["first"]]);
  });
});
