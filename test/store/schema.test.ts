/**
 * A new database gets `schema/`, and an older one gets the same by migrations. The tests compare
 * what a user can notice. They ignore the order of columns and the layout of SQL text, because
 * ALTER TABLE keeps both.
 */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { REASONS, STATUSES } from "../../src/core/lifecycle.ts";
import { install } from "../../src/store/sqlite/migrate.ts";
import { TABLES } from "../../src/store/sqlite/version.ts";
import { populate } from "../fixtures/store/stages.ts";
import { T0 } from "../support/basics.ts";
import { installRevision } from "../fixtures/revisions.ts";

type Row = Readonly<Record<string, unknown>>;

/** Returns the answer for a new database, and that for a migrated one. */
function both<T>(look: (db: Database) => T): readonly [T, T] {
  using fresh = new Database(":memory:", { strict: true });
  using older = new Database(":memory:", { strict: true });
  installRevision(older, 1);
  install(fresh);
  install(older);
  return [look(fresh), look(older)];
}

function all(db: Database, sql: string): readonly Row[] {
  return db.query<Row, []>(sql).all();
}

/** Returns the rows of each table, with columns sorted by name. */
function contents(db: Database): readonly (readonly string[])[] {
  return TABLES.map((table) =>
    all(db, `SELECT * FROM ${table}`)
      .map((row) => JSON.stringify(row, Object.keys(row).toSorted()))
      .toSorted(),
  );
}

/** Removes comments and layout from a statement, except in quoted text. */
function plain(sql: string): string {
  const outside = (text: string, pattern: RegExp, becomes: string): string =>
    text.replaceAll(new RegExp(`('(?:[^']|'')*')|${pattern.source}`, "gm"), (_, quote?: string) =>
      quote === undefined ? becomes : quote,
    );
  return outside(outside(sql, /--.*$/, ""), /\s+/, " ").replaceAll(/ ?([(),]) ?/g, "$1");
}

test("new and migrated databases have the same tables and columns", () => {
  const [fresh, older] = both((db) => [
    all(
      db,
      "SELECT name, type, wr, strict FROM pragma_table_list WHERE schema = 'main' ORDER BY 1",
    ),
    TABLES.map((table) =>
      all(
        db,
        `SELECT name, type, "notnull", dflt_value, pk, hidden FROM pragma_table_xinfo('${table}') ORDER BY name`,
      ),
    ),
  ]);
  expect(fresh).toEqual(older);
});

test("new and migrated databases have the same indexes, views and triggers", () => {
  const [fresh, older] = both((db) => [
    all(
      db,
      `SELECT t.name AS owner, i.name, i."unique", i.origin, i.partial, c.seqno, c.name AS "column", c.desc, c.coll, c.key
       FROM sqlite_schema t, pragma_index_list(t.name) i, pragma_index_xinfo(i.name) c
       WHERE t.type = 'table' AND c.key ORDER BY 1, 2, 6`,
    ),
    db
      .query<{ name: string; type: string; sql: string | null }, []>(
        "SELECT name, type, sql FROM sqlite_schema WHERE type <> 'table' ORDER BY name",
      )
      .all()
      .map(({ sql, ...part }) => ({ ...part, sql: sql === null ? null : plain(sql) })),
  ]);
  expect(fresh).toEqual(older);
});

test("new and migrated databases begin with the same rows, and stay equal after the same transitions", () => {
  const [fresh, older] = both((db) => {
    const first = contents(db);
    populate(db, T0);
    return [first, contents(db)];
  });
  expect(fresh).toEqual(older);
});

/** Returns how SQLite answers a statement, and rolls it back. */
function answer(db: Database, sql: string, values: Readonly<Record<string, unknown>>): string {
  db.run("BEGIN");
  try {
    return `changes ${db.query(sql).run(values as Record<string, string>).changes}`;
  } catch (error) {
    return String(error);
  } finally {
    if (db.inTransaction) db.run("ROLLBACK");
  }
}

const DOUBTFUL = [
  null,
  "",
  "x",
  "a\0b",
  "{",
  "f".repeat(300),
  -1,
  0,
  0.5,
  2,
  1e16,
  new Uint8Array(2),
];

test("new and migrated databases refuse the same values in every column, by the same constraints", () => {
  const [fresh, older] = both((db) => {
    populate(db, T0);
    db.run("INSERT INTO dispatch_told (topic, text, since, told_at) VALUES ('t', 'x', 1, 1)");
    db.run(
      "INSERT INTO dispatch_inbox (consumer, dispatch_id, begun_at, done_at) VALUES ('c', ?, 1, 1)",
      ["a".repeat(32)],
    );
    db.run("INSERT INTO admin_events (created_at, action, actor) VALUES (1, 'a', 'me')");
    return TABLES.flatMap((table) => {
      const [row = {}] = all(db, `SELECT * FROM ${table}`);
      // Computed columns accept no value, and rows of history get their own numbers.
      const names = Object.keys(row).filter(
        (name) => !["wake_at", "next_at", "id", "seq"].includes(name),
      );
      if (table === "dispatch_outbox") names.push("id");
      names.sort();
      const sql = `INSERT INTO ${table} (${names.join(", ")}) VALUES (${names.map((name) => `$${name}`).join(", ")})`;
      const fresh = table === "dispatch_outbox" ? { ...row, id: "b".repeat(32) } : row;
      return names.flatMap((name) =>
        DOUBTFUL.map((value) => [table, name, value, answer(db, sql, { ...fresh, [name]: value })]),
      );
    });
  });
  expect(fresh).toEqual(older);
  const refusals = new Set(fresh.map(([, , , said]) => String(said)));
  // The answers cover most CHECKs, each NOT NULL, and accepted values.
  expect(refusals.size).toBeGreaterThan(100);
});

test("new and migrated databases refuse the same transitions", () => {
  const [fresh, older] = both((db) => {
    populate(db, T0);
    const first = all(db, "SELECT min(seq) AS seq, attempt FROM dispatch_outbox GROUP BY status");
    const sql = `UPDATE dispatch_outbox
      SET status = $status, reason_code = $reason, attempt = $attempt, source = $source, updated_at = ${T0},
        lock_token = CASE $status WHEN 'delivering' THEN 'new' END, holder = NULL
      WHERE seq = $seq`;
    return first.flatMap(({ seq, attempt }) =>
      STATUSES.flatMap((status) =>
        REASONS.flatMap((reason) =>
          [Number(attempt) + 1, attempt, 0].map((next) => {
            const source = next === 0 ? "operator" : "scheduler";
            return answer(db, sql, { seq, status, reason, attempt: next, source });
          }),
        ),
      ),
    );
  });
  expect(fresh).toEqual(older);
  expect(fresh).toContain("changes 1");
  expect(new Set(fresh).size).toBeGreaterThan(5);
});
