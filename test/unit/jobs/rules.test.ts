/** Which failed run the overdue alert names. */
import { expect, test } from "bun:test";
import { addressOf } from "../../../src/jobs/recipient.ts";
import { newAlert } from "../../../src/jobs/rules.ts";
import type { FailedRun } from "../../../src/jobs/state.ts";

const OVERDUE_S = 10_000;
const NOW = 2_000;
const FIRST: FailedRun = { endedAt: 1_000, exitCode: 1, signal: null };
const LATEST: FailedRun = { endedAt: NOW, exitCode: 2, signal: null };

/** Returns the failure that the alert names after a further one. */
function namedAfter(succeededAt: number): FailedRun | undefined {
  const recipient = { kind: "note", to: "me" };
  const address = addressOf(recipient);
  const alert = { armedAt: 0, dueAt: OVERDUE_S, isOrdered: false, address, failure: FIRST };
  const state = {
    alert,
    lastSuccess: { endedAt: succeededAt, durationS: 1 },
    mayHaveWaitingAlert: true,
    mayHaveWaitingReport: false,
  };
  const run = { isSuccess: false, failure: LATEST, report: undefined, recipient, now: NOW };
  return (newAlert(OVERDUE_S, state, run) ?? alert).failure;
}

test("the alert keeps naming the first failure of an outage", () => {
  expect(namedAfter(FIRST.endedAt - 1)).toBe(FIRST);
});

test("a success that has missed the database ends that outage", () => {
  expect(namedAfter(FIRST.endedAt + 1)).toBe(LATEST);
  expect(namedAfter(NOW)).toBe(LATEST);
});

test("a success from before the clock was set back does not end it", () => {
  expect(namedAfter(NOW + 1)).toBe(FIRST);
});
