/** Occurrences or reminders that replace each other are reported if they keep failing. */
import { expect } from "bun:test";
import type { Dispatch, Outcome } from "../../../src/core/dispatch.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { alertsIn } from "../../fixtures/store/losses.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { FAILED, OK, only, REPORT, type World } from "../../support/world.ts";

/** One message is retried after 1, 2 and 4 minutes, and so for 7 minutes. */
const SETTINGS = { ...own("default"), max_attempts: 4, circuit: { failures: 0 } };
const POLICY = { backoff: { baseMs: 30_000, maxMs: 1_800_000, jitter: 0 }, onConfigError: "wait" };
const REJECTED: Outcome = { kind: "rejected", report: REPORT, error: "HTTP 410" };
const BY_ME = { actor: "me", dryRun: false };
const JOB = { dedup_key: "exec:0123456789abcdef", on_duplicate: "replace", max_attempts: 4 };

/** Returns a cron whose schedule fails, and whose first occurrence has just failed. */
async function failingSchedule(
  world: World,
  every = "2m",
  answer: Outcome = FAILED,
  alerts: object = { to: "me" },
) {
  const cron = new Cron(world, SETTINGS, alerts);
  cron.schedule({ sync: { every, kind: "sync", replace: true } }, undefined, SETTINGS);
  cron.answers["sync"] = answer;
  await cron.run();
  while (cron.sent.length === 0) await cron.minutes(1);
  return cron;
}

async function failingCount(world: World): Promise<number> {
  return (await world.store.failingSeries(0)).count;
}

/** Returns after how many minutes a series has failed for too long; null if not within the limit. */
async function minutesToReport(world: World, cron: Cron, most = 12): Promise<number | null> {
  for (let minute = 1; minute <= most; minute++) {
    await cron.minutes(1);
    if ((await failingCount(world)) > 0) return minute;
  }
  return null;
}

function deadLetters(world: World) {
  return world.sql<Pick<Dispatch, "seq" | "attempt">>(
    `SELECT seq, attempt FROM dispatch_outbox WHERE status = 'dead_letter' ORDER BY seq`,
  );
}

function reportsOf(cron: Cron): number {
  return cron.events.filter(({ kind }) => kind === "series failing").length;
}

/** Enqueues a job's report, and claims it. */
async function claimReport(world: World, body: object = { event: "failed", down_since: 1 }) {
  await world.enqueue({ ...JOB, body });
  return only(await world.claim({ defaultLeaseS: 3_600 }));
}

async function settle(world: World, claim: Dispatch, outcome: Outcome = FAILED) {
  return (await world.settle(claim, outcome, { settle: [{ claim, outcome, policy: POLICY }] }))
    .move;
}

/** Has a report fail at once and then every two minutes, and returns after which one it is reported. */
async function failReports(world: World, count: number, body?: object): Promise<boolean[]> {
  const reported = [];
  for (let at = 0; at < count; at++) {
    expect((await settle(world, await claimReport(world, body))).to).toBe("pending");
    reported.push((await failingCount(world)) > 0);
    await world.advanceClock(120);
  }
  return reported;
}

async function expireUnfinished(world: World): Promise<void> {
  await world.sql(`UPDATE dispatch_outbox SET expires_at = ${world.now} WHERE status = 'pending'`);
  await world.claim();
}

forEachEngine((open) => {
  test("a replacing schedule that keeps failing is reported, and loses no message", async () => {
    await using world = await open();
    const cron = await failingSchedule(world);
    expect(await minutesToReport(world, cron)).toBe(7);
    expect((await world.store.failingSeries(3)).longest).toMatchObject([
      { failing_s: 420, message: { seq: 4, status: "pending", last_error: "exit 1" } },
    ]);
    expect(await alertsIn(world)).toMatchObject([
      { kind: "sync", reason: "failing_series", error: "exit 1" },
    ]);
    expect(cron.sent.at(-1)).toMatchObject({ kind: "dead_letter", outcome: "ok" });

    await cron.minutes(9);
    expect([await failingCount(world), reportsOf(cron)]).toEqual([1, 1]);
    expect(await alertsIn(world)).toHaveLength(1);

    cron.answers["sync"] = OK;
    expect(await cron.minutes(1)).toHaveLength(1);
    expect(await failingCount(world)).toBe(0);
    expect(await deadLetters(world)).toEqual([]);
    expect(await world.breaches()).toEqual([]);
  });

  test("the newest message of a long series keeps all its attempts", async () => {
    await using world = await open();
    await failReports(world, 8);
    for (const waitS of [0, 120, 240]) {
      await world.advanceClock(waitS);
      await settle(world, only(await world.claim()));
    }
    expect(await deadLetters(world)).toEqual([{ seq: 8, attempt: 4 }]);
    // Its dead letter is reported instead.
    expect(await failingCount(world)).toBe(0);
  });

  rareTest("a series is reported again after a day, even if its alert was purged", async () => {
    await using world = await open();
    const slow = { ...SETTINGS, backoff: { base: "3h", max: "6h", jitter: 0 }, max_attempts: 3 };
    const cron = new Cron(world, slow, { to: "me" });
    cron.schedule({ sync: { every: "3h", kind: "sync", replace: true } }, undefined, slow);
    cron.answers["sync"] = FAILED;
    const alertedAt = [];
    for (let hour = 0; hour <= 48; hour += 3) {
      await cron.run();
      if ((await alertsIn(world)).length > 0) alertedAt.push(hour);
      await world.sql(`DELETE FROM dispatch_outbox WHERE kind = 'dead_letter'`);
      await world.advanceClock(3 * 3_600);
    }
    expect(alertedAt).toEqual([15, 39]);
    expect(reportsOf(cron)).toBe(3); // hours 15 to 48 touch three days
  });

  rareTest("a series is reported on each day that it fails, even with one run a day", async () => {
    await using world = await open();
    const cron = await failingSchedule(world);
    expect(await minutesToReport(world, cron)).toBe(7);
    for (let day = 1; day <= 3; day++) {
      await world.advanceClock(86_400);
      await cron.run();
      expect(reportsOf(cron)).toBe(1 + day);
    }

    // The gaps between the runs count only in part, so the time is a lower bound.
    expect((await alertsIn(world)).at(-1)).toMatchObject({
      text: expect.stringContaining("have been failing for at least 19m"),
    });
  });

  rareTest("without dead_letter in alerts.on, a series is reported without an alert", async () => {
    await using world = await open();
    const cron = await failingSchedule(world, "2m", FAILED, { to: "me", on: ["expired"] });
    expect(await minutesToReport(world, cron)).toBe(7);
    expect(await alertsIn(world)).toEqual([]);
  });

  rareTest("a success starts the series afresh", async () => {
    await using world = await open();
    const cron = await failingSchedule(world);
    await cron.minutes(5);
    cron.answers["sync"] = OK;
    expect(await cron.minutes(1)).toHaveLength(1);
    expect(await world.count("dispatch_failing_series")).toBe(0);

    cron.answers["sync"] = FAILED;
    expect(await minutesToReport(world, cron)).toBe(9);
  });

  test("a night in which nothing ran counts as only one wait", async () => {
    await using world = await open();
    const cron = await failingSchedule(world);
    await world.advanceClock(10 * 3_600);
    await cron.run();
    expect(await failingCount(world)).toBe(0);
    expect(await minutesToReport(world, cron)).toBe(3);
  });

  testMatrix(1, [
    ["was cancelled", (world) => world.store.cancel({ seq: 6 }, BY_ME)],
    ["was purged", (world) => world.sql("DELETE FROM dispatch_outbox WHERE seq = 6")],
    ["has expired", expireUnfinished],
  ])("a series ends if its waiting message %s", async (_, end) => {
    await using world = await open();
    await failReports(world, 5);
    await world.enqueue({ ...JOB, body: { event: "failed", down_since: 1 } });
    expect(await failingCount(world)).toBe(1);
    await end(world);
    expect(await failingCount(world)).toBe(0);

    await world.advanceClock(7 * 86_400);
    await world.enqueue({ ...JOB, body: { event: "failed", down_since: 1 } });
    expect(await failingCount(world)).toBe(0);
    expect((await failReports(world, 6)).indexOf(true)).toBe(4);
  });

  rareTest("a series goes on through messages that were replaced before any attempt", async () => {
    await using world = await open();
    await failReports(world, 3);
    for (let n = 0; n < 3; n++) {
      await world.enqueue({ ...JOB, body: { event: "failed", down_since: 1 } });
      await world.advanceClock(60);
    }
    expect(await failReports(world, 1)).toEqual([true]);
  });

  rareTest("an occurrence that nothing replaces is reported only as a dead letter", async () => {
    await using world = await open();
    const cron = new Cron(world, SETTINGS);
    cron.schedule({ s: { every: "1d", kind: "k", replace: true } }, undefined, SETTINGS);
    cron.answers["k"] = FAILED;
    await cron.run();
    await world.advanceClock(23 * 3_600);
    for (let run = 0; run < 5; run++) {
      await world.advanceClock(3_600);
      await cron.run();
    }
    expect(await deadLetters(world)).toMatchObject([{ attempt: 4 }]);
    expect(reportsOf(cron)).toBe(0);
  });

  rareTest("a receiver that only ever asks to slow down is reported too", async () => {
    await using world = await open();
    const limited = { ...FAILED, throttled: true, retryAfterMs: 20_000 };
    const cron = await failingSchedule(world, "1m", limited);
    expect(await minutesToReport(world, cron)).toBe(7);
  });

  test("a job's reminders are a series, but other replacements are not", async () => {
    await using world = await open();
    expect((await failReports(world, 6)).indexOf(true)).toBe(4);

    await world.store.cancelByKey(JOB.dedup_key);
    for (let version = 0; version < 8; version++) {
      await world.enqueue({ ...JOB, dedup_key: "price", body: { event: "failed", down_since: 1 } });
      await settle(world, only(await world.claim()));
      await world.advanceClock(120);
    }
    expect(await failingCount(world)).toBe(0);
  });

  rareTest("a recovery is in no series, and the next outage begins a new one", async () => {
    await using world = await open();
    const reported = [
      ...(await failReports(world, 4)),
      ...(await failReports(world, 1, { event: "recovered", down_since: 1 })),
      ...(await failReports(world, 5, { event: "failed", down_since: 2 })),
    ];
    expect(reported.indexOf(true)).toBe(9);
  });

  testMatrix(1, [
    ["fails", FAILED],
    ["is rejected", REJECTED],
  ])("a series is reported if each message is replaced while it %s", async (_, answer) => {
    await using world = await open();
    const slow = { ...answer, report: { ...answer.report, durationMs: 240_000 } };
    const counts = [];
    await world.enqueue({ ...JOB, body: { event: "failed", down_since: 1 } });
    for (let round = 0; round < 4; round++) {
      const claim = only(await world.claim({ defaultLeaseS: 3_600 }));
      await world.advanceClock(240);
      await world.enqueue({ ...JOB, body: { event: "failed", down_since: 1 } });
      const during = await failingCount(world);
      expect((await settle(world, claim, slow)).reason).toBe("dispatch.expired.replaced");
      counts.push(`${during} ${await failingCount(world)}`);
    }
    expect(counts).toEqual(["0 0", "0 0", "0 1", "1 1"]);
    expect(await world.breaches()).toEqual([]);
  });

  rareTest("an attempt that has lost its claim does not count", async () => {
    await using world = await open();
    await failReports(world, 4);
    const lost = await claimReport(world);
    await world.advanceClock(3_601);
    const retaken = only(await world.claim({ defaultLeaseS: 3_600 }));
    await settle(world, lost);
    expect(await failingCount(world)).toBe(0);
    await settle(world, retaken);
    expect(await failingCount(world)).toBe(1);
  });
});
