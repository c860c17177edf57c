/** What a claim takes, and what it writes. */
import { expect } from "bun:test";
import { forEachClaimPath } from "../../fixtures/store/claim_paths.ts";
import { forEachEngine } from "../../support/engines.ts";
import { hold, STRICT, times } from "../../fixtures/store/guards.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { claiming, FAILED, HOLDER, OK, only, REPORT, request } from "../../support/world.ts";
import { POLICY, T0 } from "../../support/basics.ts";

/** An inline claim is for one new message. Its rules are in deliver_now.test.ts. */
const ONLY_PASSES = { except: ["inline"] } as const;

forEachClaimPath((open) => {
  test("a claim is the whole message, with a lease and a token of its own", async () => {
    await using world = await open("in one lane");
    await world.enqueueAll([{ body: { text: 'é😀"\\\n' }, ack_required: true }, { kind: "slow" }]);
    await world.advanceClock(0.125);
    const claims = await world.claim({ kinds: new Map([["slow", 90]]) });
    expect(claims).toEqual([await world.row(1), await world.row(2)]);
    expect(claims[0]).toMatchObject({
      status: "delivering",
      attempt: 1,
      holder: HOLDER,
      actor: HOLDER,
      source: "scheduler",
      reason_summary: "attempt 1 of 8",
      metadata: '{"attempt":1}',
      updated_at: world.now,
      lock_token: expect.stringMatching(/^[0-9a-f]{32}$/),
    });
    expect(claims.map((each) => each.next_attempt_at - world.now)).toEqual([15, 90]);
    expect(claims[0]?.lock_token).not.toBe(claims[1]?.lock_token);
  });

  test("claims nothing early, and first the message that has been due longest", async () => {
    await using world = await open();
    await world.enqueueAll([3, 1, 2, 1].map((inS) => ({ not_before: T0 + inS })));
    await world.advanceClock(0.875);
    expect(await world.claimSeqs()).toEqual([]);
    await world.advanceClock(1.125);
    expect(await world.claimSeqs()).toEqual([2, 4, 3]);
  });

  test("takes a claim over when its lease is over, and no sooner", async () => {
    await using world = await open();
    await world.enqueue();
    await world.claim();
    await world.advanceClock(14.875);
    expect(await world.claim()).toEqual([]);
    await world.advanceClock(0.125);
    expect(await world.claim({}, { holder: "shop 2 2" })).toMatchObject([
      { holder: "shop 2 2", reason_summary: "attempt 2 of 8; the runner of attempt 1 vanished" },
    ]);
  });

  test("takes only kinds that have a lease", async () => {
    await using world = await open("in one lane");
    await world.enqueueAll([{ kind: "a" }, { kind: "b" }, { kind: "c" }]);
    const kinds = new Map([
      ["a", null],
      ["b", 5],
    ]);
    expect(await world.claimSeqs({ kinds, defaultLeaseS: null })).toEqual([2]);
    expect(await world.claimSeqs({ kinds })).toEqual([3]);
  });

  test("neither claims nor ends a message that the runner has in flight", async () => {
    await using world = await open();
    await world.enqueueAll([{}, { max_attempts: 1 }, { expires_at: T0 + 5 }, {}]);
    await world.claim();
    await world.advanceClock(15);
    expect(await world.claimSeqs({ inFlight: [1, 2, 3] })).toEqual([4]);
    expect(await world.claimSeqs()).toEqual([3, 2, 1]);
  });

  test("takes no more than a destination has room for", async () => {
    await using world = await open();
    await world.enqueueAll(times(6, () => ({})));
    expect(await world.claimSeqs({ atMost: 1, perDestination: 4 })).toEqual([1]);
    expect(await world.claimSeqs({ perDestination: 4 })).toEqual([2, 3, 4]);
    expect(await world.claimSeqs({ perDestination: 4 })).toEqual([]);
  });

  test("takes no expired message that the pass had no room to end", async () => {
    await using world = await open();
    await world.enqueueAll([...times(257, () => ({ expires_at: T0 })), {}]);
    const claims = [...(await world.claim()), ...(await world.claim())];
    const sent = claims.filter(({ status }) => status === "delivering");
    expect(sent.map(({ seq }) => seq)).toEqual([258]);
  });

  test("a drain claims the messages that were due at its start, and those that it has released", async () => {
    await using world = await open();
    await world.enqueueAll([{}, { not_before: T0 + 1 }]);
    await world.advanceClock(5);
    await world.enqueue();
    const drain = { dueBy: T0 };
    const released = { kind: "released", error: "no processes", exhausted: true } as const;
    await world.settle(only(await world.claim({}, drain)), released, drain);
    expect(await world.claim({}, drain)).toMatchObject([{ seq: 1, next_attempt_at: T0 + 20 }]);
  });

  test("a drain takes nothing early after the clock was set back", async () => {
    await using world = await open();
    await world.enqueue({ not_before: T0 + 5 });
    expect(await world.claim({}, { dueBy: T0 + 10 })).toEqual([]);
  });

  rareTest.each([
    [{ deliverTo: "seat-1" }, [1, 3, 5, 7]],
    [{ kind: "kind-0" }, [3, 4, 7, 8]],
    [{ orderingKey: "key-5" }, [1, 2, 3, 4, 5, 7, 8]],
    [{ deliverTo: "seat-1", kind: "kind-0" }, [1, 3, 4, 5, 7, 8]],
    [{ deliverTo: "seat-0", orderingKey: "key-5" }, [1, 2, 3, 4, 5, 6, 7, 8]],
    [{}, []],
  ])("under a hold of %j takes %j, and the others when its time is over", async (scope, free) => {
    await using world = await open("in a batch", "in one lane", "in a few lanes");
    await hold(world, scope, 10);
    await world.enqueueAll(
      times(8, (n) => ({
        deliver_to: `seat-${n & 1}`,
        kind: `kind-${(n >> 1) & 1}`,
        ordering_key: n < 4 ? null : `key-${n}`,
      })),
    );
    await world.advanceClock(9.875);
    expect(new Set(await world.claimSeqs())).toEqual(new Set(free));
    await world.advanceClock(0.125);
    expect(await world.claim()).toHaveLength(8 - free.length);
    expect(await world.store.holds()).toEqual([]);
  });

  test("keeps destinations of 8 KB apart that differ in their last letter", async () => {
    await using world = await open("one by one", "in a batch", "in one lane", "in a few lanes");
    // Hashes cannot be compressed to fit into an index.
    const long = times(128, (n) => Bun.SHA256.hash(String(n), "hex"))
      .join("")
      .slice(1);
    await world.enqueueAll(["a", "a", "b", "b"].map((last) => ({ deliver_to: long + last })));
    const options = { circuit: { failures: 1, cooldownS: 60 } };
    const claims = await world.claim(STRICT);
    expect(claims.map((each) => each.deliver_to)).toEqual([`${long}a`, `${long}b`]);
    for (const claim of claims) await world.settle(claim, claim.seq === 1 ? FAILED : OK, options);
    expect(await world.claimSeqs()).toEqual([4]);
  });

  test("claims no more than asked for", async () => {
    await using world = await open();
    const { store } = world;
    await store.enqueue(Array.from({ length: 5 }, () => request()));
    expect(
      (await store.settleAndClaim(claiming({ atMost: 2 }))).taken.map((taken) => taken.seq),
    ).toEqual([1, 2]);
    expect((await store.settleAndClaim(claiming({ atMost: 0 }))).taken).toEqual([]);
    expect((await store.settleAndClaim(claiming())).taken.map((taken) => taken.seq)).toEqual([
      3, 4, 5,
    ]);
  });

  test("settles before it claims, so that a message that is due again at once is claimed again", async () => {
    await using world = await open("set aside");
    const { store } = world;
    await store.enqueue([request()]);
    const [first] = (await store.settleAndClaim(claiming())).taken;
    if (first === undefined) throw new Error("nothing was claimed");
    const outcome = {
      kind: "released",
      error: "the machine is out of processes",
      exhausted: true,
    } as const;
    const exchanged = await store.settleAndClaim({
      ...claiming(),
      settle: [{ claim: first, outcome, policy: POLICY }],
    });
    expect(exchanged.settled.map(({ result, move }) => [result, move.reason])).toEqual([
      ["applied", "dispatch.pending.released"],
    ]);
    expect(exchanged.taken).toMatchObject([{ seq: 1, attempt: 1, status: "delivering" }]);
    expect(exchanged.taken[0]?.lock_token).not.toBe(first.lock_token);
  });

  test("settles an earlier claim after the schema has become newer, and claims no more", async () => {
    await using world = await open();
    const { store } = world;
    await store.enqueue([request(), request()]);
    const { taken, outdated } = await store.settleAndClaim(claiming({ atMost: 1 }));
    expect(outdated).toBe(false);
    await world.sql("UPDATE dispatch_schema SET version = 99");
    const settle = taken.map((one) => ({
      claim: one,
      outcome: { kind: "ok", report: REPORT } as const,
      policy: POLICY,
    }));
    expect(await store.settleAndClaim({ ...claiming(), settle })).toMatchObject({
      settled: [{ result: "applied" }],
      taken: [],
      outdated: true,
    });
  });
}, ONLY_PASSES);

forEachEngine((open) => {
  rareTest("returns bodies of a megabyte whole, in the order of the claim", async () => {
    await using world = await open();
    const body = { text: "é".repeat(520_000) };
    await world.enqueueAll([{ body, not_before: T0 + 1 }, {}, { body, expires_at: T0 + 1 }]);
    await world.advanceClock(1);
    const taken = await world.claim();
    expect(taken).toEqual([await world.row(3), await world.row(2), await world.row(1)]);
    expect(taken[2]?.payload.includes(body.text)).toBe(true);
  });

  rareTest("finds one message behind more than a thousand that came due before it", async () => {
    await using world = await open();
    await world.enqueueAll(times(1_001, (n) => ({ ordering_key: `${n}`, not_before: T0 + 1 })));
    const { seq } = await world.enqueue({ kind: "last", ordering_key: "z", not_before: T0 + 2 });
    await world.advanceClock(2);
    expect(await world.claimSeqs({ kinds: new Map([["ping", null]]) })).toEqual([seq]);
  });
});
