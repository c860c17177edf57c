/** Finding, listing and following messages. */
import { expect } from "bun:test";
import { FREE } from "../../../src/diagnostics/explain_context.ts";
import type { PageQuery, Selection } from "../../../src/store/view.ts";
import { forEachEngine } from "../../support/engines.ts";
import {
  attempt,
  hold,
  many,
  OPERATOR,
  REJECTED,
  RETRY,
  seqsOf,
  TOUCHY,
} from "../../fixtures/store/reading.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, only } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

const ALL: PageQuery = { selection: {}, limit: 0, oldestFirst: true, after: null };

forEachEngine((open) => {
  test("a message is found by id and by number, with its hold, history and audit", async () => {
    await using world = await open();
    await attempt(world, [{}], REJECTED);
    await world.store.retry({ seq: 1 }, RETRY);
    const held = await hold(world, { kind: "ping" });
    const row = await world.row(1);
    const found = await world.store.find({ seq: 1 });
    expect(found?.row).toEqual({ ...row, ...FREE, held_by: held.id });
    expect(found?.hold).toEqual(held);
    expect(found?.history.map(({ status }) => status).join(" ")).toBe(
      "pending delivering dead_letter pending",
    );
    expect(found?.audit).toMatchObject([{ action: "dispatch.retry", target_id: row.id }]);
    expect(await world.store.find({ id: row.id })).toEqual(found);
    expect(await world.store.find({ seq: 999_999_999_999_999 })).toBeNull();
  });

  test("a list has neither payloads nor tokens", async () => {
    await using world = await open();
    await world.enqueue({ ack_required: true });
    const row = only(await world.claim());
    const hidden = {
      payload: undefined,
      ack_token: undefined,
      lock_token: undefined,
      traceparent: undefined,
      retry_limit: undefined,
      limit_is_default: undefined,
    };
    const listed: unknown = await world.store.list(ALL);
    expect(listed).toEqual([{ ...row, ...hidden, ...FREE }]);
  });

  test("a list has what matches every filter", async () => {
    await using world = await open();
    const odd = `it's "{$odd}", outbox.x\\${"é".repeat(300)}`;
    await attempt(world, [{ kind: "a" }]);
    await attempt(world, [{ deliver_to: odd }], REJECTED);
    await world.enqueueAll([{ expires_at: T0 + 5 }, { dedup_key: "d" }]);
    await world.store.cancel({ seq: 4 }, OPERATOR);
    await world.advanceClock(10);
    await world.claim();
    await world.enqueue({ kind: "b", ordering_key: "k" });
    const cases: [Selection, number[]][] = [
      [{ status: [], kind: [] }, [1, 2, 3, 4, 5]],
      [{ status: ["expired"] }, [3, 4]],
      [{ status: ["cancelled", "pending"] }, [4, 5]],
      [{ status: ["delivered", "pending"], kind: ["b", "ping"] }, [5]],
      [{ to: [odd] }, [2]],
      [{ dedupKey: ["d"] }, [4]],
      [{ orderingKey: ["k"] }, [5]],
      [{ reason: ["rejected", "deadline"] }, [2, 3]],
      [{ since: T0 + 10 }, [3, 5]],
      [{ before: T0 + 10 }, [1, 2, 4]],
    ];
    for (const [selection, seqs] of cases) {
      const rows = await world.store.list({ ...ALL, selection });
      expect([selection, seqsOf(rows)]).toEqual([selection, seqs]);
    }
  });

  test("pages follow each other in both directions", async () => {
    await using world = await open();
    await world.enqueueAll(many(5));
    for (const selection of [{}, { status: ["pending" as const] }]) {
      const page = async (oldestFirst: boolean, after: number | null) =>
        seqsOf(await world.store.list({ selection, limit: 3, oldestFirst, after }));
      expect(await page(true, null)).toEqual([1, 2, 3]);
      expect(await page(true, 3)).toEqual([4, 5]);
      expect(await page(false, null)).toEqual([5, 4, 3]);
      expect(await page(false, 3)).toEqual([2, 1]);
    }
  });

  test("a list names the blocker of each unfinished message", async () => {
    await using world = await open();
    await attempt(world, [{}]);
    await attempt(world, [{ ordering_key: "k" }], FAILED, TOUCHY);
    await world.enqueue({ ordering_key: "k", deliver_to: "bank" });
    const { id } = await hold(world, { deliverTo: "bank" }, 10);
    expect(await world.store.list(ALL)).toMatchObject([
      FREE,
      { ...FREE, open_until: T0 + 60 },
      { ...FREE, waits_for: 2, held_by: id },
    ]);
    await world.advanceClock(10);
    expect((await world.store.list(ALL))[2]?.held_by).toBeNull();
    expect(await world.store.names("kind")).toEqual(["ping"]);
    expect((await world.store.names("deliver_to")).toSorted()).toEqual(["bank", "seat-1"]);
  });

  test("each changed message is returned once, in its current state and in the order of the latest transitions", async () => {
    await using world = await open();
    await world.enqueue();
    const start = await world.store.moved({}, null);
    expect(start).toMatchObject({ rows: [], more: false });
    await world.enqueueAll([{}, {}, { kind: "other" }]);
    await world.store.cancel({ seq: 2 }, OPERATOR);
    const { rows, mark } = await world.store.moved({ kind: ["ping"], since: T0 }, start.mark);
    expect(rows.map(({ seq, status }) => `${seq} ${status}`)).toEqual(["3 pending", "2 expired"]);
    expect(await world.store.moved({}, mark)).toMatchObject({ rows: [], more: false });
    expect((await world.store.moved({ since: T0 + 1 }, start.mark)).rows).toEqual([]);
    expect((await world.store.moved({ to: ["seat-1"] }, start.mark)).rows).toHaveLength(3);
  });

  rareTest(
    "many changes are returned in parts, including those that are made meanwhile",
    async () => {
      await using world = await open();
      const { mark } = await world.store.moved({}, null);
      const entered = await world.enqueueAll(many(1_001));
      let part = await world.store.moved({}, mark);
      expect(part.rows).toHaveLength(1_000);
      const last = await world.enqueue();
      const rows = [...part.rows];
      while (part.more) {
        part = await world.store.moved({}, part.mark);
        rows.push(...part.rows);
      }
      expect(seqsOf(rows)).toEqual(seqsOf([...entered, last]));
    },
  );
});
