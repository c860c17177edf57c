/** A message waits while a replaced or cancelled message of its dedup key has a live claim. */
import { expect } from "bun:test";
import type { Dispatch } from "../../../src/core/dispatch.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import {
  CIRCUIT,
  FAILED,
  HOLDER,
  only,
  passOptions,
  request,
  type World,
} from "../../support/world.ts";

const REPLACE = { dedup_key: "price", on_duplicate: "replace" } as const;
const OTHER = { holder: "desk 2 2" };
const NO_FAULTS = { faultyKinds: [], soundKinds: [], isDefaultRouteFaulty: false };

/** Message 1 is claimed, and message 2 has replaced it. */
async function replaceRunning(world: World, more: object = {}): Promise<Dispatch> {
  await world.enqueue(REPLACE);
  const older = only(await world.claim());
  await world.enqueue({ ...REPLACE, ...more });
  return older;
}

async function renew(world: World, { seq, lock_token }: Dispatch, isOverdue: boolean) {
  const renewal = { seq, lockToken: lock_token ?? "", leaseS: 15, isOverdue };
  return only((await world.store.settleAndClaim(passOptions({ renew: [renewal] }))).renewed);
}

forEachEngine((open) => {
  test("a replacement is claimed only once the older attempt has ended", async () => {
    await using world = await open();
    const older = await replaceRunning(world);
    await world.enqueueAll([{ dedup_key: "other" }, {}]);
    expect(await world.claimSeqs({}, OTHER)).toEqual([3, 4]);

    await world.settle(older, FAILED);
    expect(await world.claimSeqs({}, OTHER)).toEqual([2]);
    expect(await world.breaches()).toEqual([]);
  });

  test("a new message waits for a cancelled one, and for one that was replaced twice", async () => {
    await using world = await open();
    const older = await replaceRunning(world);
    await world.enqueue(REPLACE);
    expect(await world.claimSeqs()).toEqual([]);

    await world.settle(older);
    const cancelled = only(await world.claim());
    await world.store.cancelByKey("price");
    await world.enqueue({ dedup_key: "price" });
    expect(await world.claimSeqs()).toEqual([]);
    await world.settle(cancelled);
    expect(await world.claimSeqs()).toEqual([4]);
  });

  rareTest.each([
    ["another kind", { kind: "other" }],
    ["another destination", { deliver_to: "elsewhere" }],
  ])("a replacement of %s waits too, also among many destinations", async (_, more) => {
    await using world = await open();
    const older = await replaceRunning(world, more);
    await world.enqueueAll(Array.from({ length: 40 }, (_each, at) => ({ deliver_to: `to ${at}` })));
    const byKind = { kinds: new Map([["ping", 15]]).set("other", 15), defaultLeaseS: null };
    expect(await world.claimSeqs(byKind)).not.toContain(2);
    expect(await world.claimSeqs()).toEqual([]);
    await world.settle(older);
    expect(await world.claimSeqs(byKind)).toEqual([2]);
  });

  rareTest(
    "a message that only took the key after its window runs beside the older one",
    async () => {
      await using world = await open();
      await world.enqueue({ dedup_key: "price" });
      await world.claim();
      await world.advanceClock(2);
      await world.enqueue({ dedup_key: "price", dedup_window_seconds: 1 });
      expect(await world.claimSeqs()).toEqual([2]);
    },
  );

  rareTest("the claim of a runner that has vanished blocks until its lease ends", async () => {
    await using world = await open();
    await replaceRunning(world);
    await world.advanceClock(14);
    expect(await world.claimSeqs({}, OTHER)).toEqual([]);
    await world.advanceClock(2);
    expect(await world.claim({}, OTHER)).toMatchObject([
      { seq: 1, reason_code: "dispatch.expired.replaced" },
      { seq: 2, status: "delivering" },
    ]);
  });

  test("an attempt that has outlived its timeout is renewed only until it is replaced", async () => {
    await using world = await open();
    await world.enqueue(REPLACE);
    const hung = only(await world.claim());
    expect(await renew(world, hung, true)).toBe(true);

    await world.enqueue(REPLACE);
    expect(await renew(world, hung, false)).toBe(true);
    await world.advanceClock(10);
    expect(await renew(world, hung, true)).toBe(false);
    await world.advanceClock(6);
    expect(await world.claimSeqs({ inFlight: [hung.seq] })).toEqual([2]);
  });

  rareTest("a claim at the enqueue is refused with the cause", async () => {
    await using world = await open();
    await replaceRunning(world);
    const options = { holder: HOLDER, circuit: CIRCUIT, leaseS: 15, perDestination: 10 };
    expect(await world.store.enqueueClaimed(request(REPLACE), options)).toMatchObject({
      claim: null,
      refusal: "behind an older attempt",
    });
  });

  rareTest("the blockers, the groups and a dry run tell it from the other messages", async () => {
    await using world = await open();
    await replaceRunning(world);
    await world.enqueueAll([{ dedup_key: "other" }, {}]);

    const groups = await world.store.waitingGroups(NO_FAULTS);
    const counts = groups.map(({ first, count }) => [first.seq, count]);
    expect(counts.toSorted(([one], [other]) => one - other)).toEqual([
      [1, 1],
      [2, 1],
      [3, 2],
    ]);
    const { behindOlder } = await world.store.blockers(groups.map(({ first }) => first));
    expect(behindOlder).toEqual([{ seq: 2, running: 1 }]);
    expect(await new Cron(world, own("default")).dryRun()).toEqual([3, 4]);
  });
});
