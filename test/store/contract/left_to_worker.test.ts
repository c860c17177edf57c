/** The overdue messages of a worker's kinds are left to that worker for a minute. */
import { expect } from "bun:test";
import { workerPath } from "../../../src/store/runners.ts";
import { times } from "../../fixtures/store/guards.ts";
import { RUN, workerPass } from "../../fixtures/store/losses.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import type { World } from "../../support/world.ts";

const BILLING = { holder: "shop 8 1", enter: { ...RUN, path: workerPath(["invoice"]) } };
const RUNNER = { holder: "desk 9 9", enter: RUN };

/** Makes one claim of the worker of the kind `invoice`. */
async function billingPass(world: World, atMost = 100): Promise<number[]> {
  await world.store.reserveKinds(["invoice"]);
  const kinds = new Map([["invoice", atMost === 0 ? null : 15]]);
  return world.claimSeqs({ forHandlers: true, kinds, defaultLeaseS: null, atMost }, BILLING);
}

/** Message 1 has lost its only attempt in a crash, and message 2 has expired, both a second ago. */
async function makeOverdue(world: World): Promise<void> {
  await world.enqueue({ kind: "invoice", max_attempts: 1 });
  expect(await billingPass(world)).toEqual([1]);
  await world.enqueue({ kind: "invoice", expires_at: world.now + 15 });
  await world.advanceClock(16);
}

forEachEngine((open) => {
  test("another kind's worker leaves them, and their own ends them without a free slot", async () => {
    await using world = await open();
    await makeOverdue(world);
    expect(await workerPass(world)).toEqual([]);
    expect(new Set(await billingPass(world, 0))).toEqual(new Set([1, 2]));
  });

  test("one with an ordering key is left only to a worker that is active", async () => {
    await using world = await open();
    await billingPass(world);
    const expiring = { kind: "invoice", expires_at: world.now + 5 };
    await world.enqueueAll([{ ...expiring, ordering_key: "order" }, expiring]);
    await world.advanceClock(6);
    expect(await workerPass(world)).toEqual([]);

    await world.store.leave(BILLING.holder);
    expect(await workerPass(world)).toEqual([1]);
  });

  rareTest.each(["alone", "beside a runner"])(
    "a worker %s ends them after a minute",
    async (how) => {
      await using world = await open();
      if (how === "beside a runner") await world.claim({}, RUNNER);
      await makeOverdue(world);
      await world.store.leave(BILLING.holder);
      await world.advanceClock(58);
      expect(await workerPass(world)).toEqual([]);
      await world.advanceClock(2);
      expect((await workerPass(world)).toSorted((a, b) => a - b)).toEqual([1, 2]);
    },
  );

  test("a runner leaves them to an active worker for a minute, and ends its own", async () => {
    await using world = await open();
    await makeOverdue(world);
    await world.enqueue({ kind: "note", expires_at: world.now + 1 });
    await world.advanceClock(1);
    expect(await world.claimSeqs({}, RUNNER)).toEqual([3]);
    await world.advanceClock(59);
    expect((await world.claimSeqs({}, RUNNER)).toSorted((a, b) => a - b)).toEqual([1, 2]);
  });

  rareTest("a runner ends them at once if their worker has stopped", async () => {
    await using world = await open();
    await makeOverdue(world);
    await world.store.leave(BILLING.holder);
    expect((await world.claimSeqs({}, RUNNER)).toSorted((a, b) => a - b)).toEqual([1, 2]);
  });

  rareTest("they do not hide another worker's own, however many they are", async () => {
    await using world = await open();
    await billingPass(world);
    await world.enqueueAll(times(600, () => ({ kind: "invoice", expires_at: world.now + 1 })));
    await world.enqueue({ kind: "job", expires_at: world.now + 2 });
    await world.enqueue({ kind: "job", not_before: world.now + 2 });
    await world.advanceClock(3);
    expect(await workerPass(world)).toEqual([601, 602]);
  });

  rareTest("a worker reports its own message once, although that is a minute overdue", async () => {
    await using world = await open();
    await makeOverdue(world);
    await world.enqueue({ kind: "job", expires_at: world.now + 1 });
    await world.advanceClock(70);
    expect((await workerPass(world)).toSorted((a, b) => a - b)).toEqual([1, 2, 3]);
  });
});
