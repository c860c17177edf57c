/** The client as a guest on the application's SQLite connection, and in its transactions. */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { OutboxClient } from "../../src/index.ts";
import { output } from "../fixtures/output.ts";
import { refusal, rows, type Shop, shop } from "../fixtures/shop.ts";
import { count, scratch } from "../support/basics.ts";

describe("in the program's transaction", () => {
  test("messages and application data commit together", async () => {
    const { db, outbox } = await shop();
    db.transaction(() => {
      db.run("INSERT INTO orders VALUES (7, 1)");
      outbox.enqueue(db, "ping", {});
      outbox.enqueue(db, "ping", {});
    })();
    expect(rows(db)).toEqual([1, 2, 2]);
  });

  test("messages and application data roll back together", async () => {
    const { db, outbox } = await shop();
    const change = db.transaction(() => {
      db.run("INSERT INTO orders VALUES (7, 1)");
      outbox.enqueue(db, "ping", {});
      outbox.enqueue(db, "ping", {});
      throw new Error("changed its mind");
    });
    expect(() => change.immediate()).toThrow("changed its mind");
    expect(rows(db)).toEqual([0, 0, 0]);
  });

  test("a BEGIN of the program's own is left open", async () => {
    const { db, outbox } = await shop();
    db.run("BEGIN");
    outbox.enqueue(db, "ping", {});
    outbox.revive(db, ["a", "b"], { reset_epoch: 0 });
    outbox.cancelByKey(db, "revival:a:0");
    expect(db.inTransaction).toBe(true);
    db.run("ROLLBACK");
    expect(rows(db)).toEqual([0, 0, 0]);
  });

  test("a refused message leaves the transaction usable, with its earlier changes", async () => {
    const { db, outbox } = await shop();
    db.run("BEGIN");
    db.run("INSERT INTO orders VALUES (7, 1)");
    for (const [call, said] of [
      [() => outbox.enqueue(db, "", {}), "data: kind is empty"],
      [() => outbox.revive(db, ["a", ""], { reset_epoch: 1 }), "data: the seat is empty"],
      [() => outbox.revive(db, ["a", "\t"], { reset_epoch: 1 }), "data: the seat is blank"],
      [() => outbox.inbox.record(db, " ", "0a".repeat(16)), "data: consumer is blank"],
    ] as const)
      expect(await refusal(call)).toStartWith(said);
    outbox.enqueue(db, "ping", {});
    db.run("COMMIT");
    expect(rows(db)).toEqual([1, 1, 1]);
  });

  test("a refusal by the database rolls back the whole call and nothing more", async () => {
    const { db, outbox } = await shop();
    db.run(
      "CREATE TRIGGER t BEFORE INSERT ON dispatch_outbox WHEN NEW.deliver_to = 'b' BEGIN SELECT RAISE(ABORT, 'not b'); END",
    );
    db.transaction(() => {
      outbox.enqueue(db, "ping", {});
      expect(() => outbox.revive(db, ["a", "b"], { reset_epoch: 0 })).toThrow("not b");
    })();
    expect(rows(db)).toEqual([0, 1, 1]);
  });

  test("install is a part of it too", async () => {
    const db = new Database(":memory:");
    db.run("CREATE TABLE orders (id)");
    db.run("BEGIN");
    await new OutboxClient(db).install();
    db.run("ROLLBACK");
    expect(db.query("SELECT name FROM sqlite_schema").values()).toEqual([["orders"]]);
  });
});

describe("outside a transaction each call is atomic", () => {
  test("an audited deletion is not done without its audit row", async () => {
    const { db, outbox } = await shop();
    outbox.enqueue(db, "ping", {});
    db.run(
      "CREATE TRIGGER t BEFORE INSERT ON admin_events BEGIN SELECT RAISE(ABORT, 'no audit'); END",
    );
    expect(await refusal(() => outbox.purge(1))).toContain("no audit");
    expect(await refusal(() => outbox.cancel(1))).toContain("no audit");
    expect((await outbox.get(1))?.status).toBe("pending");
    expect(rows(db)).toEqual([0, 1, 1]);
  });

  test("all seats or none", async () => {
    const { db, outbox } = await shop();
    db.run(
      "CREATE TRIGGER t BEFORE INSERT ON dispatch_outbox WHEN NEW.deliver_to = 'b' BEGIN SELECT RAISE(ABORT, 'not b'); END",
    );
    expect(() => outbox.revive(db, ["a", "b"], { reset_epoch: 0 })).toThrow("not b");
    expect(db.inTransaction).toBe(false);
    expect(rows(db)).toEqual([0, 0, 0]);
  });
});

describe.each([
  ["neither option", undefined],
  ["strict", { strict: true }],
  ["safeIntegers", { safeIntegers: true }],
  ["both", { strict: true, safeIntegers: true }],
] as const)("a handle opened with %s", (_, options) => {
  test("supports enqueueing, reading and changing", async () => {
    using _ = output();
    const { db, outbox } = await shop(options);
    const first = outbox.enqueue(db, "ping", {}, { ack_required: true, dedup_key: "k" });
    expect(first).toMatchObject({
      seq: 1,
      outcome: "created",
      status: "pending",
      attempt: 0,
      differs: [],
    });
    expect(outbox.enqueue(db, "ping", {}, { dedup_key: "k" })).toMatchObject({
      id: first.id,
      outcome: "duplicate",
      differs: ["ack_required"],
    });
    expect(await outbox.get(first.id)).toMatchObject({
      seq: 1,
      attempt: 0,
      max_attempts: 8,
      ack_required: 1,
    });
    expect(await outbox.ack(first.id, "wrong")).toBe("mismatch");
    expect(await outbox.ack("1", first.ack_token ?? "")).toBe("acked");
    expect(await outbox.ack(1, first.ack_token ?? "")).toBe("already_acked");
    expect(
      outbox
        .revive(db, ["a", "b", "a"], { reset_epoch: 1_767_225_600.5, max_attempts: 3 })
        .map((answer) => answer.seq),
    ).toEqual([2, 3, 2]);
    expect(await outbox.list({ kind: "revival_ping", deliver_to: ["a", "c"] })).toMatchObject([
      { seq: 2, dedup_key: "revival:a:1767225600.5", max_attempts: 3 },
    ]);
    expect((await outbox.cancel(2, { actor: "anna" })).outcome).toBe("changed");
    expect((await outbox.retry(2)).outcome).toBe("past_expiry");
    expect((await outbox.retry(2, { expires_at: 5e9, not_before: 4e9 })).outcome).toBe("changed");
    expect(await outbox.get(2)).toMatchObject({
      status: "pending",
      next_attempt_at: 4e9,
      // The expiry travels as a duration, so it is later by the time that the call takes.
      expires_at: expect.closeTo(5e9, -3),
    });
    expect((await outbox.purge(2, { dry_run: true })).outcome).toBe("changed");
    expect((await outbox.purge(2)).outcome).toBe("changed");
    expect(await outbox.get(2)).toBeNull();
    expect(db.query("SELECT action, actor FROM admin_events").values()).toEqual([
      ["dispatch.cancel", "anna"],
      ["dispatch.retry", "library"],
      ["dispatch.purge", "library"],
    ]);
  });
});

test("a TEMP table of the application is ignored", async () => {
  const { db, outbox } = await shop();
  for (const table of ["dispatch_outbox", "dispatch_schema", "status_transitions", "admin_events"])
    db.run(`CREATE TEMP TABLE ${table} (version, id, status)`);
  const { id } = outbox.enqueue(db, "ping", {});
  expect([
    (await outbox.get(id))?.seq,
    (await outbox.list()).length,
    (await outbox.cancel(id)).outcome,
  ]).toEqual([1, 1, "changed"]);
  expect([
    count(db, "main.dispatch_outbox"),
    count(db, "temp.dispatch_outbox"),
    count(db, "main.admin_events"),
  ]).toEqual([1, 0, 1]);
});

describe("a database that is not ready", () => {
  const CALLS: readonly (readonly [string, (it: Shop) => unknown])[] = [
    ["enqueue", ({ db, outbox }) => outbox.enqueue(db, "ping", {})],
    ["revive", ({ db, outbox }) => outbox.revive(db, ["a"], { reset_epoch: 0 })],
    ["ack", ({ outbox }) => outbox.ack(1, "x")],
    ["get", ({ outbox }) => outbox.get(1)],
    ["list", ({ outbox }) => outbox.list()],
    ["stats", ({ outbox }) => outbox.stats()],
    ["retry", ({ outbox }) => outbox.retry(1)],
    ["cancel", ({ outbox }) => outbox.cancel(1)],
    ["purge", ({ outbox }) => outbox.purge(1)],
  ];

  test.each(CALLS)(
    "%s() says that the tables are missing, and how to get them",
    async (_, call) => {
      const db = new Database(":memory:");
      const outbox = new OutboxClient(db);
      const missing = /^no: .*no outbox tables.*outbox\.install\(\)/;
      expect(await refusal(() => call({ db, outbox }))).toMatch(missing);
      db.run("CREATE TABLE orders (id)");
      expect(await refusal(() => call({ db, outbox }))).toMatch(missing);
      expect(db.query("SELECT name FROM sqlite_schema").values()).toEqual([["orders"]]);
    },
  );

  test.each(CALLS)("%s() works on a newer schema", async (_, call) => {
    const { db, outbox } = await shop();
    db.run("UPDATE dispatch_schema SET version = 99");
    expect(await refusal(() => call({ db, outbox }))).toBe("accepted");
  });

  test("install() may be called at every start, also while others write", async () => {
    using dir = scratch();
    using other = new Database(dir.file("shop.db"));
    await new OutboxClient(other).install();
    using db = new Database(dir.file("shop.db"));
    const outbox = new OutboxClient(db);
    other.run("BEGIN IMMEDIATE");
    await outbox.install();
    other.run("UPDATE dispatch_schema SET version = 99; COMMIT");
    await outbox.install();
    expect(count(db, "dispatch_schema")).toBe(1);
  });

  test("install() refuses an object that has one of our names", async () => {
    const db = new Database(":memory:");
    db.run("CREATE TABLE admin_events (id)");
    expect(await refusal(() => new OutboxClient(db).install())).toMatch(
      /^no: .*conflict.*admin_events/,
    );
  });
});

test("an error of SQLite says which database and what to do", async () => {
  const db = new Database("");
  const outbox = new OutboxClient(db);
  await outbox.install();
  db.run("PRAGMA query_only = ON");
  expect(await refusal(() => outbox.enqueue(db, "ping", {}))).toStartWith("permission: ");
});

test("the depth counts unfinished messages, claimed or not", async () => {
  const { db, outbox } = await shop();
  const depths = [(await outbox.stats()).depth];
  outbox.enqueue(db, "k", {});
  outbox.enqueue(db, "k", {}, { not_before: 4e9 });
  await outbox.cancel(1);
  const k = async () => depths.push((await outbox.stats()).depth);
  await outbox.deliver(outbox.enqueue(db, "k", {}), { k });
  await k();
  expect(depths).toEqual([0, 2, 1]);
});
