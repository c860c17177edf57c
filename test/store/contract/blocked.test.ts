/** Many blocked destinations are set aside, and go on as soon as they would have otherwise. */
import { describe, expect, test } from "bun:test";
import type { SettleAndClaimOptions } from "../../../src/store/delivery.ts";
import { forEachEngine } from "../../support/engines.ts";
import { AT_ONCE, BY, EVERYTHING, hold, times } from "../../fixtures/store/guards.ts";
import { type Claim, claiming, FAILED, OK, settlement, type World } from "../../support/world.ts";

const TENANTS = times(20, (n) => `tenant-${n + 10}`);
const circuit = { failures: 1, cooldownS: 30 };
const route = (limits: object): Partial<Claim> => ({
  // A limit of its own makes SQLite search by kind.
  routeLimits: new Map([["ping", { perDestination: 1, ...limits }]]),
});

/** Each lasts for 30 seconds, so that no review comes between. */
const BLOCKS = {
  "their kind's pace": { limits: route({ paceS: 30 }), outcome: OK },
  "the general pace": { limits: { ...route({}), paceS: 30 }, outcome: OK },
  "a circuit": { limits: route({}), outcome: FAILED },
  "a pause": { limits: route({}), outcome: { ...FAILED, throttled: true, retryAfterMs: 30_000 } },
  "a hold": { limits: route({}), outcome: OK },
};
type Block = keyof typeof BLOCKS;

/** Gives each tenant two blocked messages. Returns a claim, and the first message of each. */
async function blocked(world: World, by: Block) {
  const { limits, outcome } = BLOCKS[by];
  const each = TENANTS.map((deliver_to) => ({ deliver_to }));
  await world.enqueueAll(each.map((to) => ({ ...to, expires_at: world.now + 0.5 })));
  const claims = await world.claim({ ...limits, atMost: TENANTS.length });
  await world.claim(limits, { circuit, settle: claims.map((one) => settlement(one, outcome)) });
  for (const deliverTo of by === "a hold" ? TENANTS : []) await hold(world, { deliverTo }, 30);
  const claim = async (
    other: Partial<Claim> = {},
    options: Partial<SettleAndClaimOptions> = {},
  ) => {
    const seqs = await world.claimSeqs({ ...limits, ...other }, { circuit, ...options });
    return seqs.toSorted((a, b) => a - b);
  };
  await world.advanceClock(1);
  await claim();
  const firsts = (await world.enqueueAll(each)).map(({ seq }) => seq);
  await world.enqueueAll(each);
  expect(await claim()).toEqual([]);
  // On SQLite, a held message is not even ready.
  const asleep = by === "a hold" && world.engine === "sqlite" ? 0 : TENANTS.length;
  expect(await world.count("dispatch_aside_lanes WHERE wakes_at > 0")).toBe(asleep);
  return { claim, firsts, limits };
}

forEachEngine((open) => {
  describe.each(Object.keys(BLOCKS) as Block[])("destinations that wait for %s", (by) => {
    test("go on in time and in order, while others are served", async () => {
      await using world = await open();
      const { claim, firsts } = await blocked(world, by);
      const other = await world.enqueue({ deliver_to: "tenant-15b", max_attempts: 1 });
      expect(await claim({ defaultLeaseS: 100 })).toEqual([other.seq]);
      expect(await world.store.nextInMs()).toBeWithin(28_900, 29_500);
      await world.advanceClock(28.9);
      expect(await claim()).toEqual([]);
      await world.enqueue({ deliver_to: "tenant-15" });
      await world.advanceClock(0.6);
      expect(await claim()).toEqual(firsts);
      expect(await world.breaches()).toEqual([]);
    });

    test("are found again if a restore leaves out the list of lanes", async () => {
      await using world = await open();
      const { claim, firsts } = await blocked(world, by);
      await world.sql("DELETE FROM dispatch_aside_lanes");
      await world.advanceClock(30);
      expect(await claim()).toEqual(firsts);
    });
  });

  test.each(["a circuit", "a pause", "a hold"] as const)("resume ends %s at once", async (by) => {
    await using world = await open();
    const { claim, firsts } = await blocked(world, by);
    await world.store.resume({ ...EVERYTHING, deliverTo: "tenant-10" }, BY);
    expect(await claim()).toEqual(firsts.slice(0, 1));
  });

  test("a message that is cancelled and retried is found again", async () => {
    await using world = await open();
    const { claim, firsts } = await blocked(world, "their kind's pace");
    for (const seq of [...firsts, ...firsts.map((first) => first + TENANTS.length)])
      await world.store.cancel({ seq }, BY);
    await world.advanceClock(60);
    expect(await claim()).toEqual([]);
    await world.store.retry({ seq: firsts[0] ?? 0 }, AT_ONCE);
    expect(await claim()).toEqual(firsts.slice(0, 1));
  });

  test.each<[Block, string, Partial<Claim>, Partial<SettleAndClaimOptions>]>([
    ["their kind's pace", "is shorter", route({ paceS: 0.2 }), {}],
    ["their kind's pace", "is removed", route({}), {}],
    ["the general pace", "is shorter", { paceS: 0.2 }, {}],
    ["the general pace", "no longer applies", route({ paceS: 0 }), {}],
    ["a circuit", "has a shorter cooldown", {}, { circuit: { failures: 1, cooldownS: 1 } }],
    ["a circuit", "is turned off", {}, { circuit: { failures: 0, cooldownS: 30 } }],
  ])("new settings apply if %s %s", async (by, _, limits, options) => {
    await using world = await open();
    const { claim, firsts } = await blocked(world, by);
    const atOnce = await claim(limits, options);
    await world.advanceClock(1);
    expect([...atOnce, ...(await claim(limits, options))]).toEqual(firsts);
  });

  test.each(["their kind's pace", "the general pace"] as const)(
    "a drain waits for %s",
    async (by) => {
      await using world = await open();
      const { limits } = await blocked(world, by);
      const passed = await world.store.settleAndClaim({ ...claiming(limits), dueBy: world.now });
      expect(passed.nextInPaceMs).toBeWithin(28_900, 29_500);
    },
  );

  test("destinations with several kinds stay blocked while their lanes are restored", async () => {
    await using world = await open();
    for (const deliverTo of TENANTS) await hold(world, { deliverTo }, 90);
    for (const kind of ["a", "b"])
      await world.enqueueAll(TENANTS.map((deliver_to) => ({ kind, deliver_to })));
    await world.claim();
    await world.sql("DELETE FROM dispatch_aside_lanes");
    await world.advanceClock(60);
    expect(await world.claim()).toEqual([]);
    await world.advanceClock(30);
    expect(await world.claim()).toHaveLength(40);
  });

  test("messages for later go at their time beside blocked destinations", async () => {
    await using world = await open();
    const { claim, firsts } = await blocked(world, "their kind's pace");
    const later = await world.enqueueAll(
      times(40, (n) => ({ deliver_to: `later-${n}`, not_before: world.now + 10 })),
    );
    expect(await claim()).toEqual([]);
    const { seq = 0 } = later[7] ?? {};
    await world.store.retry({ seq }, AT_ONCE);
    expect(await claim({ defaultLeaseS: 100 })).toEqual([seq]);
    await world.advanceClock(9.99);
    expect(await claim()).toEqual([]);
    await world.advanceClock(0.02);
    expect(await claim({ defaultLeaseS: 100 })).toHaveLength(39);
    await world.advanceClock(20);
    expect(await claim()).toEqual(firsts);
    expect(await world.breaches()).toEqual([]);
  });

  test("a low priority does not pass a high one behind hundreds of holds", async () => {
    await using world = await open();
    await world.enqueueAll(times(500, (n) => ({ deliver_to: `held-${n}` })));
    await world.sql(`INSERT INTO dispatch_holds (deliver_to, created_at, actor)
      SELECT deliver_to, 0, 'anna' FROM dispatch_outbox`);
    await world.enqueueAll([{ kind: "bulk", deliver_to: "a" }, { deliver_to: "z" }]);
    const priorities = new Map([["bulk", "low"] as const]);
    expect(await world.claimSeqs({ atMost: 1, priorities, takesTurns: true })).toEqual([502]);
  });

  test("a claim gets past hundreds of destinations that cannot be set aside", async () => {
    await using world = await open();
    await world.enqueueAll(times(300, (n) => ({ deliver_to: `busy-${n}` })));
    await world.enqueue({ deliver_to: "z" });
    const inFlight = times(300, (n) => n + 1);
    expect(await world.claimSeqs({ ...route({}), atMost: 1, inFlight })).toEqual([301]);
    expect(await world.store.nextInMs()).toBeGreaterThan(0);
  });
});
