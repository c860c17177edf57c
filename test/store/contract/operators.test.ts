/** What operators and consumers change. */
import { expect } from "bun:test";
import { circuitTopic } from "../../../src/store/delivery.ts";
import {
  audit,
  BY,
  CANCEL_ALL,
  claimed,
  finish,
  FIRST,
  HOLD,
  PURGE,
  PURGE_ALL,
  RETRY,
  RETRY_ALL,
  SEAT,
} from "../../fixtures/store/changes.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { EVERYTHING, FAILED, only, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

/** Leaves a dead letter, an open circuit and its notice. */
async function openCircuit(world: World): Promise<void> {
  await world.enqueue({ max_attempts: 1 });
  await world.settle(only(await world.claim()), FAILED, {
    circuit: { failures: 1, cooldownS: 60 },
  });
  await world.store.beginNotice(circuitTopic(world.path, "seat-1"), "open");
}

forEachEngine((open) => {
  test("an acknowledgement needs its token, counts once, and frees the key", async () => {
    await using world = await open();
    const { store } = world;
    const { id, ack_token } = await world.enqueue({ ack_required: true, ordering_key: "k" });
    const token = ack_token ?? "";
    await world.enqueue({ ordering_key: "k" });
    const claim = only(await world.claim());
    expect(await store.ack({ seq: 9 }, token)).toBe("not_found");
    expect(await store.ack({ seq: 2 }, token)).toBe("not_requested");
    expect(await store.ack({ id }, "wrong")).toBe("mismatch");
    expect(await store.ack({ id }, token)).toBe("acked");
    expect(await store.ack({ id }, token)).toBe("already_acked");
    expect(await world.row(1)).toMatchObject({ source: "consumer", metadata: '{"attempt":1}' });
    expect((await world.settle(claim)).result).toBe("acked");
    expect(await claimed(world)).toEqual([2]);
    const late = await world.enqueue({ ack_required: true });
    await store.cancel({ id: late.id }, BY);
    expect(await store.ack({ id: late.id }, late.ack_token ?? "")).toBe("wrong_status");
  });

  test("refusals and dry runs change nothing", async () => {
    await using world = await open();
    const { store } = world;
    const outcomes = async (dryRun: boolean): Promise<string[]> => [
      (await store.retry(FIRST, { ...RETRY, dryRun })).outcome,
      (await store.cancel(FIRST, { ...BY, dryRun })).outcome,
      (await store.purge(FIRST, { ...PURGE, dryRun })).outcome,
    ];
    expect(await outcomes(false)).toEqual(["not_found", "not_found", "not_found"]);
    await world.enqueue();
    expect(await outcomes(true)).toEqual(["changed", "changed", "changed"]);
    const claim = only(await world.claim());
    expect(await outcomes(false)).toEqual(["live", "live", "live"]);
    await world.settle(claim);
    expect(await outcomes(true)).toEqual(["wrong_status", "wrong_status", "changed"]);
    expect([await audit(world), await world.count("status_transitions")]).toEqual([[], 3]);
  });

  test("a retry gives back all attempts and the place in the key", async () => {
    await using world = await open();
    await world.enqueueAll([{ ordering_key: "k", max_attempts: 1 }, { ordering_key: "k" }]);
    await world.settle(only(await world.claim()), FAILED);
    const row = await world.row(1);
    expect(await world.store.retry(FIRST, { ...RETRY, dueInS: 5 })).toEqual({
      outcome: "changed",
      row,
    });
    expect(await world.row(1)).toMatchObject({
      attempt: 0,
      last_error: null,
      actor: "anna",
      reason_summary: expect.stringMatching(/operator.*dead_letter/),
    });
    expect(await audit(world)).toEqual([
      [
        "dispatch.retry",
        { status: "dead_letter", attempt: 1, last_error: "exit 1", due_at: world.now + 5 },
      ],
    ]);
    expect(await claimed(world)).toEqual([]);
    await world.advanceClock(5);
    expect(await claimed(world)).toEqual([1]);
  });

  test("a retry respects the expiry, or gives a new one", async () => {
    await using world = await open();
    const { store } = world;
    await world.enqueue({ expires_at: T0 + 10 });
    expect((await store.retry(FIRST, { ...RETRY, dueInS: 10 })).outcome).toBe("expires_first");
    await world.advanceClock(10);
    expect((await store.retry(FIRST, RETRY)).outcome).toBe("past_expiry");
    await store.retry(FIRST, { ...RETRY, expiresInS: 5 });
    expect(await world.row(1)).toMatchObject({ next_attempt_at: T0, expires_at: T0 + 15 });
  });

  test.each([
    ["retry", 1],
    ["cancel", 2],
    ["purge", 2],
  ] as const)(
    "%s takes a claim whose lease is over, and then %d of its key goes",
    async (verb, next) => {
      await using world = await open();
      await world.enqueueAll([{ ordering_key: "k" }, { ordering_key: "k" }]);
      const claim = only(await world.claim());
      await world.advanceClock(15);
      await world.store[verb](FIRST, { ...RETRY, ...PURGE });
      expect((await world.settle(claim)).result).toBe("lost");
      expect(await world.claim()).toMatchObject([{ seq: next, attempt: 1 }]);
      expect(await audit(world)).toMatchObject([[`dispatch.${verb}`, { status: "delivering" }]]);
    },
  );

  rareTest("a retried message is the probe, unless it is later, held or behind", async () => {
    await using world = await open();
    const { store } = world;
    await openCircuit(world);
    await world.enqueueAll([{ ordering_key: "k" }, { ordering_key: "k" }, { kind: "held" }]);
    await store.hold({ ...SEAT, kind: "held" }, HOLD);
    await world.advanceClock(1);
    await store.retry(FIRST, { ...RETRY, dueInS: 1 });
    for (const seq of [3, 4]) await store.retry({ seq }, RETRY);
    expect(await claimed(world)).toEqual([]);
    await store.retry(FIRST, RETRY);
    expect(await claimed(world)).toEqual([1]);
    expect(await store.circuits()).toHaveLength(1);
  });

  test("a purge leaves only the audit row, and forgets a destination with its last message", async () => {
    await using world = await open();
    const { store } = world;
    await openCircuit(world);
    await world.enqueue();
    await store.retry(FIRST, RETRY);
    await world.claim();
    await store.purge(FIRST, { ...BY, force: true });
    expect(await audit(world)).toEqual([
      ["dispatch.retry", { status: "dead_letter", attempt: 1 }],
      ["dispatch.purge", { seq: 1, kind: "ping", status: "delivering", attempt: 1, forced: true }],
    ]);
    expect(await store.circuits()).toHaveLength(1);
    await store.purge({ seq: 2 }, PURGE);
    expect([await store.circuits(), [...(await store.notices("circuit")).keys()]]).toEqual([
      [],
      [],
    ]);
    expect(await world.count("status_transitions")).toBe(0);
  });

  test("a forced second hold of a scope shortens the first, and ends by itself", async () => {
    await using world = await open();
    await world.enqueueAll([{}, { deliver_to: "seat-2" }]);
    const first = await world.store.hold(SEAT, { ...HOLD, note: "why" });
    const second = await world.store.hold(SEAT, { ...HOLD, forS: 5, force: true });
    expect(second).toEqual({ ...first, ends_at: T0 + 5 });
    expect(await world.store.holds()).toEqual([second]);
    expect(await claimed(world)).toEqual([2]);
    await world.advanceClock(5);
    expect(await claimed(world)).toEqual([1]);
  });

  test("resume ends exactly its scope, and closes the circuit of a destination", async () => {
    await using world = await open();
    const { store } = world;
    await openCircuit(world);
    await world.enqueue();
    for (const kind of [null, "ping"]) await store.hold({ ...SEAT, kind }, HOLD);
    expect(await store.resume({ ...SEAT, kind: "other" }, BY)).toEqual({ holds: 0, circuit: null });
    expect(await store.resume(SEAT, BY)).toEqual({ holds: 1, circuit: "seat-1" });
    expect([await claimed(world), [...(await store.notices("circuit")).keys()]]).toEqual([[], []]);
    expect(await store.resume(EVERYTHING, { ...BY, force: true })).toEqual({
      holds: 1,
      circuit: null,
    });
    expect(await claimed(world)).toEqual([2]);
    const names = { deliver_to: "seat-1", kind: null, ordering_key: null };
    expect((await audit(world)).slice(1)).toEqual([
      ["dispatch.hold", { ...names, kind: "ping", note: null, ends_at: null }],
      ["dispatch.resume", { ...names, ended: 1, circuit_closed: true }],
      ["dispatch.resume", { all: true, ended: 1, force: true }],
    ]);
  });

  test("a retry by filter spreads what it changes, keeps errors, and counts the rest", async () => {
    await using world = await open();
    const requests = [{}, { expires_at: T0 + 5 }, {}, { kind: "other" }];
    await world.enqueueAll(requests.map((each) => ({ ...each, max_attempts: 1 })));
    for (const claim of await world.claim()) await world.settle(claim, FAILED);
    const selection = { kind: ["ping"] };
    const change = { verb: "retry", gapS: 10, expiresInS: null } as const;
    for (const dryRun of [true, false])
      expect(
        await finish(world.store.changeMany({ ...BY, dryRun, selection, change })),
      ).toMatchObject({
        changed: 2,
        statuses: { dead_letter: 2 },
        refused: { expires_first: 1 },
        lastDueAt: T0 + 10,
      });
    expect(await world.row(3)).toMatchObject({ next_attempt_at: T0 + 10, last_error: "exit 1" });
    const details = { filter: selection, gap_seconds: 10, changed: 2, refused: 1, ended_at: T0 };
    expect(await audit(world)).toEqual([["dispatch.retry", details]]);
    expect(await claimed(world)).toEqual([1]);
  });

  rareTest("a change of a thousand has one audit row, and leaves live and newer ones", async () => {
    await using world = await open();
    const { store } = world;
    await world.enqueueAll(Array.from({ length: 1_003 }, () => ({})));
    await world.claim({ atMost: 1 });
    const cancel = store.changeMany(CANCEL_ALL);
    await cancel.next();
    await world.enqueue();
    expect(await finish(cancel)).toMatchObject({ changed: 1_002, refused: { live: 1 } });
    expect((await finish(store.changeMany(PURGE_ALL))).statuses).toEqual({ expired: 1_002 });
    expect((await finish(store.changeMany(RETRY_ALL))).changed).toBe(0);
    expect(await audit(world)).toEqual([
      ["dispatch.cancel", { all: true, changed: 1_002, refused: 1, ended_at: T0 }],
      ["dispatch.purge", { all: true, changed: 1_002, refused: 0, ended_at: T0 }],
    ]);
    expect(await world.count("status_transitions")).toBe(3);
  });
});
