import { expect, test } from "bun:test";
import {
  type CronHistory,
  cronHistory,
  punctualPeriods,
} from "../../../src/diagnostics/cron_history.ts";

/** Passes the history from run to run, each of which sees only three starts. */
function periodsAfter(starts: readonly number[], gapS: number): number[][] {
  const history = starts.reduce<CronHistory>(
    (earlier, _, at) => cronHistory(starts.slice(0, at + 1).slice(-3), gapS, earlier),
    cronHistory(starts.slice(0, 1), gapS),
  );
  return punctualPeriods(history, starts.at(-1) ?? 0).map(({ from, until }) => [from, until]);
}

test("a timer that fires a minute late is on time, and a missed hourly run is an outage", () => {
  expect(periodsAfter([0, 60, 180, 240], 60)).toEqual([[0, 240]]);
  expect(periodsAfter([0, 3_601, 10_800, 14_400, 18_000, 21_600], 3_600)).toEqual([
    [0, 3_601],
    [10_800, 21_600],
  ]);
});

test("jitter that shortens the usual gap causes no outage", () => {
  expect(periodsAfter([0, 104, 208, 378], 104)).toEqual([[0, 378]]);
});

test("the time before a forgotten outage is unknown", () => {
  const starts = Array.from({ length: 150 }, (_, n) => n * 1_000);
  expect(periodsAfter(starts, 60)).toEqual(starts.slice(-101).map((at) => [at, at]));
});

test("a clock that was ahead for one run leaves no outage", () => {
  expect(periodsAfter([0, 60, 90_000, 180], 60)).toEqual([[0, 180]]);
});
