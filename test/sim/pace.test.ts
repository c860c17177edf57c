/**
 * `dispatch.pace`: two starts for one destination are never closer than this, with any number of
 * runners and any change of the clocks. Other destinations do not wait, and no runner spins.
 */
import { describe, expect, test } from "bun:test";
import { countedEntropy, enqueueOne, T0 } from "../support/basics.ts";
import { checkRequest } from "../../src/core/request.ts";
import { createStore } from "../../src/store/sqlite/engine.ts";
import { type World, world } from "./world.ts";

const PACE_S = 2;
/** How late a start may be. */
const SOON_S = 0.1;

const pass = ({ clock }: World, seconds: number): Promise<void> =>
  clock.until(clock.sleep(seconds * 1_000));

/** Makes a world with this many messages for each of these destinations. */
function filled(count: number, ...destinations: readonly string[]): World {
  const place = world();
  for (let n = 0; n < count; n++)
    // They were due long ago, so they stay due when the clock is set back.
    for (const to of destinations) enqueueOne(place.db, { deliver_to: to }, T0 - 10_000);
  return place;
}

/** Returns the seconds between the starts for a destination, on the monotonic clock. */
function gaps(place: World, to = "seat-1"): readonly number[] {
  const seqs = new Set(
    place
      .rows()
      .filter(({ deliver_to }) => deliver_to === to)
      .map(({ seq }) => seq),
  );
  const starts = place.commands.filter(({ seq }) => seqs.has(seq)).map((each) => each.startedMs);
  return starts.slice(1).map((ms, at) => (ms - (starts[at] ?? 0)) / 1_000);
}

function expectPace(found: readonly number[], count: number, paceS = PACE_S): void {
  expect(found).toHaveLength(count);
  for (const gap of found) expect(gap).toBeWithin(paceS, paceS + SOON_S);
}

describe("a rate limit (pace)", () => {
  test.each([1, 4])("keeps the starts of %d runners apart, and makes none late", async (count) => {
    const place = filled(6, "seat-1");
    for (let n = 0; n < count; n++) place.runner("forever", { paceS: PACE_S });
    await pass(place, 5.5 * PACE_S);
    expectPace(gaps(place), 5);
  });

  test("costs other destinations nothing", async () => {
    const place = filled(3, "seat-1", "seat-2", "seat-3");
    enqueueOne(place.db, { deliver_to: "seat-4" }, place.clock.now());
    place.runner("forever", { paceS: PACE_S });
    await pass(place, 1);
    expect(place.commands).toHaveLength(4);
    await pass(place, 2 * PACE_S + SOON_S);
    for (const to of ["seat-1", "seat-2", "seat-3"]) expectPace(gaps(place, to), 2);
  });

  test("lets a runner sleep until the next start", async () => {
    const place = filled(5, "seat-1");
    place.runner("forever", { paceS: 60 });
    await pass(place, 10);
    const before = place.clock.wakes();
    await pass(place, 231);
    expect(place.commands).toHaveLength(5);
    // The runner wakes once a second to look for replaced files.
    expect(place.clock.wakes() - before).toBeLessThan(3 * 231);
  });

  test.each([-3_600, -1, 0.9, 3_600])(
    "holds when the wall clock jumps by %d s",
    async (seconds) => {
      const place = filled(6, "seat-1");
      for (let n = 0; n < 2; n++) place.runner("forever", { paceS: PACE_S });
      for (const atMs of [1_300, 5_900]) place.clock.at(atMs, () => place.clock.step(seconds));
      await pass(place, 30);
      const found = gaps(place);
      expect(found).toHaveLength(5);
      // When the clock is set back, the pace begins anew.
      for (const gap of found) expect(gap).toBeWithin(PACE_S, 2 * PACE_S + 1);
    },
  );

  test("follows the settings at once, shorter and longer", async () => {
    const place = filled(9, "seat-1");
    const change = { paceS: 3_600 };
    const runner = place.runner("forever", change);
    await pass(place, 1);
    Object.assign(change, { paceS: 2 });
    runner.wake();
    await pass(place, 5);
    expect(place.commands).toHaveLength(3);
    Object.assign(change, { paceS: 10 });
    runner.wake();
    await pass(place, 20);
    expect(gaps(place).slice(2).map(Math.round)).toEqual([10, 10]);
    Object.assign(change, { paceS: 0 });
    runner.wake();
    await pass(place, 2);
    expect(place.commands).toHaveLength(9);
  });

  test("is kept separately by runners with different settings, which do not wake each other", async () => {
    const place = filled(30, "seat-1");
    place.runner("forever", { paceS: 10 });
    const quick = place.runner("forever", { paceS: 2 });
    await pass(place, 20);
    const before = place.clock.wakes();
    await pass(place, 20);
    expect(place.clock.wakes() - before).toBeLessThan(300);
    expectPace(gaps(place), place.commands.length - 1);
    quick.stop();
    await pass(place, 30);
    expect(Math.round(gaps(place).at(-1) ?? 0)).toBe(10);
  });

  test("a drain takes as long as the pace needs, and leaves what came later", async () => {
    const place = filled(4, "seat-1", "seat-2");
    place.clock.at(3_000, () => enqueueOne(place.db, {}, place.clock.now()));
    const { counters } = await place.clock.until(place.runner("once", { paceS: PACE_S }).ran);
    expect(counters).toMatchObject({ attempted: 8, delivered: 8 });
    for (const to of ["seat-1", "seat-2"]) expectPace(gaps(place, to), 3);
    expect(place.clock.monotonicMs()).toBeLessThan(3 * (PACE_S + SOON_S) * 1_000);
  });

  test("a drain does not wait for the pace of a message that it could not send anyway", async () => {
    const place = filled(1, "seat-1");
    place.script.set(1, [{ outcome: "fail", ms: 1, retryAfterMs: 0 }]);
    enqueueOne(place.db, { kind: "unknown" }, place.clock.now());
    const routes = new Map([["unknown", null]]);
    await place.clock.until(place.runner("once", { paceS: 3_600, routes }).ran);
    expect(place.clock.monotonicMs()).toBeLessThan(1_000);
  });

  test("a drain that is waiting for the pace can be stopped", async () => {
    const place = filled(2, "seat-1");
    const runner = place.runner("once", { paceS: 3_600 });
    await pass(place, 5);
    runner.stop();
    await place.clock.until(runner.ran);
    expect(place.clock.monotonicMs()).toBeLessThan(7_000);
    expect(place.rows().map(({ status }) => status)).toEqual(["delivered", "pending"]);
  });

  test("enqueue --now counts for the pace, and leaves a message to a runner if it comes too soon", async () => {
    const place = world();
    const store = createStore(place.db, ":memory:", {
      clock: place.clock,
      entropy: countedEntropy(),
    });
    const request = checkRequest({ kind: "ping", deliver_to: "seat-1" });
    const options = {
      holder: "desk 9 9",
      leaseS: 15,
      perDestination: 4,
      paceS: PACE_S,
      circuit: { failures: 5, cooldownS: 60 },
    };
    const refusals: unknown[] = [];
    for (const gapS of [0, 1, 1.5, 1.5]) {
      place.clock.advanceMs(gapS * 1_000);
      refusals.push((await store.enqueueClaimed(request, options)).refusal);
    }
    expect(refusals).toEqual([null, "too soon", null, "too soon"]);
    expect(place.clock.now()).toBe(T0 + 4);
    // This runner sends the two messages that were not claimed.
    place.runner("forever", { paceS: PACE_S });
    await pass(place, 3);
    expect(place.commands.map(({ startedS }) => Math.floor(startedS - T0))).toEqual([4, 6]);
  });
});
