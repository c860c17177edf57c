/** A purge whose only filters are a tenant or a user, beside runners. */
import { expect } from "bun:test";
import { apply } from "../../../src/app/operator/operations.ts";
import { preview } from "../../../src/app/operator/preview.ts";
import type { Outcome } from "../../../src/core/dispatch.ts";
import type { Store } from "../../../src/store/store.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { times } from "../../fixtures/store/guards.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { FAILED, OK, only, REPORT, request, type World } from "../../support/world.ts";

const ANN = { tenant_id: "acme", user_id: "ann", body: { text: "private" } };
const PURGE = { verb: "purge", force: false, filter: { tenantId: ["acme"] } } as const;
const FALLBACK = { ...own("send"), routes: { ping: own("chat", { fallback: { kind: "sms" } }) } };

const by = (world: World) => ({ actor: "me", clock: world.deps.clock });
const erase = (world: World, more: object = {}, store: Store = world.store) =>
  apply(store, { ...PURGE, ...more }, by(world));

/** Returns a store that calls `after` at the end of each pass that may delete. */
function afterEachPass({ store }: World, after: (pass: number) => Promise<unknown>): Store {
  let passes = 0;
  return {
    ...store,
    changeMany(options) {
      const batches = store.changeMany(options);
      return {
        async next() {
          const step = await batches.next();
          if (step.done && !options.dryRun) await after(++passes);
          return step;
        },
      };
    },
  };
}

forEachEngine((open) => {
  testMatrix(1, [
    { tenantId: ["acme"] },
    { userId: ["ann", "nobody"] },
    { tenantId: ["acme"], userId: ["ann"] },
  ])("a purge by %j deletes every message that is not running", async (filter) => {
    await using world = await open();
    await world.enqueueAll([ANN, ANN, { ...ANN, ack_required: true }, ANN]);
    const [delivered, failing, unacknowledged] = await world.claim();
    await world.settle(delivered);
    await world.settle(failing, FAILED);
    await world.settle(unacknowledged);
    await world.advanceClock(16);
    await world.store.hold(
      { deliverTo: "held", kind: null, orderingKey: null },
      { actor: "me", forS: null, note: null },
    );
    await world.enqueueAll([
      ANN,
      { ...ANN, deliver_to: "held" },
      { ...ANN, ordering_key: "shared", not_before: world.now + 60 },
      { tenant_id: "other", ordering_key: "shared" },
    ]);

    const all = { changed: 7, statuses: { pending: 5, delivering: 1, delivered: 1 } };
    const dry = await apply(world.store, { ...PURGE, filter }, { ...by(world), dryRun: true });
    expect(dry).toMatchObject(all);
    const result = await erase(world, { filter });
    expect(result).toMatchObject(all);
    expect(result.unfinished ?? 0).toBe(0);

    expect(await world.count("status_transitions")).toBe(1);
    expect(await world.claimSeqs()).toEqual([8]);
    expect(await world.breaches()).toEqual([]);
  });

  testMatrix(1, [
    ["fails", FAILED],
    ["is rejected", { kind: "rejected", report: REPORT, error: "HTTP 410" }],
    ["is interrupted", { kind: "released", error: "the runner stopped" }],
    ["needs an acknowledgement", OK],
    ["loses its lease", null],
  ] satisfies [string, Outcome | null][])(
    "a running attempt that %s is not repeated, copied or reported",
    async (_, outcome) => {
      await using world = await open();
      const cron = new Cron(world, FALLBACK, { to: "ops", on: ["dead_letter", "expired"] });
      await cron.run();
      await world.enqueue({ ...ANN, ordering_key: "shared", ack_required: outcome === OK });
      await world.enqueue({ tenant_id: "other", ordering_key: "shared" });
      const claim = only(await world.claim());

      expect(await erase(world)).toMatchObject({ changed: 0, unfinished: 1, refused: { live: 0 } });
      expect(await world.count("admin_events")).toBe(1);
      expect(await world.claim()).toEqual([]);
      if (outcome !== null) await world.settle(claim, outcome);
      await world.advanceClock(3_600);

      expect(await cron.run()).toEqual([2]);
      expect(await world.row(1)).toMatchObject({ reason_code: "dispatch.expired.cancelled" });
      expect(await erase(world)).toMatchObject({ changed: 1 });
      expect(await world.count("dispatch_outbox")).toBe(1);
      expect(await world.breaches()).toEqual([]);
    },
  );

  rareTest("a runner that had found the running message late makes no copy", async () => {
    await using world = await open();
    await new Cron(world, FALLBACK).run();
    await world.enqueue(ANN);
    const claim = only(await world.claim());
    await erase(world);

    const copies = [{ of: claim, request: request({ ...ANN, kind: "sms" }) }];
    expect((await world.store.fallBack({ copies, ended: [], dueBy: null })).made).toEqual([]);
  });

  rareTest("a dry run leaves a running attempt alone, and force deletes it", async () => {
    await using world = await open();
    await world.enqueue(ANN);
    const claim = only(await world.claim());
    const dry = await apply(world.store, PURGE, { ...by(world), dryRun: true });
    expect(dry).toMatchObject({ changed: 0, unfinished: 1 });
    expect(await world.row(1)).toEqual(claim);

    const forced = await erase(world, { force: true });
    expect([forced.changed, forced.unfinished ?? 0]).toEqual([1, 0]);
  });

  rareTest.each([{ kind: ["ping"] }, { before: 1e11 }, { status: ["delivering"] }])(
    "with %j too, a purge leaves waiting messages and running attempts alone",
    async (more) => {
      await using world = await open();
      await world.enqueueAll([ANN, ANN]);
      const claim = only(await world.claim({ atMost: 1 }));
      expect((await erase(world, { filter: { ...PURGE.filter, ...more } })).changed).toBe(0);
      expect(await world.settle(claim, FAILED)).toMatchObject({ move: { to: "pending" } });
      expect(await world.count("dispatch_outbox WHERE status = 'pending'")).toBe(2);
    },
  );

  test("what a runner adds meanwhile is deleted too", async () => {
    await using world = await open();
    await world.enqueue(ANN);
    const store = afterEachPass(world, async (pass) => pass === 1 && world.enqueue(ANN));
    const result = await erase(world, {}, store);
    expect([result.changed, result.unfinished ?? 0]).toEqual([2, 0]);
  });

  rareTest("it ends beside a producer that keeps enqueuing, and counts what is left", async () => {
    await using world = await open();
    await world.enqueue(ANN);
    const store = afterEachPass(world, () => world.enqueue(ANN));
    expect(await erase(world, {}, store)).toMatchObject({ changed: 3, unfinished: 1, done: true });
    expect(await world.count("dispatch_outbox")).toBe(1);
  });

  test("its preview counts the waiting messages, also if they fail before it is confirmed", async () => {
    await using world = await open();
    await world.enqueueAll([ANN, ANN, ANN]);
    const running = only(await world.claim({ atMost: 1 }));
    const effect = await preview(world.store, PURGE, by(world));
    expect(effect).toMatchObject({ counts: new Map([["seat-1", 2]]), running: 1 });

    await world.advanceClock(1);
    for (const claim of [running, ...(await world.claim())]) await world.settle(claim, FAILED);
    await world.enqueue(ANN);
    const result = await apply(world.store, effect.operation, by(world));
    expect(result).toMatchObject({ changed: 3, unfinished: 1 });
  });

  rareTest("once confirmed, it keeps only the counted attempts from being repeated", async () => {
    await using world = await open();
    await world.enqueue(ANN);
    const counted = only(await world.claim());
    const { operation } = await preview(world.store, PURGE, by(world));
    await world.enqueue({ ...ANN, deliver_to: "other" });
    const later = only(await world.claim());

    const result = await apply(world.store, operation, by(world));
    expect(result).toMatchObject({ changed: 0, running: 1, unfinished: 2 });
    for (const claim of [counted, later]) await world.settle(claim, FAILED);
    const page = { selection: {}, limit: 0, oldestFirst: true, after: null };
    const rows = await world.store.list(page);
    expect(rows.map(({ status }) => status)).toEqual(["expired", "pending"]);
  });

  rareTest("beside failing runners, no message of many batches is attempted again", async () => {
    await using world = await open();
    const key = (at: number) => (at % 3 === 0 ? `k${at % 20}` : null);
    await world.enqueueAll(times(2_500, (at) => ({ ...ANN, ordering_key: key(at) })));
    const running = await world.claim({ atMost: 5 });

    const erased = new AbortController();
    const circuit = { failures: 0, cooldownS: 60 };
    const runner = (async () => {
      while (!erased.signal.aborted) {
        // Like a runner, it brings an outcome again if the purge has locked its message.
        for (const claim of await world.claim({ atMost: 5 }))
          while ((await world.settle(claim, FAILED, { circuit })).result === "locked");
        await new Promise((resolve) => void setImmediate(resolve));
      }
    })();
    const clock = { ...world.deps.clock, sleep: () => Bun.sleep(1) };
    const { changed, unfinished } = await apply(await world.connect(), PURGE, {
      actor: "me",
      clock,
    });
    erased.abort();
    await runner;

    expect(changed + unfinished).toBe(2_500);
    expect(await world.count("dispatch_outbox")).toBe(unfinished);
    for (const claim of running) await world.settle(claim, FAILED);
    expect(await world.count("dispatch_outbox WHERE status <> 'expired'")).toBe(0);
    expect(await world.breaches()).toEqual([]);
  });
});
