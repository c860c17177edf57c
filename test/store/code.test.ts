import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import {
  changedPart,
  foreignPart,
  watchForeignCode,
} from "../../src/store/sqlite/file/foreign_code.ts";
import { upgradeSchema, install } from "../../src/store/sqlite/migrate.ts";
import { openStore } from "../../src/store/open.ts";
import { openOptions } from "../fixtures/store/open_options.ts";
import { count, entropy, handClock, scratch } from "../support/basics.ts";
import { schemaOf, SCHEMA_REVISION } from "../../src/store/sqlite/version.ts";
import knownSums from "../../src/store/sqlite/schema/sums.json";
import { installRevision, SQLITE_REVISIONS } from "../fixtures/revisions.ts";

function made(...more: readonly string[]): Database {
  const db = new Database(":memory:");
  install(db);
  for (const sql of more) db.run(sql);
  return db;
}

function sumOf(db: Database): string {
  return String(schemaOf(db)?.sum);
}

describe("foreign code that runs with our statements is found", () => {
  test.each([
    [
      "a trigger",
      "mine",
      "CREATE TRIGGER mine AFTER INSERT ON dispatch_outbox BEGIN SELECT 1; END",
    ],
    [
      "a trigger on a table that ours write to",
      "mine",
      "CREATE TRIGGER mine AFTER UPDATE ON dispatch_figures BEGIN SELECT 1; END",
    ],
    [
      "a trigger on a table of ours whose name is written otherwise",
      "mine",
      "CREATE TRIGGER mine AFTER INSERT ON Status_TRANSITIONS BEGIN SELECT 1; END",
    ],
    [
      "a computed column",
      "dispatch_outbox",
      "ALTER TABLE dispatch_outbox ADD COLUMN mine TEXT AS (hex(payload))",
    ],
    [
      "a check",
      "dispatch_told",
      "ALTER TABLE dispatch_told ADD COLUMN mine INTEGER CHECK (mine > 0)",
    ],
    [
      "an index of something computed",
      "mine",
      "CREATE INDEX mine ON dispatch_outbox (lower(kind))",
    ],
    [
      "a trigger that a delete comes to through a reference to one of ours, and another one",
      "mine",
      `CREATE TABLE orders (id INTEGER PRIMARY KEY, message REFERENCES Dispatch_Outbox ON DELETE CASCADE);
       CREATE TABLE parts (id INTEGER PRIMARY KEY, belongs_to REFERENCES /* */ "orders" ON DELETE CASCADE);
       CREATE TRIGGER mine AFTER DELETE ON parts BEGIN SELECT 1; END`,
    ],
    [
      "a trigger behind a reference to the history",
      "mine",
      `CREATE TABLE notes (of REFERENCES "STATUS_transitions" (id) ON DELETE CASCADE);
       CREATE TRIGGER mine AFTER DELETE ON notes BEGIN SELECT 1; END`,
    ],
    [
      "a view of ours with another text",
      "dispatch_turn",
      "DROP VIEW dispatch_turn; CREATE VIEW dispatch_turn AS SELECT 1 AS seq",
    ],
  ])("%s", (_, name, sql) => {
    using db = made(sql);
    expect(foreignPart(db)).toBe(name);
    expect(knownSums).not.toContain(sumOf(db));
  });

  test("and other foreign objects are ignored", () => {
    using db = made(
      "CREATE TABLE orders (id INTEGER PRIMARY KEY, paid INTEGER)",
      "CREATE VIEW waiting AS SELECT * FROM dispatch_outbox WHERE status = 'pending'",
      `CREATE TRIGGER pays AFTER UPDATE OF paid ON orders BEGIN
         INSERT INTO dispatch_enqueue (kind, deliver_to) VALUES ('paid', 'shop');
       END`,
    );
    expect([foreignPart(db), changedPart(db, SCHEMA_REVISION)]).toEqual([null, null]);
    expect(knownSums).toContain(sumOf(db));
  });
});

test.each([...SQLITE_REVISIONS])(
  "a database that was migrated from schema %d equals a new one",
  (version) => {
    using db = new Database(":memory:");
    installRevision(db, version);
    expect(changedPart(db, version)).toBeNull();
    upgradeSchema(db);
    expect([foreignPart(db), changedPart(db, SCHEMA_REVISION)]).toEqual([null, null]);
    expect(knownSums).toContain(sumOf(db));
  },
);

test("the checksum of a new database is known", () => {
  using db = made();
  expect(knownSums).toContain(sumOf(db));
});

test("a copy whose objects are in another order has the same checksum", () => {
  using dir = scratch();
  using db = made("CREATE TABLE orders (id INTEGER PRIMARY KEY)");
  db.run("VACUUM INTO ?", [dir.file("copy.db")]);
  using copy = new Database(dir.file("copy.db"));
  expect(knownSums).toContain(sumOf(copy));
});

test("the watchdog allows a statement ten seconds, and more in a large database", async () => {
  const mine = "CREATE TRIGGER mine AFTER INSERT ON dispatch_outbox BEGIN SELECT 1; END";
  const given: [string, number][] = [];
  for (const bytes of [0, 30_000_000]) {
    using db = made(mine, `CREATE TABLE large AS SELECT zeroblob(${bytes})`);
    await watchForeignCode(db, SCHEMA_REVISION, (name, longestS) => {
      given.push([name, longestS]);
      return Promise.resolve(() => undefined);
    });
  }
  expect(given).toEqual([
    ["mine", 10],
    ["mine", 13],
  ]);
});

test("foreign code that is added while a store is open is reported before a statement runs with it", async () => {
  using dir = scratch();
  const path = dir.file("a.db");
  using other = new Database(path, { create: true });
  const reported: (readonly [name: string, runs: number])[] = [];
  const onForeignCode = (name: string): Promise<() => void> => {
    reported.push([name, count(other, "runs")]);
    return Promise.resolve(() => undefined);
  };
  const store = await openStore(openOptions(path, { onForeignCode }), {
    clock: handClock(),
    entropy,
  });
  const hold = (deliverTo: string): Promise<unknown> =>
    store.hold(
      { deliverTo, kind: null, orderingKey: null },
      { actor: "me", forS: null, note: null },
    );
  other.run("CREATE TABLE runs (of)");
  await hold("first");
  expect(reported).toEqual([]);
  other.run(
    "CREATE TRIGGER mine AFTER INSERT ON dispatch_holds BEGIN INSERT INTO runs VALUES (1); END",
  );
  await hold("second");
  expect(reported).toEqual([["mine", 0]]);
  expect(count(other, "runs")).toBe(1);
  await store.close();
});

test("a name with a character that only looks like a space is a different name", () => {
  using db = made();
  const { sql } = db
    .query<{ sql: string }, []>("SELECT sql FROM sqlite_schema WHERE name = 'dispatch_moves'")
    .get() ?? { sql: "" };
  db.run("CREATE TABLE status_transitions\u00a0 AS SELECT * FROM status_transitions");
  db.run("DROP TRIGGER dispatch_moves");
  db.run(sql.replace("INTO status_transitions", "INTO status_transitions\u00a0"));
  expect(foreignPart(db)).toBe("dispatch_moves");
});

test.each([
  ["DROP TRIGGER dispatch_moves", "dispatch_moves"],
  ["DROP INDEX dispatch_due", "dispatch_due"],
  [
    "DROP TRIGGER dispatch_edges_lose_none; DELETE FROM dispatch_edges WHERE to_status = 'acked'",
    "dispatch_edges_lose_none",
  ],
])("a missing part of our schema is named: %s", (sql, name) => {
  using db = made(sql);
  expect(changedPart(db, SCHEMA_REVISION)).toBe(name);
});
