/** Moves from each engine to each. */
import { describe, expect } from "bun:test";
import {
  advance,
  audit,
  BY,
  CANCEL_ALL,
  claimed,
  finish,
  FIRST,
  move,
  moveOptions,
  PURGE,
  PURGE_ALL,
  RETRY,
} from "../../fixtures/store/changes.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest } from "../../support/matrix.ts";
import { EVERYTHING, FAILED, only, request, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

const KEYED = { ordering_key: "k" };

/** Sends all that can be sent, and returns the ids in that order. */
async function drain(world: World): Promise<string[]> {
  const [claim] = await world.claim({ atMost: 1 });
  if (claim === undefined) return [];
  await world.settle(claim);
  return [claim.id, ...(await drain(world))];
}

forEachEngine((from) => describe("into", () => forEachEngine((into) => moves(from, into))));

function moves(from: () => Promise<World>, into: () => Promise<World>): void {
  const declaring =
    (declare: typeof test) =>
    (name: string, play: (here: World, there: World) => Promise<void>): void =>
      declare(name, async () => {
        await using here = await from();
        await using there = await into();
        // Both count their ids and tokens, which must differ.
        for (let skipped = 0; skipped < 2_000; skipped += 1) there.deps.entropy.id();
        await play(here, there);
      });
  const between = declaring(test);
  const rarelyBetween = declaring(rareTest);

  between("a handler's message takes its reservation along", async (here, there) => {
    await here.store.reserveKinds(["declared", "staying"]);
    const assumed = { ...request({ kind: "guess", deliver_to: "guess" }), assumes_handler: true };
    await here.store.enqueue([request({ kind: "declared" }), assumed, request()]);
    await there.enqueue({ kind: "guess" });

    const { moved, reserved } = await finish(move(here, there));
    expect([moved, Object.fromEntries(reserved)]).toEqual([
      3,
      { declared: "confirmed", guess: "assumed" },
    ]);
    expect((await there.claim()).map(({ kind, deliver_to }) => [kind, deliver_to])).toEqual([
      ["guess", "seat-1"],
      ["ping", "seat-1"],
    ]);
    expect(await there.claim({ forHandlers: true })).toHaveLength(2);
  });

  rarelyBetween("a move reserves no more than an enqueue there would", async (here, there) => {
    const assuming = (kind: string) => ({
      ...request({ kind, deliver_to: kind }),
      assumes_handler: true as const,
    });
    await here.store.enqueue([assuming("ping"), assuming("routed"), assuming("raised"), request()]);
    await here.store.reserveKinds(["raised"]);
    await there.store.enqueue([assuming("raised")]);
    const put = [{ kind: "routed", hasCircuit: false, fallbackAfterS: null }];
    await there.store.setRoutes({ put, remove: [], changesFallbacks: false });
    const reserved = async () => Object.fromEntries(await there.store.reservations());

    const preview = await finish(move(here, there, { dryRun: true }));
    expect(Object.fromEntries(preview.reserved)).toEqual({ ping: "assumed", raised: "confirmed" });
    expect(await reserved()).toEqual({ raised: "assumed" });
    await finish(move(here, there, { which: [2, 3, 4] }));
    expect(await reserved()).toEqual({ raised: "confirmed" });
  });

  rarelyBetween("a message that the target refuses reserves nothing there", async (here, there) => {
    await here.store.reserveKinds(["taken", "behind", "moved"]);
    const taken = { kind: "taken", dedup_key: "d" };
    await here.enqueueAll([
      { ...taken, ...KEYED },
      { kind: "behind", ...KEYED },
      { kind: "moved" },
    ]);
    await there.enqueue(taken);

    for (const dryRun of [true, false]) {
      const { moved, reserved } = await finish(move(here, there, { dryRun }));
      expect([moved, [...reserved.keys()]]).toEqual([1, ["moved"]]);
    }
    expect(await there.claim()).toMatchObject([taken]);
  });

  between("every field is moved except the attempts", async (here, there) => {
    await here.enqueueAll([
      {
        ...KEYED,
        body: { z: '\0 \\ "ü" 🦆', a: 1 },
        dedup_key: '{"once"}',
        ack_required: true,
        expires_at: T0 + 500.125,
        not_before: T0 + 50,
        max_attempts: 3,
        tenant_id: "t",
        session_id: "s",
      },
      {},
    ]);
    await here.settle(only(await here.claim()), FAILED);
    const [first, second] = [await here.row(1), await here.row(2)];
    expect((await finish(move(here, there, { dryRun: true }))).moved).toBe(2);
    expect([await there.count("dispatch_outbox"), await here.store.holds()]).toEqual([0, []]);
    expect((await finish(move(here, there))).moved).toBe(2);
    const { route } = moveOptions(here, there);
    const reason_summary = `moved from ${route.from}`;
    expect(await there.row(1)).toEqual({ ...first, actor: "anna", reason_summary });
    expect(await there.row(2)).toMatchObject({ id: second.id, attempt: 0, next_attempt_at: T0 });
    expect(await audit(here)).toEqual(
      [1, 2].map((seq) => ["dispatch.move", { into: route.into, seq }]),
    );
    expect(await audit(there)).toMatchObject(
      [1, 2].map((seq) => ["dispatch.move", { from: route.from, seq, verdict: "entered" }]),
    );
    for (const world of [here, there])
      expect(await world.sql("SELECT target_id AS id FROM admin_events e ORDER BY e.id")).toEqual([
        { id: first.id },
        { id: second.id },
      ]);
    expect([await here.count("dispatch_outbox"), await here.store.holds()]).toEqual([0, []]);
  });

  rarelyBetween("what is due stays due where the clock is an hour behind", async (here, there) => {
    await here.advanceClock(3_600);
    await here.enqueue();
    await finish(move(here, there));
    expect(await claimed(there)).toEqual([1]);
  });

  between("each message that stays has a reason", async (here, there) => {
    await here.enqueue({ ack_required: true });
    await here.settle(only(await here.claim()));
    await here.enqueueAll([KEYED, KEYED]);
    await here.claim();
    await here.enqueueAll([
      { dedup_key: "once", ordering_key: "l" },
      { ordering_key: "l" },
      {},
      {},
    ]);
    await there.enqueue({ dedup_key: "once" });
    await here.store.cancel({ seq: 6 }, BY);
    const which = [1, 2, 3, 4, 5, 6, 7];
    const reasons = ["sent", "live", "live", "taken", "behind", "wrong_status", "moved"];
    for (const dryRun of [true, false]) {
      const { moved, refused } = await finish(move(here, there, { which, dryRun }));
      expect(which.map((seq): string => refused.get(seq) ?? "moved")).toEqual(reasons);
      expect(moved).toBe(1);
    }
    expect(await claimed(here)).toEqual([4]);
  });

  rarelyBetween("no message overtakes an earlier one of its key", async (here, there) => {
    await here.enqueueAll([KEYED, KEYED, KEYED]);
    const { refused } = await finish(move(here, there, { which: [2, 3] }));
    expect(Object.fromEntries(refused)).toEqual({ 2: "behind", 3: "behind" });
    expect((await finish(move(here, there, { which: [1, 2] }))).moved).toBe(2);
    expect(await claimed(here)).toEqual([3]);
  });

  rarelyBetween("no message overtakes one that is retried meanwhile", async (here, there) => {
    await here.enqueueAll([KEYED, KEYED]);
    await here.store.cancel(FIRST, BY);
    const moving = await advance(move(here, there), "set aside");
    await here.store.retry(FIRST, RETRY);
    expect([...(await finish(moving)).refused]).toEqual([[2, "behind"]]);
    expect(await drain(here)).toHaveLength(2);
  });

  rarelyBetween(
    "the claims of a vanished runner move, also past their expiry",
    async (here, there) => {
      await here.enqueueAll([{}, { expires_at: T0 + 5 }]);
      const claims = await here.claim();
      for (const world of [here, there]) await world.advanceClock(15);
      const moving = await advance(move(here, there), "set aside");
      for (const claim of claims) expect((await here.settle(claim)).result).toBe("lost");
      await finish(moving);
      expect(await there.claim()).toMatchObject([{ status: "expired" }, { status: "delivering" }]);
    },
  );

  for (const cut of ["set aside", "read", "entered", "let go"] as const)
    rarelyBetween(`a move that stalls at "${cut}" repeats nothing`, async (here, there) => {
      const ids = (await here.enqueueAll([KEYED, KEYED])).map(({ id }) => id);
      const stalled = await advance(move(here, there), cut);
      const sent: string[] = [];
      for (const next of [null, move(here, there, { which: null }), stalled]) {
        if (next !== null) await finish(next);
        sent.push(...(await drain(here)), ...(await drain(there)));
        await finish(there.store.changeMany(PURGE_ALL));
      }
      expect([sent, await here.count("dispatch_outbox")]).toEqual([ids, 0]);
    });

  rarelyBetween(
    "a message that is moved back before its first move has finished is sent once",
    async (here, there) => {
      const ids = (await here.enqueueAll([KEYED, KEYED])).map(({ id }) => id);
      const stalled = await advance(move(here, there), "entered");
      expect((await finish(move(there, here))).moved).toBe(2);
      expect((await finish(stalled)).moved).toBe(0);
      expect([await drain(here), await drain(there)]).toEqual([ids, []]);
    },
  );

  rarelyBetween("nobody else can end an interrupted move", async (here, there) => {
    const { store } = here;
    await here.enqueue();
    await advance(move(here, there), "set aside");
    expect((await store.cancel(FIRST, BY)).outcome).toBe("moving");
    expect((await store.purge(FIRST, PURGE)).outcome).toBe("moving");
    expect((await store.resume(EVERYTHING, { ...BY, force: true })).holds).toBe(0);
    await store.retry(FIRST, RETRY);
    expect((await finish(store.changeMany(CANCEL_ALL))).refused.moving).toBe(1);
    expect(await claimed(here)).toEqual([]);
    const { route } = moveOptions(here, there);
    expect(await store.holds()).toMatchObject([{ moving_to: route.into, note: "there" }]);
    const third = { route: { ...route, into: "/third.db", name: "third" } };
    expect([...(await finish(move(here, there, third))).refused]).toEqual([[1, "moving"]]);
    expect((await finish(move(here, there, { which: null }))).moved).toBe(1);
  });

  rarelyBetween("another database that gets the name gets nothing", async (here, there) => {
    await using third = await into();
    await here.enqueue();
    await advance(move(here, there), "entered");
    const why = await finish(move(here, third)).then(({ refused }) => refused.get(1), String);
    expect(why).toMatch(here.engine === "sqlite" ? /move .* is unfinished/ : /^moving$/);
    expect(await third.count("dispatch_outbox")).toBe(0);
  });

  rarelyBetween("an acknowledgement in between is passed on", async (here, there) => {
    const { id, ack_token } = await here.enqueue({ ack_required: true });
    const moving = await advance(move(here, there), "entered");
    await here.store.ack({ id }, ack_token ?? "");
    await finish(moving);
    expect([await here.count("dispatch_outbox"), (await there.row(1)).status]).toEqual([
      0,
      "acked",
    ]);
  });
}
