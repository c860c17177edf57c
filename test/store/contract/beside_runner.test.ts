/**
 * A runner works after every transaction of a bulk change, so each of those is also a point at
 * which the change may be interrupted. The CLI, the dashboard and the library all use `apply`.
 */
import { expect, test } from "bun:test";
import { apply, type Operation } from "../../../src/app/operator/operations.ts";
import { preview } from "../../../src/app/operator/preview.ts";
import type { EnqueueRequest } from "../../../src/core/request.ts";
import { createStore } from "../../../src/store/sqlite/engine.ts";
import type { Store } from "../../../src/store/store.ts";
import { BY, CANCEL_ALL, finish, move, RETRY } from "../../fixtures/store/changes.ts";
import { T0 } from "../../support/basics.ts";
import { forEachEngine, SqliteWorld } from "../../support/engines.ts";
import { PostgresWorld } from "../../support/postgres_world.ts";
import type { World } from "../../support/world.ts";

const CANCEL = { verb: "cancel" } as const;
const PURGE = { verb: "purge", force: false } as const;
const RETRY_NOW = { verb: "retry", gapS: 0, expiresInS: null } as const;
const refsOf = (...seqs: number[]) => seqs.map((seq) => ({ seq }));

/** Enqueues two keys, each behind a delayed message. By default they need several batches. */
async function queue(world: World, length = world.engine === "sqlite" ? 8 : 1_004) {
  const message = (at: number): Partial<EnqueueRequest> => ({
    ordering_key: `k${at % 2}`,
    tenant_id: "acme",
    body: { text: "reminder" },
    not_before: at < 2 ? T0 + 3_600 : null,
  });
  return world.enqueueAll(Array.from({ length }, (_, at) => message(at)));
}

/** Returns a store that lets a runner send after each change. On SQLite, a batch has one row. */
function besideRunner(world: World, perDestination = 100) {
  let ms = 0;
  const deps = { ...world.deps, clock: { ...world.deps.clock, monotonicMs: () => (ms += 30) } };
  const own =
    world instanceof SqliteWorld ? createStore(world.handle(), world.path, deps) : world.store;
  const sent: number[] = [];
  const run = async <T>(result: T): Promise<T> => {
    for (const claim of await world.claim({ perDestination })) {
      sent.push(claim.seq);
      await world.settle(claim);
    }
    return result;
  };
  const store: Store = {
    ...own,
    retry: (ref, options) => own.retry(ref, options).then(run),
    cancel: (ref, options) => own.cancel(ref, options).then(run),
    purge: (ref, options) => own.purge(ref, options).then(run),
    changeMany(options) {
      const batches = own.changeMany(options);
      return { next: () => batches.next().then(run) };
    },
  };
  return { store, sent, run, options: { ...BY, clock: world.deps.clock } };
}

forEachEngine((open) => {
  test.each<[string, Operation]>([
    ["cancel by key", { ...CANCEL, filter: { orderingKey: ["k0", "k1"] } }],
    ["forced cancel by tenant", { ...CANCEL, force: true, filter: { tenantId: ["acme"] } }],
    ["purge by search", { ...PURGE, filter: { status: ["pending"], search: "reminder" } }],
    ["cancel by IDs", { ...CANCEL, refs: refsOf(1, 2, 3, 4, 5, 6) }],
    ["purge by IDs", { ...PURGE, refs: refsOf(3, 1, 6, 5, 2, 4) }],
  ])("%s sends nothing that it withdraws", async (_, operation) => {
    await using world = await open();
    await queue(world, "refs" in operation ? 6 : undefined);
    const { store, sent, options } = besideRunner(world);
    await apply(store, operation, options);
    expect(sent).toEqual([]);
    expect(await world.count("dispatch_outbox WHERE status <> 'expired'")).toBe(0);
  });

  test.each([
    ["without a key", () => null],
    ["in many keys", (at: number) => `k${Math.floor(at / 2)}`],
  ])("a cancel of messages %s starts where a runner does", async (_, keyAt) => {
    await using world = await open();
    const length = world.engine === "sqlite" ? 4 : 1_002;
    await world.enqueueAll(Array.from({ length }, (_, at) => ({ ordering_key: keyAt(at) })));
    const batches = besideRunner(world, 0).store.changeMany(CANCEL_ALL);
    while ((await batches.next()).changed < 2);
    expect(await world.count("dispatch_outbox WHERE status = 'expired' AND seq <= 2")).toBe(2);
  });

  test("an interrupted cancel from the dashboard sends nothing, and can be repeated", async () => {
    await using world = await open();
    const { length } = await queue(world);
    await world.advanceClock(1);
    const { store, sent, options } = besideRunner(world);
    const { operation } = await preview(store, { ...CANCEL, filter: {} }, options);
    const stop = new AbortController();
    const interrupted = { ...options, signal: stop.signal, onProgress: () => stop.abort() };
    expect(await apply(store, operation, interrupted)).toMatchObject({ done: false });
    await apply(store, operation, options);
    expect(sent).toEqual([]);
    expect(await world.count("dispatch_outbox WHERE status = 'expired'")).toBe(length);
  });

  test.each(["filter", "IDs"])(
    "a forced cancel by %s gives the slot of a running message to none that it withdraws",
    async (by) => {
      await using world = await open();
      const { length } = await queue(world, by === "IDs" ? 2 : undefined);
      await world.enqueue();
      expect(await world.claimSeqs()).toEqual([length + 1]);
      await world.store.retry({ seq: 1 }, RETRY);
      const { store, sent, options } = besideRunner(world, 1);
      const which = by === "IDs" ? { refs: refsOf(3, 2, 1) } : { filter: {} };
      await apply(store, { ...CANCEL, force: true, ...which }, options);
      expect(sent).toEqual([]);
      expect(await world.count("dispatch_outbox WHERE status <> 'expired'")).toBe(0);
    },
  );

  test.each<[string, Operation]>([
    ["filter", { ...RETRY_NOW, filter: { status: ["cancelled"] } }],
    ["IDs, newest first", { ...RETRY_NOW, refs: refsOf(6, 5, 4, 3, 2, 1) }],
  ])("a retry by %s keeps each key in order", async (_, operation) => {
    await using world = await open();
    await queue(world, "refs" in operation ? 6 : undefined);
    await finish(world.store.changeMany(CANCEL_ALL));
    const { store, sent, run, options } = besideRunner(world);
    await apply(store, operation, options).then(run);
    expect(sent.filter((seq) => seq % 2 === 1).slice(0, 3)).toEqual([1, 3, 5]);
    expect(sent.filter((seq) => seq % 2 === 0).slice(0, 3)).toEqual([2, 4, 6]);
  });

  test("a change by IDs returns its outcomes in the order of the IDs", async () => {
    await using world = await open();
    await queue(world, 4);
    const { store, options } = besideRunner(world);
    const outcomes = await apply(store, { ...CANCEL, refs: refsOf(1, 9, 4, 3) }, options);
    expect(outcomes.map((each) => ("row" in each ? each.row.seq : null))).toEqual([1, null, 4, 3]);
  });

  test("a move lets no message overtake its key in either database", async () => {
    await using here = await open();
    await using there = new SqliteWorld();
    const { length } = await queue(here, 516);
    const transfer = move(here, there);
    while (!(await transfer.next()).done)
      expect([await here.claimSeqs(), await there.claimSeqs()]).toEqual([[], []]);
    expect(await there.count("dispatch_outbox")).toBe(length);
  });
});

test("on PostgreSQL, a batch locks the oldest messages that it leaves", async () => {
  await using world = await PostgresWorld.open();
  await queue(world);
  // A row keeps the ID of the last transaction that locked it.
  const neverLocked = () => world.count("dispatch_outbox WHERE seq = 6 AND xmax = '0'");
  expect(await neverLocked()).toBe(1);
  await world.store.changeMany(CANCEL_ALL).next();
  expect(await world.count("dispatch_outbox WHERE seq = 6 AND status = 'pending'")).toBe(1);
  expect(await neverLocked()).toBe(0);
});
