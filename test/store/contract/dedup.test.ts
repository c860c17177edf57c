/** Replacing a message, dedup windows, and replacing the pings of a seat. */
import { describe, expect } from "bun:test";
import type { Answer, Outcome } from "../../../src/core/dispatch.ts";
import { revivalRequests } from "../../../src/core/revival.ts";
import { BY, finish, move } from "../../fixtures/store/changes.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, OK, only, REPORT, request, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

const REPLACE = { dedup_key: "k", on_duplicate: "replace" } as const;
const HOURLY = { dedup_key: "k", dedup_window_seconds: 3_600 };

/** The short reasons of all messages, or of other rows, separated by spaces. */
async function reasons(world: World, rows = "dispatch_outbox ORDER BY seq"): Promise<string> {
  const found = await world.sql<{ reason_code: string }>(`SELECT reason_code FROM ${rows}`);
  return found.map(({ reason_code }) => reason_code.split(".")[2]).join(" ");
}

function history(world: World, { id }: Answer): Promise<string> {
  return reasons(world, `status_transitions WHERE entity_id = '${id}' ORDER BY id`);
}

async function revive({ store }: Pick<World, "store">, seat: string, inS: number): Promise<Answer> {
  const ping = only(revivalRequests([seat], { resetEpoch: T0 + inS, ttlS: 3_600 }));
  return only(await store.enqueue([{ ...request(ping), replaces: "seat" }]));
}

forEachEngine((open, engine) => {
  test("the new message takes over the key and goes to the end of its ordering key", async () => {
    await using world = await open();
    const older = await world.enqueue({ dedup_key: "k", ordering_key: "o" });
    await world.enqueue({ ordering_key: "o" });
    await world.advanceClock(5);
    const newer = await world.enqueue({ ...REPLACE, ordering_key: "o" });
    expect(await history(world, older)).toBe("enqueued replaced");
    expect(await world.row(1)).toMatchObject({
      status: "expired",
      dedup_key: "k",
      reason_summary: `replaced by ${newer.id}`,
      updated_at: world.now,
    });
    expect(await world.enqueue({ dedup_key: "k" })).toMatchObject({ outcome: "duplicate", seq: 3 });
    expect(await world.claimSeqs()).toEqual([2]);
    expect(await world.breaches()).toEqual([]);
  });

  test("a finished message does not block, and the last one of a batch wins", async () => {
    await using world = await open();
    await world.enqueue(REPLACE);
    await world.settle(only(await world.claim()));
    await world.enqueueAll([REPLACE, REPLACE, REPLACE]);
    expect(await reasons(world)).toBe("transport_ok replaced replaced enqueued");
  });

  test.each<[string, object, Outcome, string]>([
    ["succeeds", {}, OK, "transport_ok"],
    ["needs an ack", { ack_required: true }, OK, "transport_ok replaced"],
    ["fails", {}, FAILED, "retry_backoff replaced"],
    ["fails for the last time", { max_attempts: 1 }, FAILED, "retry_backoff replaced"],
    [
      "is rejected",
      {},
      { kind: "rejected", report: REPORT, error: "no" },
      "retry_backoff replaced",
    ],
    [
      "never starts",
      {},
      { kind: "released", error: "stop", exhausted: false },
      "released replaced",
    ],
  ])("a running attempt that %s is not repeated", async (_, fields, outcome, end) => {
    await using world = await open();
    const older = await world.enqueue({ ...REPLACE, ...fields, ordering_key: "o" });
    const claim = only(await world.claim());
    await world.enqueue({ ...REPLACE, ordering_key: "o" });
    await world.advanceClock(1);
    expect(await world.claimSeqs()).toEqual([]);
    const settled = await world.settle(claim, outcome);
    expect(await history(world, older)).toBe(`enqueued attempt ${end}`);
    expect(settled).toMatchObject({ result: "applied", move: { to: (await world.row(1)).status } });
    await world.advanceClock(600);
    expect(await world.claimSeqs()).toEqual([2]);
    expect(await world.breaches()).toEqual([]);
  });

  test("a replaced attempt whose runner crashed ends as replaced", async () => {
    await using world = await open();
    await world.enqueue({ ...REPLACE, max_attempts: 1, expires_at: T0 + 10 });
    await world.claim();
    await world.enqueue(REPLACE);
    await world.advanceClock(16);
    await world.claim();
    expect(await reasons(world)).toBe("replaced attempt");
  });

  test("a message retried by ID is retried as usual, and can be replaced again", async () => {
    await using world = await open();
    await world.enqueueAll([REPLACE, { ...REPLACE, not_before: T0 + 99 }]);
    await world.store.retry({ seq: 1 }, { ...BY, dueInS: 0, expiresInS: null });
    await world.settle(only(await world.claim()), FAILED);
    expect(await reasons(world)).toBe("retry_backoff enqueued");
    await world.enqueue(REPLACE);
    expect(await reasons(world)).toBe("replaced replaced enqueued");
  });

  rareTest(
    "concurrent callers leave one waiting message for a key, and one for a seat",
    async () => {
      await using world = await open();
      const stores = await Promise.all([1, 2, 3, 4].map(() => world.connect()));
      await Promise.all(
        stores.map(async (store, at) => {
          for (let round = 0; round < 5; round += 1) {
            await store.enqueue([request({ ...HOURLY, dedup_key: "hourly" })]);
            await store.enqueue([request(REPLACE)]);
            await revive({ store }, "a", at * 10 + round);
          }
        }),
      );
      expect(await world.count("dispatch_outbox")).toBe(41);
      expect(await world.count("dispatch_outbox WHERE status = 'pending'")).toBe(3);
    },
  );

  test("a window counts from the holder's enqueue, and its end withdraws nothing", async () => {
    await using world = await open();
    const seqs: number[] = [];
    for (const waitS of [0, 3_599, 1, 3_599]) {
      await world.advanceClock(waitS);
      seqs.push((await world.enqueue(HOURLY)).seq);
    }
    expect(seqs).toEqual([1, 1, 2, 2]);
    await world.enqueue({ ...HOURLY, ...REPLACE });
    expect(await reasons(world)).toBe("enqueued replaced enqueued");
    expect((await world.claim()).map(({ dedup_key }) => dedup_key)).toEqual(["k", "k"]);
  });

  test("a reset that moves from A to B and back leaves one ping, which is sent once", async () => {
    await using world = await open();
    await revive(world, "a:1", 500);
    const seqs: number[] = [];
    for (const inS of [10, 10, 20, 10]) seqs.push((await revive(world, "a", inS)).seq);
    expect(seqs).toEqual([2, 2, 3, 4]);
    await world.advanceClock(30);
    await world.settle(only(await world.claim()));
    await revive(world, "a", 10);
    expect(await reasons(world)).toBe("enqueued replaced replaced transport_ok");
  });

  test("repeating the reset of a ping that has been sent keeps its follow-up", async () => {
    await using world = await open();
    await revive(world, "a", 0);
    const sent = only(await world.claim());
    await world.enqueue({ kind: "revival_ping", deliver_to: "a" });
    await revive(world, "a", 0);
    await world.settle(sent);
    await revive(world, "a", 0);
    expect(await reasons(world)).toBe("transport_ok enqueued");
  });

  test("a cancelled ping is enqueued again only if the reset moves back to it", async () => {
    await using world = await open();
    await world.store.cancel(await revive(world, "a", 10), BY);
    for (const inS of [10, 20, 10]) await revive(world, "a", inS);
    expect(await reasons(world)).toBe("cancelled replaced enqueued");
  });

  test.each([
    [10, 0, "cancelled"],
    [0, 10, "replaced"],
  ])(
    "retention of %d s for delivered and %d s for dead keeps %s",
    async (deliveredS, deadLetterS, kept) => {
      await using world = await open();
      await world.enqueueAll([REPLACE, REPLACE]);
      await world.store.cancel({ seq: 2 }, BY);
      await world.advanceClock(11);
      await world.store.sweep({ deliveredS, deadLetterS, inboxS: 0 }, () => true);
      expect(await reasons(world)).toBe(kept);
    },
  );

  test("SQL callers have both options, and a refused request changes nothing", async () => {
    await using world = await open();
    const enqueue = (key: string, mode: string, windowS: string, body = "{}"): Promise<unknown> =>
      world.sql(
        engine === "sqlite"
          ? `INSERT OR IGNORE INTO dispatch_enqueue_dedup
               (kind, deliver_to, body, dedup_key, on_duplicate, dedup_window_seconds)
             VALUES ('a', 'b', '${body}', ${key}, '${mode}', ${windowS})`
          : `SELECT enqueue('a', 'b', '${body}', ${key},
               on_duplicate => '${mode}', dedup_window_seconds => ${windowS})`,
      );
    // The SQLite view reads the real clock, so the first message is old by both clocks.
    await world.advanceClock(-1e9);
    await world.enqueue({ dedup_key: "k" });
    await world.advanceClock(1e9);
    await enqueue("'k'", "keep", "3600");
    for (const [key, mode, windowS, body, named] of [
      ["'k'", "replace", "NULL", "[", "body"],
      ["'k'", "newest", "NULL", "{}", "on_duplicate"],
      ["'k'", "keep", "0", "{}", "dedup_window_seconds"],
      ["NULL", "replace", "NULL", "{}", "dedup_key"],
      ["NULL", "keep", "1", "{}", "dedup_key"],
    ] as const)
      expect(await enqueue(key, mode, windowS, body).catch(String)).toContain(named);
    await enqueue("'k'", "keep", "3600");
    expect(await reasons(world)).toBe("enqueued enqueued");
    await enqueue("'k'", "replace", "NULL");
    expect(await reasons(world)).toBe("replaced replaced enqueued");
  });

  describe.each([
    [60, 3_000, "duplicate"],
    [60, 4_200, "created"],
    [86_400, 85_800, "duplicate"],
    [86_400, 87_000, "created"],
    [null, 1e8, "duplicate"],
  ])("with a window of %p s, and a holder that is %p s ahead", (windowS, aheadS, outcome) => {
    const repeat = { dedup_key: "k", dedup_window_seconds: windowS };

    async function enqueueAhead(world: World): Promise<void> {
      await world.advanceClock(aheadS);
      await world.enqueue(repeat);
      await world.advanceClock(-aheadS);
    }

    test(`the first repeat is ${outcome}, and the second is a duplicate`, async () => {
      await using world = await open();
      await enqueueAhead(world);
      const answers = await world.enqueueAll([repeat, {}, repeat]);
      expect(answers.map((answer) => answer.outcome)).toEqual([outcome, "created", "duplicate"]);
      expect((await world.row(1)).status).toBe("pending");
    });

    test("SQL callers get the same result", async () => {
      await using world = await open();
      // The SQLite view reads the real clock.
      await world.advanceClock(Math.round(Date.now() / 1_000) - world.now);
      await enqueueAhead(world);
      const sql =
        engine === "sqlite"
          ? `INSERT INTO dispatch_enqueue_dedup (kind, deliver_to, dedup_key, dedup_window_seconds)
             VALUES ('a', 'b', 'k', ${windowS})`
          : `SELECT enqueue('a', 'b', '{}', 'k', dedup_window_seconds => ${windowS})`;
      await world.sql(sql);
      await world.sql(sql);
      expect(await world.count("dispatch_outbox")).toBe(outcome === "created" ? 2 : 1);
    });
  });

  test("a replacement ends a message that is dated ahead, and frees its ordering key", async () => {
    await using world = await open();
    const update = { ...REPLACE, ...HOURLY, ordering_key: "o" };
    await world.advanceClock(1e8);
    await world.enqueue(update);
    await world.advanceClock(-1e8);
    await world.enqueue(update);
    expect(await reasons(world)).toBe("replaced enqueued");
    expect(await world.claimSeqs()).toEqual([2]);
  });

  describe("move", () => {
    rareTest("takes all waiting messages of a key to another database and back", async () => {
      await using here = await open();
      await using there = await open();
      for (let skipped = 0; skipped < 100; skipped += 1) there.deps.entropy.id();
      await here.enqueueAll([REPLACE, REPLACE]);
      await here.advanceClock(3_600);
      const { id } = await here.enqueue(HOURLY);
      await finish(move(here, there));
      expect(await reasons(here)).toBe("replaced");
      await finish(move(there, here));
      expect(await reasons(here)).toBe("replaced enqueued enqueued");
      expect(await here.enqueue(HOURLY)).toMatchObject({ outcome: "duplicate", id });
    });
  });
});
