/** Messages that a claim ends, and the alerts that tell of deaths. */
import { expect, test } from "bun:test";
import { forEachEngine } from "../../support/engines.ts";
import { BY, GUARDS, hold, STRICT, times } from "../../fixtures/store/guards.ts";
import { EVERYTHING, claiming, FAILED, only, request, settlement } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

const ALERTING = { alerts: { to: "anna", maxAttempts: 3, naming: { source: null, flags: "" } } };

forEachEngine((open) => {
  test.each(GUARDS)("a row %s expires", async (why, guard) => {
    await using world = await open();
    await guard(world);
    const { seq } = await world.enqueue({ ordering_key: "a", expires_at: T0 + 5 });
    await world.enqueue({ ordering_key: "a", deliver_to: "seat-2" });
    await world.advanceClock(4);
    expect(await world.claim(STRICT)).toEqual([]);
    await world.advanceClock(1);
    const next = why === "behind its key" ? [] : [{ seq: seq + 1, status: "delivering" }];
    expect(await world.claim(STRICT)).toMatchObject([
      {
        seq,
        status: "expired",
        attempt: 0,
        reason_summary: expect.stringMatching(/^expiry[^;]*$/),
      },
      ...next,
    ]);
    expect(await world.breaches()).toEqual([]);
  });

  test("a claim expires only when its lease is over", async () => {
    await using world = await open();
    await world.enqueue({ expires_at: T0 + 5, max_attempts: 1 });
    await world.claim();
    await world.advanceClock(14);
    expect(await world.claim()).toEqual([]);
    await world.advanceClock(1);
    expect(await world.claim()).toMatchObject([
      {
        status: "expired",
        reason_summary: expect.stringMatching(/^expiry.*runner of attempt 1 vanished$/),
      },
    ]);
  });

  test("a message whose runners all vanish is dead-lettered after its last attempt", async () => {
    await using world = await open();
    await world.enqueue({ max_attempts: 2 });
    for (const attempt of [1, 2]) {
      expect(await world.claim()).toMatchObject([{ status: "delivering", attempt }]);
      await world.advanceClock(15);
    }
    expect(only(await world.claim())).toMatchObject({
      reason_code: "dispatch.dead_letter.max_attempts",
      reason_summary: "the runner of attempt 2 of 2 vanished",
      last_error: "the runner vanished during attempt 2",
    });
  });

  test("a held message whose last acknowledgement does not come is dead-lettered", async () => {
    await using world = await open();
    await world.enqueue({ ordering_key: "a", ack_required: true, max_attempts: 1 });
    await world.enqueue({ ordering_key: "a" });
    await world.settle(only(await world.claim()));
    expect(await world.claim()).toEqual([]);
    await hold(world, { kind: "ping" });
    await world.advanceClock(10_000);
    expect(only(await world.claim()).reason_code).toBe("dispatch.dead_letter.ack_timeout");
    await world.store.resume(EVERYTHING, { ...BY, force: true });
    expect(await world.claimSeqs()).toEqual([2]);
    expect(await world.breaches()).toEqual([]);
  });

  test("one pass ends a limited number of messages, and sends none of the rest", async () => {
    await using world = await open();
    await world.enqueueAll(times(260, () => ({ expires_at: T0 })));
    for (const count of [256, 4]) {
      const taken = await world.claim({ atMost: 1 });
      expect(taken.map(({ status }) => status)).toEqual(times(count, () => "expired"));
    }
  });

  test("a pass without any route claims nothing, but still ends expired and exhausted messages", async () => {
    await using world = await open();
    const { store } = world;
    await store.enqueue([request(), request({ expires_at: T0 - 1 })]);
    const { taken } = await store.settleAndClaim(
      claiming({ defaultLeaseS: null, kinds: new Map([["ping", null]]) }),
    );
    expect(taken).toMatchObject([{ seq: 2, status: "expired" }]);
  });

  test.each(["fail", "vanish"])("of three that %s, one causes an alert at once", async (how) => {
    await using world = await open();
    await world.enqueueAll(times(3, () => ({ max_attempts: 1 })));
    const claims = await world.claim();
    await world.advanceClock(20);
    const settle = how === "fail" ? claims.map((claim) => settlement(claim, FAILED)) : [];
    const taken = await world.claim({}, { ...ALERTING, settle, dueBy: T0 + 15 });
    const alert = only(taken.filter(({ status }) => status === "delivering"));
    expect(alert).toMatchObject({ kind: "dead_letter", deliver_to: "anna", max_attempts: 3 });
    expect(alert.payload).toMatch(/Message 1 .*seat-1.*dead-lettered/);
    const waiting = "SELECT next_attempt_at FROM dispatch_outbox WHERE status = 'pending'";
    expect(await world.sql(waiting)).toEqual([{ next_attempt_at: T0 + 3_600 }]);
  });

  test("no alert is sent for an expiry, a failed alert, or an outcome that came too late", async () => {
    await using world = await open();
    await world.enqueue({ max_attempts: 1 });
    const late = only(await world.claim());
    await world.advanceClock(15);
    await world.claim();
    await world.settle(late, FAILED, ALERTING);
    await world.enqueueAll(times(2, () => ({ kind: "dead_letter", max_attempts: 1 })));
    await world.enqueue({ expires_at: T0 + 20 });
    await world.settle(only(await world.claim({ atMost: 1 })), FAILED, ALERTING);
    await world.claim();
    await world.advanceClock(15);
    expect(await world.claimSeqs({}, ALERTING)).toEqual([4, 3]);
    expect(await world.count("dispatch_outbox")).toBe(4);
  });
});
