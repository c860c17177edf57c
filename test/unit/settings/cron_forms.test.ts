/** Cron as people write it: full names, and the day rule of Vixie cron. */
import { expect } from "bun:test";
import * as fc from "fast-check";
import { checkCron, recurrenceOf } from "../../../src/core/recurrence.ts";
import { scheduleIn } from "../../../src/core/schedule.ts";
import { fixedZone } from "../../../src/core/time_zones.ts";
import { advice } from "../../../src/settings/advice.ts";
import { placeOf } from "../../../src/settings/file.ts";
import { interpret } from "../../../src/settings/interpret.ts";
import { rareTest, test } from "../../support/matrix.ts";

const DAY = 86_400;

/** Reads an expression as a settings file does. */
function read(cron: string) {
  const schedules = { s: { cron, timezone: "UTC", kind: "k" } };
  const value = { dispatch: { notify_template: ["true"] }, schedules };
  const result = interpret(value, placeOf("/", "/home/me", {}));
  if (!("settings" in result)) throw new Error(JSON.stringify(result.problems));
  const { settings } = result;
  const { timing } = scheduleIn(settings.schedules[0], "outbox.db");
  const warnings = advice({ settings, file: null, origin: "built-in" }, () => null);
  return { timing, warning: warnings[0]?.message };
}

test("every full name is stored in the short form that 0.3.0 can read", () => {
  const names = (options: Intl.DateTimeFormatOptions, count: number, stepDays: number) =>
    Array.from({ length: count }, (_, n) =>
      new Date(n * stepDays * DAY * 1_000).toLocaleString("en-US", { ...options, timeZone: "UTC" }),
    ).join();
  const cron = (form: "long" | "short") =>
    `0 9 * ${names({ month: form }, 12, 31)} ${names({ weekday: form }, 7, 1)}`;
  for (const written of [cron("long"), cron("long").toUpperCase(), cron("long").toLowerCase()])
    expect(JSON.stringify(read(written).timing).toLowerCase()).toContain(
      cron("short").toLowerCase(),
    );
});

test.each([
  ["0 9 * March-october Friday-SUNDAY", "0 9 * mar-oct fri-sun"],
  ["0 0 9 * * Monday#2,FridayL", "0 0 9 * * mon#2,friL"],
  ["0 9 * * Monday-Friday/2", "0 9 * * mon-fri/2"],
])("%s is %s", (long, short) => {
  expect(read(long).timing).toEqual(read(short).timing);
});

test.each([
  ["0/5 * * * *", "0-59/5 * * * *"],
  ["10/20 5/15 8/4 1/10 2/3 *", "10-59/20 5-59/15 8-23/4 1-31/10 2-12/3 *"],
  ["1,10-20/5,30/10,45/7 9 * * *", "1,10-20/5,30-59/10,45-59/7 9 * * *"],
  ["0 9 * February/3 Monday/2", "0 9 * feb-12/3 mon-7/2"],
  [" 0  9 13 * +1/2 ", " 0  9 13 * +1-7/2 "],
  ["*/5 10-20/2 * * mon-fri/2", "*/5 10-20/2 * * mon-fri/2"],
])("%j is stored as %j, which older releases can read", (written, stored) => {
  expect(read(written).timing).toEqual({ cron: stored, timezone: "UTC" });
});

test.each(["0 9 * * Mondays", "0 9 * Monday *", "0 9 * * June", "0 9 * * MondayFriday"])(
  "%s is refused",
  (cron) => expect(() => checkCron(cron)).toThrow(),
);

/** The values of a field, as crontab(5) describes them. */
function valuesOf(field: string, min: number, max: number): number[] {
  return field.split(",").flatMap((item) => {
    const [range, step = "1"] = item.split("/");
    const [from, to = from] = range === "*" ? [min, max] : range.split("-").map(Number);
    return Array.from({ length: to - from + 1 }, (_, n) => from + n).filter(
      (value) => (value - from) % Number(step) === 0,
    );
  });
}

const FROM = Date.UTC(2027, 0, 1) / 1_000;
const NINES = Array.from({ length: 120 }, (_, n) => FROM + n * DAY + 9 * 3_600);

function vixie(day: string, weekday: string): number[] {
  return NINES.filter((time) => {
    const date = new Date(time * 1_000);
    const isDay = valuesOf(day, 1, 31).includes(date.getUTCDate());
    const isWeekday = valuesOf(weekday, 0, 7).some((each) => each % 7 === date.getUTCDay());
    return day[0] === "*" || weekday[0] === "*" ? isDay && isWeekday : isDay || isWeekday;
  });
}

function fired(cron: string): number[] {
  const { next, latest } = recurrenceOf(read(cron).timing, fixedZone(0));
  const times = NINES.filter((time) => next(time - 1) === time);
  if (times.length > 1) expect(latest(times[1] - 1)).toBe(times[0]);
  return times;
}

function field(min: number, max: number): fc.Arbitrary<string> {
  const value = fc.integer({ min, max });
  const step = fc.integer({ min: 1, max: Math.min(max, 12) });
  const range = fc.tuple(value, value).map((ends) => ends.toSorted((a, b) => a - b).join("-"));
  const item = fc.oneof(
    { weight: 3, arbitrary: step.map((n) => `*/${n}`) },
    fc.constant("*"),
    value.map(String),
    range,
    fc.tuple(range, step).map((parts) => parts.join("/")),
  );
  return fc.array(item, { minLength: 1, maxLength: 2 }).map((items) => items.join());
}

rareTest("an expression fires as in Vixie cron", async () => {
  const property = fc.property(field(1, 31), field(0, 7), (day, weekday) => {
    expect(fired(`0 9 ${day} * ${weekday}`)).toEqual(vixie(day, weekday));
  });
  await fc.assert(property, { numRuns: 100 });
});

test("both the day and the weekday must match if one of them starts with *", () => {
  const days = (cron: string): number[] =>
    fired(cron).map((time) => new Date(time * 1_000).getUTCDate());
  expect(days("0 9 */2 1 mon")).toEqual([11, 25]);
  expect(days("0 0 9 */2 1 mon")).toEqual([11, 25]);
  expect(days("0 9 1-7 1 */3")).toEqual([2, 3, 6]);
  expect(days("0 9 1-31/15 1 mon")).toEqual([1, 4, 11, 16, 18, 25, 31]);
  expect(read("0 9 */2 * mon").warning).toBeUndefined();
});
