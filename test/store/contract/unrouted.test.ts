/** A large backlog without a route changes how claims search, but not what they may take. */
import { describe, expect } from "bun:test";
import { forEachEngine } from "../../support/engines.ts";
import { GUARDS, STRICT, times } from "../../fixtures/store/guards.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { claiming, settlement, type World } from "../../support/world.ts";
import type { Dispatch } from "../../../src/core/dispatch.ts";
import { T0 } from "../../support/basics.ts";

const NULL_ROUTE = { kinds: new Map([["other", null]]) };
const NO_ROUTE = { kinds: new Map(Object.entries({ ping: 15, note: 15 })), defaultLeaseS: null };

async function addBacklog(world: World): Promise<void> {
  await world.enqueueAll(times(70, (n) => ({ kind: "other", deliver_to: `seat-${n % 35}` })));
}

forEachEngine((open) => {
  describe.each([
    ["null", NULL_ROUTE],
    ["absent", NO_ROUTE],
  ])("beside a backlog whose route is %s", (_, routes) => {
    test("every routed message is claimed, in order for each destination", async () => {
      await using world = await open();
      await addBacklog(world);
      for (const kind of ["ping", "note"])
        await world.enqueueAll(times(30, (n) => ({ kind, deliver_to: `seat-${n}` })));
      const sent: Dispatch[] = [];
      let taken: readonly Dispatch[] = [];
      do {
        const settle = taken.map((claim) => settlement(claim));
        taken = await world.claim({ ...routes, atMost: 4 }, { settle });
        sent.push(...taken);
      } while (taken.length > 0);
      const groups = [...Map.groupBy(sent, ({ deliver_to }) => deliver_to).values()];
      expect(groups.map((rows) => rows.map(({ kind }) => kind))).toEqual(
        times(30, () => ["ping", "note"]),
      );
      expect(await world.store.dueKinds({ except: ["ping"], dueBy: null })).toEqual(["other"]);
      expect(await world.claim({ atMost: 1 })).toMatchObject([{ kind: "other" }]);
    });
  });

  rareTest(
    "beside an unrouted backlog, idle destinations go first and the pace holds",
    async () => {
      await using world = await open();
      await addBacklog(world);
      await world.enqueueAll(["a", "a", "a", "b"].map((to) => ({ deliver_to: to })));
      expect(await world.claimSeqs({ ...NULL_ROUTE, atMost: 2 })).toEqual([71, 74]);
      const paced = { ...claiming({ ...NULL_ROUTE, paceS: 2 }), dueBy: T0 };
      expect((await world.store.settleAndClaim(paced)).taken).toMatchObject([{ seq: 72 }]);
      expect((await world.store.settleAndClaim(paced)).nextInPaceMs).toBeCloseTo(2_050, 0);
    },
  );

  rareTest.each(GUARDS)("beside an unrouted backlog, a row %s is not claimed", async (_, guard) => {
    await using world = await open();
    await guard(world);
    await addBacklog(world);
    await world.enqueue({ ordering_key: "a" });
    expect(await world.claim({ ...STRICT, ...NULL_ROUTE })).toEqual([]);
  });
});
