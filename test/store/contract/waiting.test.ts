/** What waits, and why. */
import { expect, test } from "bun:test";
import type { GroupOptions } from "../../../src/store/view.ts";
import { forEachEngine } from "../../support/engines.ts";
import { attempt, hold, many, TOUCHY } from "../../fixtures/store/reading.ts";
import { FAILED, HOLDER, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

/** Returns the size of each group by the `seq` of its first message. */
async function groups({ store }: World, options: Partial<GroupOptions> = {}) {
  const sound = { faultyKinds: [], soundKinds: [], isDefaultRouteFaulty: false };
  const all = await store.waitingGroups({ ...sound, ...options });
  return Object.fromEntries(all.map(({ first, count }) => [first.seq, count]));
}

forEachEngine((open) => {
  test("pending messages are counted, and claimed ones named", async () => {
    await using world = await open();
    expect(await world.store.waiting()).toEqual({ count: 0, due: 0, nextDueAt: null, claimed: [] });
    await world.enqueueAll([{}, {}, { not_before: T0 + 9 }, { not_before: T0 + 5 }]);
    await world.claim({ atMost: 1 });
    const claimed = [{ holder: HOLDER, lease_ends_at: T0 + 15 }];
    expect(await world.store.waiting()).toEqual({ count: 3, due: 1, nextDueAt: T0 + 5, claimed });
    expect(await world.store.setBackS()).toBe(0);
    await world.advanceClock(-100);
    expect(await world.store.setBackS()).toBe(100);
  });

  test("kinds and destinations whose names run together stay in groups of their own", async () => {
    await using world = await open();
    const lanes = [
      ["a b", "c"],
      ["a", "b c"],
      ['a","b', "c"],
      ["a", 'b","c'],
      ["a b c", "d"],
    ] as const;
    await world.enqueueAll(lanes.map(([kind, deliver_to]) => ({ kind, deliver_to })));
    const faults = { faultyKinds: ["a b c", "\ud800"], faultyDestinations: ["c", "b c", 'b","c'] };
    expect(await groups(world, faults)).toEqual({ 1: 1, 2: 1, 3: 1, 4: 1, 5: 1 });
  });

  test("groups of equal size come in the order of their reasons and names", async () => {
    await using world = await open();
    await world.enqueueAll([
      { not_before: T0 + 9 },
      {},
      { kind: "b" },
      { kind: "a" },
      { kind: "C" },
    ]);
    const faults = { faultyKinds: ["a", "b", "C"], soundKinds: [], isDefaultRouteFaulty: false };
    const all = await world.store.waitingGroups(faults);
    expect(all.map(({ first }) => first.seq)).toEqual([5, 4, 3, 2, 1]);
  });

  test("each reason to wait makes a group", async () => {
    await using world = await open();
    await attempt(world, [{ ack_required: true }, { ack_required: true, max_attempts: 1 }]);
    await attempt(world, [{}], FAILED);
    await attempt(world, [{ deliver_to: "away" }], FAILED, TOUCHY);
    await attempt(world, [{}], { kind: "fault", error: "no command" });
    await world.enqueue({ deliver_to: "slow" });
    await world.claim({ paceS: 10, inFlight: [5] });
    await hold(world, { kind: "held" });
    await world.enqueueAll([
      { deliver_to: "slow" },
      { kind: "held" },
      { kind: "broken" },
      { expires_at: T0 + 1 },
      { not_before: T0 + 99 },
      ...many(3),
      { deliver_to: "away", not_before: T0 + 50 },
    ]);
    await world.advanceClock(1);
    const sizes = { 1: 1, 2: 1, 3: 1, 5: 1, 6: 1, 7: 1, 8: 1, 9: 1, 10: 1, 11: 1, 12: 3, 15: 2 };
    expect(await groups(world, { faultyKinds: ["broken"] })).toEqual(sizes);
    expect(await groups(world, { soundKinds: ["ping"], isDefaultRouteFaulty: true })).toEqual(
      sizes,
    );
  });

  test("a key shares the reason of its first message, unless that one failed", async () => {
    await using world = await open();
    await attempt(
      world,
      many(3, () => ({ ordering_key: "failed" })),
      FAILED,
    );
    await world.enqueueAll([{ ordering_key: "running" }, { ordering_key: "running" }]);
    await world.claim();
    await hold(world, { kind: "held" });
    await world.enqueueAll([{ ordering_key: "held", kind: "held" }, { ordering_key: "held" }]);
    expect(await groups(world)).toEqual({ 1: 1, 2: 2, 4: 2, 6: 2 });
  });

  test("of many groups the largest are returned", async () => {
    await using world = await open();
    await world.enqueueAll(many(61, (index) => ({ kind: `k${Math.min(index, 59)}` })));
    await world.advanceClock(-1);
    const options = { faultyKinds: [], soundKinds: [], isDefaultRouteFaulty: true };
    const all = await world.store.waitingGroups(options);
    expect(all).toHaveLength(50);
    expect(all[0]).toMatchObject({ count: 2, due: 0, ahead: 2, first: { seq: 60 } });
  });

  test("the blockers of a message include those of the first of its key", async () => {
    await using world = await open();
    const deliver_to = "far".repeat(200);
    await attempt(world, [{ deliver_to, ordering_key: "k" }], FAILED, TOUCHY);
    await world.enqueueAll([{ ordering_key: "k" }, {}]);
    const held = await hold(world, { kind: "other" });
    const rows = await world.store.list({ selection: {}, limit: 1, oldestFirst: true, after: 1 });
    expect(await world.store.blockers(rows)).toMatchObject({
      holds: [held],
      firsts: [{ seq: 1, open_until: T0 + 60 }],
      destinations: [{ deliver_to, failing_since: T0, last_error: "exit 1" }],
      isBusy: false,
    });
    await world.claim();
    expect(await world.store.blockers([])).toMatchObject({ firsts: [], isBusy: true });
  });

  test("a circuit has the error of a message that is on hold", async () => {
    await using world = await open();
    await attempt(world, [{ kind: "held" }], FAILED, TOUCHY);
    await world.enqueueAll([{}]);
    await hold(world, { kind: "held" });
    const rows = await world.store.list({ selection: {}, limit: 1, oldestFirst: true, after: 1 });
    expect((await world.store.blockers(rows)).destinations).toMatchObject([
      { last_error: "exit 1" },
    ]);
  });

  test("failing destinations and open circuits come oldest first", async () => {
    await using world = await open();
    await attempt(world, [{ deliver_to: "c" }], FAILED);
    for (const deliver_to of ["b", "a"]) {
      await world.advanceClock(1);
      await attempt(world, [{ deliver_to }], FAILED, TOUCHY);
    }
    expect(await world.store.failing()).toEqual(
      ["c", "b", "a"].map((deliver_to, index) => ({ deliver_to, failing_since: T0 + index })),
    );
    expect(await world.store.circuits()).toHaveLength(2);
    const times = { failing_since: T0 + 1, failed_at: T0 + 1, opened_at: T0 + 1 };
    expect(await world.store.circuits(1)).toEqual([
      { kind: null, deliver_to: "b", failures: 1, ...times, open_until: T0 + 61 },
    ]);
  });
});
