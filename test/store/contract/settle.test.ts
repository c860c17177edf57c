/** What the outcome of an attempt does, and the renewal of a lease. */
import { describe, expect, test } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { forEachEngine } from "../../support/engines.ts";
import { BY } from "../../fixtures/store/guards.ts";
import {
  claiming,
  FAILED,
  HOLDER,
  OK,
  only,
  passOptions,
  REPORT,
  request,
  settlement,
} from "../../support/world.ts";
import { POLICY, T0 } from "../../support/basics.ts";

forEachEngine((open, engine) => {
  test.each<[Outcome, reason: string, attempt: number, waitS: number]>([
    [OK, "delivered.transport_ok", 1, 0],
    [FAILED, "pending.retry_backoff", 1, 60],
    [{ ...FAILED, retryAfterMs: 2_500 }, "pending.retry_backoff", 1, 2.5],
    // The expiry comes before the end of this wait.
    [{ ...FAILED, retryAfterMs: 500_000 }, "pending.retry_backoff", 1, 99],
    [{ kind: "rejected", report: REPORT, error: "never" }, "dead_letter.rejected", 1, 0],
    [{ kind: "fault", error: "no such command" }, "pending.config_fault", 0, 30],
    [{ kind: "released", error: "shut down", exhausted: false }, "pending.released", 0, 0],
  ])("$kind is written as the runner reports it (%#)", async (outcome, reason, attempt, waitS) => {
    await using world = await open();
    await world.enqueue({ expires_at: T0 + 100 });
    const claim = only(await world.claim());
    await world.advanceClock(1);
    const { result, move } = await world.settle(claim, outcome);
    expect([result, move.nextAttemptAt]).toEqual(["applied", world.now + waitS]);
    const moved = {
      status: move.to,
      reason_code: `dispatch.${reason}`,
      reason_summary: move.summary,
    };
    expect(await world.row(1)).toMatchObject({
      ...moved,
      attempt,
      // A released message gets its old due time back.
      next_attempt_at: outcome.kind === "released" ? T0 : move.nextAttemptAt,
      last_error: move.lastError,
      lock_token: null,
      holder: null,
    });
    expect(await world.sql("SELECT * FROM status_transitions WHERE id > 2")).toMatchObject([
      { ...moved, previous_status: "delivering", actor: HOLDER, created_at: world.now },
    ]);
  });

  test("the second attempt in a row without a route is the last, where faults fail", async () => {
    await using world = await open();
    await world.enqueue();
    const policy = { ...POLICY, onConfigError: "fail" } as const;
    const outcome = { kind: "unresolvable", error: "no route" } as const;
    for (const reason of ["pending.retry_backoff", "dead_letter.unresolvable"]) {
      const claim = only(await world.claim());
      await world.store.settleAndClaim(passOptions({ settle: [{ claim, outcome, policy }] }));
      expect(await world.row(1)).toMatchObject({ reason_code: `dispatch.${reason}` });
      await world.advanceClock(60);
    }
  });

  test("a late outcome counts, unless the claim was taken, acknowledged or purged", async () => {
    await using world = await open();
    await world.enqueueAll([{}, {}, { ack_required: true }, {}]);
    const late = await world.claim();
    await world.advanceClock(15);
    const taken = only(await world.claim({ atMost: 1 }));
    await world.store.ack({ seq: 3 }, late[2]?.ack_token ?? "");
    await world.store.purge({ seq: 4 }, { ...BY, force: true });
    const settle = late.map((claim) => settlement(claim));
    const { settled } = await world.store.settleAndClaim(passOptions({ settle }));
    expect(settled.map(({ result }) => result)).toEqual(["lost", "applied", "acked", "lost"]);
    expect(await world.row(1)).toEqual(taken);
  });

  test("an outcome is written whatever the command has printed", async () => {
    await using world = await open();
    await world.enqueue({ max_attempts: 1 });
    const odd = "a\0b \\u0000 $seq outbox.clock() '\"";
    const outcome = { ...FAILED, error: odd, report: { ...REPORT, head: odd, tail: "\uD83D" } };
    const alerts = { to: "anna", maxAttempts: 3, naming: { source: null, flags: "" } };
    await world.settle(only(await world.claim()), outcome, { alerts });
    const { last_error, metadata } = await world.row(1);
    // No text of PostgreSQL can hold a NUL.
    expect(last_error).toBe(engine === "sqlite" ? odd : odd.replace("\0", "\uFFFD"));
    expect(JSON.parse(metadata)).toMatchObject({ head: odd, tail: "\uD83D" });
    expect(await world.claim()).toMatchObject([{ deliver_to: "anna" }]);
  });

  test("settles without claiming", async () => {
    await using world = await open();
    const { store } = world;
    await store.enqueue([request(), request()]);
    const { taken } = await store.settleAndClaim(claiming({ atMost: 1 }));
    const settle = taken.map((one) => ({
      claim: one,
      outcome: { kind: "ok", report: REPORT } as const,
      policy: POLICY,
    }));
    expect(await store.settleAndClaim({ ...passOptions(), settle })).toMatchObject({
      settled: [{ result: "applied" }],
      taken: [],
    });
    expect([(await world.row(1)).status, (await world.row(2)).status]).toEqual([
      "delivered",
      "pending",
    ]);
  });

  describe("renewal", () => {
    test("extends a claim under its token without a history row, and does not revive a lost claim", async () => {
      await using world = await open();
      const { store } = world;
      await store.enqueue([request(), request()]);
      const { taken } = await store.settleAndClaim(claiming());
      const renew = taken.map(({ seq, lock_token: token }) => ({
        seq,
        lockToken: seq === 1 ? (token ?? "") : "another",
        leaseS: 20,
      }));
      await world.advanceClock(10);
      const before = await world.count("status_transitions");
      expect((await store.settleAndClaim({ ...passOptions(), renew })).renewed).toEqual([
        true,
        false,
      ]);
      expect([(await world.row(1)).next_attempt_at, (await world.row(2)).next_attempt_at]).toEqual([
        T0 + 30,
        T0 + 15,
      ]);
      expect(await world.count("status_transitions")).toBe(before);
      await world.advanceClock(19);
      expect((await store.settleAndClaim(claiming())).taken.map((one) => one.seq)).toEqual([2]);
    });

    test("of what a consumer acknowledged, or another runner took over, is refused", async () => {
      await using world = await open();
      const { store } = world;
      const [answer] = await store.enqueue([request({ ack_required: true }), request()]);
      const { taken } = await store.settleAndClaim(claiming());
      await store.ack({ seq: 1 }, answer?.ack_token ?? "");
      await world.advanceClock(15);
      await store.settleAndClaim({ ...claiming(), holder: "desk 2 2" });
      const renew = taken.map(({ seq, lock_token: token }) => ({
        seq,
        lockToken: token ?? "",
        leaseS: 20,
      }));
      expect((await store.settleAndClaim({ ...passOptions(), renew })).renewed).toEqual([
        false,
        false,
      ]);
    });

    test("settles, renews and claims in one commit, and fills the slots that became free", async () => {
      await using world = await open();
      const { store } = world;
      await store.enqueue([request(), request(), request()]);
      const first = await store.settleAndClaim(claiming({ perDestination: 2 }));
      expect(first.taken.map((one) => one.seq)).toEqual([1, 2]);
      const [done, on] = first.taken;
      if (done === undefined || on === undefined) throw new Error("nothing was claimed");
      const outcome = { kind: "ok", report: REPORT } as const;
      const next = await store.settleAndClaim({
        ...claiming({ perDestination: 2 }),
        settle: [{ claim: done, outcome, policy: POLICY }],
        renew: [{ seq: on.seq, lockToken: on.lock_token ?? "", leaseS: 15 }],
      });
      expect([next.settled[0]?.result, next.renewed, next.taken.map((one) => one.seq)]).toEqual([
        "applied",
        [true],
        [3],
      ]);
      expect((await world.row(1)).status).toBe("delivered");
    });
  });
});
