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

  test("a clock that was set back does not silence for longer than the step and an hour", async () => {
    await using world = await open();
    expect(await reportedAt(world, "t", [0, -1_800, -3_600])).toEqual([0, -3_600]);
  });

  test("its end is reported once, and then it begins anew", async () => {
    await using world = await open();
    const { store } = world;
    expect(await store.endNotice("a")).toBe(false);
    await store.beginNotice("a", "t");
    expect([await store.endNotice("a"), await store.endNotice("a")]).toEqual([true, false]);
    expect(await store.beginNotice("a", "t")).toBe("report");
  });

  test("topics are apart, and found by how they begin, with no sign that stands for others", async () => {
    await using world = await open();
    const { store } = world;
    for (const topic of ["fault b", "fault a", "fault%", "circuit a"])
      expect(await store.beginNotice(topic, "t")).toBe("report");
    expect([...(await store.notices("fault ")).keys()]).toEqual(["fault a", "fault b"]);
    expect([...(await store.notices("fault%")).keys()]).toEqual(["fault%"]);
    expect([...(await store.notices("")).keys()]).toHaveLength(4);
  });

  test("what one store logged, another one of the same database keeps quiet about", async () => {
    await using world = await open();
    const stores = [world.store, await world.connect()];
    const begun = await Promise.all(stores.map((store) => store.beginNotice("a", "t")));
    expect(begun.toSorted()).toEqual(["quiet", "report"]);
    const ended = await Promise.all(stores.map((store) => store.endNotice("a")));
    expect(new Set(ended)).toEqual(new Set([true, false]));
  });
});
