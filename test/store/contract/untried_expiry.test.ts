/** When a message that expires without an attempt raises an alert, and when it stays quiet. */
import { expect } from "bun:test";
import type { EnqueueRequest } from "../../../src/core/request.ts";
import { advance, BY, finish, move } from "../../fixtures/store/changes.ts";
import { Cron } from "../../fixtures/store/cron.ts";
import { EVERYTHING, hold, times } from "../../fixtures/store/guards.ts";
import { alertsIn, dispatchSettings, startCron, workerPass } from "../../fixtures/store/losses.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { CIRCUIT, FAILED, HOLDER, only, REPORT, request, type World } from "../../support/world.ts";

const HOUR = 3_600;
const SEAT = { deliverTo: "seat-1" };
const PAUSED = { ...FAILED, throttled: true, retryAfterMs: 10 * HOUR * 1_000 };
const OCCURRENCE = "standup@2026-01-01T09:00:00.000Z";
const BREAKER = { circuit: { failures: 1, cooldown: "10h" } };

const expiring = (world: World, more: Partial<EnqueueRequest> = {}, inS = 30) =>
  world.enqueue({ expires_at: world.now + inS, ...more });
const resume = (world: World) => world.store.resume({ ...EVERYTHING, ...SEAT }, BY);
const reported = async (world: World) => (await alertsIn(world)).map(({ ref }) => Number(ref));

/** Each case plays until the next run, which comes two minutes later. It returns the alerted `seq`. */
type Case = [string, (world: World, cron: Cron) => Promise<number[]>, object?];

/** Has message 1 get this answer, and enqueues message 2, which waits behind it. */
async function behindFailure(world: World, cron: Cron, answer: object, more = {}) {
  cron.answers["page"] = cron.answers["ping"] = answer;
  await world.enqueue({ max_attempts: 99, ...more, expires_at: null, schedule_run_id: null });
  await cron.run();
  return expiring(world, more, 20 * 60);
}

/** Leaves message 1 and its copy untried, nine minutes before both expire. */
async function withWaitingCopy(world: World, cron: Cron) {
  cron.faulty.add("page").add("sms");
  await expiring(world, { kind: "page", dedup_key: "k" }, 20 * 60);
  await cron.minutes(11);
}

// prettier-ignore
const CASES: Case[] = [
  ["behind a breaker, it alerts", async (world, cron) => {
    await behindFailure(world, cron, FAILED);
    await world.advanceClock(HOUR);
    return [2];
  }, BREAKER],
  ["on a hold that was resumed before a runner looked, it is quiet", async (world) => {
    await hold(world, SEAT);
    await expiring(world);
    await world.advanceClock(60);
    await resume(world);
    return [];
  }],
  ["behind a pause, it alerts", async (world, cron) => {
    await behindFailure(world, cron, PAUSED);
    await world.advanceClock(HOUR);
    return [2];
  }],
  ["behind a pace, it alerts", async (world, cron) => {
    await world.enqueue();
    await cron.run();
    await expiring(world);
    return [2];
  }, { pace: "1h" }],
  ["behind its ordering key, it alerts", async (world, cron) => {
    await world.enqueue({ ordering_key: "k", not_before: world.now + HOUR });
    await expiring(world, { ordering_key: "k" });
    await cron.run();
    return [2];
  }],

  ["on a hold of its ordering key, it is quiet", async (world) => {
    await hold(world, { orderingKey: "k" });
    await expiring(world, { ordering_key: "k" });
    return [];
  }],
  ["on a hold of its destination, it is quiet", async (world) => {
    await hold(world, SEAT);
    await expiring(world);
    return [];
  }],
  ["on a hold that has run out since, it is quiet", async (world) => {
    await hold(world, SEAT, 60);
    await expiring(world);
    return [];
  }],
  ["on a hold that a worker has ended since, it is quiet", async (world) => {
    await hold(world, SEAT, 60);
    await expiring(world);
    await world.advanceClock(70);
    expect(await workerPass(world)).toEqual([]);
    expect(await world.store.holds()).toEqual([]);
    return [];
  }],
  ["on a hold that was renewed since, it is quiet", async (world) => {
    await hold(world, SEAT);
    await expiring(world);
    await world.advanceClock(60);
    await hold(world, SEAT, HOUR);
    return [];
  }],
  ["with more messages on a hold than one pass ends, all are quiet", async (world) => {
    await hold(world, SEAT, 60);
    await world.enqueueAll(times(600, () => ({ expires_at: world.now + 30 })));
    return [];
  }],
  ["after a hold has run out, it alerts", async (world) => {
    await hold(world, SEAT, 29);
    await expiring(world);
    return [1];
  }],
  ["after a hold was resumed, it alerts", async (world) => {
    await hold(world, SEAT);
    await expiring(world, {}, 10);
    await expiring(world);
    await world.advanceClock(29);
    await resume(world);
    return [2];
  }],
  ["before a hold begins, it alerts", async (world) => {
    await expiring(world);
    await world.advanceClock(31);
    await hold(world, SEAT);
    return [1];
  }],
  ["beside holds of others, it alerts", async (world) => {
    for (const scope of [{ deliverTo: "x" }, { kind: "x" }, { orderingKey: "x" }, { ...SEAT, kind: "x" }]) {
      await hold(world, scope);
      await hold(world, { ...scope, orderingKey: "y" }, 60);
    }
    await expiring(world);
    return [1];
  }],

  ["with a successor, only the last one alerts", async (world) => {
    const update = { dedup_key: "k", dedup_window_seconds: 5 };
    await expiring(world, update);
    await world.advanceClock(10);
    await expiring(world, update);
    return [2];
  }],
  ["with a dropped duplicate, it alerts", async (world) => {
    await expiring(world, { dedup_key: "k" });
    await expiring(world, { dedup_key: "k" });
    return [1];
  }],

  ["with a copy that was delivered, it is quiet", async (world, cron) => {
    await behindFailure(world, cron, FAILED, { kind: "page" });
    await cron.minutes(21);
    expect(cron.sent.filter(({ kind }) => kind === "sms")).toHaveLength(2);
    return [];
  }, BREAKER],
  ["with a copy that expires too, only the copy alerts", async (world, cron) => {
    await withWaitingCopy(world, cron);
    await cron.minutes(10);
    return [2];
  }],
  ["as the copy of a message that was tried, only the original alerts", async (world, cron) => {
    cron.answers["page"] = FAILED;
    cron.faulty.add("sms");
    await expiring(world, { kind: "page", max_attempts: 99 }, 20 * 60);
    await cron.minutes(21);
    return [1];
  }],
  ["as the copy of a dead letter, only the original alerts", async (world, cron) => {
    cron.answers["page"] = { kind: "rejected", report: REPORT, error: "HTTP 400" };
    cron.faulty.add("sms");
    await expiring(world, { kind: "page" });
    await cron.run();
    return [1];
  }],
  ["as the copy of a message that has arrived, it is quiet", async (world, cron) => {
    await withWaitingCopy(world, cron);
    cron.faulty.delete("page");
    await cron.minutes(10);
    expect((await world.row(1)).status).toBe("delivered");
    return [];
  }],

  ["as the retried copy of a message that was cancelled, it is quiet", async (world, cron) => {
    await withWaitingCopy(world, cron);
    await world.store.cancel({ seq: 1 }, BY);
    await world.store.retry({ seq: 2 }, { ...BY, dueInS: 0, expiresInS: null });
    await world.advanceClock(HOUR);
    return [];
  }],
  ["as the copy of a message that was replaced, it is quiet", async (world, cron) => {
    await withWaitingCopy(world, cron);
    await world.enqueue({ dedup_key: "k", on_duplicate: "replace" });
    await world.advanceClock(HOUR);
    return [];
  }],

  ["from a schedule, it is quiet", async (world) => {
    await expiring(world, { schedule_run_id: OCCURRENCE });
    return [];
  }],
  ["from a schedule and behind a breaker, it alerts", async (world, cron) => {
    await behindFailure(world, cron, FAILED, { schedule_run_id: OCCURRENCE });
    await world.advanceClock(HOUR);
    return [2];
  }, BREAKER],
  ["from a schedule and behind a breaker that was reset since, it alerts", async (world, cron) => {
    await behindFailure(world, cron, FAILED, { schedule_run_id: OCCURRENCE });
    await world.advanceClock(HOUR);
    await resume(world);
    return [2];
  }, BREAKER],
  ["from a schedule and behind a breaker that --now has closed since, it alerts", async (world, cron) => {
    await behindFailure(world, cron, FAILED, { schedule_run_id: OCCURRENCE });
    await world.advanceClock(11 * HOUR);
    const terms = { holder: HOLDER, circuit: CIRCUIT, perDestination: 1, leaseS: 15 };
    const { claim } = await world.store.enqueueClaimed(request(), terms);
    expect((await world.settle(only(claim ? [claim] : []))).circuit).toBe("closed");
    return [2];
  }, BREAKER],
  ["from a schedule and after a breaker has closed, it is quiet", async (world, cron) => {
    cron.answers["ping"] = FAILED;
    await world.enqueue();
    await cron.run();
    delete cron.answers["ping"];
    await world.advanceClock(11 * HOUR);
    expect(await cron.run()).toEqual([1]);
    await expiring(world, { schedule_run_id: OCCURRENCE });
    return [];
  }, BREAKER],
  ["as the copy of a scheduled message behind a breaker, it alerts", async (world, cron) => {
    cron.faulty.add("sms");
    await behindFailure(world, cron, FAILED, { kind: "page", schedule_run_id: OCCURRENCE });
    await cron.minutes(21);
    return [4];
  }, BREAKER],
  ["with a schedule_run_id of the producer's own, it alerts", async (world) => {
    await expiring(world, { schedule_run_id: "run-7" });
    return [1];
  }],
];

forEachEngine((open) => {
  testMatrix(
    2,
    CASES.map(([name, play, more]) => ({ name, play, more })),
  )("when a message expires untried $name", async ({ play, more }) => {
    await using world = await open();
    const cron = await startCron(world, more);
    const expected = await play(world, cron);
    await world.advanceClock(60);
    await cron.minutes(2);

    const untried = "dispatch_outbox WHERE reason_code LIKE '%.deadline' AND attempt = 0";
    expect(await world.count(untried)).toBeGreaterThan(0);
    expect(await reported(world)).toEqual(expected);
    expect(await world.count("dispatch_past_holds")).toBe(0);
  });

  rareTest("without expired in alerts.on, it raises no alert, nor does it later", async () => {
    await using world = await open();
    await expiring(world);
    await new Cron(world, dispatchSettings(), { to: "me" }).minutes(1);
    expect((await world.row(1)).status).toBe("expired");
    await (await startCron(world)).minutes(1);
    expect(await reported(world)).toEqual([]);
  });

  rareTest("with expired alone in alerts.on, the copy of a dead letter alerts", async () => {
    await using world = await open();
    const cron = new Cron(world, dispatchSettings(), { to: "me", on: ["expired"] });
    cron.answers["page"] = { kind: "rejected", report: REPORT, error: "HTTP 400" };
    cron.faulty.add("sms");
    await expiring(world, { kind: "page" });
    await cron.run();
    await cron.minutes(1);
    expect(await reported(world)).toEqual([2]);
  });

  rareTest("during a move, only the database that takes it over alerts", async () => {
    await using world = await open();
    await using target = await open();
    await expiring(world);
    target.deps.entropy.id(); // or its alert would get the ID of the moved message
    await advance(move(world, target), "entered");
    for (const each of [world, target]) {
      await each.advanceClock(60);
      await startCron(each);
      expect((await each.row(1)).status).toBe("expired");
    }
    expect([await reported(world), await reported(target)]).toEqual([[], [1]]);
  });

  rareTest("after a move together with its copy, only the copy alerts", async () => {
    await using world = await open();
    await using target = await open();
    await withWaitingCopy(world, await startCron(world));
    for (let used = 0; used < 20; used += 1) target.deps.entropy.id();
    await target.advanceClock(world.now - target.now);
    await finish(move(world, target));
    await target.advanceClock(HOUR);
    await startCron(target);
    expect(await reported(target)).toEqual([2]);
  });

  test("a weekend of sleep raises no alert for schedules and replacing updates", async () => {
    await using world = await open();
    const message = { kind: "note", to: "me", expires_in: "30m" };
    const cron = (await startCron(world)).schedule({
      water: { every: "1m", ...message },
      weather: { every: "1m", replace: true, ...message },
    });
    const update = () =>
      expiring(world, { dedup_key: "battery", on_duplicate: "replace" }, 10 * 60);
    await cron.minutes(2);

    // The lid closes just after the schedules have enqueued their messages.
    cron.faulty.add("");
    await cron.minutes(1);
    await update();
    await world.advanceClock(63 * HOUR);
    cron.faulty.clear();

    await update();
    expect(await cron.minutes(1)).toHaveLength(3);
    expect(await world.count("dispatch_outbox WHERE reason_code LIKE '%.deadline'")).toBe(1);
    expect(await alertsIn(world)).toEqual([]);
  });
});
