/** Damage to the file or to outbox's tables stops `backup` and `restore`, and nothing else does. */
import { Database } from "bun:sqlite";
import { describe, expect } from "bun:test";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { faultOfFile } from "../../../src/store/sqlite/file/damage.ts";
import { RESTORE, RESTORED, runSql } from "../../fixtures/restore.ts";
import { Workstation } from "../../support/workstation.ts";
import { ordinaryIf, rareTest, test } from "../../support/matrix.ts";

const PAGE = 4096;
/** More rows than SQLite reports findings. */
const NUMBERS = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 150)";

const orders = (definition: string): string =>
  `CREATE TABLE orders ${definition};
   ${NUMBERS} INSERT INTO orders (name) SELECT printf('Order %03d %.50c', i, '.') FROM n;`;
const PLAIN = orders("(name TEXT)");

/**
 * `{a|b}` runs as `a`, and is then changed to `b` in the file. The result looks as if an
 * application had written it with its own functions, collations or modules.
 */
const APPLICATIONS: Readonly<Record<string, string>> = {
  "a generated value of the wrong type": orders("(name TEXT, n {ANY|INT} AS (9.5)) STRICT"),
  "a stored value of the wrong type": orders("(name TEXT, n {ANY|INT} AS (9.5) STORED) STRICT"),
  "a number in a text column": orders("(n {INT|TEXT} DEFAULT 1, name TEXT)"),
  "NULL in a NOT NULL column": orders("(n {|NOT NULL}, name TEXT)"),
  "a broken CHECK": orders("(name TEXT CHECK ({1|0}))"),
  "a CHECK with its own function": orders("(name TEXT CHECK ({length|own}(name)))"),
  "a column with its own function": orders("(name TEXT, n TEXT AS ({upper|own}(name)))"),
  "a column that raises an error": orders("(name TEXT, n TEXT AS ({upper|json}(name)))"),
  "a column that is too large": orders("(name TEXT, n TEXT AS (zeroblob({1|9e9})))"),
  "an index with its own function": `${PLAIN} CREATE INDEX i ON orders ({upper|own}(name))`,
  "an index with an overridden function": `${PLAIN} CREATE INDEX i ON orders ({upper|lower}(name))`,
  "a unique column with its own collation": orders("(name TEXT UNIQUE COLLATE {NOCASE|own})"),
  "a primary key with its own collation": orders(
    "(name TEXT PRIMARY KEY COLLATE {NOCASE|own}) WITHOUT ROWID",
  ),
  "virtual tables": `${PLAIN}
    CREATE VIRTUAL TABLE words USING fts5(name, content = orders);
    CREATE VIRTUAL TABLE areas USING rtree(id, x, y);
    CREATE VIRTUAL TABLE vectors USING {fts4|own}(name)`,
  "tables with confusing names": `${PLAIN}
    CREATE TABLE dispatch_trucks (n {|NOT NULL}); INSERT INTO dispatch_trucks VALUES (NULL);
    CREATE TABLE dbstat (a); CREATE TABLE "1 'a' ""b""" ("c ""d""")`,
};
const ON_OUR_TABLES: Readonly<Record<string, string>> = {
  "an index with its own function": "CREATE INDEX i ON dispatch_outbox ({upper|own}(kind))",
  "an index with an overridden function": "CREATE INDEX i ON dispatch_outbox ({upper|lower}(kind))",
  "an index with its own collation": "CREATE INDEX i ON dispatch_outbox (kind COLLATE {RTRIM|own})",
  "an index with an overridden collation":
    "CREATE INDEX i ON dispatch_outbox (id COLLATE NOCASE {DESC|})",
  "a partial index": "CREATE INDEX i ON dispatch_outbox (kind) WHERE {lower|upper}(kind) = 'K'",
  "a generated column": `ALTER TABLE dispatch_outbox ADD total {ANY|INT} AS (9.5);
    CREATE TABLE names (a); CREATE INDEX j ON names (trim(a) COLLATE {NOCASE|own});
    CREATE INDEX i ON dispatch_outbox (total); CREATE VIEW v AS SELECT total FROM dispatch_outbox`,
  "a column whose CHECK has its own function":
    "ALTER TABLE dispatch_outbox ADD note TEXT CHECK ({length|own}(note))",
  "a trigger with its own function":
    "CREATE TRIGGER t AFTER DELETE ON dispatch_runners BEGIN SELECT own(); END",
};

let filled: Promise<Buffer> | undefined;

/** Returns a database file with 151 messages. */
async function fill(): Promise<Buffer> {
  using place = new Workstation();
  await place.enqueue({ kind: "k" });
  const messages = `${NUMBERS} INSERT INTO dispatch_enqueue (kind, deliver_to, dedup_key)
    SELECT 'k', 'me', 'key-' || i FROM n`;
  runSql(place.database, messages);
  return readFileSync(place.database);
}

async function withApplication(sql: string): Promise<Workstation> {
  const place = new Workstation();
  mkdirSync(dirname(place.database), { recursive: true, mode: 0o700 });
  writeFileSync(place.database, await (filled ??= fill()), { mode: 0o600 });
  const edits: [string, string][] = [];
  const initial = sql.replace(/\{(.*?)\|(.*?)\}/g, (_, from: string, to: string) => {
    const marked = (text: string): string => `/**/${text.padEnd(8)}`;
    edits.push([marked(from), marked(to)]);
    return marked(from);
  });
  runSql(place.database, initial, "VACUUM");
  for (const [from, to] of edits) {
    const text = readFileSync(place.database, "latin1");
    writeFileSync(place.database, text.replaceAll(from, to), "latin1");
    expect(JSON.stringify(schemaOf(place.database))).toContain(to);
  }
  return place;
}

/** Changes the file where a text first appears. */
function change(place: Workstation, text: string, edit: (bytes: Buffer, at: number) => void): void {
  const bytes = readFileSync(place.database);
  expect(bytes.includes(text)).toBe(true);
  edit(bytes, bytes.indexOf(text));
  writeFileSync(place.database, bytes);
}

function schemaOf(file: string): unknown {
  using db = new Database(file);
  return db.query("SELECT name, sql FROM sqlite_schema ORDER BY name").all();
}

async function expectAccepted(place: Workstation): Promise<void> {
  const schema = schemaOf(place.database);
  await place.run(["migrate"], { stdout: /schema/ });
  expect(faultOfFile(new Error("a bug"), place.database, {})).toBeNull();
  // The first backup copies the pages as they are, and the second rebuilds them.
  for (const flags of [["--allow-shared-dir"], []]) {
    await place.runInProcess(["backup", "--quiet", "copy", ...flags]);
    await place.runInProcess(RESTORE, RESTORED);
  }
  expect(schemaOf(place.database)).toEqual(schema);
}

async function expectRefused(place: Workstation): Promise<void> {
  await place.runInProcess(["backup", "copy"], { code: 74, stderr: /corrupt/ });
  copyFileSync(place.database, place.file("copy"));
  await place.runInProcess(RESTORE, { code: 65, stderr: /damaged/ });
}

describe.each(Object.entries(APPLICATIONS))("an application with %s", (name, sql) => {
  const test = ordinaryIf(Object.keys(APPLICATIONS).indexOf(name) < 2);

  test("is backed up and restored", async () => {
    using place = await withApplication(sql);
    await expectAccepted(place);
  });

  test("is refused if one of its pages is damaged", async () => {
    using place = await withApplication(sql);
    change(place, "Order 150", (bytes, at) => bytes.fill(0, at - (at % PAGE), at));
    await expectRefused(place);
  });
});

describe.each(Object.entries(ON_OUR_TABLES))("on an outbox table, %s", (_, sql) => {
  rareTest.each(["SELECT 1", "CREATE TABLE orders (a, b AS ({hex|own}(a)))"])(
    "is no damage (%s)",
    async (more) => {
      using place = await withApplication(`${sql}; ${more}`);
      await expectAccepted(place);
    },
  );

  rareTest("hides no damage to the last message", async () => {
    using place = await withApplication(sql);
    // The row and each index get a different key.
    for (let n = 0; readFileSync(place.database).includes("key-150"); n++)
      change(place, "key-150", (bytes, at) => bytes.write(String(n), at));
    await expectRefused(place);
    await place.run(["migrate"], { code: 74, stderr: /corrupt/ });
  });
});

rareTest.each([
  "NULL in a NOT NULL column",
  "a column that raises an error",
  "a column with its own function",
])("%s hides no damage to the header of the last row", async (name) => {
  using place = await withApplication(APPLICATIONS[name] ?? "");
  change(place, "Order 150", (bytes, at) => bytes.writeUInt8(127, at - 1));
  await expectRefused(place);
});

test("an application's collation hides no damage within a long value", async () => {
  using place = await withApplication(
    `CREATE TABLE notes (name UNIQUE COLLATE {NOCASE|own}, text);
     INSERT INTO notes VALUES ('a', printf('%.20000c the middle %.5000c', 'x', 'x'))`,
  );
  change(place, "the middle", (bytes, at) => bytes.fill(0, at - (at % PAGE), at));
  await expectRefused(place);
});
