/** The order of a key. */
import { expect } from "bun:test";
import type { Dispatch } from "../../../src/core/dispatch.ts";
import { forEachClaimPath } from "../../fixtures/store/claim_paths.ts";
import { AT_ONCE, BY, hold } from "../../fixtures/store/guards.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, OK, only, settlement, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

/** Enters a message for each key. Each has its own destination, so only the key orders them. */
function keyed(world: World, ...keys: (string | null)[]) {
  return world.enqueueAll(keys.map((key, n) => ({ ordering_key: key, deliver_to: `to-${n}` })));
}

/** Claims all that may go after so many seconds. */
async function after(world: World, seconds: number): Promise<number[]> {
  await world.advanceClock(seconds);
  const seqs = await world.claimSeqs();
  expect(await world.breaches()).toEqual([]);
  return seqs;
}

/** Lets the second of a key run, and brings the first back. */
async function overtake(world: World): Promise<Dispatch> {
  await keyed(world, "a", "a");
  await world.store.cancel({ seq: 1 }, BY);
  const younger = only(await world.claim());
  await world.store.retry({ seq: 1 }, AT_ONCE);
  return younger;
}

forEachClaimPath((open) => {
  test("is that of seq, one at a time, whatever the due times say", async () => {
    await using world = await open();
    await world.enqueueAll(
      [2, 1, 0].map((inS) => ({
        ordering_key: "a",
        deliver_to: `to-${inS}`,
        not_before: T0 + inS,
      })),
    );
    expect(await after(world, 1)).toEqual([]);
    for (const seq of [1, 2, 3]) {
      expect([await after(world, 1), await after(world, 0)]).toEqual([[seq], []]);
      await world.settle(await world.row(seq));
    }
  });

  test("leaves other keys, and rows without one, alone", async () => {
    await using world = await open("in a batch", "in one lane");
    await keyed(world, "a", "a", "b", null, "b", null, "A", "ab");
    expect(new Set(await after(world, 0))).toEqual(new Set([1, 3, 4, 6, 7, 8]));
  });

  test.each([
    ["for its acknowledgement", OK],
    ["to be tried again", FAILED],
  ])("is blocked by a row that waits %s", async (_, outcome) => {
    await using world = await open("inline");
    await world.enqueue({ ordering_key: "a", ack_required: true });
    await keyed(world, "a");
    await world.settle(only(await world.claim()), outcome);
    expect([await after(world, 0), await after(world, 60)]).toEqual([[], [1]]);
  });

  test("is blocked by a row that is held or has no route", async () => {
    await using world = await open();
    await world.enqueue({ ordering_key: "a", kind: "odd" });
    await keyed(world, "a");
    expect(await world.claim({ kinds: new Map([["odd", null]]) })).toEqual([]);
    await hold(world, { kind: "odd" });
    expect(await after(world, 0)).toEqual([]);
  });

  rareTest.each(["delivered", "acked", "dead", "expired", "cancelled", "purged"])(
    "goes on after a row that is %s",
    async (end) => {
      await using world = await open();
      const first = { ack_required: end === "acked", max_attempts: 1, expires_at: T0 + 60 };
      const { id, ack_token } = await world.enqueue({ ordering_key: "a", ...first });
      await keyed(world, "a");
      await world.claim({ defaultLeaseS: null });
      if (end === "cancelled") await world.store.cancel({ id }, BY);
      else if (end === "purged") await world.store.purge({ id }, { ...BY, force: false });
      else {
        const claim = only(await world.claim());
        if (end === "acked") await world.store.ack({ id }, ack_token ?? "");
        else if (end !== "expired") await world.settle(claim, end === "dead" ? FAILED : OK);
      }
      expect(await after(world, 60)).toEqual(end === "expired" ? [1, 2] : [2]);
    },
  );

  test("goes on in the pass that settles the one before", async () => {
    await using world = await open();
    await keyed(world, "a", "a", "a");
    const settle = [settlement(only(await world.claim()))];
    expect(await world.claimSeqs({}, { settle })).toEqual([2]);
  });

  test("puts a retried message back in its old position", async () => {
    await using world = await open("in one lane");
    await keyed(world, "a", "a", "a");
    await world.store.cancel({ seq: 1 }, BY);
    await world.claim({ defaultLeaseS: null });
    await world.store.retry({ seq: 1 }, { ...AT_ONCE, dueInS: 5 });
    expect([await after(world, 0), await after(world, 5)]).toEqual([[], [1]]);
    await world.settle(await world.row(1));
    expect(await after(world, 0)).toEqual([2]);
  });

  test("keeps a retried message from running beside a younger one, until that one's lease is over", async () => {
    await using world = await open("in one lane", "inline");
    await overtake(world);
    expect(await after(world, 14.875)).toEqual([]);
    // The runner of the younger one vanished. The two never wait for each other.
    expect(await after(world, 0.125)).toEqual([1]);
    await world.settle(await world.row(1));
    expect(await after(world, 0)).toEqual([2]);
  });

  test("starts a retried message only when the younger one is delivered", async () => {
    await using world = await open();
    const younger = await overtake(world);
    expect(await after(world, 0)).toEqual([]);
    await world.settle(younger);
    expect(await after(world, 0)).toEqual([1]);
  });

  test("holds even if the cache marks a later row as ready", async () => {
    await using world = await open();
    await world.enqueueAll([{ ordering_key: "a", not_before: T0 + 5 }, { ordering_key: "a" }]);
    await world.sql("UPDATE dispatch_outbox SET ready = true");
    expect(await world.claimSeqs()).toEqual([]);
    await world.advanceClock(5);
    expect(await world.claimSeqs()).toEqual([1]);
  });

  test("lets the younger one that runs settle, and then the older goes first", async () => {
    await using world = await open("in one lane");
    expect((await world.settle(await overtake(world), FAILED)).result).toBe("applied");
    expect(await after(world, 60)).toEqual([1]);
  });
});
