/** What a worker claims ahead, in virtual time. */
import { describe, expect, test } from "bun:test";
import { enqueueOne } from "../../fixtures/world.ts";
import { Link } from "../../sim/link.ts";
import { route, world } from "../../sim/world.ts";

const AHEAD = { concurrency: 2, prefetch: 6, perDestination: 1_000 };

function filled(count: number, maxAttempts: (seq: number) => number = () => 8) {
  const place = world({ acts: () => ({ outcome: "ok", ms: 100 }) });
  for (let seq = 1; seq <= count; seq += 1)
    enqueueOne(place.db, { max_attempts: maxAttempts(seq) });
  return { ...place, pass: (ms: number) => place.clock.until(place.clock.sleep(ms)) };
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
    await place.pass(650);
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
    const place = filled(200);
    const routes = new Map([["reset", route({ priority })]]);
    const links = [new Link(place.clock, 10)];
    const transactions = counted(place.runner("forever", { ...AHEAD, routes }, { links }));
    await place.pass(5_000);
    results.push([transactions(), place.commands.map(({ startedMs }) => startedMs)]);
  }
  expect(results[1]).toEqual(results[0]);
});

test("waiting claims that a higher priority keeps passing are given back", async () => {
  const place = filled(8);
  const routes = new Map([["reset", route({ priority: "high" })]]);
  const runner = place.runner("forever", { ...AHEAD, routes });
  await place.pass(50);
  for (let n = 0; n < 100; n += 1) enqueueOne(place.db, { kind: "reset" });
  runner.wake();
  await place.pass(3_500);
  expect(place.commands.filter(({ seq }) => seq <= 8).length).toBeLessThan(8);
  expect(place.rows().filter(({ seq, status }) => seq <= 8 && status === "delivering")).toEqual([]);
});
