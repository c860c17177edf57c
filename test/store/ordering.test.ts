import type { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { breaches } from "./invariants.ts";
import { enqueueOne, memory, T0, take } from "../support/basics.ts";

/**
 * Enters a message with this key. Each has a destination of its own, so that only the key orders
 * them.
 */
function keyed(
  db: Database,
  key: string | null,
  otherwise: Parameters<typeof enqueueOne>[1] = {},
): number {
  return enqueueOne(db, {
    ordering_key: key,
    deliver_to: `seat-${Math.max(1, lastSeq(db) + 1)}`,
    ...otherwise,
  }).seq;
}
function lastSeq(db: Database): number {
  return (
    db.query<{ n: number }, []>("SELECT coalesce(max(seq), 0) AS n FROM dispatch_outbox").get()
      ?.n ?? 0
  );
}
/** Claims everything that may go, and returns what was taken. */
function all(db: Database, now: number): (number | string)[] {
  const seqs: (number | string)[] = [];
  for (let got = take(db, now); got !== null; got = take(db, now))
    seqs.push(got.status === "delivering" ? got.seq : `${got.seq} ${got.status}`);
  expect(breaches(db, now)).toEqual([]);
  return seqs;
}

describe("the order of a key", () => {
  test("includes a row whose number an application chose, in the right position", () => {
    const db = memory();
    db.run(
      `INSERT INTO dispatch_outbox (seq, id, kind, deliver_to, ordering_key, payload, next_attempt_at, created_at, updated_at)
       VALUES (10, '${"a".repeat(32)}', 'k', 'x', 'a', '{}', ${T0}, ${T0}, ${T0}), (5, '${"b".repeat(32)}', 'k', 'y', 'a', '{}', ${T0}, ${T0}, ${T0})`,
    );
    expect(all(db, T0)).toEqual([5]);
  });
});

describe("a wrong cache", () => {
  const KEYED = "UPDATE dispatch_outbox SET ready = 1 WHERE ordering_key IS NOT NULL";
  test("breaks no order: a row marked ready behind its key stays", () => {
    const db = memory();
    keyed(db, "a");
    keyed(db, "a");
    db.run(KEYED);
    expect([take(db, T0)?.seq, take(db, T0)]).toEqual([1, null]);
    expect(breaches(db, T0)).toMatchObject([{ what: "ready is not the turn", seq: 2 }]);
  });

  test("breaks no hold", () => {
    const db = memory();
    keyed(db, "a");
    db.run("INSERT INTO dispatch_holds (ordering_key, created_at, actor) VALUES ('a', 0, '')");
    db.run(KEYED);
    expect(take(db, T0)).toBeNull();
  });

  test("breaks no due time: a destination that says it is due gives nothing early", () => {
    const db = memory();
    enqueueOne(db, { not_before: T0 + 10 });
    db.run("UPDATE dispatch_destinations SET due_at = 0");
    expect(take(db, T0)).toBeNull();
    expect(take(db, T0 + 10)?.seq).toBe(1);
  });

  test("breaks no limit: claims that are not counted in the cache are counted in the claim", () => {
    const db = memory();
    for (let n = 0; n < 3; n++) enqueueOne(db);
    take(db, T0);
    db.run("UPDATE dispatch_destinations SET flight = 0");
    expect(take(db, T0, { perDestination: 1 })).toBeNull();
    db.run("UPDATE dispatch_destinations SET flight = 77");
    expect(breaches(db, T0)).toMatchObject([{ what: "flight is not between" }]);
    expect(take(db, T0, { perDestination: 2 })?.seq).toBe(2); // a high count only puts it last
  });

  test("that says never delays a message until the next transition of its destination or key", () => {
    const db = memory();
    enqueueOne(db);
    db.run("UPDATE dispatch_destinations SET due_at = NULL");
    expect(take(db, T0)).toBeNull();
    expect(breaches(db, T0)).toMatchObject([
      { what: "due_at is not the first due time", deliver_to: "seat-1" },
    ]);
    enqueueOne(db);
    expect(take(db, T0)?.seq).toBe(1);
    db.run("DELETE FROM dispatch_destinations");
    expect(breaches(db, T0)).toMatchObject([{ what: "the destination is missing" }]);
  });
});

describe("the caches hold in every conflict mode", () => {
  test.each(["", "OR ABORT", "OR FAIL", "OR IGNORE", "OR REPLACE", "OR ROLLBACK"])(
    "INSERT and UPDATE %s",
    (mode) => {
      const db = memory();
      db.run("INSERT INTO dispatch_holds (kind, created_at, actor) VALUES ('held', 0, '')");
      for (let n = 1; n <= 12; n++)
        db.run(
          `INSERT ${mode} INTO dispatch_outbox (id, kind, deliver_to, ordering_key, payload, next_attempt_at, created_at, updated_at, ready)
         VALUES (printf('%032x', ${n}), '${n % 5 === 0 ? "held" : "k"}', 'seat-${n % 2}', '${n % 3}', '{}', ${T0 + n}, ${T0}, ${T0}, ${n % 2})`,
        );
      expect(breaches(db, T0)).toEqual([]);
      const move = `UPDATE ${mode} dispatch_outbox SET status = $status, reason_code = $reason, lock_token = $token, attempt = $attempt, next_attempt_at = $at, updated_at = $now WHERE seq = $seq`;
      const claim = {
        status: "delivering",
        reason: "dispatch.delivering.attempt",
        token: "a",
        attempt: 1,
        at: T0 + 60,
        now: T0,
      };
      for (const seq of [1, 2]) db.query(move).run({ ...claim, seq });
      expect(breaches(db, T0)).toEqual([]);
      expect(db.query("SELECT flight FROM dispatch_destinations").values()).toEqual([[1], [1]]);
      db.query(move).run({
        status: "acked",
        reason: "dispatch.acked.consumer",
        token: null,
        attempt: 1,
        at: T0,
        now: T0 + 1,
        seq: 1,
      });
      expect(breaches(db, T0 + 1)).toEqual([]);
      expect(take(db, T0 + 20)?.seq).toBe(3);
    },
  );
});
