/** Which running deliveries count against a destination, and which claims use its turn. */
import { describe, expect, test } from "bun:test";
import { times } from "../fixtures/store/guards.ts";
import { forEachEngine } from "../support/engines.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import {
  type Claim,
  CIRCUIT,
  only,
  passOptions,
  request,
  settlement,
  type World,
} from "../support/world.ts";

const RELEASED = { kind: "released", error: "", exhausted: false } as const;

async function add(world: World, kind: string, all: readonly string[]): Promise<void> {
  for (const deliver_to of all) {
    await world.advanceClock(0.01);
    await world.enqueue({ kind, deliver_to });
  }
  await world.advanceClock(0.01);
}

forEachEngine((open) => {
  describe.each<[string, Partial<Claim>]>([
    ["by destination", { takesTurns: true }],
    ["by lane", { takesTurns: true, skip: [{ kind: "job", deliverTo: "nobody" }] }],
  ])("claiming %s", (_, limits) => {
    const next = async (world: World, atMost: number, more: Partial<Claim> = {}) =>
      (await world.claim({ ...limits, ...more, atMost }))
        .map(({ deliver_to }) => deliver_to)
        .join("");

    test.each<[string[], string[], string, Partial<Claim>]>([
      [["job"], ["job", "job"], "bcab", {}],
      [["hook", "hook"], ["job", "job"], "abca", {}],
      [["hook"], ["job", "job"], "abcb", { perDestination: 2 }],
      [["hook"], ["hook", "job"], "bcab", {}],
      [["hook"], ["job", "job"], "bcab", { sharedSlots: { groups: new Map(), except: [] } }],
      [["hook"], ["job", "job"], "abca", { sharedSlots: { groups: new Map(), except: ["a"] } }],
      [
        ["hook"],
        ["job", "job"],
        "abca",
        { sharedSlots: { groups: new Map([["hook", 1]]), except: [] } },
      ],
    ])(
      "with %j running and %j waiting at a, the order is %s",
      async (running, waiting, order, more) => {
        await using world = await open();
        for (const kind of running) await add(world, kind, ["a"]);
        await world.claim();
        for (const kind of waiting) await add(world, kind, ["a"]);
        await add(world, "job", ["b", "b", "c", "c"]);
        expect(await next(world, 4, more)).toBe(order);
      },
    );

    test("claims that were given back are next, also if nothing else waits there", async () => {
      await using world = await open();
      await add(world, "job", ["a", "b", "c", "d"]);
      for (const claim of await world.claim({ ...limits, atMost: 2 }))
        await world.settle(claim, RELEASED);
      await world.advanceClock(1);
      expect(await next(world, 4)).toBe("abcd");
    });

    test("a claim at enqueue uses no turn", async () => {
      await using world = await open();
      await add(world, "job", ["a", "b"]);
      const options = { holder: "desk 2 1", circuit: CIRCUIT, perDestination: 4, leaseS: 9 };
      const { claim } = await world.store.enqueueClaimed(request({ deliver_to: "a" }), options);
      await world.settle(only(claim === null ? [] : [claim]));
      expect(await next(world, 2)).toBe("ab");
    });
  });
});

test("on PostgreSQL, destinations whose messages keep being replaced all get a turn", async () => {
  await using world = await PostgresWorld.open();
  const served = new Set<string>();
  for (let pass = 0; pass < 12; pass += 1) {
    await world.advanceClock(1);
    await world.enqueueAll(
      times(160, (n) => ({ deliver_to: `to-${n}`, dedup_key: `${n}`, on_duplicate: "replace" })),
    );
    const taken = await world.claim({ takesTurns: true, atMost: 32 });
    await world.store.settleAndClaim(passOptions({ settle: taken.map((it) => settlement(it)) }));
    for (const { deliver_to } of taken) served.add(deliver_to);
  }
  expect(served.size).toBe(160);
});
