/** How much a destination gets, how often, and which one gets a free slot. */
import { describe, expect } from "bun:test";
import type { Dispatch } from "../../../src/core/dispatch.ts";
import { forEachEngine } from "../../support/engines.ts";
import { hold, times } from "../../fixtures/store/guards.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { claiming, settlement, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

function backlog(world: World, deliverTo: string, count: number, inS = 0) {
  return world.enqueueAll(
    times(count, () => ({ deliver_to: deliverTo, not_before: T0 + inS, max_attempts: 100 })),
  );
}

/** Claims for so many free slots, and returns who got them. */
async function batch(world: World, atMost: number, perDestination = 4): Promise<string[]> {
  return (await world.claim({ atMost, perDestination })).map((each) => each.deliver_to);
}

forEachEngine((open) => {
  describe("per_destination", () => {
    test("holds within one batch, over all kinds", async () => {
      await using world = await open();
      await world.enqueueAll(times(20, (n) => ({ kind: `kind-${n % 3}` })));
      expect(await world.claimSeqs({ perDestination: 4 })).toEqual([1, 2, 3, 4]);
      expect(await batch(world, 64)).toEqual([]);
    });

    rareTest(
      "holds over four connections with batches of 64, through every crash of a runner",
      async () => {
        await using world = await open();
        const stores = await Promise.all(times(4, () => world.connect()));
        for (const to of ["a", "b", "c"]) await backlog(world, to, 20);
        const options = claiming({ atMost: 64, perDestination: 4 });
        // Nothing is settled, so every lease runs out, as if each runner had died.
        for (let round = 0; round < 20; round++) {
          await Promise.all(stores.map((store) => store.settleAndClaim(options)));
          const live = await world.sql(
            `SELECT count(*) AS n FROM dispatch_outbox
           WHERE status = 'delivering' AND next_attempt_at > ${world.now} GROUP BY deliver_to`,
          );
          expect(live).toEqual(times(3, () => ({ n: 4 })));
          await world.advanceClock(9);
        }
      },
    );

    test("is never filled by claims whose runner vanished", async () => {
      await using world = await open();
      await backlog(world, "a", 8);
      expect(await batch(world, 4)).toHaveLength(4);
      await world.advanceClock(14);
      expect(await batch(world, 8)).toHaveLength(0);
      await world.advanceClock(1);
      expect(await batch(world, 8)).toHaveLength(4);
    });
  });

  describe("a free slot goes", () => {
    test("to the destination with the fewest live claims, then to the one that has waited longest", async () => {
      await using world = await open();
      await backlog(world, "a", 1, 2);
      await backlog(world, "b", 2, 1);
      await backlog(world, "c", 4);
      await world.advanceClock(2);
      expect(await batch(world, 7)).toEqual(["c", "b", "a", "c", "b", "c", "c"]);
    });

    test("past two hung destinations with old backlogs, which do not take every slot", async () => {
      await using world = await open();
      for (const to of ["hung-1", "hung-2"]) await backlog(world, to, 20);
      const quick = times(6, (n) => `quick-${n}`);
      for (const to of quick) await backlog(world, to, 1, 10);
      expect(await batch(world, 4, 8)).toEqual(["hung-1", "hung-2", "hung-1", "hung-2"]);
      await world.advanceClock(10);
      // The slots become free one by one while both destinations hang.
      for (const to of [...quick, "hung-1"]) expect(await batch(world, 1, 8)).toEqual([to]);
    });

    test("to a destination whose claims are all stale as to one that has none", async () => {
      await using world = await open();
      await backlog(world, "crashed", 3);
      await backlog(world, "busy", 4, 10);
      expect(await batch(world, 3)).toHaveLength(3);
      await world.advanceClock(10);
      expect(await batch(world, 1)).toEqual(["busy"]);
      await world.advanceClock(6);
      expect(await batch(world, 1)).toEqual(["crashed"]);
    });

    test("past any number of destinations whose rows wait for a route", async () => {
      await using world = await open();
      await world.enqueueAll(times(100, (n) => ({ deliver_to: `a-${n}`, kind: "faulty" })));
      await world.enqueueAll([{ deliver_to: "a-0" }, { deliver_to: "z" }]);
      const kinds = new Map([["faulty", null]]);
      expect(await world.claimSeqs({ atMost: 3, kinds })).toEqual([101, 102]);
    });

    test("to the oldest message of a destination, however many kinds it has", async () => {
      await using world = await open();
      await world.enqueueAll(times(40, (n) => ({ kind: `kind-${99 - n}` })));
      expect(await world.claimSeqs({ atMost: 2 })).toEqual([1, 2]);
    });

    test("past a destination with many kinds", async () => {
      await using world = await open();
      await world.enqueueAll(times(40, (n) => ({ deliver_to: "a", kind: `kind-${n}` })));
      await backlog(world, "b", 1);
      expect(await batch(world, 2)).toEqual(["a", "b"]);
    });

    test("to each of many destinations in turn, while all get new work", async () => {
      await using world = await open();
      await world.enqueueAll(times(60, (n) => ({ deliver_to: `seat-${n}` })));
      const served = new Set<string>();
      let claims: readonly Dispatch[] = [];
      for (let round = 0; round < 30 && served.size < 60; round++) {
        await world.advanceClock(1);
        const settle = claims.map((claim) => settlement(claim));
        claims = await world.claim({ atMost: 4 }, { settle });
        expect(claims).toHaveLength(4);
        for (const claim of claims) served.add(claim.deliver_to);
        await world.enqueueAll(claims.map(({ deliver_to }) => ({ deliver_to })));
      }
      expect(served.size).toBe(60);
    });

    test("to a destination twice, when many have been served once", async () => {
      await using world = await open();
      await world.enqueueAll(times(40, (n) => ({ deliver_to: `seat-${n % 20}` })));
      expect(await world.claim({ atMost: 1, perDestination: 2 })).toHaveLength(1);
      expect(await world.claim({ atMost: 30, perDestination: 2 })).toHaveLength(30);
    });
  });

  describe("a rate limit (pace)", () => {
    const paced = { paceS: 2 };

    test("separates two starts for a destination, over all kinds and runners", async () => {
      await using world = await open();
      await world.enqueueAll([{}, { kind: "other" }, {}, { deliver_to: "seat-2" }]);
      expect(await world.claimSeqs(paced)).toEqual([1, 4]);
      await world.advanceClock(2);
      expect((await (await world.connect()).settleAndClaim(claiming(paced))).taken).toEqual([]);
      expect(await world.store.nextInMs()).toBeCloseTo(50);
      await world.advanceClock(0.125);
      expect(await world.claimSeqs(paced)).toEqual([2]);
    });

    test("follows the current settings", async () => {
      await using world = await open();
      await backlog(world, "a", 4);
      await world.claim({ paceS: 600 });
      await world.advanceClock(3);
      expect(await world.claimSeqs(paced)).toEqual([2]);
      await world.advanceClock(3);
      expect(await world.claimSeqs({ paceS: 5 })).toEqual([]);
      expect(await world.claimSeqs()).toEqual([3, 4]);
    });

    test("makes a drain wait for the first destination that may go on", async () => {
      await using world = await open();
      const drain = () =>
        world.store.settleAndClaim({ ...claiming({ ...paced, atMost: 1 }), dueBy: T0 });
      await world.enqueueAll(["a", "b", "b", "a"].map((to) => ({ deliver_to: to })));
      await drain();
      await world.advanceClock(1);
      await drain();
      expect((await drain()).nextInPaceMs).toBeCloseTo(1_050);
      await hold(world, {});
      expect((await drain()).nextInPaceMs).toBeNull();
    });
  });
});
