import { expect, test } from "bun:test";
import {
  type CronHistory,
  cronHistory,
  punctualPeriods,
  withInterruptions,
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

test.each([
  ["the tenth run is a little early", [537, 597, 1_080, 1_560]],
  ["two jobs are recorded out of order", [600, 1_080, 1_077, 1_560]],
  ["the clock was ahead for one run", [480, 90_000, 600, 1_080, 1_560]],
])("a series of outages is final if %s", (_, starts) => {
  const { outages } = withInterruptions({ since: 0, outages: [] }, starts, 60);
  expect(outages).toMatchObject([
    { until: 1_080, broke: { nth: 1 } },
    { until: 1_560, broke: { nth: 2 } },
  ]);
});
