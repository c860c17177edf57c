/** Schedules in virtual time, with crashes, freezes, sleep and a clock that is set back. */
import { expect } from "bun:test";

import { checkRequest } from "../../src/core/request.ts";
import { scheduleIn, type ScheduleFields } from "../../src/core/schedule.ts";
import { occurrenceOf } from "../../src/core/stored_text.ts";
import { fixedZone } from "../../src/core/time_zones.ts";
import type { Plan } from "../../src/runner/plan.ts";
import { enqueueOne, T0 } from "../support/basics.ts";
import { type World, world } from "./world.ts";
import { rareTest, test } from "../support/matrix.ts";

const PERIOD_S = 20;
const request = checkRequest({ kind: "ping", deliver_to: "seat-1" });

function planOf(owner: string, ...all: Partial<ScheduleFields>[]): Partial<Plan> {
  // With `replace`, no dedup key can hide a repetition.
  const schedules = all.map((each) =>
    scheduleIn({ name: "s", request, replace: true, ...each }, ""),
  );
  return { schedules: { owner, zone: fixedZone(0), byPath: new Map([[":memory:", schedules]]) } };
}

/** They write the same times in different ways, as in a rolling deploy. */
const PLANS = [
  planOf("a", { every: PERIOD_S * 1_000 }),
  planOf("b", { cron: `*/${PERIOD_S} * * * * *`, timezone: "UTC" }),
] as const;

const pass = ({ clock }: World, seconds: number) => clock.until(clock.sleep(seconds * 1_000));

/** Returns a function that lists the times of all messages that were ever enqueued. */
function record({ db }: World): () => number[] {
  db.run(`CREATE TEMP TABLE fired (schedule_run_id);
    CREATE TEMP TRIGGER fires AFTER INSERT ON dispatch_outbox WHEN NEW.schedule_run_id IS NOT NULL
    BEGIN INSERT INTO fired VALUES (NEW.schedule_run_id); END`);
  const all = db.query<{ schedule_run_id: string }, []>("SELECT * FROM fired");
  return () => all.all().map((row) => Number(occurrenceOf(row)?.scheduled_at) - T0);
}

rareTest("three runners miss no occurrence, whichever commit one of them crashes at", async () => {
  const place = world();
  const fired = record(place);
  const runners = [0, 1, 0].map((at) => place.runner("forever", PLANS[at]));
  await pass(place, 10);
  for (let round = 0; round < 12; round++) {
    runners.shift()?.mishaps.push(round % 2 === 0 ? "kill before" : "kill after");
    runners.push(place.runner("forever", PLANS[round % 2]));
    await pass(place, PERIOD_S);
  }
  expect(fired()).toEqual(Array.from({ length: 12 }, (_, n) => (n + 1) * PERIOD_S));
});

test("a runner wakes for the occurrence, and at once after the machine has slept", async () => {
  const place = world();
  const fired = record(place);
  place.runner("forever", planOf("a", { every: 3_607_000 }));
  const first = 3_607 - (T0 % 3_607);
  await pass(place, first + 0.1);
  expect(place.commands).toHaveLength(1);
  place.clock.step(10 * 3_607 + 600);
  await pass(place, 1.1);
  expect(fired()).toEqual([first, first + 10 * 3_607]);
});

test("occurrences are enqueued while every slot is taken", async () => {
  const place = world({ acts: () => ({ outcome: "stuck", ms: 1 }) });
  const fired = record(place);
  enqueueOne(place.db, {}, T0);
  place.runner("forever", { ...PLANS[0], concurrency: 1 });
  await pass(place, 41);
  expect([place.commands.length, fired()]).toEqual([1, [20, 40]]);
});

test.each(["once", "forever"] as const)(
  "a runner (%s) outlasts a lock, and delivers meanwhile",
  async (mode) => {
    const place = world();
    await place.clock.until(place.runner("once", PLANS[0]).ran);
    await pass(place, PERIOD_S);
    enqueueOne(place.db, {}, place.clock.now());
    place.runner(mode, PLANS[0]).mishaps.push("busy", "none", "busy");
    await pass(place, 5);
    expect(place.commands.map(({ seq }) => seq)).toEqual([1, 2]);
  },
);

test("a drain that loses the race to a runner with other times looks again", async () => {
  const place = world();
  const fired = record(place);
  await place.clock.until(place.runner("once", PLANS[0]).ran);
  await pass(place, PERIOD_S);
  const plans = [planOf("daily", { every: 86_400_000 }), PLANS[0]];
  await place.clock.until(Promise.all(plans.map((plan) => place.runner("once", plan).ran)));
  expect(fired()).toEqual([PERIOD_S]);
});

test("a drain ends although its schedule is faster than its command", async () => {
  const place = world({ acts: () => ({ outcome: "ok", ms: 3_000 }) });
  const plan = planOf("a", { every: 1_000 });
  for (const _ of [1, 2]) {
    await place.clock.until(place.runner("once", plan).ran);
    await pass(place, 1);
  }
  expect(place.rows()).toMatchObject([{ status: "delivered" }]);
});
