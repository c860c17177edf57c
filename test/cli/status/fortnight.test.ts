/** What happens to an outbox on a laptop over some weeks causes no false alarm and no false calm. */
import { expect, setDefaultTimeout } from "bun:test";
import { utimesSync, writeFileSync } from "node:fs";
import { ownHolder } from "../../../src/platform/host.ts";
import { workerPath } from "../../../src/store/runners.ts";
import { stepsOfFixes } from "../../../src/web/page/steps.ts";
import { many, TOUCHY } from "../../fixtures/store/reading.ts";
import { customers, fail, failOften } from "../../fixtures/store/trouble.ts";
import { T0 } from "../../support/basics.ts";
import { forEachEngine } from "../../support/engines.ts";
import { DISPATCH } from "../../support/workstation.ts";
import { FAILED, type World } from "../../support/world.ts";
import { ONCE, scenariosIn } from "./desk.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(60_000);

const DAY = 86_400;
const WELL = "All is well.";
const LOST = "Some messages were lost.";
const UNREADY = "No runner is ready.";
const UNSERVED = "Some schedules have no runner.";
const BEAT = { dedup_key: "beat", on_duplicate: "replace" } as const;
const DIES = { max_attempts: 1 };

async function retried(world: World): Promise<number[]> {
  const sql = `SELECT seq FROM dispatch_outbox WHERE reason_code LIKE '%operator_retry' ORDER BY seq`;
  return (await world.sql<{ seq: number }>(sql)).map(({ seq }) => seq);
}

/** Registers a library worker, whose process is gone. */
async function startWorker(world: World, kind: string): Promise<string> {
  const holder = `${ownHolder()}${world.now}`;
  await world.store.reserveKinds([kind]);
  const enter = { ...ONCE, once: false, path: workerPath([kind]) };
  await world.claim({ atMost: 0 }, { holder, enter });
  return holder;
}

/** Stores the daily schedule `digest` as a library worker does. */
async function serveDigest(world: World): Promise<void> {
  const timing = { every_ms: DAY * 1_000 };
  const next = (Math.floor(world.now / DAY) + 1) * DAY;
  const served = [{ owner: null, timing, kind: "mail", deliver_to: "mail", at: world.now, next }];
  const change = { name: "digest", stamp: null, last_at: null, last_id: null, request: null };
  await world.store.advanceSchedules([{ ...change, served: JSON.stringify(served) }], null);
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const [name, lost, later] of [
    ["key", { ...BEAT, ...DIES }, BEAT],
    ["seat", { kind: "revival_ping", expires_at: T0 + 20 }, { kind: "revival_ping" }],
    [
      "schedule",
      { schedule_run_id: "a@2026-01-01T00:00:00.000Z", expires_at: T0 + 20 },
      { schedule_run_id: "a@2026-01-01T00:01:00.000Z" },
    ],
  ] as const)
    scenario(
      `a loss stays made up for when its ${name}'s delivery is deleted`,
      async (desk, world) => {
        await world.enqueue(lost);
        await desk.tick(0, FAILED);
        await desk.tick(60);
        await world.enqueue(later);
        await desk.tick(60);
        for (const days of [8, 9]) {
          await desk.cron(days * DAY);
          expect(await world.sql("SELECT seq FROM dispatch_outbox")).toEqual([{ seq: 1 }]);
          expect(await desk.status(0)).toStartWith(WELL);
        }
        await desk.runLineUnchecked("retry 1 --expires-in 20s");
        await desk.tick(0, FAILED);
        await desk.cron(60, 2 * DAY);
        expect(await desk.status(0)).toStartWith(LOST);
      },
    );

  scenario("a loss that nothing made up for outlasts other deliveries", async (desk, world) => {
    await fail(world, [{ ...BEAT, ...DIES }], "down");
    await world.enqueue();
    await desk.cron(60, 8 * DAY);
    expect(await desk.status(0)).toStartWith(LOST);
  });

  for (const [block, unblock] of [
    ["hold --to seat-1", "resume --to seat-1"],
    ["hold --all", "resume --all"],
    ["hold --kind ping --for 1210s", "ls"],
    ["retry 1 --delay 1d", "cancel 1"],
  ] as const)
    scenario(`the time of ${block} does not count against cron`, async (desk, world) => {
      await world.enqueueAll(many(2, () => ({ ordering_key: "k" })));
      expect(await desk.runLineUnchecked(block)).toMatchObject({ code: 0 });
      await desk.cron(0, 300, 300, 300, 300);
      await world.advanceClock(20);
      await desk.runLineUnchecked(unblock);
      await desk.everywhere(0);
      // A cron job that keeps leaving the message is still found.
      for (let run = 0; run < 3; run++) {
        await world.advanceClock(300);
        await desk.register();
      }
      expect(await desk.status(1)).toContain("no runner has claimed it");
    });

  scenario("the time of a missing command does not count against cron", async (desk, world) => {
    const command = desk.file("notify");
    desk.configure({}, { ping: { notify_template: [command] } });
    await world.enqueue();
    expect(await desk.cron(0, 300, 300, 300)).toBe(78);
    await desk.status(1);
    writeFileSync(command, "#!/bin/sh\n", { mode: 0o700 });
    await world.advanceClock(20);
    utimesSync(command, world.now, world.now);
    expect(await desk.everywhere(0)).not.toStartWith(WELL);
    await desk.cron(300);
    expect(await desk.status(0)).toStartWith(WELL);
  });

  for (const [runs, gapS] of [
    [8, 2],
    [30, 1],
    [7, 40],
  ] as const)
    scenario(`the cron interval survives ${runs} runs ${gapS}s apart`, async (desk, world) => {
      await desk.cron(0, 300, 300, 300, ...many(runs).map(() => gapS));
      await world.enqueue();
      await world.advanceClock(200);
      expect(await desk.everywhere(0)).toStartWith(WELL);
      await world.advanceClock(410);
      await desk.status(1);
    });

  scenario("a shorter cron interval is learned from nine regular runs", async (desk, world) => {
    await desk.cron(0, 300, 300, 300, ...many(8).map(() => 60));
    await world.enqueue();
    await world.advanceClock(130);
    await desk.status(1);
  });

  scenario("a fault changes the headline while the queue is empty", async (desk, world) => {
    desk.configure({}, { other: { notify_template: ["/no/such"] } });
    expect(await desk.cron(0, 60)).toBe(78);
    expect(await desk.everywhere(0)).toMatch(/^No runner is ready.*\/no\/such/s);
    await world.claim({}, { holder: ownHolder(), enter: { ...ONCE, once: false } });
    expect(await desk.status(0)).toStartWith(UNREADY);
    await world.advanceClock(121);
    expect(await desk.status(0)).toStartWith(WELL);
  });

  for (const ending of ["--seen", "a later worker"])
    scenario(`the schedule of a killed worker is reported until ${ending}`, async (desk, world) => {
      await startWorker(world, "mail");
      await serveDigest(world);
      await desk.runLineUnchecked("status --seen");
      for (const pauseS of [60, 780, 10 * DAY]) {
        await desk.cron(pauseS);
        expect(await desk.everywhere(0)).toStartWith(pauseS === 60 ? UNREADY : UNSERVED);
      }
      const screen = await desk.status(0);
      expect(screen).toContain("schedule digest");
      if (ending === "--seen") await desk.paste(screen, "status");
      else await world.store.leave(await startWorker(world, "other"));
      expect(await desk.status(0)).toStartWith(WELL);
      await world.advanceClock(2 * DAY);
      await world.claim({}, { holder: "run", enter: { ...ONCE, once: false } });
      await world.store.leave("run");
      expect(await desk.status(0)).toStartWith(WELL);
    });

  scenario(
    "neither an older worker nor a short restart retires a schedule",
    async (desk, world) => {
      const older = await startWorker(world, "mail");
      await world.advanceClock(30);
      await serveDigest(world);
      await world.advanceClock(30);
      await startWorker(world, "mail");
      await world.advanceClock(840);
      await world.store.leave(older);
      expect(await desk.status(0)).toStartWith(UNSERVED);
    },
  );

  scenario("a retry leaves out a loss that was made up for", async (desk, world) => {
    await fail(world, [DIES, { ...BEAT, ...DIES }, DIES], "down");
    await world.enqueue(BEAT);
    await desk.tick(60);
    await desk.tick(2 * DAY);
    const screen = await desk.status(0);
    expect(screen).toContain("2 messages (ping to seat-1) were dead-lettered");
    const { remedies = [] } = (await desk.overview()).troubles[0] ?? {};
    expect(stepsOfFixes(remedies)[0]).toMatchObject({
      verb: "retry",
      params: [
        ["id", "1"],
        ["id", "3"],
      ],
    });
    await desk.paste(screen, "retry");
    expect(await retried(world)).toEqual([1, 3]);
  });

  scenario(
    "a new dead letter hides no old one, and each has its own retry",
    async (desk, world) => {
      await fail(world, [DIES, DIES], "down");
      await world.advanceClock(2 * DAY);
      await fail(world, [DIES], "down");
      const [, old = ""] = (await desk.status(1)).split("2 messages (ping to seat-1)");
      await desk.paste(old, "retry");
      expect(await retried(world)).toEqual([1, 2]);
    },
  );

  scenario("a retry of failing messages leaves those of other problems", async (desk, world) => {
    await failOften(world, [{}], "down");
    await fail(world, [{}, {}], "down");
    await desk.register();
    const [, two = ""] = (await desk.status(1)).split("\n2 messages are waiting");
    await desk.paste(two, "retry");
    expect(await retried(world)).toEqual([2, 3]);
  });

  scenario("a retry that names its messages keeps the --db of the status", async (desk, world) => {
    await failOften(world, [{}], "down");
    await fail(world, [{}, {}], "down");
    await desk.register();
    desk.settings({ dispatch: DISPATCH });
    const { stdout } = await desk.runLineUnchecked(`status --db ${world.path}`);
    expect(stdout).toContain("outbox retry 2 3 --db ");
  });

  scenario("a retry that has to reach further says how far", async (desk, world) => {
    await fail(world, customers("c", 30), "down", TOUCHY);
    await fail(world, [{}, {}], "down");
    await desk.register();
    const screen = await desk.status(1);
    expect(screen).toMatch(/Retry all 32 failing: +outbox retry --failing\n/);
    await desk.paste(screen, "retry");
    expect(await retried(world)).toHaveLength(32);
  });

  scenario("after a reboot, a cron user is pointed to cron", async (desk, world) => {
    await world.enqueue({ not_before: T0 + DAY });
    await desk.cron(0, 60, 60);
    await world.advanceClock(3_600);
    Object.assign(desk, { boot: "next", awakeS: 20 });
    const { stdout } = await desk.runLineUnchecked("status");
    expect(stdout).toContain("outbox service cron");
    expect(stdout).not.toMatch(/systemd|launchd/);
  });

  scenario("an expiry is dated by its deadline", async (desk, world) => {
    await world.enqueue({ expires_at: T0 + 60 });
    await desk.tick(60 + 8 * 3_600);
    await world.advanceClock(3);
    for (const line of ["status", "show 1"])
      expect((await desk.runLineUnchecked(line)).stdout).toContain("expired 8h ago");
  });
});
