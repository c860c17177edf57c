/** When schedules fire, and which expressions and zones are refused. */
import { expect } from "bun:test";
import * as fc from "fast-check";
import { errorText } from "../../../src/core/format.ts";
import {
  checkCron,
  checkZone,
  recurrenceOf,
  type ScheduleTiming,
} from "../../../src/core/recurrence.ts";
import { occurrenceOf, scheduleRunId } from "../../../src/core/stored_text.ts";
import { fixedZone } from "../../../src/core/time_zones.ts";
import { rareTest, test } from "../../support/matrix.ts";

const LOCAL = fixedZone(5.5 * 3_600);
const at = (time: string) => Date.parse(`${time}Z`) / 1_000;

function upcoming(timing: ScheduleTiming, from: string, count: number): string[] {
  let time = at(from);
  return Array.from({ length: count }, () => {
    time = recurrenceOf(timing, LOCAL).next(time);
    return new Date(time * 1_000).toISOString().slice(5, 16);
  });
}

test.each([
  ["30 2 * * *", "Europe/Berlin", "2026-03-28", ["03-28T01:30", "03-29T01:00", "03-30T00:30"]],
  ["30 2 * * *", "Europe/Berlin", "2026-10-24", ["10-24T00:30", "10-25T00:30", "10-26T01:30"]],
  ["30 2,14 * * *", "Europe/Berlin", "2026-03-29", ["03-29T01:00", "03-29T12:30", "03-30T00:30"]],
  ["30 2,14 * * *", "Europe/Berlin", "2026-10-25", ["10-25T00:30", "10-25T13:30", "10-26T01:30"]],
  ["30 * * * *", "Europe/Berlin", "2026-10-25", ["10-25T00:30", "10-25T01:30", "10-25T02:30"]],
  ["30 23 * * *", "America/Nuuk", "2026-03-28", ["03-28T01:30", "03-29T01:00", "03-30T00:30"]],
  ["30 23 * * sat", "America/Nuuk", "2026-03-28", ["03-29T01:00", "04-05T00:30", "04-12T00:30"]],
  ["*/10 2 * 3 sun#L", "CET", "2026-01-01", ["03-29T01:00", "03-28T01:00", "03-26T01:00"]],
  ["*/10 2 * * *", "CET", "2026-03-29", ["03-30T00:00", "03-30T00:10", "03-30T00:20"]],
  ["0 9 * * *", null, "2026-03-28", ["03-28T03:30", "03-29T03:30", "03-30T03:30"]],
  ["@daily", "America/Santiago", "2026-09-05", ["09-05T04:00", "09-06T04:00", "09-07T03:00"]],
  [
    "45 1 * * *",
    "Australia/Lord_Howe",
    "2026-04-04",
    ["04-04T14:45", "04-05T15:15", "04-06T15:15"],
  ],
  ["0 9 * * mon-fri", "UTC", "2026-12-25", ["12-25T09:00", "12-28T09:00", "12-29T09:00"]],
  ["0 0 13 * fri", "UTC", "2027-01-07", ["01-08T00:00", "01-13T00:00", "01-15T00:00"]],
  ["0 0 L * *", "UTC", "2028-01-02", ["01-31T00:00", "02-29T00:00", "03-31T00:00"]],
])("%s in %s from %s", (cron, timezone, day, expected) => {
  expect(upcoming({ cron, timezone }, `${day}T00:00`, 3)).toEqual(expected);
});

test("an interval keeps its length when the clocks change", () => {
  const days = upcoming({ every_ms: 86_400_000 }, "2026-10-23T12:00", 3);
  expect(days).toEqual(["10-24T00:00", "10-25T00:00", "10-26T00:00"]);
});

/** Each expression, the clock readings that it names, and whether these are fixed times. */
const READINGS = [
  ["30 23 * * *", /23:30/, true],
  ["0,30 0-2 * * *", /0[0-2]:[03]0/, true],
  ["45 1,2 * * *", /0[12]:45/, true],
  ["@daily", /00:00/, true],
  ["@hourly", /:00/, false],
  ["*/15 2,23 * * *", /(02|23):/, false],
] as const;

rareTest.each([
  "Europe/Berlin",
  "America/Havana",
  "America/Nuuk",
  "America/Santiago",
  "Antarctica/Troll",
  "Australia/Lord_Howe",
  "Pacific/Chatham",
])("occurrences in %s agree with watching the clock through its changes", (timezone) => {
  let change = Temporal.Instant.from("2026-01-01T00:00Z").toZonedDateTimeISO(timezone);
  for (let count = 0; count < 2; count++) {
    change = change.getTimeZoneTransition("next") as Temporal.ZonedDateTime;
    const ticks = Array.from({ length: 240 }, (_, n) => change.add({ minutes: (n - 120) * 15 }));
    const times = ticks.map((tick) => tick.epochMilliseconds / 1_000);
    for (const [cron, names, isFixed] of READINGS) {
      const isNamed = (shown: Temporal.PlainDateTime) => names.test(shown.toString().slice(11, 16));
      let unseen = ticks[0].toPlainDateTime();
      const fired = times.filter((_, n) => {
        const shown = ticks[n].toPlainDateTime();
        let isReached = false;
        for (; Temporal.PlainDateTime.compare(unseen, shown) <= 0; unseen = unseen.add("PT15M"))
          isReached ||= isNamed(unseen);
        return isFixed ? isReached : isNamed(shown);
      });
      const { next, latest } = recurrenceOf({ cron, timezone }, LOCAL);
      const around = times.slice(105, 135);
      expect({ cron, found: around.map((now) => [latest(now), next(now)]) }).toEqual({
        cron,
        found: around.map((now) => [
          fired.findLast((time) => time <= now),
          fired.find((time) => time > now),
        ]),
      });
    }
  }
});

test("latest and next agree, also around clock changes", async () => {
  const cron = fc.constantFrom(
    "30 2 * * *",
    "0,30 1-3 * * *",
    "*/20 * * * *",
    "@daily",
    "30 23 * * *",
    "*/7 5 * * * *",
    "0 0 L * *",
    "0 2 15W * *",
    "0 2 * * sun#L",
    "0 0 29 2 *",
    "15 2 1 * sun",
    "@weekly",
  );
  const timezone = fc.constantFrom(
    "UTC",
    "Europe/Berlin",
    "America/Santiago",
    "Australia/Lord_Howe",
    "America/Nuuk",
  );
  const timing = fc.oneof(
    { weight: 9, arbitrary: fc.record({ cron, timezone }) },
    { weight: 1, arbitrary: fc.record({ every_ms: fc.integer({ min: 1_000, max: 9_000_000 }) }) },
  );
  const changes = ["03-29T01", "10-25T01", "09-06T04", "04-05T03", "04-04T15", "10-03T15"];
  const time = fc
    .tuple(fc.constantFrom(...changes), fc.integer({ min: -7_200_000, max: 90_000_000 }))
    .map(([hour, ms]) => at(`2026-${hour}:00`) + ms / 1_000);
  const agree = fc.property(timing, time, (each, now) => {
    const { next, latest } = recurrenceOf(each, LOCAL);
    const last = latest(now);
    expect(last).toBeLessThanOrEqual(now);
    expect(next(last)).toBeGreaterThan(now);
    expect([next(last - 0.5), latest(last), latest(next(now))]).toEqual([last, last, next(now)]);
  });
  await fc.assert(agree, { numRuns: 200 });
});

const refusal = (check: () => unknown) => Promise.try(check).then(() => "accepted", errorText);

test.each([
  ["0 0 30 2 *", "never fires"],
  ["0 0 31 4,6 *", "never fires"],
  ["0 25 * * *", "invalid value for hour: 25; write minute, hour"],
  ["5/5 * * * *", "accepted"],
  ["/5 * * * *", "stepping"],
  ["0/0 * * * *", "stepping"],
  ["0 9 0/5 * *", "invalid value for day: 0"],
  ["0 24/2 * * *", "invalid value for hour: 24"],
  ["0 9 * * Mondy", "unknown month or day name ('Mondy')"],
  ["0 9 1 Sept *", "unknown month or day name ('Sept')"],
  ["* * * *", "not a cron expression"],
  ["0 0 0 1 1 * 2020", "not a cron expression"],
  ["2027-01-01T09:00:00", "not a cron expression"],
  ["", "not a cron expression"],
  ["@reboot", "not a supported nickname"],
  ["@every 5m", "use every instead"],
  [`${"1,".repeat(200)}1 * * * *`, "more than 255"],
  ["0 0 29 2 *", "accepted"],
  [" 0  9 * * MON ", "accepted"],
])("the expression %j: %s", async (cron, why) => {
  expect(await refusal(() => checkCron(cron))).toContain(why);
});

rareTest("the parser can use every expression that is accepted", async () => {
  const number = fc.constantFrom(
    "0",
    "1",
    "06",
    "6",
    "7",
    "12",
    "13",
    "23",
    "24",
    "28",
    "30",
    "59",
    "60",
  );
  const value = fc.oneof(
    { weight: 5, arbitrary: number },
    fc.constantFrom("mon", "sun", "fri", "1sat", ""),
  );
  const item = fc.oneof(
    value,
    value.map((step) => `*/${step}`),
    fc.tuple(value, value).map((ends) => ends.join("-")),
  );
  const list = fc.array(item, { minLength: 1, maxLength: 2 }).map((items) => items.join());
  let accepted = 0;
  const property = fc.property(
    list,
    fc.nat(4),
    fc.constantFrom("*", "2"),
    async (field, at, month) => {
      const cron = ["0", "0", "*", month, "*"].with(at, field).join(" ");
      if ((await refusal(() => checkCron(cron))) !== "accepted") return;
      accepted += 1;
      expect(recurrenceOf({ cron, timezone: "UTC" }, LOCAL).next(0)).toBeFinite();
    },
  );
  await fc.assert(property, { numRuns: 1_000 });
  expect(accepted).toBeGreaterThan(100);
});

test.each([
  ["Europe/Berln", "did you mean Europe/Berlin?"],
  ["new york", "did you mean America/New_York?"],
  ["PST", "did you mean America/Los_Angeles?"],
  ["BST", 'unknown time zone "BST"; use a name'],
  ["", "unknown time zone"],
  ["Asia/Kolkata", "accepted"],
  ["utc", "accepted"],
])("the zone %j: %s", async (zone, why) => {
  expect(await refusal(() => checkZone(zone))).toContain(why);
});

test("only the ID of an occurrence names a schedule", () => {
  const of = (schedule_run_id: string | null) => occurrenceOf({ schedule_run_id });
  expect(of(scheduleRunId("a.b-1", 1.5))).toEqual({ schedule: "a.b-1", scheduled_at: 1.5 });
  expect([null, "run-7", "a@b", `a@${"9".repeat(23)}Z`].map(of)).toEqual([null, null, null, null]);
});
