/** `install` after a schema tool has dropped parts of the schema. */
import { Database } from "bun:sqlite";
import { expect, spyOn } from "bun:test";
import { OutboxClient } from "../../src/index.ts";
import { parts } from "../../src/store/sqlite/migrate.ts";
import { column } from "../../src/store/sqlite/sqlite.ts";
import { MIGRATIONS } from "../../src/store/sqlite/schema.ts";
import { installRevision } from "../fixtures/revisions.ts";
import { refusal } from "../fixtures/shop.ts";
import { rareTest, test } from "../support/matrix.ts";

const install = (db: Database): Promise<void> => new OutboxClient(db).install();

function withMessage(revision = MIGRATIONS.length): Database {
  const db = new Database(":memory:");
  installRevision(db, revision);
  db.run("INSERT INTO dispatch_enqueue (kind, deliver_to) VALUES ('paid', 'billing')");
  return db;
}

function dropAll(db: Database, type: string): void {
  const sql = `SELECT name FROM sqlite_schema WHERE type = '${type}' AND name NOT LIKE 'sqlite%'`;
  for (const name of column(db, sql)) db.run(`DROP ${type} ${String(name)}`);
}

const COMPLETE = parts(withMessage());

rareTest.each(
  ["view", "trigger", "index"].flatMap((type) =>
    [5, 7, MIGRATIONS.length].map((revision) => [type, revision] as const),
  ),
)("install restores every %s of revision %d and keeps the messages", async (type, revision) => {
  using db = withMessage(revision);
  dropAll(db, type);
  await install(db);
  expect(parts(db)).toEqual(COMPLETE);
  const outbox = new OutboxClient(db);
  outbox.enqueue(db, "paid", {});
  expect((await outbox.stats()).depth).toBe(2);
});

test("a restored trigger fires in its original order", async () => {
  using db = withMessage();
  const sql = `SELECT name FROM sqlite_schema WHERE type = 'trigger' ORDER BY tbl_name, rowid`;
  const before = column(db, sql);
  db.run("DROP TRIGGER dispatch_enters");
  await install(db);
  expect(column(db, sql)).toEqual(before);
});

test("without the views, enqueue fails and points to install", () => {
  using db = withMessage();
  dropAll(db, "view");
  expect(() => new OutboxClient(db).enqueue(db, "paid", {})).toThrow(
    expect.objectContaining({ hint: expect.stringContaining("--install") }),
  );
});

test("if every table is lost, install recreates them and warns once", async () => {
  using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
  using db = withMessage();
  dropAll(db, "table");
  await install(db);
  await install(db);
  expect(parts(db)).toEqual(COMPLETE);
  expect(warn).toHaveBeenCalledTimes(1);
  expect(warn).toHaveBeenCalledWith(expect.any(String), { code: "OUTBOX_TABLES_LOST" });
});

test.each(["dispatch_outbox", "dispatch_schema", "status_transitions"])(
  "if only %s is lost, install names it and changes nothing",
  async (table) => {
    using db = withMessage(7);
    db.run(`DROP TABLE ${table}`);
    const before = parts(db);
    expect(await refusal(() => install(db))).toMatch(new RegExp(`lost.*: ${table}; `));
    expect(parts(db)).toEqual(before);
  },
);

test("if only the progress is lost, install recreates its table", async () => {
  using db = withMessage();
  db.run("DROP TABLE dispatch_progress");
  await install(db);
  expect(parts(db)).toEqual(COMPLETE);
  expect(db.query("SELECT seq FROM dispatch_outbox").all()).toHaveLength(1);
});

test("an application's view with one of our names is not taken for a leftover", async () => {
  using db = new Database(":memory:");
  db.run("CREATE VIEW dispatch_turn AS SELECT 1");
  expect(await refusal(() => install(db))).toContain("name conflict");
});

test("install does not put its own definitions into a newer schema", async () => {
  using db = withMessage();
  db.run("UPDATE dispatch_schema SET revision = 99; DROP INDEX dispatch_due");
  await install(db);
  expect(parts(db)).not.toContain("dispatch_due");
});

test("every view is defined on one line, or drizzle-kit cannot read the database", () => {
  using db = withMessage();
  expect(
    column(db, "SELECT name FROM sqlite_schema WHERE type = 'view' AND instr(sql, char(10))"),
  ).toEqual([]);
});
