/** What the page asks about many messages. A short reach stands for a large database. */
import { expect } from "bun:test";
import { OutboxError } from "../../../src/core/errors.ts";
import { STATUSES } from "../../../src/core/lifecycle.ts";
import type { ChangeManyOptions } from "../../../src/store/operations.ts";
import type { Searcher } from "../../../src/store/search/search.ts";
import type { Selection } from "../../../src/store/view.ts";
import { forEachEngine } from "../../support/engines.ts";
import { attempt, DAY_S, many, OPERATOR, REJECTED, seqsOf } from "../../fixtures/store/reading.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

const SHORT = { near: 2, walked: 6, lookedUp: 3, dead: 5 };
const LONG_NAME = "x".repeat(3_000);

/** 1 to 5 are dead, 6 to 13 delivered; 14 runs, 15 is cancelled, 16 and 17 wait. */
async function fill(world: World): Promise<void> {
  await attempt(world, [{ max_attempts: 1, kind: "rare", ordering_key: "k" }], FAILED);
  await attempt(world, [{ expires_at: T0 + 5 }, {}, { deliver_to: LONG_NAME }], REJECTED);
  await world.advanceClock(10);
  await attempt(world, [{ deliver_to: "b" }], REJECTED);
  await attempt(world, [{ kind: "rare", dedup_key: "d" }]);
  await world.enqueueAll(many(7));
  await world.advanceClock(10);
  await attempt(world, []);
  await world.enqueue();
  await world.claim();
  await world.enqueueAll(many(3, () => ({ deliver_to: "b" })));
  await world.store.cancel({ seq: 15 }, OPERATOR);
}

const SELECTIONS: readonly Selection[] = [
  {},
  { status: ["dead_letter", "pending"] },
  { status: ["cancelled"] },
  { status: ["dead_letter"], to: [LONG_NAME, "b"] },
  { kind: ["rare"] },
  { kind: ["none"] },
  { dedupKey: ["d", "none"] },
  { orderingKey: ["k"] },
  { reason: ["rejected", "it's unknown"] },
  { reason: ["transport_ok", "cancelled"] },
  { since: T0 + 10, before: T0 + 20 },
];

async function pages(
  searcher: Searcher,
  selection: Selection,
  after: number | null,
): Promise<object[]> {
  const { rows, stoppedAt } = await searcher.search({ selection, limit: 4, after });
  const next = stoppedAt ?? rows[3]?.seq;
  return [...rows, ...(next === undefined ? [] : await pages(searcher, selection, next))];
}

forEachEngine((open) => {
  rareTest("searches and counts agree with the list, whatever their row limit", async () => {
    await using world = await open();
    await fill(world);
    for (const reach of [SHORT, { ...SHORT, dead: 1 }, { ...SHORT, lookedUp: 8 }]) {
      const searcher = await world.store.searcher(reach);
      for (const selection of SELECTIONS) {
        const all = await world.store.list({
          selection,
          limit: 0,
          oldestFirst: false,
          after: null,
        });
        expect(await pages(searcher, selection, null)).toEqual([...all]);
        const counts = await searcher.counts(selection);
        for (const status of STATUSES) {
          const { length } = all.filter((row) => row.status === status);
          const { count, isMore } = counts[status];
          if (isMore && reach.lookedUp < 8) expect(count).toBeLessThanOrEqual(length);
          else expect({ count, isMore }).toEqual({ count: length, isMore: false });
        }
      }
    }
  });

  rareTest(
    "a search stops at its row limit and says so, unless an index or a counter has the result",
    async () => {
      await using world = await open();
      const searcher = await world.store.searcher(SHORT);
      expect(await searcher.top()).toBe(0);
      await fill(world);
      const first = (selection: Selection) => searcher.search({ selection, limit: 9, after: null });
      expect(await first({ kind: ["rare"] })).toEqual({ rows: [], stoppedAt: 12 });
      expect(seqsOf((await first({ kind: ["rare"], status: ["dead_letter"] })).rows)).toEqual([1]);
      expect(seqsOf((await first({ dedupKey: ["d"] })).rows)).toEqual([6]);
      expect((await searcher.counts({})).delivered).toEqual({ count: 8, isMore: false });
      expect(await searcher.counts({ kind: ["ping"] })).toMatchObject({
        delivered: { count: 3, isMore: true },
        dead_letter: { count: 4, isMore: false },
      });
      expect(await searcher.top()).toBe(17);
      expect(await searcher.newer({ status: ["pending"] }, 14)).toEqual({
        count: 2,
        isMore: false,
      });
      expect(await searcher.newer({}, 13)).toEqual({ count: 3, isMore: true });
    },
  );

  test("destinations and dead-letter reasons are summed up", async () => {
    await using world = await open();
    await fill(world);
    const searcher = await world.store.searcher();
    expect(await searcher.destinations({ withinS: 10, atMost: 9 })).toEqual([
      {
        deliver_to: "b",
        waiting: 2,
        failing: 0,
        stuck: 0,
        running: 0,
        delivered: 0,
        dead: 1,
        rejected: 1,
        failed: 1,
        delay_s: null,
      },
      {
        deliver_to: "seat-1",
        waiting: 0,
        failing: 0,
        stuck: 0,
        running: 1,
        delivered: 8,
        dead: 0,
        rejected: 0,
        failed: 0,
        delay_s: 10,
      },
    ]);
    expect(await searcher.destinations({ withinS: 20, atMost: 2 })).toMatchObject([
      { failed: 3 },
      {},
    ]);
    expect(await searcher.deadExamples()).toEqual([
      { reason: "max_attempts", seq: 1, deliver_to: "seat-1", last_error: "exit 1" },
      { reason: "rejected", seq: 5, deliver_to: "b", last_error: "refused" },
    ]);
  });

  test("a backlog is counted up to the row limit, and sampled beyond it", async () => {
    await using world = await open();
    const searcher = await world.store.searcher(SHORT);
    const read = async () => ({
      isSampled: (await searcher.destinations({ withinS: 60, atMost: 9 }))[0]?.isSampled,
      arrivals: await searcher.arrivals({ spanS: 300, stepS: 60 }),
    });
    await world.enqueueAll(many(SHORT.lookedUp));
    expect(await read()).toEqual({ isSampled: undefined, arrivals: [{ at: T0, count: 3 }] });
    await world.enqueue();
    expect(await read()).toEqual({ isSampled: true, arrivals: null });
  });

  rareTest("a large healthy backlog hides no destination that needs attention", async () => {
    await using world = await open();
    await attempt(world, [{ deliver_to: "rejects" }], REJECTED);
    const circuit = { failures: 1, cooldownS: 60 };
    await attempt(world, [{ deliver_to: "open" }], FAILED, { circuit });
    await attempt(world, [{ deliver_to: "retries" }], FAILED);
    await world.enqueue({ deliver_to: "runs" });
    await world.claim();
    // The messages above are at neither end of the backlog, by due time or by name.
    await world.enqueueAll(many(1_400, (at) => ({ deliver_to: at < 110 ? `a-${at}` : "bulk" })));
    await world.advanceClock(3_600);
    await world.enqueueAll(many(5, () => ({ deliver_to: "bulk" })));
    const searcher = await world.store.searcher(SHORT);
    const found = await searcher.destinations({ withinS: DAY_S, atMost: 5 });
    expect(found).toMatchObject([
      { deliver_to: "open", stuck: 1 },
      { deliver_to: "rejects", dead: 1 },
      { deliver_to: "retries", failing: 1 },
      { deliver_to: "runs", running: 1 },
      { deliver_to: "bulk", isSampled: true },
    ]);
    expect(found[4]?.waiting).toBeLessThan(1_295);
  });

  test("the preview of a change has the same counts as its dry run", async () => {
    await using world = await open();
    await fill(world);
    const route = { from: "here", into: "there", name: "there" };
    await world.enqueue({ expires_at: world.now + 1 });
    await world.store.beginMove([17, 18], { ...OPERATOR, route, which: [17, 18] });
    await world.advanceClock(1);
    const searcher = await world.store.searcher(SHORT);
    const retry = { verb: "retry", gapS: 0, expiresInS: null } as const;
    const { changed: to } = await searcher.foresee({ selection: {}, change: retry });
    expect(Object.fromEntries(to)).toEqual({ "seat-1": 2, b: 1, [LONG_NAME]: 1 });
    const cases: readonly Pick<ChangeManyOptions, "selection" | "change">[] = [
      ...SELECTIONS.map((selection) => ({ selection, change: retry })),
      { selection: {}, change: { ...retry, expiresInS: 60 } },
      { selection: {}, change: { verb: "cancel" } },
      { selection: { status: STATUSES }, change: { verb: "purge", force: false } },
      { selection: { status: STATUSES }, change: { verb: "purge", force: true } },
    ];
    for (const options of cases) {
      const { changed, seqs, refused } = await searcher.foresee(options);
      const found: number[] = [];
      const onWouldChange = ({ seq }: { seq: number }) => void found.push(seq);
      const dryRun = { ...options, ...OPERATOR, dryRun: true, onWouldChange };
      const step = await world.store.changeMany(dryRun).next();
      const total = changed.values().reduce((sum, each) => sum + each, 0);
      expect(seqs).toEqual(found);
      expect(step).toMatchObject({ changed: total, refused, done: true });
    }
    const stop = new OutboxError("no", "nobody waits");
    const stopped = searcher.foresee({ selection: {}, change: retry }, () => Promise.reject(stop));
    expect(await stopped.catch((error: unknown) => error)).toBe(stop);
  });

  rareTest(
    "a large purge is counted from the totals, unless its filter needs the rows",
    async () => {
      await using world = await open();
      await fill(world);
      await world.advanceClock(1);
      await attempt(world, []);
      const searcher = await world.store.searcher(SHORT);
      const unreadOf = async (selection: Selection): Promise<number> => {
        const options = { selection, change: { verb: "purge", force: false } } as const;
        const { changed, unread, refused } = await searcher.foresee({
          ...options,
          maySample: true,
        });
        const step = await world.store.changeMany({ ...options, ...OPERATOR, dryRun: true }).next();
        const total = changed.values().reduce((sum, each) => sum + each, unread);
        expect(step).toMatchObject({ changed: total, refused, done: true });
        return unread;
      };
      expect(await unreadOf({ status: STATUSES })).toBe(8);
      expect(await unreadOf({ status: ["delivered"], since: T0 + 20 })).toBe(7);
      expect(await unreadOf({ status: ["delivered"], before: T0 + 21 })).toBe(6);
      for (const selection of SELECTIONS.slice(1)) expect(await unreadOf(selection)).toBe(0);
      await world.enqueue();
      const route = { from: "here", into: "there", name: "there" };
      await world.store.beginMove([18], { ...OPERATOR, route, which: [18] });
      expect(await unreadOf({ status: STATUSES })).toBe(0);
    },
  );

  test("a message with the longest names can be dead-lettered, and is counted", async () => {
    await using world = await open();
    // Characters of four bytes in no order, which an index cannot compress.
    const noise = (length: number): string =>
      String.fromCodePoint(
        ...Array.from(
          { length },
          (_, at) => 0x20000 + (Bun.hash.crc32(`${length} ${at}`) % 0xa000),
        ),
      );
    const names = { kind: noise(63), deliver_to: noise(2_048), ordering_key: noise(256) };
    await attempt(world, [{ ...names, expires_at: T0 + 60 }], REJECTED);
    expect(await world.store.newDeadLetters(60)).toMatchObject([{ deliver_to: names.deliver_to }]);
  });

  test("pending messages are counted by the minute in which they came", async () => {
    await using world = await open();
    await world.enqueue();
    await world.advanceClock(600 - (T0 % 60));
    for (const seconds of [59, 1, 1, 1]) {
      await world.enqueue();
      await world.advanceClock(seconds);
    }
    await world.store.cancel({ seq: 5 }, OPERATOR);
    const minute = T0 + 600 - (T0 % 60);
    expect(await (await world.store.searcher()).arrivals({ spanS: 300, stepS: 60 })).toEqual([
      { at: minute + 59, count: 2 },
      { at: minute + 60, count: 1 },
    ]);
  });

  test("the active periods of ended runners are kept for a week", async () => {
    await using world = await open();
    const enter = { once: false, version: "1.2.3", path: "/bin", gone: [] };
    await world.claim({}, { holder: "lives", enter });
    for (const holder of ["a", "b", "c"]) {
      await world.claim({}, { holder, enter });
      await world.advanceClock(DAY_S);
      await world.store.leave(holder);
      await world.advanceClock(3 * DAY_S);
    }
    await world.claim({}, { holder: "cron", enter: { ...enter, once: true } });
    expect(await (await world.store.searcher()).shifts()).toEqual([
      { from: T0 + 4 * DAY_S, until: T0 + 5 * DAY_S },
      { from: T0 + 8 * DAY_S, until: T0 + 9 * DAY_S },
      { from: T0 + 12 * DAY_S, until: T0 + 12 * DAY_S },
    ]);
    expect((await world.store.runners()).ended?.holder).toBe("c");
  });
});
