/** A library worker leaves the overdue messages of other kinds to a runner, while there is one. */
import { expect } from "bun:test";
import { times } from "../../fixtures/store/guards.ts";
import { RUN, startCron, workerPass } from "../../fixtures/store/losses.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { request, type World } from "../../support/world.ts";

const RUNNER = { holder: "desk 9 9", enter: RUN };

/** Has message 1, which no handler owns, expire in front of a job with its ordering key. */
async function blockJob(world: World): Promise<void> {
  await world.enqueue({ ordering_key: "k", expires_at: world.now + 1 });
  await world.enqueue({ ordering_key: "k", kind: "job" });
  await world.advanceClock(2);
}

forEachEngine((open, engine) => {
  test("without a runner, a worker ends them, so that its ordering key goes on", async () => {
    await using world = await open();
    await workerPass(world, { holder: "shop 8 1" });
    await blockJob(world);
    expect(await workerPass(world)).toEqual([1, 2]);
  });

  test("a worker leaves them until the runner stops, and still ends those of handlers", async () => {
    await using world = await open();
    await world.store.reserveKinds(["export"]);
    await world.claim({}, RUNNER);
    await blockJob(world);
    await world.enqueueAll(["job", "export"].map((kind) => ({ kind, expires_at: world.now + 1 })));
    await world.advanceClock(2);
    expect(await workerPass(world)).toEqual([3]);
    await world.advanceClock(60);
    expect(await workerPass(world)).toEqual([4]);

    await world.store.leave(RUNNER.holder);
    expect(await workerPass(world)).toEqual([1, 2]);
  });

  rareTest("of a kind with an assumed handler, it ends only the program's own", async () => {
    await using world = await open();
    await world.claim({}, RUNNER);
    const expiring = (deliver_to: string) =>
      request({ kind: "alert", deliver_to, expires_at: world.now + 1 });
    await world.store.enqueue([expiring("me"), { ...expiring("alert"), assumes_handler: true }]);
    await world.advanceClock(62);
    expect(await workerPass(world)).toEqual([2]);
  });

  rareTest("a worker ends them once a killed runner has been noticed", async () => {
    await using world = await open();
    await world.claim({}, RUNNER);
    await blockJob(world);
    await world.advanceClock(87);
    expect(await workerPass(world)).toEqual([]);

    // A server sees no processes, and goes by the signs of life.
    if (engine === "postgres") await world.advanceClock(2);
    const isGone = (holder: string) => engine === "sqlite" && holder === RUNNER.holder;
    expect(await workerPass(world, { isGone })).toEqual([1, 2]);
  });

  rareTest.each([60, 300, 3_600])("cron every %d s is on time for two intervals", async (gapS) => {
    await using world = await open();
    const cron = await startCron(world);
    for (let run = 0; run < 4; run += 1) {
      await world.advanceClock(gapS);
      await cron.run();
    }
    await blockJob(world);
    await world.advanceClock(2 * gapS - 4);
    expect(await workerPass(world)).toEqual([]);
    await world.advanceClock(4);
    expect(await workerPass(world)).toEqual([1, 2]);
  });

  rareTest("messages that a worker leaves do not hide its own, however many they are", async () => {
    await using world = await open();
    await world.claim({}, RUNNER);
    await world.enqueueAll(times(600, () => ({ expires_at: world.now + 1 })));
    await world.enqueue({ kind: "job", expires_at: world.now + 2 });
    await world.enqueue({ kind: "job", not_before: world.now + 2 });
    await world.advanceClock(3);
    expect(await workerPass(world)).toEqual([601, 602]);
  });
});
