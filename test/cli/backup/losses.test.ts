/** `restore` says what only its kept copy has, and whatever deletes that copy says so. */
import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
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
import { sh } from "../../support/workstation.ts";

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

describe("the deletion of a kept copy", () => {
  test.each(["1", "--status=pending"])("is previewed and reported by purge %s", async (word) => {
    using place = await backedUp();
    await place.run(RESTORE, RESTORED);
    await place.run(["purge", "--kind", "other"], { stdout: /^0 / });
    await place.run(["purge", word, "--dry-run"], {
      stdout: /would be purged/,
      stderr: /would also delete \S+replaced-1\.backup/,
    });
    expect(existsSync(keptCopy(place))).toBe(true);
    const { stdout, stderr } = await place.runUnchecked(["purge", word, "--json"]);
    expect(JSON.parse(stdout)).toMatchObject({ changed: 1, deleted_copies: [keptCopy(place)] });
    expect(stderr).toContain(`also deletes ${keptCopy(place)},`);
    expect(copiesBeside(place)).toEqual([]);
  });

  test("is logged by the runner whose retention causes it", async () => {
    using place = await backedUp();
    place.settings({ dispatch: { notify_template: sh("exit 0") } });
    await place.run(RESTORE, RESTORED);
    utimesSync(keptCopy(place), 0, 0);
    await place.run(["run", "--once"], { stderr: /deleted \S+replaced-1\.backup/ });
  });
});
