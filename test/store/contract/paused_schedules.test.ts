/** A paused schedule enqueues nothing, then or later. The clock starts at midnight, UTC. */
import { expect, test } from "bun:test";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { forEachEngine } from "../../support/engines.ts";
import type { World } from "../../support/world.ts";

const HOUR = 3_600;
const HOURLY = { every: "1h" };

/** Lets time pass, runs once with these settings, and returns the times of what was sent. */
function runner(world: World, owner: string | null, fields: object = HOURLY) {
  return async (seconds: number, paused: boolean): Promise<string[]> => {
    await world.advanceClock(seconds);
    const cron = new Cron(world, own("default"));
    await cron.schedule({ s: { ...fields, kind: "k", paused } }, owner).run();
    return cron.sent.map((row) => String(row.schedule_run_id).slice(13, 18));
  };
}

forEachEngine((open) => {
  test.each([
    ["one settings file", ["a", "a", "a"], HOURLY],
    ["missed: skip", ["a", "a", "a"], { cron: "@hourly", missed: "skip" }],
    ["a new host for each deploy", ["a", "b", "c"], { cron: "@hourly" }],
    ["library workers", [null, null, null], HOURLY],
  ])("with %s, a pause is not made up, but later downtime is", async (_, owners, fields) => {
    await using world = await open();
    const [before, during, after] = owners.map((owner) => runner(world, owner, fields));
    await before(0, false);
    expect(await before(HOUR, false)).toEqual(["01:00"]);
    expect(await during(1, true)).toEqual([]);
    expect(await during(HOUR, true)).toEqual([]);
    // No runner is active while 3:00 passes.
    expect(await after(HOUR, false)).toEqual([]);
    expect(await after(1, false)).toEqual([]);
    expect(await runner(world, owners[2] && "d", fields)(1, false)).toEqual([]);
    expect(await after(2 * HOUR, false)).toEqual(["05:00"]);
  });

  test("a pause drops the occurrence that is due, and can be repeated at once", async () => {
    await using world = await open();
    const run = runner(world, "a", { every: "1m" });
    await run(0, false);
    for (const paused of [true, false, true, false]) expect(await run(60, paused)).toEqual([]);
    expect(await run(60, false)).toEqual(["00:05"]);
  });

  test("another host keeps firing, also while this one resumes", async () => {
    await using world = await open();
    const [here, there] = [runner(world, "a"), runner(world, "b")];
    await there(0, false);
    for (const [paused, time] of [
      [true, "01:00"],
      [true, "02:00"],
      [false, "03:00"],
    ] as const) {
      expect(await here(HOUR, paused)).toEqual([]);
      expect(await there(1, false)).toEqual([time]);
    }
  });

  test("a runner that fired during a rolling deploy does not undo a worker's pause", async () => {
    await using world = await open();
    const run = runner(world, null, { every: "1m" });
    await run(0, false);
    await run(1, true);
    await runner(world, "a", { every: "1m" })(0, false);
    expect(await runner(world, "a", { every: "1m" })(60, false)).toEqual(["00:01"]);
    await run(1, true);
    expect(await run(60, false)).toEqual([]);
  });
});
