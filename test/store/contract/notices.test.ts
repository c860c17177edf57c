/** What is logged once, over all runners. */
import { expect, test } from "bun:test";
import { forEachEngine } from "../../support/engines.ts";
import type { World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

/** Begins one topic at each of these seconds after T0. Returns those at which it is reported. */
async function reportedAt(
  world: World,
  text: string,
  moments: readonly number[],
): Promise<number[]> {
  const reported: number[] = [];
  for (const moment of moments) {
    await world.advanceClock(T0 + moment - world.now);
    if ((await world.store.beginNotice("a", text)) === "report") reported.push(moment);
  }
  return reported;
}

forEachEngine((open) => {
  test("a topic is reported when it begins, when its text changes, and after an hour", async () => {
    await using world = await open();
    expect(await reportedAt(world, "hangs", [0, 0, 3_599, 3_600, 7_199, 7_200])).toEqual([
      0, 3_600, 7_200,
    ]);
    expect(await reportedAt(world, "burns", [7_201, 7_202, 10_800, 10_801])).toEqual([
      7_201, 10_801,
    ]);
  });

  test("a clock that was set back silences a notice for no longer than the jump plus an hour", async () => {
    await using world = await open();
    expect(await reportedAt(world, "t", [0, -1_800, -3_600])).toEqual([0, -3_600]);
  });

  test("the end of a notice is reported once, and then it can begin again", async () => {
    await using world = await open();
    const { store } = world;
    expect(await store.endNotice("a")).toBe(false);
    await store.beginNotice("a", "t");
    expect([await store.endNotice("a"), await store.endNotice("a")]).toEqual([true, false]);
    expect(await store.beginNotice("a", "t")).toBe("report");
  });

  test("topics are independent, and are found by a prefix without wildcards", async () => {
    await using world = await open();
    const { store } = world;
    for (const topic of ["fault b", "fault a", "fault%", "circuit a"])
      expect(await store.beginNotice(topic, "t")).toBe("report");
    expect([...(await store.notices("fault ")).keys()]).toEqual(["fault a", "fault b"]);
    expect([...(await store.notices("fault%")).keys()]).toEqual(["fault%"]);
    expect([...(await store.notices("")).keys()]).toHaveLength(4);
  });

  test("a notice that one store has logged is not logged by another store of the same database", async () => {
    await using world = await open();
    const stores = [world.store, await world.connect()];
    const begun = await Promise.all(stores.map((store) => store.beginNotice("a", "t")));
    expect(begun.toSorted()).toEqual(["quiet", "report"]);
    const ended = await Promise.all(stores.map((store) => store.endNotice("a")));
    expect(new Set(ended)).toEqual(new Set([true, false]));
  });
});
