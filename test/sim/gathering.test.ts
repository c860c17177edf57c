/** A busy server asks a runner to let outcomes wait for each other, so that they share a pass. */
import { expect, test } from "bun:test";
import { enqueueOne, T0 } from "../support/basics.ts";
import { Link } from "./link.ts";
import { world } from "./world.ts";

/** Runs attempts of these durations, and returns after how many ms each outcome was written. */
async function writtenAtMs(
  gatherMs: number,
  durationsMs: readonly number[],
  plan = {},
): Promise<number[]> {
  const place = world({
    acts: (row) => ({ outcome: "ok", ms: durationsMs[(row?.seq ?? 0) - 1] ?? 0 }),
  });
  for (const _ of durationsMs) enqueueOne(place.db, {}, T0);
  const link = Object.assign(new Link(place.clock, 0), { gatherMs });
  await place.clock.until(place.runner("once", plan, { links: [link] }).ran);
  return place.rows().map(({ updated_at }) => Math.round((updated_at - T0) * 1_000));
}

test.each([
  ["are written at once if nobody asks", 0, [10, 15, 20], [10, 15, 20]],
  ["are written together when the last attempt ends", 30, [10, 15, 20], [20, 20, 20]],
  ["wait no longer than asked for a slow attempt", 30, [10, 15, 5_000], [40, 40, 5_000]],
])("outcomes %s", async (_, gatherMs, durationsMs, expected) => {
  expect(await writtenAtMs(gatherMs, durationsMs)).toEqual(expected);
});

test("a worker stops gathering when its waiting claims run low", async () => {
  const [first] = await writtenAtMs(30, [5, 5, 5, 5, 5, 5], { concurrency: 1, prefetch: 3 });
  expect(first).toBe(15);
});
