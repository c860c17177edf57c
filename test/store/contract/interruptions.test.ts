/** A claim knows the interruptions before it, and agrees with the texts that 0.13.0 reads. */
import { describe, expect, test } from "bun:test";
import { type Claim, isFragile } from "../../../src/core/claim.ts";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { MESSAGE_FIELDS } from "../../../src/core/fields.ts";
import { vanishedAttemptIn } from "../../../src/core/stored_text.ts";
import { forEachEngine } from "../../support/engines.ts";
import { CIRCUIT, FAILED, HOLDER, only, type World } from "../../support/world.ts";

const REFUNDED: Outcome = { kind: "refunded", error: "stopped", waitMs: 0 };
const RELEASED: Outcome = { kind: "released", error: "stopped", exhausted: false };
const SENDER = { holder: HOLDER, circuit: CIRCUIT, perDestination: 9 };

/** Returns the fields of a claim, after checking them against its texts and its public keys. */
function factsOf(claim: Claim): object {
  const { refunds, tookOver } = claim;
  expect(refunds).toBe(JSON.parse(claim.metadata).refunds);
  expect(tookOver === true).toBe(vanishedAttemptIn(claim.reason_summary) !== null);
  expect(Object.keys(claim)).toEqual(MESSAGE_FIELDS);
  return { refunds, tookOver };
}

/** Claims the only message, and ends its attempt. Without an outcome, its runner vanishes. */
async function attempt(world: World, outcome: Outcome | null): Promise<void> {
  const claim = only(await world.claim());
  if (outcome !== null) await world.settle(claim, outcome);
  await world.advanceClock(3_600);
}

const PASTS: [name: string, outcomes: (Outcome | null)[], facts: object][] = [
  ["no attempt", [], {}],
  ["a failure", [FAILED], {}],
  ["a crash", [null], { tookOver: true }],
  ["a crash and a failure", [null, FAILED], {}],
  ["a crash and a release", [null, RELEASED], {}],
  ["two refunds", [REFUNDED, REFUNDED], { refunds: 2 }],
  ["a refund and a release", [REFUNDED, RELEASED], { refunds: 1 }],
  ["a refund and a failure", [REFUNDED, FAILED], {}],
  ["a refund and a crash", [REFUNDED, null], { refunds: 1, tookOver: true }],
];

forEachEngine((open) => {
  test.each(PASTS)("a search after %s", async (_, outcomes, facts) => {
    await using world = await open();
    await world.enqueue();
    for (const outcome of outcomes) await attempt(world, outcome);

    const ahead = await world.claim({ freeSlots: 0 });
    const claim = ahead[0] ?? only(await world.claim());
    expect(factsOf(claim)).toEqual(facts);
    expect(isFragile(claim)).toBe(ahead.length === 0);
  });

  test("a last attempt is fragile, and is not claimed ahead", async () => {
    await using world = await open();
    await world.enqueue({ max_attempts: 1 });
    expect(await world.claim({ freeSlots: 0 })).toEqual([]);
    expect(isFragile(only(await world.claim()))).toBe(true);
  });

  test("each claim of a batch has its own facts", async () => {
    await using world = await open();
    await world.enqueueAll([{}, {}, {}]);
    const [failed, refunded] = await world.claim();
    await world.settle(failed, FAILED);
    await world.settle(refunded, REFUNDED);
    await world.advanceClock(3_600);

    const claims = (await world.claim()).toSorted((a, b) => a.seq - b.seq);
    expect(claims.map(factsOf)).toEqual([{}, { refunds: 1 }, { tookOver: true }]);
  });

  describe.each([0, 2])("after %d refunds", (count) => {
    async function refunded(world: World) {
      const answer = await world.enqueue();
      for (let n = 0; n < count; n++) await attempt(world, REFUNDED);
      return answer;
    }
    const facts = count === 0 ? {} : { refunds: count };

    test("a claim of a given message", async () => {
      await using world = await open();
      const given = await world.row((await refunded(world)).seq);
      const kinds = new Map([[given.kind, 15]]);
      const claim = only(await world.store.claimGiven([given], { ...SENDER, kinds }));
      expect(factsOf(claim)).toEqual(facts);
    });

    test("the claim of enqueue --now", async () => {
      await using world = await open();
      const answer = await refunded(world);
      const { claim } = await world.store.enqueueClaimed(answer, { ...SENDER, leaseS: 15 });
      expect(factsOf(claim)).toEqual(facts);
    });
  });
});
