import { expect, test } from "bun:test";
import type { Outcome } from "../../src/core/dispatch.ts";
import { createStore } from "../../src/store/sqlite/engine.ts";
import { countedEntropy, enqueueOne, handClock, memory, POLICY } from "../support/basics.ts";

const DAY = 86_400;
const REPORT = { exit: 64, signal: null, durationMs: 1, head: "", tail: "" };
const REJECTED: Outcome = { kind: "rejected", report: REPORT, error: "exit 64" };
const FAILED: Outcome = { kind: "failed", report: REPORT, error: "exit 1", retryAfterMs: null };

function world() {
  const db = memory();
  const clock = handClock();
  const store = createStore(db, "memory", { clock, entropy: countedEntropy() });
  const options = {
    holder: "desk 1 1",
    renew: [],
    circuit: { failures: 0, cooldownS: 60 },
    dueBy: null,
  };
  /** Lets a message die on its only attempt. */
  async function dies(deliver_to: string, outcome = REJECTED): Promise<void> {
    enqueueOne(db, { deliver_to, max_attempts: 1 }, clock.now());
    const claim = { atMost: 1, defaultLeaseS: 15, kinds: new Map(), perDestination: 4 };
    const { taken } = await store.settleAndClaim({
      ...options,
      settle: [],
      claim: { ...claim, inFlight: [] },
    });
    const settle = taken.map((each) => ({ claim: each, outcome, policy: POLICY }));
    await store.settleAndClaim({ ...options, settle, claim: null });
  }
  return { clock, store, dies };
}

test("the dead letters of a period are reported by reason and destination, the most frequent first", async () => {
  const { clock, store, dies } = world();
  await dies("seat-1");
  clock.advance(DAY);
  const at = clock.now();
  for (const [to, outcome] of [
    ["seat-2", FAILED],
    ["seat-1", REJECTED],
    ["seat-1", REJECTED],
  ] as const)
    await dies(to, outcome);
  expect(await store.newDeadLetters(DAY)).toEqual([
    {
      reason: "rejected",
      deliver_to: "seat-1",
      count: 2,
      expired: 0,
      seq: expect.any(Number),
      died_at: at,
    },
    { reason: "max_attempts", deliver_to: "seat-2", count: 1, expired: 0, seq: 2, died_at: at },
  ]);
  expect(await store.newDeadLetters(2 * DAY)).toMatchObject([{ count: 3 }, { count: 1 }]);
});

test("a retried message no longer counts as a dead letter", async () => {
  const { store, dies } = world();
  await dies("seat-1");
  await store.retry({ seq: 1 }, { actor: "anna", dryRun: false, dueInS: 0, expiresInS: null });
  expect(await store.newDeadLetters(DAY)).toEqual([]);
});

test("dead letters that were marked as seen no longer count, but later ones do", async () => {
  const { clock, store, dies } = world();
  await dies("seat-1");
  clock.advance(1);
  await store.markSeen();
  expect(await store.newDeadLetters(DAY)).toEqual([]);
  clock.advance(1);
  await dies("seat-2");
  expect(await store.newDeadLetters(DAY)).toMatchObject([{ deliver_to: "seat-2", count: 1 }]);
});

test("a clock that was set back hides no dead letter", async () => {
  const { clock, store, dies } = world();
  await store.markSeen();
  clock.advance(-7_200);
  await dies("seat-1");
  expect(await store.newDeadLetters(DAY)).toMatchObject([{ deliver_to: "seat-1" }]);
  clock.advance(3 * 3_600);
  expect(await store.newDeadLetters(DAY)).toMatchObject([{ deliver_to: "seat-1" }]);
});
