/** A message that kills its runner takes no other with it. */
import { expect, test } from "bun:test";
import type { Dispatch } from "../../../src/core/dispatch.ts";
import { forEachEngine } from "../../support/engines.ts";
import { times } from "../../fixtures/store/guards.ts";
import { type Claim, only, settlement, type World } from "../../support/world.ts";

/** Runners die whenever they hold a guilty message. Returns the dead letters. */
async function play(world: World, guilty: number[], limits: Partial<Claim>): Promise<number[]> {
  let running: Dispatch[] = [];
  for (let pid = 1, passes = 0; (await world.store.metrics()).depth > 0; passes += 1) {
    expect(passes).toBeLessThan(80);
    const settle = running.splice(0, 1).map((claim) => settlement(claim));
    const claim = { atMost: 8 - running.length, ...limits };
    const taken = await world.claim(claim, { settle, holder: `desk ${pid} 1` });
    running.push(...taken.filter(({ status }) => status === "delivering"));
    if (!running.some(({ seq }) => guilty.includes(seq))) continue;
    [running, pid] = [[], pid + 1];
    await world.advanceClock(15);
  }
  const dead = `SELECT seq FROM dispatch_outbox WHERE status <> 'delivered' ORDER BY seq`;
  return (await world.sql<Dispatch>(dead)).map(({ seq }) => seq);
}

async function crash(world: World): Promise<number> {
  const taken = await world.claim({}, { holder: `gone ${world.now} 1` });
  await world.advanceClock(15);
  return taken.length;
}

forEachEngine((open) => {
  test.each<[string, number[], number[], Partial<Claim>]>([
    ["the first", [1], [4], {}],
    ["the last", [8], [4], { takesTurns: true }],
    ["one of those with two attempts", [5], [2], {}],
    ["one with more attempts than its neighbours", [2], [2, 6, 3], {}],
    ["one with fewer attempts", [1], [2, 6, 3], { takesTurns: true }],
    ["two of them", [3, 11], [3], {}],
    ["one of a higher priority", [2], [2, 4], { priorities: new Map([["k1", "high"]]) }],
    ["one with a limit", [1], [3], { routeLimits: new Map([["k0", { perDestination: 2 }]]) }],
  ])(
    "only messages that crash their runner are dead-lettered: %s",
    async (_, guilty, attempts, limits) => {
      await using world = await open();
      await world.enqueueAll(
        times(16, (n) => ({
          kind: `k${n % 2}`,
          deliver_to: `to-${n % 3}`,
          max_attempts: attempts[n % attempts.length] ?? 0,
        })),
      );
      expect(await play(world, guilty, limits)).toEqual(guilty);
    },
  );

  test("one crash slows nothing, and after two only the suspects take turns", async () => {
    await using world = await open();
    await world.enqueueAll(times(64, () => ({})));
    expect([await crash(world), await crash(world)]).toEqual([64, 64]);
    await world.enqueueAll([{}, {}]);
    expect(await world.claimSeqs({ atMost: 3 }, { holder: "desk 1 1" })).toEqual([1, 65, 66]);
    expect(await world.claimSeqs({}, { holder: "desk 1 1 #2" })).toEqual([]);
    expect(await world.claimSeqs({}, { holder: "desk 2 1" })).toEqual([2]);
  });

  test("a suspect that cannot start keeps no other waiting", async () => {
    await using world = await open();
    await world.enqueueAll(["a", "b"].map((deliver_to) => ({ deliver_to, max_attempts: 2 })));
    await crash(world);
    expect(await world.claimSeqs({ skip: [{ kind: "ping", deliverTo: "a" }] })).toEqual([2]);
  });

  test("a suspect that was given back is still one", async () => {
    await using world = await open();
    await world.enqueueAll(times(2, () => ({ max_attempts: 2 })));
    await crash(world);
    await world.settle(only(await world.claim()), {
      kind: "released",
      error: "",
      exhausted: false,
    });
    expect(await world.claimSeqs()).toEqual([1]);
    expect(await world.claimSeqs()).toEqual([]);
  });
});
