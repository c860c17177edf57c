/** What a run that drains would do now. */
import { expect, test } from "bun:test";
import type { DryRunOptions } from "../../../src/store/dry_run.ts";
import { forEachEngine } from "../../support/engines.ts";
import { attempt, DAY_S, hold, many, TOUCHY } from "../../fixtures/store/reading.ts";
import { FAILED, settlement } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

const OPTIONS: DryRunOptions = {
  ...TOUCHY,
  kinds: new Map([
    ["ping", 15],
    ["lost", 15],
  ]),
  defaultLeaseS: null,
  perDestination: 1,
  kindsDiffer: true,
  settlementOf: (claim) =>
    claim.kind === "lost"
      ? {
          claim,
          outcome: { kind: "unresolvable", error: "no route" },
          policy: { ...settlement(claim).policy, onConfigError: "fail" },
        }
      : settlement(claim),
};

forEachEngine((open) => {
  test("a dry run reports what would be sent, fail and end, and changes nothing", async () => {
    await using world = await open();
    const { store } = world;
    await attempt(world, [{ ack_required: true, max_attempts: 1 }]);
    await world.enqueueAll([
      { ordering_key: "k" },
      { ordering_key: "k" },
      { expires_at: T0 + 1 },
      { kind: "lost", deliver_to: "nobody" },
    ]);
    await world.advanceClock(DAY_S);
    const state = async () => [
      await world.sql("SELECT * FROM dispatch_outbox ORDER BY seq"),
      await world.count("status_transitions"),
      await store.metrics(),
      await store.failing(),
    ];
    const before = await state();
    const { moves, left } = await store.dryRun(OPTIONS);
    expect(moves).toMatchObject([
      { seq: 2, action: "send", status: "pending", attempt: 0, error: null },
      { seq: 3, action: "send" },
      { seq: 4, action: "expire", reason_code: "dispatch.expired.deadline" },
      { seq: 5, action: "fail", error: "no route" },
      { seq: 1, action: "die", reason_code: "dispatch.dead_letter.ack_timeout" },
    ]);
    expect(left).toEqual([]);
    expect(await state()).toEqual(before);
  });

  test("a dry run counts what stays, by cause", async () => {
    await using world = await open();
    await attempt(world, [{ deliver_to: "away" }], FAILED, TOUCHY);
    await world.enqueue({ deliver_to: "busy", ordering_key: "k" });
    await world.claim();
    const { id } = await hold(world, { deliverTo: "bank" });
    await world.enqueueAll([
      ...many(2, () => ({ ordering_key: "k" })),
      ...["busy", "away", "away", "bank"].map((deliver_to) => ({ deliver_to })),
      { kind: "stopped" },
      { not_before: T0 + 9 },
    ]);
    const { moves, left } = await world.store.dryRun(OPTIONS);
    expect(moves).toEqual([]);
    expect(left).toMatchObject([
      { why: null, count: 1 },
      { why: "behind its key", count: 2, first: 2 },
      { why: "circuit open", count: 2, deliver_to: "away" },
      { why: "destination full", count: 1, deliver_to: "busy" },
      { why: "held", count: 1, hold: id },
      { why: "no route", count: 1, kind: "stopped" },
    ]);
  });
});
