/** Cron as people write it: full names, and the day rule of Vixie cron. */
import { expect, test } from "bun:test";
import fc from "fast-check";
import { checkCron, recurrenceOf } from "../../../src/core/recurrence.ts";
import { scheduleIn } from "../../../src/core/schedule.ts";
import { fixedZone } from "../../../src/core/time_zones.ts";
import { advice } from "../../../src/settings/advice.ts";
import { placeOf } from "../../../src/settings/file.ts";
import { interpret } from "../../../src/settings/interpret.ts";
import { rareTest } from "../../support/matrix.ts";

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

rareTest("an expression fires as in Vixie cron, or its warning has a form that does", () => {
  let warned = 0;
  const property = fc.property(field(1, 31), field(0, 7), (day, weekday) => {
    const cron = `0 9 ${day} * ${weekday}`;
    const [both = cron, either = cron] = read(cron).warning?.match(/(?<=")0 9[^"]+/g) ?? [];
    warned += Number(both !== cron);
    expect(fired(both)).toEqual(vixie(day, weekday));
    expect(fired(either)).toEqual(fired(cron));
    expect([read(both).warning, read(either).warning]).toEqual([undefined, undefined]);
  });
  fc.assert(property, { numRuns: 100 });
  expect(warned).toBeGreaterThan(20);
});

test("the released times of a stepped day with a weekday stay", () => {
  const saturday = Date.UTC(2027, 0, 9, 9) / 1_000;
  expect(fired("0 9 */2 * mon-fri")).toContain(saturday);
  expect(read("30 0 9 */2 * mon").warning).toContain('"30 0 9 */2 * +mon"');
  for (const cron of ["@daily", "0 9 ? * */2", "*/5 */2 * */3 mon"])
    expect(read(cron).warning).toBeUndefined();
});
