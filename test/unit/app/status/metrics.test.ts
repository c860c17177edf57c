import { describe, expect, test } from "bun:test";
import { exceededLimits } from "../../../../src/app/status/metrics.ts";
import { byShownName } from "../../../../src/app/status/source_metrics.ts";
import type { Metrics } from "../../../../src/store/view.ts";

const EMPTY: Metrics = {
  depth: 0,
  oldest_due_age: 0,
  status: { pending: 0, delivering: 0, delivered: 0, acked: 0, dead_letter: 0, expired: 0 },
  open_circuits: 0,
  holds: 0,
  dead_letters: {},
  lag: { count: 0, sum: 0, buckets: [] },
  attempts: [],
  dead_letters_total: [],
};

test("destinations on one host are one circuit, with the metrics of the worst", () => {
  const open = [
    {
      deliver_to: "https://hooks.example.com/secret1",
      failures: 5,
      failing_since: 30,
      failed_at: 90,
      opened_at: 40,
      open_until: 160,
    },
    {
      deliver_to: "d",
      failures: 6,
      failing_since: 31,
      failed_at: 91,
      opened_at: 41,
      open_until: 161,
    },
    {
      deliver_to: "https://hooks.example.com/secret2",
      failures: 7,
      failing_since: 32,
      failed_at: 92,
      opened_at: 42,
      open_until: 130,
    },
  ];
  expect(byShownName(open)).toEqual([
    {
      deliver_to: "https://hooks.example.com",
      failures: 7,
      failing_since: 30,
      failed_at: 92,
      opened_at: 40,
      open_until: 130,
      destinations: 2,
    },
    {
      deliver_to: "d",
      failures: 6,
      failing_since: 31,
      failed_at: 91,
      opened_at: 41,
      open_until: 161,
      destinations: 1,
    },
  ]);
});

describe("a limit", () => {
  const metrics: Metrics = {
    ...EMPTY,
    depth: 3,
    oldest_due_age: 60,
    status: { ...EMPTY.status, dead_letter: 1 },
  };
  test("that is just reached is not exceeded", () => {
    expect(exceededLimits(metrics, { ageMs: 60_000, dead: 1, pending: 3 })).toEqual([]);
    expect(exceededLimits(EMPTY, { ageMs: 0, dead: 0, pending: 0 })).toEqual([]);
  });

  test("that is exceeded is reported on its own line", () => {
    expect(exceededLimits(metrics, { ageMs: 59_999, dead: 0, pending: 2 })).toEqual([
      expect.stringMatching(/oldest.* 1m .* 59s999ms/),
      expect.stringMatching(/^1 dead letter.* 0/),
      expect.stringMatching(/^3 unfinished.* 2/),
    ]);
    expect(exceededLimits(metrics, {})).toEqual([]);
  });
});
