/** Pauses after a 429, a route's own limits, and lanes that a runner skips. */
import { describe, expect } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import type { RouteLimits } from "../../../src/store/delivery.ts";
import { forEachEngine } from "../../support/engines.ts";
import { times } from "../../fixtures/store/guards.ts";
import { rareTest, test } from "../../support/matrix.ts";
import {
  CIRCUIT,
  CLAIM,
  type Claim,
  claiming,
  FAILED,
  HOLDER,
  only,
  request,
  settlement,
  type World,
} from "../../support/world.ts";

const throttled = (retryAfterMs: number | null): Outcome => ({
  ...FAILED,
  throttled: true,
  retryAfterMs,
});
const chat = (limits: RouteLimits) => ({ routeLimits: new Map([["chat", limits]]) });

const fill = (world: World, kind: string, deliver_to = "seat-1") =>
  world.enqueueAll(times(5, () => ({ kind, deliver_to })));

/** Claims until nothing is left to claim, and counts the claims of each lane. */
async function lanes(world: World, claim: Partial<Claim> = {}): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let rows = await world.claim(claim); rows.length > 0; rows = await world.claim(claim))
    for (const { kind, deliver_to } of rows)
      counts[`${kind} ${deliver_to}`] = (counts[`${kind} ${deliver_to}`] ?? 0) + 1;
  return counts;
}

async function refusal(world: World, limits: Pick<Claim, "routeLimits"> = {}) {
  const options = { holder: HOLDER, leaseS: 15, perDestination: 4, circuit: CIRCUIT, ...limits };
  return (await world.store.enqueueClaimed(request({ kind: "chat" }), options)).refusal;
}

async function drainWaitMs(world: World, claim: Partial<Claim> = {}) {
  return (await world.store.settleAndClaim({ ...claiming(claim), dueBy: world.now })).nextInPaceMs;
}

async function pause(world: World, retryAfterMs: number | null): Promise<void> {
  await fill(world, "chat");
  await world.settle(only(await world.claim({ atMost: 1 })), throttled(retryAfterMs));
}

forEachEngine((open) => {
  describe("a rate-limited destination", () => {
    test("waits alone, gets eight attempts one at a time, and then all", async () => {
      await using world = await open();
      await pause(world, 3_000);
      await world.enqueueAll(times(8, () => ({ kind: "chat", deliver_to: "seat-1" })));
      await fill(world, "chat", "other");
      expect(await refusal(world)).toBe("rate limited");
      expect(await lanes(world)).toEqual({ "chat other": 5 });
      expect(await drainWaitMs(world)).toBeCloseTo(3_000, -1);
      expect(await world.store.nextInMs()).toBeCloseTo(3_000, -1);
      await world.advanceClock(3);
      for (let accepted = 0; accepted < 8; accepted++) {
        const probes = await world.claim();
        expect(probes).toHaveLength(1);
        expect(await lanes(world, chat({ perDestination: 9 }))).toEqual({});
        await world.settle(only(probes));
      }
      expect(await lanes(world)).toEqual({ "chat seat-1": 6 });
    });

    test.each([
      [1, 1_000],
      [900, 1_000],
      [1_100, 1_100],
    ])("that asks for %d ms is paused for %d", async (askedMs, pauseMs) => {
      await using world = await open();
      await pause(world, askedMs);
      expect(await drainWaitMs(world)).toBeCloseTo(pauseMs, -1);
    });

    rareTest.each([
      ["", {}],
      [" within an ordering key", { ordering_key: "key" }],
    ])("starts from the pause that worked%s", async (_, fields) => {
      await using world = await open();
      await world.enqueueAll(times(9, () => ({ kind: "chat", ...fields })));
      const refuse = async (pauseS: number): Promise<void> => {
        await world.settle(only(await world.claim({ atMost: 1 })), throttled(null));
        expect(await world.store.nextInMs()).toBeCloseTo(pauseS * 1_000, -1);
        await world.advanceClock(pauseS + 0.01);
      };
      const accept = async () => world.settle(only(await world.claim()));
      for (const pauseS of [1, 2, 4]) await refuse(pauseS);
      await accept();
      await refuse(3.2);
      for (const pauseS of [6.4, 12.8, 25.6]) await refuse(pauseS);
      await accept();
      await accept();
      await refuse(8);
    });

    test("forgets its pause once nothing else is due", async () => {
      await using world = await open();
      await pause(world, 3_000);
      await world.enqueueAll([{ kind: "chat", deliver_to: "seat-1", not_before: world.now + 99 }]);
      await world.advanceClock(3);
      for (let left = 5; left > 0; left--) await world.settle(only(await world.claim()));
      await fill(world, "chat");
      expect(await lanes(world)).toEqual({ "chat seat-1": 5 });
    });

    test("leaves an ordinary failure to the circuit breaker", async () => {
      await using world = await open();
      await pause(world, 3_000);
      await world.advanceClock(3);
      await world.settle(only(await world.claim()), FAILED);
      expect(await lanes(world)).toEqual({ "chat seat-1": 4 });
    });

    test("keeps its circuit closed and its attempts, and its pause despite an earlier success", async () => {
      await using world = await open();
      await fill(world, "chat");
      const circuit = { failures: 1, cooldownS: 60 };
      for (const [at, claim] of (await world.claim({ atMost: 3 })).entries())
        await world.settle(claim, [throttled(5_000), throttled(1_000)][at], { circuit });
      expect(await world.store.circuits()).toEqual([]);
      expect(await world.row(1)).toMatchObject({ status: "pending", attempt: 0 });
      await world.advanceClock(4);
      expect(await world.claim({}, { circuit: { failures: 0, cooldownS: 0 } })).toEqual([]);
    });

    rareTest.each([null, 0])(
      "waits longer each time after Retry-After %p; at last a drain does not",
      async (ms) => {
        await using world = await open();
        await pause(world, ms);
        for (const pauseS of [1, 2, 4, 8, 16]) {
          expect(await world.store.nextInMs()).toBeCloseTo(pauseS * 1_000, -1);
          await world.advanceClock(pauseS);
          await world.settle(only(await world.claim()), throttled(ms));
        }
        await world.advanceClock(20);
        expect(await lanes(world)).toEqual({});
        expect(await drainWaitMs(world)).toBeNull();
        const options = { ...CLAIM, circuit: CIRCUIT, kindsDiffer: false };
        expect(
          await world.store.dryRun({ ...options, settlementOf: (row) => settlement(row) }),
        ).toMatchObject({
          moves: [],
          left: [{ why: "rate limited", deliver_to: "seat-1", count: 4 }],
        });
        await world.advanceClock(60);
        expect(await lanes(world)).toEqual({ "chat seat-1": 1 });
      },
    );

    test("can be resumed by an operator", async () => {
      await using world = await open();
      await pause(world, 3_600_000);
      await world.store.resume(
        { deliverTo: "seat-1", kind: null, orderingKey: null },
        { actor: "ops" },
      );
      expect(await lanes(world)).toEqual({ "chat seat-1": 4 });
    });
  });

  describe("a route's own", () => {
    test.each([1, 4])(
      "per_destination of %d is counted apart from the general one",
      async (own) => {
        await using world = await open();
        await fill(world, "chat");
        await fill(world, "mail");
        await fill(world, "chat", "other");
        const limits = chat({ perDestination: own });
        expect(await lanes(world, { perDestination: 2, ...limits })).toEqual({
          "chat seat-1": own,
          "chat other": own,
          "mail seat-1": 2,
        });
        expect(await refusal(world, limits)).toBe("destination full");
      },
    );

    test("per_destination still counts a running message after it is put on hold", async () => {
      await using world = await open();
      const limits = { perDestination: 1, ...chat({ perDestination: 1 }) };
      await fill(world, "chat");
      expect(await lanes(world, limits)).toEqual({ "chat seat-1": 1 });
      const scope = { deliverTo: null, kind: "chat", orderingKey: null };
      await world.store.hold(scope, { actor: "anna", forS: null, note: null });
      await fill(world, "mail");
      expect(await lanes(world, limits)).toEqual({ "mail seat-1": 1 });
    });

    test("pace delays no other kind or destination", async () => {
      await using world = await open();
      const limits = chat({ paceS: 2 });
      expect([await refusal(world, limits), await refusal(world, limits)]).toEqual([
        null,
        "too soon",
      ]);
      await fill(world, "mail");
      await fill(world, "chat", "other");
      expect(await lanes(world, limits)).toEqual({ "mail seat-1": 5, "chat other": 1 });
      expect(await drainWaitMs(world, limits)).toBeWithin(2_000, 2_100);
      expect(await world.store.nextInMs()).toBeWithin(2_000, 2_100);
      await world.advanceClock(2.1);
      expect(await lanes(world, limits)).toEqual({ "chat seat-1": 1, "chat other": 1 });
    });

    test("pace of 0 lifts the general one", async () => {
      await using world = await open();
      await fill(world, "mail");
      await fill(world, "chat");
      expect(await lanes(world, { paceS: 9, ...chat({ paceS: 0 }) })).toEqual({
        "mail seat-1": 1,
        "chat seat-1": 5,
      });
    });

    test("pace follows settings that shorten it", async () => {
      await using world = await open();
      await fill(world, "chat");
      await lanes(world, chat({ paceS: 3_600 }));
      await lanes(world, chat({ paceS: 1 }));
      await world.advanceClock(1.1);
      expect(await lanes(world, chat({ paceS: 1 }))).toEqual({ "chat seat-1": 1 });
    });
  });

  test("a skipped lane stops no other kind or destination", async () => {
    await using world = await open();
    await fill(world, "chat");
    await fill(world, "mail");
    await fill(world, "chat", "other");
    const skip = [{ kind: "chat", deliverTo: "seat-1" }];
    expect(await lanes(world, { skip })).toEqual({ "mail seat-1": 5, "chat other": 5 });
    expect(await drainWaitMs(world, { skip })).toBeNull();
  });
});
