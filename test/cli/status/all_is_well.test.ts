/** "All is well" needs evidence: nothing lost, nothing late, and a runner that is ready. */
import { expect, setDefaultTimeout } from "bun:test";
import { writeFileSync } from "node:fs";
import { forEachEngine } from "../../support/engines.ts";
import { many } from "../../fixtures/store/reading.ts";
import { FAILED, only } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";
import { type Desk, scenariosIn } from "./desk.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(60_000);

const DAY = 86_400;
const WELL = "All is well.";
const LOST = "Some messages were lost.";
const LATE = "Some messages are late.";
const UNREADY = "No runner is ready.";
const LATER = { not_before: T0 + 30 * DAY };
const BEAT = { dedup_key: "beat", on_duplicate: "replace" } as const;
const HOURLY = { beat: { every: "1h", kind: "beat" } };

async function minutes(desk: Desk, count: number): Promise<void> {
  for (let run = 0; run < count; run++) await desk.tick(60);
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const [name, message, fix] of [
    ["dead letter", { max_attempts: 1 }, "retry"],
    ["expired ping", { kind: "revival_ping", expires_at: T0 + 20 }, "status"],
  ] as const)
    scenario(`Friday's ${name} is still lost on Monday`, async (desk, world) => {
      await world.enqueueAll([message, message]);
      await desk.tick(0, FAILED);
      await desk.tick(60);
      await desk.tick(3 * DAY);
      const screen = await desk.everywhere(0);
      expect(screen).toStartWith(LOST);
      await desk.paste(screen, fix);
      expect(await desk.status(0)).toStartWith(WELL);
    });

  scenario("an untried message is lost from its deadline on", async (desk, world) => {
    await desk.tick(0);
    await world.enqueue({ expires_at: T0 + 20 });
    await world.advanceClock(30);
    expect(await desk.status(0)).toStartWith(LOST);
    await desk.tick(30);
    expect(await desk.everywhere(0)).toMatch(/^Some messages were lost.*Message 1 .* expired/s);
    await desk.runLineUnchecked("purge 1");
    expect(await desk.status(0)).toStartWith(WELL);
  });

  for (const [name, lost, later, headline] of [
    ["other news", {}, {}, LOST],
    ["another key", BEAT, { dedup_key: "tea" }, LOST],
    ["its key", BEAT, BEAT, WELL],
    ["its seat", { kind: "revival_ping" }, { kind: "revival_ping" }, WELL],
    [
      "its schedule",
      { schedule_run_id: "a@2026-01-01T00:00:00.000Z" },
      { schedule_run_id: "a@2026-01-01T00:01:00.000Z" },
      WELL,
    ],
    [
      "another schedule",
      { schedule_run_id: "a@2026-01-01T00:00:00.000Z" },
      { schedule_run_id: "b@2026-01-01T00:01:00.000Z" },
      LOST,
    ],
  ] as const)
    scenario(`after a loss and a delivery of ${name}: ${headline}`, async (desk, world) => {
      await world.enqueue({ ...lost, expires_at: T0 + 20 });
      await desk.tick(0, FAILED);
      await desk.tick(60);
      await world.enqueueAll([later, {}]);
      await desk.tick(60);
      expect(await desk.status(0)).toStartWith(headline);
    });

  scenario("a search that reaches its cap proves nothing", async (desk, world) => {
    const news = { schedule_run_id: "a@2026-01-01T00:00:00.000Z" };
    await world.enqueueAll([
      { expires_at: T0 + 1 },
      ...many(10_001, () => ({ ...news, not_before: T0 + 80, expires_at: T0 + 90 })),
    ]);
    await desk.cron(60, 60);
    await world.enqueue(news);
    await desk.cron(60);
    const screen = await desk.status(0);
    expect(screen).toStartWith("Some messages may be lost.");
    await desk.paste(screen, "status");
    expect(await desk.status(0)).toStartWith(WELL);
  });

  scenario("a fallback copy makes up for a dead letter", async (desk, world) => {
    const ping = { notify_template: ["/bin/false"], fallback: { after: "1m", kind: "sms" } };
    desk.configure({}, { ping, sms: {} });
    await world.enqueue({ max_attempts: 1 });
    await desk.cron(0, 60);
    expect((await world.row(2)).status).toBe("delivered");
    await desk.status(1);
    await desk.cron(2 * DAY);
    expect(await desk.status(0)).toStartWith(WELL);
  });

  scenario("an overdue message is late while another is being sent", async (desk, world) => {
    await world.enqueueAll([{}, {}]);
    await world.advanceClock(2 * DAY);
    const running = only(await world.claim({ atMost: 1 }));
    await desk.register();
    expect(await desk.everywhere(0)).toMatch(/^Some messages are late.*Message 2 .* is late/s);
    await world.settle(running);
    await world.claim();
    expect(await desk.status(0)).toStartWith(WELL);
  });

  scenario("a message is late behind a scheduled one of its key", async (desk, world) => {
    await world.enqueueAll([{ ...LATER, ordering_key: "k" }, { ordering_key: "k" }]);
    await minutes(desk, 4);
    expect(await desk.status(0)).toStartWith(WELL);
    await minutes(desk, 2);
    expect(await desk.everywhere(0)).toMatch(/are late.*Message 2 .*behind message 1/s);
    await desk.runLineUnchecked("hold --ordering-key k");
    expect(await desk.status(0)).toStartWith("Some messages are on hold.");
  });

  scenario("a replacement inherits lateness once it is due", async (desk, world) => {
    for (const headline of [WELL, WELL, LATE, LATE]) {
      await world.enqueue({ ...BEAT, ack_required: true });
      await minutes(desk, 2);
      expect(await desk.status(0)).toStartWith(headline);
    }
    await world.enqueue({ ...BEAT, not_before: world.now + 30 });
    expect(await desk.status(0)).toStartWith(WELL);
    await world.advanceClock(31);
    expect(await desk.status(0)).toStartWith(LATE);
    await desk.tick(29);
    await world.enqueue(BEAT);
    expect(await desk.status(0)).toStartWith(WELL);
  });

  scenario("a postponed message has five minutes from its due time", async (desk, world) => {
    for (let turn = 0; turn < 2; turn++) {
      await world.enqueue({ ...BEAT, ack_required: true, not_before: world.now + 420 });
      await minutes(desk, 6);
    }
    await minutes(desk, 2);
    expect((await world.row(2)).attempt).toBeGreaterThan(0);
    expect(await desk.status(0)).toStartWith(WELL);
  });

  scenario("two runs prove no interval, and a third that agrees does", async (desk, world) => {
    await desk.cron(0, DAY);
    await world.enqueue();
    await world.advanceClock(3_600);
    await desk.everywhere(1);
    await desk.cron(DAY - 3_600);
    await world.enqueue();
    await world.advanceClock(3_600);
    expect(await desk.everywhere(0)).toStartWith(WELL);
  });

  scenario("a runner is needed only while something waits", async (desk, world) => {
    await world.enqueue(LATER);
    expect(await desk.everywhere(0)).toStartWith(UNREADY);
    await desk.runLineUnchecked("cancel 1");
    expect(await desk.status(0)).toStartWith(WELL);
  });

  scenario("an earlier sleep does not excuse cron", async (desk, world) => {
    desk.sleptS = DAY;
    await world.enqueue(LATER);
    await desk.cron(0, 60, 60);
    await world.advanceClock(600);
    expect(await desk.everywhere(1)).toContain("has stopped running");
  });

  scenario("the minute after waking is no alarm", async (desk, world) => {
    desk.configure({ schedules: HOURLY });
    await world.enqueue({ not_before: T0 + 3_600 });
    await desk.cron(0, 60, 60);
    await world.advanceClock(28_830);
    desk.sleptS += 28_800;
    expect(await desk.everywhere(0)).toStartWith(LATE);
    await world.advanceClock(120);
    await desk.status(1);
    await desk.cron(0);
    expect(await desk.status(0)).toStartWith(WELL);
  });

  scenario("a run in the future proves nothing", async (desk, world) => {
    await world.enqueue(LATER);
    await desk.cron(DAY, 60, 60);
    await world.advanceClock(-3_600);
    expect(await desk.everywhere(1)).toContain("future");
    await desk.cron(0);
    expect(await desk.status(0)).toStartWith(WELL);
  });

  scenario("a new schedule waits for the next run without an alarm", async (desk, world) => {
    await desk.cron(0, 60, 60);
    desk.configure({ schedules: HOURLY });
    expect(await desk.everywhere(0)).toStartWith(WELL);
    await world.advanceClock(121);
    await desk.status(1);
  });

  for (const [kind, section] of [
    ["beat", { schedules: HOURLY }],
    ["dead_letter", { alerts: { to: "me" } }],
  ] as const)
    scenario(`a missing command for ${kind} needs attention`, async (desk) => {
      desk.configure(section, { [kind]: { notify_template: ["/no/such"] } });
      expect(await desk.cron(0)).toBe(78);
      expect(await desk.everywhere(1)).toContain("/no/such");
      desk.configure(section);
      await desk.cron(60);
      expect(await desk.status(0)).toStartWith(WELL);
    });

  scenario("a runner with a fault in an unused route is not ready", async (desk, world) => {
    desk.configure({}, { other: { notify_template: ["/no/such"] } });
    await desk.cron(0);
    expect(await desk.status(0)).toStartWith(UNREADY);
    await world.enqueue(LATER);
    expect(await desk.everywhere(0)).toMatch(/^No runner is ready.*\/no\/such/s);
  });

  for (const message of [{}, LATER])
    scenario(`cron lacks the settings for ${JSON.stringify(message)}`, async (desk, world) => {
      const other = `${desk.home}/other.yaml`;
      writeFileSync(other, JSON.stringify({ database: world.path }), { mode: 0o600 });
      await world.enqueue(message);
      await desk.runLineUnchecked(`run --once --config ${other}`);
      expect(await desk.everywhere(1)).toContain(other);
      await desk.cron(60);
      expect(await desk.status(0)).toStartWith(WELL);
    });

  for (const [minute, isWarned] of [
    [20, true],
    [58, false],
  ] as const)
    scenario(`hourly cron skips minute ${minute} every time: ${isWarned}`, async (desk) => {
      desk.configure({
        schedules: {
          tea: { cron: `${minute} 3 * * *`, timezone: "UTC", kind: "tea", missed: "skip" },
        },
      });
      await desk.cron(0, 3_600, 3_600, 3 * 3_600);
      const screen = await desk.status(0);
      expect(screen).toStartWith(WELL);
      expect(screen.includes("too rarely")).toBe(isWarned);
    });

  scenario("the first success after a reset still starts the catch-up", async (desk, world) => {
    await world.enqueueAll(many(6));
    await desk.tick(0, FAILED);
    await desk.runLineUnchecked("resume --to seat-1");
    await world.enqueue();
    await desk.cron(1);
    expect((await world.store.metrics()).status.delivered).toBe(7);
  });

  scenario(
    "a hold that ends sooner than another keeps that one, and says how to shorten it",
    async (desk, world) => {
      await world.enqueue();
      const warning = async (end: string) =>
        (await desk.runLineUnchecked(`hold --to seat-1 ${end}`.trim())).stderr;
      expect(await warning(`--until ${T0 + 600}`)).toBe("");
      expect(await warning(`--until ${T0 + 600}`)).toBe("");
      expect(await warning(`--until ${T0 + 599}`)).toContain("which lasts until");
      expect(await warning("--for 1h")).toBe("");
      const [, shorten = ""] = /: outbox (hold .*)/.exec(await warning("--for 1m")) ?? [];
      expect(await world.store.holds()).toMatchObject([{ ends_at: T0 + 3_600 }]);
      await desk.runLineUnchecked(shorten);
      expect(await world.store.holds()).toMatchObject([{ ends_at: T0 + 60 }]);
    },
  );
});
