import { expect, test } from "bun:test";
import { followsGap } from "../../../src/diagnostics/gaps.ts";

const NOW = 1_000_000;
const NONE = { running: [], ended: null, once: null };

const runner = (agoS: number, more = {}) => ({ holder: "h", path: "", since: NOW - agoS, ...more });
const cron = (agoS: number, gap_s: number | null) => ({ once: { latest: runner(agoS), gap_s } });
const signed = (agoS: number) => runner(9_000, { report: { at: NOW - agoS } });
const seen = (agoS: number) => runner(9_000, { seen: { at: NOW - agoS } });

test.each([
  ["no runner so far", {}, false],
  ["cron that has skipped a minute", cron(120, 60), false],
  ["cron that has skipped two", cron(180, 60), true],
  ["an hourly timer that is a minute late", cron(3_660, 3_600), false],
  ["an hourly timer that has missed a run", cron(7_200, 3_600), true],
  ["a long run of cron", { once: { latest: signed(50), gap_s: 60 } }, false],
  ["a restart of the service", { ended: runner(9_000, { ended_at: NOW - 10 }) }, false],
  ["a shutdown", { ended: runner(9_000, { ended_at: NOW - 600 }) }, true],
  ["a runner that has slept or was killed", { running: [signed(600)] }, true],
  ["that beside a live one on another host", { running: [seen(600), seen(20)] }, false],
  ["late cron beside a live runner", { ...cron(9_000, 60), running: [signed(60)] }, false],
  ["a clock that was set back", { running: [signed(-600)] }, false],
])("%s", (_, runners, expected) => {
  expect(followsGap({ ...NONE, ...runners }, NOW)).toBe(expected);
});
