/** Occurrences or reminders that replace each other end in a dead letter if they keep failing. */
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
async function failingSchedule(world: World, every = "2m", answer: Outcome = FAILED) {
  const cron = new Cron(world, SETTINGS, { to: "me" });
  cron.schedule({ sync: { every, kind: "sync", replace: true } }, undefined, SETTINGS);
  cron.answers["sync"] = answer;
  await cron.run();
  while (cron.sent.length === 0) await cron.minutes(1);
  return cron;
}

/** Returns after how many minutes there is one more dead letter; null if not within the limit. */
async function minutesToDeadLetter(world: World, cron: Cron, most = 12): Promise<number | null> {
  const before = (await deadLetters(world)).length;
  for (let minute = 1; minute <= most; minute++) {
    await cron.minutes(1);
    if ((await deadLetters(world)).length > before) return minute;
  }
  return null;
}

function deadLetters(world: World) {
  return world.sql<Pick<Dispatch, "seq" | "attempt" | "reason_summary" | "last_error">>(
    `SELECT seq, attempt, reason_summary, last_error FROM dispatch_outbox
     WHERE status = 'dead_letter' ORDER BY seq`,
  );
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

/** Has a report fail at once and then every two minutes, and returns how each one has moved. */
async function failReports(world: World, count: number, body?: object): Promise<string[]> {
  const moves = [];
  for (let at = 0; at < count; at++) {
    moves.push((await settle(world, await claimReport(world, body))).to);
    await world.advanceClock(120);
  }
  return moves;
}

async function expireUnfinished(world: World): Promise<void> {
  await world.sql(`UPDATE dispatch_outbox SET expires_at = ${world.now} WHERE status = 'pending'`);
  await world.claim();
}

forEachEngine((open) => {
  test("a replacing schedule that keeps failing makes a dead letter and an alert", async () => {
    await using world = await open();
    const cron = await failingSchedule(world);
    expect(await minutesToDeadLetter(world, cron)).toBe(7);
    expect(await deadLetters(world)).toEqual([
      {
        seq: 4,
        attempt: 2,
        last_error: "exit 1",
        reason_summary: "attempt 2 of 4 failed, and its series has been failing for 7m",
      },
    ]);
    expect(await alertsIn(world)).toMatchObject([{ kind: "sync", error: "exit 1" }]);

    // The next series begins with the next failure.
    expect(await minutesToDeadLetter(world, cron)).toBe(8);
    expect(await world.breaches()).toEqual([]);
  });

  rareTest("a success starts the series afresh", async () => {
    await using world = await open();
    const cron = await failingSchedule(world);
    await cron.minutes(5);
    cron.answers["sync"] = OK;
    expect(await cron.minutes(1)).toHaveLength(1);
    expect(await world.count("dispatch_failing_series")).toBe(0);

    cron.answers["sync"] = FAILED;
    expect(await minutesToDeadLetter(world, cron)).toBe(9);
  });

  test("a night in which nothing ran counts as only one wait", async () => {
    await using world = await open();
    const cron = await failingSchedule(world);
    await world.advanceClock(10 * 3_600);
    await cron.run();
    expect(await deadLetters(world)).toEqual([]);
    expect(await minutesToDeadLetter(world, cron)).toBe(3);
  });

  testMatrix(1, [
    ["was cancelled", (world) => world.store.cancel({ seq: 4 }, BY_ME)],
    ["was purged", (world) => world.sql("DELETE FROM dispatch_outbox")],
    ["has expired", expireUnfinished],
  ])("a message begins a new series if the failing one %s", async (_, end) => {
    await using world = await open();
    await failReports(world, 4);
    await end(world);
    await world.advanceClock(7 * 86_400);
    expect((await failReports(world, 6)).indexOf("dead_letter")).toBe(4);
  });

  rareTest("a series goes on through messages that were replaced before any attempt", async () => {
    await using world = await open();
    await failReports(world, 3);
    for (let n = 0; n < 3; n++) {
      await world.enqueue({ ...JOB, body: { event: "failed", down_since: 1 } });
      await world.advanceClock(60);
    }
    expect(await failReports(world, 1)).toEqual(["dead_letter"]);
  });

  rareTest("an occurrence that nothing replaces keeps all its attempts", async () => {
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
  });

  rareTest("a receiver that only ever asks to slow down ends a series too", async () => {
    await using world = await open();
    const limited = { ...FAILED, throttled: true, retryAfterMs: 20_000 };
    const cron = await failingSchedule(world, "1m", limited);
    expect(await minutesToDeadLetter(world, cron)).toBe(7);
  });

  test("a job's reminders are a series, but other replacements are not", async () => {
    await using world = await open();
    expect((await failReports(world, 6)).indexOf("dead_letter")).toBe(4);

    await world.store.cancelByKey(JOB.dedup_key);
    for (let version = 0; version < 8; version++) {
      await world.enqueue({ ...JOB, dedup_key: "price", body: { event: "failed", down_since: 1 } });
      expect((await settle(world, only(await world.claim()))).to).toBe("pending");
      await world.advanceClock(120);
    }
  });

  rareTest("a recovery is in no series, and the next outage begins a new one", async () => {
    await using world = await open();
    const moves = [
      ...(await failReports(world, 4)),
      ...(await failReports(world, 1, { event: "recovered", down_since: 1 })),
      ...(await failReports(world, 5, { event: "failed", down_since: 2 })),
    ];
    expect(moves.indexOf("dead_letter")).toBe(9);
  });

  test("the last failure is a dead letter although its message was replaced meanwhile", async () => {
    await using world = await open();
    const slow = { ...FAILED, report: { ...FAILED.report, durationMs: 240_000 } };
    const moves = [];
    await world.enqueue({ ...JOB, body: { event: "failed", down_since: 1 } });
    for (let round = 0; round < 4; round++) {
      const claim = only(await world.claim({ defaultLeaseS: 3_600 }));
      await world.advanceClock(240);
      await world.enqueue({ ...JOB, body: { event: "failed", down_since: 1 } });
      moves.push((await settle(world, claim, slow)).to);
    }
    expect(moves).toEqual(["expired", "expired", "dead_letter", "expired"]);
    expect(await deadLetters(world)).toMatchObject([{ seq: 3, attempt: 1 }]);
    expect(await world.breaches()).toEqual([]);
  });

  rareTest("so is a rejection, unless the message was cancelled", async () => {
    await using world = await open();
    const replaced = await claimReport(world);
    await world.enqueue({ ...JOB, body: { event: "failed", down_since: 1 } });
    expect((await settle(world, replaced, REJECTED)).reason).toBe("dispatch.dead_letter.rejected");

    const cancelled = only(await world.claim());
    await world.store.cancelByKey(JOB.dedup_key);
    expect((await settle(world, cancelled, REJECTED)).reason).toBe("dispatch.expired.cancelled");
    expect(await deadLetters(world)).toMatchObject([{ seq: 1 }]);
  });

  rareTest("an attempt that has lost its claim does not end the series", async () => {
    await using world = await open();
    await failReports(world, 4);
    const lost = await claimReport(world);
    await world.advanceClock(3_601);
    const retaken = only(await world.claim({ defaultLeaseS: 3_600 }));
    await settle(world, lost);
    expect((await settle(world, retaken)).to).toBe("dead_letter");
  });
});
