/** What a worker claims ahead, in virtual time. */
import { describe, expect, test } from "bun:test";
import { prefetchOf } from "../../../../src/runner/claims/prefetch_room.ts";
import { enqueueOne } from "../../../support/basics.ts";
import { Link } from "../../../sim/link.ts";
import { PLAN, route, world } from "../../../sim/world.ts";

const AHEAD = { concurrency: 2, prefetch: 6, perDestination: 1_000 };

function filled(count: number, maxAttempts: (seq: number) => number = () => 8, ms = 100) {
  const place = world({ acts: () => ({ outcome: "ok", ms }) });
  for (let seq = 1; seq <= count; seq += 1)
    enqueueOne(place.db, { max_attempts: maxAttempts(seq) });
  return { ...place, advanceMs: (ms: number) => place.clock.until(place.clock.sleep(ms)) };
}

/** Counts the transactions of a runner, each of which takes one mishap from its list. */
function counted({ mishaps }: { mishaps: unknown[] }): () => number {
  mishaps.push(...Array.from({ length: 10_000 }, () => "none"));
  return () => 10_000 - mishaps.length;
}

describe.each(["forever", "once"] as const)("running %s", (mode) => {
  test.each([
    ["one message", (seq: number) => (seq === 6 ? 1 : 8)],
    ["every message", () => 1],
  ])("a last attempt of %s starts with its claim, and no slot is idle", async (_, maxAttempts) => {
    const place = filled(12, maxAttempts);
    const transactions = counted(place.runner(mode, AHEAD));
    await place.advanceMs(650);
    expect(place.commands.map(({ seq, startedMs }) => [seq, startedMs])).toEqual(
      place.rows().map(({ seq }, at) => [seq, 100 * Math.floor(at / 2)]),
    );
    const claims = place.history().filter(({ status }) => status === "delivering");
    expect(claims).toHaveLength(12);
    expect(claims[5]?.created_at).toBe(Number(place.commands[5]?.startedS));
    expect(transactions()).toBeLessThan(30);
  });
});

test("a priority with nothing due costs no more transactions, and leaves no slot idle", async () => {
  const results = [];
  for (const priority of ["normal", "high"] as const) {
    const place = filled(200, () => 8, 20);
    const routes = new Map([["reset", route({ priority })]]);
    const links = [new Link(place.clock, 4)];
    const transactions = counted(place.runner("forever", { ...AHEAD, routes }, { links }));
    await place.advanceMs(1_500);
    results.push([transactions(), place.commands.map(({ startedMs }) => startedMs)]);
  }
  expect(results[1]).toEqual(results[0]);
});

// One of these times falls into a claim.
test.each([250, 260, 270, 280, 290, 300])(
  "the second slot, free at %d ms, goes to a high last attempt",
  async (endMs) => {
    const place = filled(20, () => 8, 1_000);
    place.script.set(1, [{ outcome: "ok", ms: 100 }]).set(2, [{ outcome: "ok", ms: endMs }]);
    const routes = new Map([["reset", route({ priority: "high" })]]);
    const links = [new Link(place.clock, 20)];
    const runner = place.runner("forever", { ...AHEAD, routes }, { links });
    await place.clock.until(
      (async () => {
        while (place.commands.length === 0) await place.clock.sleep(1);
      })(),
    );
    const { seq } = enqueueOne(place.db, { kind: "reset", max_attempts: 1 });
    // Other writers keep the runner claiming.
    for (let ms = 0; ms < 400; ms += 5) {
      enqueueOne(place.db);
      runner.wake();
      await place.advanceMs(5);
    }
    expect(place.commands.slice(2, 4).map((each) => each.seq)).toContain(seq);
  },
);

test("waiting claims that a higher priority keeps passing are given back", async () => {
  const place = filled(8);
  const routes = new Map([["reset", route({ priority: "high" })]]);
  const runner = place.runner("forever", { ...AHEAD, routes });
  await place.advanceMs(50);
  for (let n = 0; n < 100; n += 1) enqueueOne(place.db, { kind: "reset" });
  runner.wake();
  await place.advanceMs(3_500);
  expect(place.commands.filter(({ seq }) => seq <= 8).length).toBeLessThan(8);
  expect(place.rows().filter(({ seq, status }) => seq <= 8 && status === "delivering")).toEqual([]);
});

test("no waiting claim starts after a handler has stopped the worker as it began", async () => {
  const place = filled(8);
  const started: number[] = [];
  const send = async ({ seq }) => {
    started.push(seq);
    if (seq === 5) runner.stop();
    await place.clock.sleep(100);
    return { kind: "ok", report: { exit: 0, signal: null, durationMs: 100, head: "", tail: "" } };
  };
  // With a lease this short, the waiting claims need a renewal first, and so start together.
  const defaultRoute = route({ transport: { check: () => null, send }, leaseS: 0.3 });
  const runner = place.runner("forever", { ...AHEAD, defaultRoute });
  place.clock.at(50, () => runner.mishaps.push("busy"));
  await place.clock.until(runner.ran);
  expect(started).toEqual([1, 2, 3, 4, 5]);
});

describe("whether a worker prefetches", () => {
  const pooled = route({ transport: { ...route().transport, pool: { slots: 4 } } });
  const kinds = (...routes) => ({ routes: new Map(routes.map((it, at) => [`kind ${at}`, it])) });

  test.each([
    ["nothing special", {}, "auto", 5],
    ["a single slot", { concurrency: 1 }, 0, 5],
    ["a limited kind", kinds(route({ concurrency: 1 })), "auto", 5],
    ["two priorities", kinds(route({ priority: "high" })), "auto", 5],
    ["both", kinds(route({ paceS: 1 }), route({ priority: "high" })), 0, 0],
    ["a pace", { paceS: 1 }, 0, 0],
    ["pools", kinds(pooled), 0, 0],
  ])("with %s", (_, change, byDefault, whenChosen) => {
    const plan = { ...PLAN, ...change };
    expect(prefetchOf(plan, undefined, true)).toBe(byDefault);
    expect(prefetchOf(plan, undefined, false)).toBe(0);
    expect(prefetchOf(plan, 5, true)).toBe(whenChosen);
    expect(prefetchOf(plan, 5, false)).toBe(whenChosen);
  });
});
