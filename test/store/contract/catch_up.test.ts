/** Which messages a catch-up makes due, and in which order. */
import { expect, test } from "bun:test";
import type { CatchUp } from "../../../src/store/delivery.ts";
import { forEachEngine } from "../../support/engines.ts";
import { FAILED, OK, only, type World } from "../../support/world.ts";

const circuit = { failures: 1, cooldownS: 1 };

async function failAll(world: World): Promise<void> {
  for (const claim of await world.claim({}, { circuit }))
    await world.settle(claim, FAILED, { circuit });
  await world.advanceClock(1);
}

async function deliverNext(world: World, options: Partial<CatchUp> = {}): Promise<number> {
  const claim = only(await world.claim({ atMost: 1 }, { circuit }));
  await world.settle(claim, OK, { circuit, catchUp: { exceptKinds: [], atMost: 9, ...options } });
  await world.advanceClock(1);
  return claim.seq;
}

/** Lets messages 1 to 3 fail, and message 4 close their circuit. */
async function recover(world: World, options: Partial<CatchUp> = {}): Promise<void> {
  await world.enqueueAll([{}, { kind: "other" }, {}]);
  await failAll(world);
  await world.enqueue();
  await deliverNext(world, options);
}

forEachEngine((open) => {
  test("a catch-up leaves the kinds of other runners", async () => {
    await using world = await open();
    await recover(world, { exceptKinds: ["other"] });
    expect(await world.claimSeqs()).toEqual([1, 3]);
  });

  test("a catch-up takes the oldest of too many", async () => {
    await using world = await open();
    await recover(world, { atMost: 2 });
    expect(await world.claimSeqs()).toEqual([1, 2]);
  });

  test("after failed early attempts, one message scouts for the others, behind the due ones", async () => {
    await using world = await open();
    await recover(world);
    await failAll(world);
    await world.enqueueAll([{}, {}]);
    await world.advanceClock(1);
    expect([await deliverNext(world), await deliverNext(world)]).toEqual([6, 5]);
    expect(await world.claimSeqs({ inFlight: [3] })).toEqual([]);
    expect(await deliverNext(world)).toBe(3);
    expect(await world.claimSeqs()).toEqual([1, 2]);
  });
});
