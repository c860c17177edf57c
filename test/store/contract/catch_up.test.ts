/** Which messages a catch-up makes due, and in which order. */
import { expect, test } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import type { CatchUp } from "../../../src/store/delivery.ts";
import { POLICY } from "../../support/basics.ts";
import { forEachEngine } from "../../support/engines.ts";
import { FAILED, OK, only, REPORT, type World } from "../../support/world.ts";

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

/** Leaves messages 1 and 2 in a long backoff, with message 3 due as their scout. */
async function withScout(world: World) {
  const policy = { ...POLICY, backoff: { ...POLICY.backoff, baseMs: 900_000 } };
  const options = {
    circuit: { failures: 3, cooldownS: 1 },
    catchUp: { exceptKinds: [], atMost: 9 },
  };
  /** Gives every message that is due after this time the outcome, and returns their `seq`. */
  const send = async (outcome: Outcome, afterS = 1): Promise<number[]> => {
    await world.advanceClock(afterS);
    const claims = await world.claim({}, options);
    for (const claim of claims)
      await world.settle(claim, outcome, { ...options, settle: [{ claim, outcome, policy }] });
    return claims.map(({ seq }) => seq).toSorted((one, other) => one - other);
  };
  await world.enqueueAll([{}, {}, {}]);
  for (const closer of [4, 5]) {
    expect(await send(FAILED)).toEqual([1, 2, 3]);
    await world.enqueue();
    expect(await send(OK)).toEqual([closer]);
  }
  return send;
}

forEachEngine((open) => {
  test("a minute after a scout has failed, the next one goes", async () => {
    await using world = await open();
    const send = await withScout(world);
    expect([await send(FAILED), await send(OK, 59), await send(OK)]).toEqual([[3], [], [2]]);
    expect(await send(OK)).toEqual([1, 3]);
  });

  test("after a rejected scout, the next one goes at once", async () => {
    await using world = await open();
    const send = await withScout(world);
    const rejected = { kind: "rejected", report: REPORT, error: "HTTP 400" } as const;
    expect([await send(rejected), await send(OK, 0), await send(OK, 0)]).toEqual([[3], [2], [1]]);
  });

  test("each bad message scouts only once, and new messages bring none forward", async () => {
    await using world = await open();
    const send = await withScout(world);
    for (const scouts of [[3], [2], [1], [], []]) {
      expect(await send(FAILED, 60)).toEqual(scouts);
      const { seq } = await world.enqueue();
      expect(await send(OK)).toEqual([seq]);
    }
  });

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
