/** On SQLite, a runner rests between its write transactions, so that others can write too. */
import { describe, expect } from "bun:test";
import { SharedConnection } from "../../src/runner/one_off/shared_connection.ts";
import type { Plan } from "../../src/runner/plan.ts";
import { enqueueOne, T0 } from "../support/basics.ts";
import { rareTest, test } from "../support/matrix.ts";
import { SharedFile } from "./shared_file.ts";
import { PLAN, route, world } from "./world.ts";
import { sample } from "../support/long.ts";

const WORKER = {
  runsHandlers: true,
  concurrency: 8,
  perDestination: 1_000,
  prefetch: "auto",
} satisfies Partial<Plan>;
const RETENTION = { retention: { deliveredS: 60, deadLetterS: 60, inboxS: 0 } };

/** A file with a backlog, whose attempts take about `ms`, and a second database in memory. */
function backlog(messages: number, ms: number) {
  let started = 0;
  const place = world({
    databases: 2,
    acts: () => ({ outcome: "ok", ms: ms * (0.75 + ((started += 1) % 5) / 8) }),
  });
  const { clock } = place;
  const file = new SharedFile(clock, messages);
  return {
    ...place,
    file,
    start: (mode: "once" | "forever", plan: Partial<Plan> = WORKER) =>
      place.runner(mode, plan, { links: [file] }),
    advanceMs: (forMs: number) => clock.until(clock.sleep(forMs)),
    /** Makes the messages up to this `seq` older than `RETENTION`. */
    finishLongAgo: (seq: number) =>
      file.db.run(
        `UPDATE dispatch_outbox SET status = 'expired', reason_code = 'dispatch.expired.cancelled',
           updated_at = ? WHERE seq <= ?`,
        [T0 - 600, seq],
      ),
    [Symbol.dispose]: () => file[Symbol.dispose](),
  };
}

describe("the application gets the write lock", () => {
  test("beside a worker with a backlog, which keeps its slots busy", async () => {
    using place = backlog(1_500, 5);
    place.start("forever");
    await place.advanceMs(300);
    const before = place.commands.length;
    expect(await place.clock.until(place.file.keepWriting(500))).toBeLessThan(100);
    // Eight slots can finish 800 messages in that time.
    expect(place.commands.length - before).toBeGreaterThan(760);
  });

  rareTest.each(sample(1, [3, 5]))(
    "beside %d workers, none of which loses a lease",
    async (workers) => {
      using place = backlog(8_000, 5);
      const plan = { ...WORKER, defaultRoute: route({ leaseS: 1 }) };
      for (let n = 0; n < workers; n += 1) place.start("forever", plan);
      await place.advanceMs(500);
      expect(await place.clock.until(place.file.keepWriting(2_500))).toBeLessThan(250);

      const { commands } = place;
      expect(place.file.count("pending")).toBeGreaterThan(0);
      expect(new Set(commands.map(({ seq }) => seq)).size).toBe(commands.length);
      expect(new Set(commands.map(({ runner }) => runner)).size).toBe(workers);
    },
  );

  rareTest("beside three workers whose commits are slow", async () => {
    using place = backlog(8_000, 5);
    place.file.commitMs = 60;
    for (let n = 0; n < 3; n += 1) place.start("forever");
    await place.advanceMs(3_000);
    expect(await place.clock.until(place.file.keepWriting(10_000))).toBeLessThan(1_000);
    expect(place.file.count("pending")).toBeGreaterThan(0);
  });

  rareTest.each(sample(2, [100, 960, 500, 860, 1_300]))(
    "within a second for its first write, %d ms into run --once",
    async (afterMs) => {
      using place = backlog(2_000, 0);
      place.start("once", {});
      await place.advanceMs(afterMs + 0.5);
      expect(await place.clock.until(place.file.write())).toBeLessThan(1_000);
      expect(await place.clock.until(place.file.keepWriting(500))).toBeLessThan(250);
      expect(place.file.count("pending")).toBeGreaterThan(0);
    },
  );

  rareTest.each(["forever", "once"] as const)("while retention runs %s", async (mode) => {
    using place = backlog(6_000, 0);
    place.finishLongAgo(6_000);
    place.file.commitMs = 300;
    place.start(mode, RETENTION);
    await place.advanceMs(1_000);
    expect(await place.clock.until(place.file.write())).toBeLessThan(1_300);
    expect(place.file.count("expired")).toBeGreaterThan(0);

    await place.advanceMs(30_000);
    expect(place.file.count("expired")).toBe(0);
  });

  rareTest("while deliver claims many messages", async () => {
    using place = backlog(500, 0);
    const { clock, file } = place;
    const connection = new SharedConnection(clock, () => file.open());
    const ids = file.db.query("SELECT id FROM dispatch_outbox").values().flat();
    const options = { ...PLAN, ...WORKER, holder: "desk 1 1", kinds: new Map([["ping", 60]]) };
    const claimAll = async (): Promise<void> => {
      for (const message of await connection.untried(ids))
        await Promise.all(connection.claim([message], options, new AbortController().signal));
    };

    const claiming = claimAll();
    await place.advanceMs(100.5);
    expect(await clock.until(file.write())).toBeLessThan(1_000);
    await clock.until(claiming);
    expect(file.count("delivering")).toBe(500);
  });
});

describe("a rest does no harm:", () => {
  rareTest("run --once alone writes for 85% of the time, and sends everything", async () => {
    using place = backlog(2_400, 0);
    await place.clock.until(place.start("once", {}).ran);
    expect(place.file.count("delivered")).toBe(2_400);
    const withoutRestsMs = place.file.triesMs.length * place.file.commitMs;
    expect(place.clock.monotonicMs()).toBeLessThan(withoutRestsMs / 0.85);
  });

  rareTest("run --once goes on after a pass that only expired messages", async () => {
    using place = backlog(300, 0);
    place.file.db.run("UPDATE dispatch_outbox SET expires_at = ? WHERE seq < 300", [T0 + 1]);
    place.clock.step(2);
    place.file.commitMs = 900;
    await place.clock.until(place.start("once", {}).ran);
    expect([place.file.count("expired"), place.file.count("delivered")]).toEqual([299, 1]);
  });

  rareTest("an idle worker claims and settles a message at once", async () => {
    using place = backlog(0, 0);
    const runner = place.start("forever");
    await place.advanceMs(500);
    enqueueOne(place.file.db);
    runner.wake();
    await place.advanceMs(2 * place.file.commitMs);
    expect(place.commands.map(({ startedMs }) => startedMs)).toEqual([505]);
    expect(place.file.count("delivered")).toBe(1);
  });

  rareTest("a transaction of seconds is followed by a short rest", async () => {
    using place = backlog(100, 0);
    place.start("once", {});
    await place.advanceMs(52);
    place.file.commitMs = 3_000;
    await place.advanceMs(5);
    place.file.commitMs = 0;
    expect(place.file.count("pending")).toBeGreaterThan(0);
    await place.advanceMs(3_110);
    expect(place.file.count("delivered")).toBe(100);
  });

  rareTest("leases are renewed in time, however long the rests have grown", async () => {
    using place = backlog(4, 9_000);
    const { clock, file } = place;
    file.commitMs = 150;
    place.start("forever", { ...WORKER, defaultRoute: route({ leaseS: 1 }) });
    await place.advanceMs(1_000);

    const leaseEnd = file.db.query("SELECT min(next_attempt_at) AS at FROM dispatch_outbox");
    let shortestS = Infinity;
    // The application takes the lock whenever it is free, so the worker nearly always has to wait.
    while (clock.monotonicMs() < 8_000) {
      await clock.until(file.write());
      await clock.until(file.lock(20));
      await place.advanceMs(5);
      shortestS = Math.min(shortestS, leaseEnd.get().at - clock.now());
    }
    expect(shortestS).toBeGreaterThan(0.2);
  });

  rareTest("a stop does not wait for its end", async () => {
    using place = backlog(100, 0);
    const runner = place.start("forever");
    await place.advanceMs(22);
    place.file.commitMs = 900;
    await place.advanceMs(5);
    place.file.commitMs = 1;
    await place.advanceMs(900);

    runner.stop();
    await place.clock.until(runner.ran);
    expect(place.clock.monotonicMs()).toBeLessThan(927 + 10);
    expect(place.file.count("delivering")).toBe(0);
  });

  rareTest("another source is served meanwhile", async () => {
    using place = backlog(100, 0);
    const runner = place.start("forever");
    await place.advanceMs(22);
    place.file.commitMs = 900;
    await place.advanceMs(5);
    place.file.commitMs = 0;
    await place.advanceMs(900);

    const { seq } = enqueueOne(place.databases[1]);
    runner.wake();
    await place.advanceMs(1);
    expect(place.commands.find((command) => command.seq === seq)?.startedMs).toBe(927);
  });

  rareTest("retention goes on under a steady load", async () => {
    using place = backlog(5_000, 3);
    place.finishLongAgo(3_000);
    place.start("forever", { ...WORKER, ...RETENTION });
    await place.clock.until(place.file.keepWriting(600));
    expect(place.file.count("expired")).toBe(0);
    expect(place.file.count("pending")).toBeWithin(1, 1_500);
  });
});

describe("while the file is locked", () => {
  rareTest.each([700, 20_000])(
    "for %d ms, a worker keeps trying to write its outcomes, and seldom reopens it",
    async (lockMs) => {
      using place = backlog(4, 100);
      place.start("forever");
      await place.advanceMs(50);
      await place.clock.until(place.file.lock(lockMs));
      await place.advanceMs(20);
      expect(place.file.count("delivered")).toBe(4);
      expect(place.file.triesMs.length).toBeLessThan(10 + lockMs / 10);
      expect(place.file.opens).toBe(1 + Math.floor((lockMs - 100) / 5_000));
    },
  );

  rareTest.each([
    ["a worker without claims", WORKER, 0],
    ["the CLI's runner, whose tries block", {}, 4],
  ])("%s backs off", async (_, plan, messages) => {
    using place = backlog(messages, 100);
    const runner = place.start("forever", plan);
    await place.advanceMs(50);
    const before = place.file.triesMs.length;
    const locked = place.file.lock(4_000);
    runner.wake();
    await place.clock.until(locked);
    expect(place.file.triesMs.length - before).toBeWithin(3, 12);
  });
});
