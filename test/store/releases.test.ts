/**
 * Opens files that released versions wrote. Every later version must open them, update their
 * schema, and continue where they stopped.
 */
import { Database } from "bun:sqlite";
import { describe, expect } from "bun:test";
import { copyFileSync, existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { Dispatch } from "../../src/core/dispatch.ts";
import { moveAfter } from "../../src/core/transition.ts";
import { metrics } from "../../src/store/sqlite/stats.ts";
import { breaches } from "./invariants.ts";
import { upgradeSchema } from "../../src/store/sqlite/migrate.ts";
import { ownership } from "../../src/store/sqlite/file/ownership.ts";
import { openDatabase } from "../fixtures/store/open.ts";
import { schemaOf, SCHEMA_REVISION, SCHEMA_VERSION } from "../../src/store/sqlite/version.ts";
import { settle } from "../../src/store/sqlite/settle.ts";
import { openOptions } from "../fixtures/store/open_options.ts";
import { POLICY, row, scratch, T0, take } from "../support/basics.ts";
import knownSums from "../../src/store/sqlite/schema/sums.json";
import { installRevision } from "../fixtures/revisions.ts";
import { rareTest, test } from "../support/matrix.ts";

const RELEASES = join(import.meta.dir, "..", "fixtures", "releases");
/** A time after all times in these files. */
const LATER = 1_795_990_000;

function rows(db: Database): unknown[] {
  return db
    .query(
      "SELECT seq, id, kind, deliver_to, ordering_key, payload, status, attempt, next_attempt_at, lock_token, updated_at FROM dispatch_outbox ORDER BY seq",
    )
    .all();
}

describe.each(readdirSync(RELEASES))("the file of release %s", (release) => {
  async function forward(dir: { file(name: string): string }): Promise<Database> {
    copyFileSync(join(RELEASES, release, "outbox.db"), dir.file("outbox.db"));
    return openDatabase(openOptions(dir.file("outbox.db")));
  }

  rareTest("is migrated with every row unchanged, and with correct caches", async () => {
    using dir = scratch();
    copyFileSync(join(RELEASES, release, "outbox.db"), dir.file("old.db"));
    const old = new Database(dir.file("old.db"), { readwrite: true, strict: true });
    const before = [
      rows(old),
      old.query("SELECT * FROM status_transitions").all(),
      old.query("SELECT * FROM admin_events").all(),
    ];
    old.close();
    const db = await forward(dir);
    expect(ownership(db)).toEqual({
      whose: "ours",
      version: SCHEMA_VERSION,
      revision: SCHEMA_REVISION,
    });
    expect([
      rows(db),
      db.query("SELECT * FROM status_transitions").all(),
      db.query("SELECT * FROM admin_events").all(),
    ]).toEqual(before);
    expect(breaches(db, LATER)).toEqual([]);
    // With an unknown sum, every command would check the schema in detail.
    expect(knownSums).toContain(String(schemaOf(db)?.sum));
    db.close();
  });
});

describe("the file of release 0.1.0", () => {
  test("is copied before it is changed", async () => {
    using dir = scratch();
    copyFileSync(join(RELEASES, "0.1.0", "outbox.db"), dir.file("outbox.db"));
    (await openDatabase(openOptions(dir.file("outbox.db")))).close();
    expect(existsSync(`${dir.file("outbox.db")}.schema-1.backup`)).toBe(true);
  });

  test("has a claim in flight, which its token settles; then its key goes on in order", async () => {
    using dir = scratch();
    copyFileSync(join(RELEASES, "0.1.0", "outbox.db"), dir.file("outbox.db"));
    const db = await openDatabase(openOptions(dir.file("outbox.db")));
    const claim = row(db, 8);
    expect(claim).toMatchObject({
      status: "delivering",
      ordering_key: "a",
      holder: "desk 4572 461707",
    });
    const report = { exit: 0, signal: null, durationMs: 1, head: "", tail: "" };
    const move = moveAfter(
      { kind: "ok", report },
      { claim, policy: POLICY, now: claim.updated_at + 1, random: 0 },
    );
    const held = { seq: 8, attempt: 1, lockToken: claim.lock_token ?? "" };
    const due: Pick<Dispatch, "seq">[] = [];
    for (let got = take(db, claim.updated_at); got !== null; got = take(db, claim.updated_at))
      due.push(got);
    // 10 is the first of key b; a message of key a is already claimed
    expect(due.map((one) => one.seq)).toEqual([10]);
    expect(settle(db, held, move, claim.updated_at + 1, "h")).toBe("applied");
    expect(take(db, claim.updated_at + 1)?.seq).toBe(9);
    expect(breaches(db, LATER)).toEqual([]);
    db.close();
  });
});

test("every row of schema 1, keyed or not, waiting, claimed or finished, gets the caches and counters of later schemas", () => {
  const db = new Database(":memory:", { strict: true });
  installRevision(db, 1);
  for (let n = 1; n <= 60; n++)
    db.run(
      `INSERT INTO dispatch_outbox (id, kind, deliver_to, ordering_key, payload, next_attempt_at, created_at, updated_at)
       VALUES (printf('%032x', ${n}), 'k', 'seat-${n % 5}', ${n % 3 === 0 ? "NULL" : `'key-${n % 7}'`}, '{}', ${n * 10}, 1, 1)`,
    );
  db.run(
    "UPDATE dispatch_outbox SET status = 'expired', reason_code = 'dispatch.expired.cancelled', updated_at = 2 WHERE seq % 4 = 0",
  );
  db.run(
    "UPDATE dispatch_outbox SET status = 'delivering', reason_code = 'dispatch.delivering.attempt', attempt = 1, lock_token = 'a', next_attempt_at = seq * 5, updated_at = 2 WHERE seq % 4 = 1",
  );
  upgradeSchema(db);
  expect(breaches(db, 150)).toEqual([]);
  expect(metrics(db, 150)).toMatchObject({
    status: { pending: 30, delivering: 15, delivered: 0, acked: 0, dead_letter: 0, expired: 15 },
    lag: { count: 0 }, // the lag of old claims is unknown
  });
  expect(
    db
      .query(
        "SELECT count(*) AS n FROM dispatch_outbox WHERE ready = 0 AND status IN ('pending', 'delivering')",
      )
      .get(),
  ).toEqual({
    n: 23,
  });
});

test.each([1, 2])(
  "the history in a table of schema %d fills the cumulative counters",
  (version) => {
    const db = new Database(":memory:", { strict: true });
    installRevision(db, version);
    for (let n = 1; n <= 120; n++) {
      db.run(
        `INSERT INTO dispatch_outbox (id, kind, deliver_to, payload, next_attempt_at, created_at, updated_at)
         VALUES (printf('%032x', ${n}), 'kind-${n}', 'seat-1', '{}', ${T0}, ${T0}, ${T0})`,
      );
      db.query(CLAIM).run(`desk ${n} 1`, n);
      // From row 91 on, the attempt was ended by another process than its runner.
      db.query(
        "UPDATE dispatch_outbox SET status = 'dead_letter', reason_code = 'dispatch.dead_letter.max_attempts', lock_token = NULL, holder = NULL, actor = ? WHERE seq = ?",
      ).run(n > 90 ? "desk 999 1" : `desk ${n} 1`, n);
    }
    db.run(
      "UPDATE dispatch_outbox SET status = 'pending', reason_code = 'dispatch.pending.operator_retry', attempt = 0, actor = 'anna' WHERE seq = 1",
    );
    upgradeSchema(db);
    const { attempts, dead_letters, dead_letters_total: died, status } = metrics(db, T0);
    expect(attempts.slice(0, 2)).toEqual([
      { kind: "", result: "lost", count: 20 },
      { kind: "kind-1", result: "max_attempts", count: 1 },
    ]);
    expect(attempts.filter(({ result }) => result === "lost")).toHaveLength(11);
    expect([attempts.length, died.length]).toEqual([101, 101]);
    expect([dead_letters, status.dead_letter, status.pending]).toEqual([
      { max_attempts: 119 },
      119,
      1,
    ]);
    expect(breaches(db, LATER)).toEqual([]);
  },
);

const CLAIM =
  "UPDATE dispatch_outbox SET status = 'delivering', reason_code = 'dispatch.delivering.attempt', attempt = 1, lock_token = 't', holder = ?1, actor = ?1 WHERE seq = ?2";
