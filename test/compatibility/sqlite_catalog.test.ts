/** However a SQLite database began, an upgrade gives it the schema of a new one. */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { changesSince } from "../../scripts/build/revision.ts";
import { OutboxClient } from "../../src/index.ts";
import { installSql } from "../../src/store/install_sql.ts";
import { changedPart, foreignPart } from "../../src/store/sqlite/file/foreign_code.ts";
import { upgradeSchema, install } from "../../src/store/sqlite/migrate.ts";
import { codeOf, entriesAt, storedParts } from "../../src/store/sqlite/revisions.ts";
import { MIGRATIONS } from "../../src/store/sqlite/schema.ts";
import knownSums from "../../src/store/sqlite/schema/sums.json";
import { SCHEMA_REVISION, schemaOf } from "../../src/store/sqlite/version.ts";
import { installRevision } from "../fixtures/revisions.ts";
import { ORIGINS, recorded, revisionOf, UPGRADES } from "./origins.ts";

const NEXT = [...MIGRATIONS, ""];

function fresh(...more: readonly string[]): Database {
  const db = new Database(":memory:");
  install(db);
  for (const sql of more) db.run(sql);
  return db;
}

/** The triggers that fire for the same statement at the same time, in the order of creation. */
function triggerOrder(db: Database): object {
  // Release 05bde28 created this trigger in another position. It only checks, and writes nothing.
  const triggers = storedParts(db).filter(
    ({ type, name }) => type === "trigger" && name !== "dispatch_operator_retries",
  );
  const groups = Map.groupBy(
    triggers,
    ({ owner, sql }) => `${owner} ${/(?:BEFORE|AFTER|INSTEAD OF) \w+/.exec(sql)?.[0]}`,
  );
  return Object.fromEntries([...groups].map(([key, all]) => [key, all.map(({ name }) => name)]));
}

function catalogOf(db: Database): object {
  const parts = storedParts(db);
  return {
    parts: Object.fromEntries(parts.map((part) => [part.name, codeOf(part)])),
    viewsOnSeveralLines: parts.filter(({ type, sql }) => type === "view" && sql.includes("\n")),
    triggers: triggerOrder(db),
    edges: db.query("SELECT * FROM dispatch_edges").values(),
    state: db.query("SELECT * FROM dispatch_schema").values(),
  };
}

/** Returns a query for every table that an upgrade must leave alone, with its present columns. */
function rowQueries(db: Database): string[] {
  return storedParts(db)
    .filter(({ type, name }) => type === "table" && !/^dispatch_(?:schema|edges)$/.test(name))
    .map(
      ({ name }) => `SELECT ${db.prepare(`SELECT * FROM ${name}`).columnNames.join()} FROM ${name}`,
    );
}

const CATALOG = catalogOf(fresh());

describe.each([...ORIGINS])("%s", (_, open) => {
  test("is recognized as unmodified", () => {
    using db = open();
    expect([foreignPart(db, revisionOf(db)), changedPart(db, revisionOf(db))]).toEqual([
      null,
      null,
    ]);
  });

  test.each([...UPGRADES])("has the new catalog and every row after %s", (_, upgrade) => {
    using db = open();
    const queries = rowQueries(db);
    const rows = (): unknown => queries.map((sql) => db.prepare(sql).values());
    const before = rows();
    upgrade(db);
    expect(catalogOf(db)).toEqual(CATALOG);
    expect(rows()).toEqual(before);
    // With an unknown sum, every command would check the schema in detail.
    expect(knownSums).toContain(String(schemaOf(db)?.sum));
  });

  test("is repaired after losing every index, view and trigger", async () => {
    using db = open();
    for (const { type, name } of storedParts(db))
      if (type !== "table") db.run(`DROP ${type} IF EXISTS ${name}`);
    await new OutboxClient(db).install();
    expect(catalogOf(db)).toEqual(CATALOG);
  });
});

test("the schema changes only with a new revision, which `npm run revision` has recorded", () => {
  using db = fresh();
  expect(changesSince(db, SCHEMA_REVISION)).toEqual({});
  expect(changedPart(db, SCHEMA_REVISION)).toBeNull();
  expect(knownSums[0]).toBe(String(schemaOf(db)?.sum));
  expect(entriesAt(Infinity, SCHEMA_REVISION)).toEqual([]);
});

test("a new database has the same order of triggers as one of release 0.2.0", () => {
  using db = fresh();
  using released = recorded("a25a2cf");
  upgradeSchema(released);
  const triggers = "SELECT name FROM sqlite_schema WHERE type = 'trigger' ORDER BY tbl_name, rowid";
  expect(db.query(triggers).values()).toEqual(released.query(triggers).values());
});

test("a changed definition is noticed", () => {
  using db = fresh(
    "DROP INDEX dispatch_due; CREATE INDEX dispatch_due ON dispatch_outbox (status)",
  );
  expect(Object.keys(changesSince(db, SCHEMA_REVISION))).toEqual(["index dispatch_due"]);
});

test("definitions are applied again only when the revision rises", () => {
  using db = fresh("DROP VIEW dispatch_handled; CREATE VIEW dispatch_handled AS SELECT 1");
  upgradeSchema(db);
  expect(changedPart(db, SCHEMA_REVISION)).not.toBeNull();
  upgradeSchema(db, NEXT);
  expect(changedPart(db, SCHEMA_REVISION)).toBeNull();
});

describe("an application's own objects", () => {
  const THEIRS = `CREATE TABLE seen (history INTEGER);
    CREATE VIEW blocked AS SELECT seq FROM dispatch_turn WHERE NOT may_go;
    CREATE INDEX by_tenant ON dispatch_outbox (tenant_id);
    CREATE TRIGGER "my ""first""" AFTER INSERT ON Dispatch_Outbox
    BEGIN INSERT INTO seen SELECT count(*) FROM status_transitions; END`;
  const ENQUEUE = `INSERT INTO dispatch_enqueue (kind, deliver_to, ordering_key) VALUES ('k', 'd', 'a')`;

  test.each([5, 7, 12])("work as before after an upgrade from revision %d", (revision) => {
    using db = new Database(":memory:");
    installRevision(db, revision);
    // Another layout makes the upgrade replace this trigger, and all later ones of its table.
    const first = storedParts(db).find(({ name }) => name === "dispatch_enters");
    db.run(`DROP TRIGGER dispatch_enters; ${first?.sql.replace("BEGIN", "\nBEGIN")}`);
    db.run(`${THEIRS}; ${ENQUEUE}`);
    upgradeSchema(db);
    db.run(ENQUEUE);
    // Their trigger still fires before the one that writes the history.
    expect(db.query("SELECT history FROM seen").values()).toEqual([[0], [1]]);
    expect(
      db
        .query(
          "SELECT seq FROM blocked INNER JOIN dispatch_outbox INDEXED BY by_tenant USING (seq)",
        )
        .values(),
    ).toEqual([[2]]);
  });

  test("survive the script of an upgrade that does not change their view", () => {
    using db = new Database(":memory:");
    installRevision(db, 12);
    db.run(`${THEIRS}; CREATE TRIGGER mine INSTEAD OF INSERT ON dispatch_enqueue
      BEGIN INSERT INTO seen VALUES (-1); END`);
    db.run(`${installSql("sqlite", { from: 12 })} ${ENQUEUE}`);
    // The script has replaced outbox's trigger of that view, which therefore fires first.
    expect(db.query("SELECT history FROM seen").values()).toEqual([[0], [-1]]);
  });

  test("are not replaced by a script that needs their name", () => {
    using db = new Database(":memory:");
    installRevision(db, 7);
    db.run("CREATE VIEW dispatch_replace AS SELECT 1");
    expect(() => db.run(installSql("sqlite", { from: 7 }))).toThrow(
      "dispatch_replace already exists",
    );
  });
});
