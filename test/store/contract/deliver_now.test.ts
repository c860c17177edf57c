/** An enqueue that claims its message in the same commit. */
import { describe, expect } from "bun:test";
import type { EnqueueRequest } from "../../../src/core/request.ts";
import type { EnqueuedClaimed } from "../../../src/store/delivery.ts";
import { forEachEngine } from "../../support/engines.ts";
import { GUARDS, hold, openCircuit, STRICT } from "../../fixtures/store/guards.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { CIRCUIT, request, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

function deliverNow(world: World, otherwise: Parameters<typeof request>[0] = {}, limits = STRICT) {
  const options = { holder: "shop 7 7", leaseS: 30, circuit: CIRCUIT, ...limits };
  return world.store.enqueueClaimed(request(otherwise), options);
}

/** Claims a message that is stored already, as `enqueue --now` does for several destinations. */
async function deliverStored(world: World, otherwise: Partial<EnqueueRequest>) {
  const options = { holder: "shop 7 7", leaseS: 30, circuit: CIRCUIT, ...STRICT };
  return world.store.enqueueClaimed(await world.enqueue(otherwise), options);
}

forEachEngine((open) => {
  test.each([1, 1_000_000])("a body of %d characters is enqueued with a lease", async (size) => {
    await using world = await open();
    const body = { text: "x".repeat(size) };
    const { answer, claim, refusal } = await deliverNow(world, { body, ordering_key: "a" });
    const leased = { status: "delivering", attempt: 1, next_attempt_at: T0 + 30 };
    expect([claim, refusal]).toEqual([await world.row(1), null]);
    expect(claim).toMatchObject({ ...leased, holder: "shop 7 7" });
    expect(answer).toMatchObject({ ...leased, seq: 1, outcome: "created" });
    expect(await world.count("status_transitions")).toBe(2);
    expect(await world.claim()).toEqual([]);
    await world.advanceClock(30);
    expect(await world.claimSeqs()).toEqual([1]);
  });

  test("ignores an ended hold and an older message, and is the only probe", async () => {
    await using world = await open();
    await openCircuit(world);
    await hold(world, {}, 60);
    await world.enqueue();
    await world.advanceClock(60);
    const wide = { perDestination: 4, paceS: 0 };
    expect((await deliverNow(world, {}, wide)).claim?.seq).toBe(3);
    expect(await world.count("dispatch_holds")).toBe(0);
    expect((await deliverNow(world, {}, wide)).refusal).toBe("circuit open");
    expect(await world.claim()).toEqual([]);
  });

  test("raises a default limit to that of the route", async () => {
    await using world = await open();
    const attemptLimits = { "": { maxAttempts: 149, retryLimit: "time" } };
    const { claim } = await deliverNow(world, {}, { ...STRICT, attemptLimits });
    expect(claim).toMatchObject({ max_attempts: 149, reason_summary: "attempt 1 of 149" });
  });

  test("counts for the pace", async () => {
    await using world = await open();
    await deliverNow(world);
    await world.enqueue();
    expect(await world.claim({ paceS: STRICT.paceS })).toEqual([]);
  });
});

/** Declares the tests that every way to claim at an enqueue must pass. */
function obeysConditions(
  open: () => Promise<World>,
  deliver: (world: World, otherwise: Partial<EnqueueRequest>) => Promise<EnqueuedClaimed>,
): void {
  test("claims the first message of a key", async () => {
    await using world = await open();
    const { claim, refusal } = await deliver(world, { ordering_key: "a" });
    expect([claim, refusal]).toEqual([await world.row(1), null]);
    expect(claim?.status).toBe("delivering");
  });

  rareTest.each(GUARDS)("is refused as %s, and waits for a runner", async (refusal, guard) => {
    await using world = await open();
    await guard(world);
    const got = await deliver(world, { ordering_key: "a" });
    expect(got).toMatchObject({ claim: null, refusal, answer: { status: "pending" } });
    expect(await world.row(got.answer.seq)).toMatchObject({ status: "pending", attempt: 0 });
    expect(await world.breaches()).toEqual([]);
  });

  rareTest.each([
    ["not due", { not_before: T0 + 5 }],
    ["expired", { expires_at: T0 - 5 }],
    ["duplicate", { dedup_key: "k" }],
  ])("is refused as %s", async (refusal, otherwise) => {
    await using world = await open();
    await world.enqueue({ dedup_key: "k" });
    expect(await deliver(world, otherwise)).toMatchObject({ claim: null, refusal });
    expect(await world.count("dispatch_outbox WHERE status <> 'pending'")).toBe(0);
  });
}

forEachEngine((open) => {
  describe("a new message", () => obeysConditions(open, deliverNow));
  describe("a stored message", () => obeysConditions(open, deliverStored));
});
