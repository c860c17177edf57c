/** `migrate` as the check of a restored file, and the locks of read-only handles. */
import { Database } from "bun:sqlite";
import { expect, spyOn } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { openReadOnly } from "../../src/store/sqlite/connection.ts";
import { rareTest, test } from "../support/matrix.ts";
import { Workstation } from "../support/workstation.ts";
import { writeDatabase } from "../fixtures/store/stages.ts";
import { scratch, T0 } from "../support/basics.ts";

const PAGE = 4096;

rareTest.each([
  ["dispatch_outbox", "SELECT 1"],
  ["dispatch_due", "SELECT 1"],
  ["status_transitions", "CREATE TABLE orders (id)"],
])("migrate finds a zeroed page in %s", async (name, sql) => {
  using place = new Workstation();
  await place.enqueue({});
  place.sql(sql);
  const [{ rootpage = 0 } = {}] = place.sql<{ rootpage?: number }>(
    `SELECT rootpage FROM sqlite_schema WHERE name = '${name}'`,
  );
  const bytes = readFileSync(place.database).fill(0, (rootpage - 1) * PAGE, rootpage * PAGE);
  writeFileSync(place.database, bytes);
  await place.runInProcess(["migrate"], { code: 74, stderr: /damaged|corrupt/ });
});

test("migrate finds a zeroed page at the end of a long payload", async () => {
  using place = new Workstation();
  await place.enqueue({ body: { text: `${"x".repeat(3 * PAGE)}the-end` } });
  const bytes = readFileSync(place.database);
  const start = Math.floor(bytes.indexOf("the-end") / PAGE) * PAGE;
  writeFileSync(place.database, bytes.fill(0, start, start + PAGE));
  await place.runInProcess(["migrate"], { code: 74, stderr: /damaged|corrupt/ });
});

test("a reader sees later commits where SQLite creates no log for it, as on macOS", async () => {
  using dir = scratch();
  const path = dir.file("a.db");
  writeDatabase(path, T0);
  using run = spyOn(Database.prototype, "run");
  run.mockImplementationOnce(() => {
    throw Object.assign(new Error("unable to open"), { name: "SQLiteError", errno: 14 });
  });
  using reader = await openReadOnly(path, 0);
  using writer = new Database(path);
  writer.run("CREATE TABLE later AS SELECT 1 AS n");
  expect(reader?.query("SELECT n FROM later").all({})).toEqual([{ n: 1 }]);
  expect(() => reader?.run("DELETE FROM later")).toThrow(/readonly/);
});
