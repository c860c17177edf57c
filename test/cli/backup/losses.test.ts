/** `restore` says what only its kept copy has, and nothing in outbox deletes that copy. */
import { Database } from "bun:sqlite";
import { describe, expect, spyOn, test } from "bun:test";
import { readFileSync, truncateSync, writeFileSync } from "node:fs";
import { OutboxClient } from "../../../src/index.ts";
import {
  backedUp,
  copiesBeside,
  crashAfter,
  insert,
  keptCopy,
  kindsIn,
  RESTORE,
  RESTORED,
  runSql,
} from "../../fixtures/restore.ts";

describe("a backup without any of the application's tables", () => {
  test.each(["orders", "dispatch_trucks"])("is refused, with a fix (%s)", async (name) => {
    using place = await backedUp();
    place.sql(`CREATE TABLE ${name} (a)`);
    const { code, stderr } = await place.runUnchecked(RESTORE);
    expect([code, kindsIn(place.database), copiesBeside(place)]).toEqual([1, "saved later", []]);
    expect(stderr).toContain(`(${name})`);

    const command = /`(.*)`/.exec(stderr)?.[1];
    expect((await place.sh(`mv ${place.database} old.db && ${command}`)).code).toBe(0);
    expect(kindsIn(place.database)).toBe("saved");
  });

  test.each(["_litestream_seq", "_prisma_migrations"])("does not count %s", async (name) => {
    using shared = await backedUp(`CREATE TABLE ${name} (a)`);
    shared.sql("CREATE TABLE orders (a)");
    await shared.run(RESTORE, { code: 1, stderr: /orders/ });

    using added = await backedUp();
    added.sql(`CREATE TABLE ${name} (a)`);
    expect(await added.json(RESTORE)).toMatchObject([{ missing_tables: [name] }]);
  });

  test("is accepted if it undoes a restore", async () => {
    using place = await backedUp();
    runSql(place.file("copy"), "CREATE TABLE orders (a)");
    await place.run(RESTORE, RESTORED);
    expect(await place.json(["restore", keptCopy(place)])).toMatchObject([
      { missing_tables: ["orders"] },
    ]);
    expect(kindsIn(place.database)).toBe("saved later");
  });

  test("is refused if it was kept for another database", async () => {
    using place = await backedUp();
    await place.run(RESTORE, RESTORED);
    runSql(place.file("copy"), "CREATE TABLE orders (a)");
    await place.run(["restore", keptCopy(place), "--db", "copy"], { code: 1, stderr: /orders/ });
  });

  test("is accepted if those tables are a later release's", async () => {
    using place = await backedUp();
    place.sql("CREATE TABLE dispatch_future (a)");
    place.sql("UPDATE dispatch_schema SET revision = revision + 1");
    expect(await place.json(RESTORE)).toMatchObject([{ missing_tables: [] }]);
  });
});

describe("restore", () => {
  test("names the tables that the backup lacks", async () => {
    using place = await backedUp("CREATE TABLE orders (a)");
    runSql(
      place.database,
      "DROP TABLE orders; CREATE TABLE Orders (a); CREATE TABLE refunds (a)",
      "CREATE VIRTUAL TABLE words USING fts5(a)",
    );
    expect(await place.run(RESTORE, RESTORED)).toContain(
      "2 tables that the backup lacks: refunds, words\n",
    );
  });

  test("counts the unfinished messages that the backup lacks", async () => {
    using place = await backedUp();
    await place.enqueue({ kind: "cancelled" });
    await place.runLine("cancel 3");
    runSql(place.file("copy"), insert("same-number"));
    crashAfter(place.database, insert("logged"));
    expect(await place.run(RESTORE, RESTORED)).toContain("has 2 unfinished messages");
    expect(await place.run(RESTORE, RESTORED)).not.toContain("unfinished");
  });

  test("says if the replaced database is too damaged to compare", async () => {
    using place = await backedUp();
    const [root] = place.sql<{ at: number }>(
      "SELECT (rootpage - 1) * 4096 AS at FROM sqlite_schema WHERE name = 'dispatch_outbox'",
    );
    const at = root?.at ?? 0;
    // The page now claims to have no rows, which a query believes.
    writeFileSync(place.database, readFileSync(place.database).fill(0, at + 3, at + 5));
    expect(await place.json(RESTORE)).toMatchObject([
      { missing_tables: [], missing_unfinished: null },
    ]);
    truncateSync(place.database, 10_000);
    expect(await place.run(RESTORE, RESTORED)).toContain("may have tables and unfinished messages");
    truncateSync(place.database);
    expect(await place.json(RESTORE)).toMatchObject([{ kept: null, missing_unfinished: 0 }]);
  });
});

describe("a kept copy", () => {
  test.each(["1", "--status=pending"])("outlives purge %s, which names it", async (word) => {
    using place = await backedUp();
    expect(await place.run(RESTORE, RESTORED)).toContain("No purge erases anything in that copy");
    const stderr = /erases nothing in \S+replaced-1\.backup/;
    await place.run(["purge", word, "--dry-run"], { stdout: /would be purged/, stderr });

    const json = await place.run(["purge", word, "--json"], { stdout: /^\{/, stderr });
    expect(JSON.parse(json)).toMatchObject({ changed: 1, kept_copies: [keptCopy(place)] });
    expect(kindsIn(keptCopy(place))).toBe("saved later");
  });

  test("is named by a purge whose messages are only in that copy", async () => {
    using place = await backedUp();
    await place.run(RESTORE, RESTORED);
    const purge = ["purge", "--kind", "later", "--status", "pending"];
    await place.run(purge, { stdout: /^0 /, stderr: /replaced-1\.backup/ });
  });

  test("outlives the library's purges, of which the first names it", async () => {
    using place = await backedUp();
    await place.run(RESTORE, RESTORED);
    using warnings = spyOn(process, "emitWarning").mockImplementation(() => undefined);
    using db = new Database(place.database);
    const outbox = new OutboxClient(db);
    expect(await outbox.purge(1)).toMatchObject({ outcome: "changed" });
    await outbox.purge({ user_id: "42" });
    expect(kindsIn(keptCopy(place))).toBe("saved later");
    expect(warnings.mock.calls).toEqual([
      [expect.stringContaining(keptCopy(place)), "OutboxWarning"],
    ]);
  });
});
