/** `outbox restore` puts a whole backup in place and keeps the old database, or changes nothing. */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import {
  chmodSync,
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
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
import { sh, until, Workstation } from "../../support/workstation.ts";

const RELEASES = join(import.meta.dir, "../../fixtures/releases");
const ORDERS = "CREATE TABLE orders (name TEXT); INSERT INTO orders VALUES ('first order')";
const ROLLBACK_MODE = "PRAGMA journal_mode = DELETE";

/** Overwrites the page that contains a text. */
function damagePage(file: string, text: string): void {
  const bytes = readFileSync(file);
  const start = Math.floor(bytes.indexOf(text) / 4096) * 4096;
  writeFileSync(file, bytes.fill(7, start, start + 4096));
}

function replaceText(file: string, from: string, to: string): void {
  writeFileSync(file, readFileSync(file, "latin1").replace(from, to), "latin1");
}

describe("the replaced database", () => {
  test("is kept with what its log held, and restoring it undoes the restore", async () => {
    using place = await backedUp();
    crashAfter(place.database, insert("logged"));
    expect(await place.run(RESTORE, RESTORED)).toContain(`kept at ${keptCopy(place)}\n`);
    expect(copiesBeside(place)).toEqual(["outbox.db.replaced-1.backup"]);
    expect(kindsIn(place.database)).toBe("saved");
    expect(await place.json(["restore", keptCopy(place)])).toEqual([
      {
        file: keptCopy(place),
        database: place.database,
        kept: keptCopy(place, 2),
        missing_tables: [],
        missing_unfinished: 0,
      },
    ]);
    expect([place.database, keptCopy(place), keptCopy(place, 2)].map(kindsIn)).toEqual([
      "saved later logged",
      "saved later logged",
      "saved",
    ]);
  });

  test("is kept without the transaction that a hot journal rolls back", async () => {
    using place = await backedUp(ORDERS, ROLLBACK_MODE);
    const spill = "INSERT INTO orders VALUES (zeroblob(900000))";
    crashAfter(place.database, `PRAGMA cache_size = 1; BEGIN; ${insert("undone")}; ${spill}`);
    await place.run(RESTORE, RESTORED);
    expect([place.database, keptCopy(place)].map(kindsIn)).toEqual(["saved", "saved later"]);
  });

  test("keeps its mode and its symlink, and its copy is private", async () => {
    using place = await backedUp();
    chmodSync(place.database, 0o640);
    symlinkSync(place.database, place.file("link"));
    expect((await place.sh("umask 0; outbox restore copy --db link")).code).toBe(0);
    expect(kindsIn(place.database)).toBe("saved");
    const modes = [place.database, keptCopy(place)].map((file) => statSync(file).mode & 0o777);
    expect(modes).toEqual([0o640, 0o600]);
  });

  test.each(["wal", "delete"])("of an application keeps journal mode %s", async (mode) => {
    using place = await backedUp(ORDERS, `PRAGMA journal_mode = ${mode}`);
    place.sql("DELETE FROM orders");
    await place.run(RESTORE, RESTORED);
    expect(place.sql("SELECT * FROM orders, pragma_journal_mode")).toEqual([
      { name: "first order", journal_mode: mode },
    ]);
  });

  const destroy: Readonly<Record<string, (file: string) => void>> = {
    missing: (file) => rmSync(file),
    empty: (file) => truncateSync(file),
    "one byte": (file) => writeFileSync(file, "\n"),
    garbage: (file) => writeFileSync(file, "garbage".repeat(3000)),
    truncated: (file) => truncateSync(file, 10_000),
    damaged: (file) => damagePage(file, "saved"),
  };
  test.each(Object.keys(destroy))(
    "may be %s, and its log is kept but not replayed",
    async (how) => {
      using place = await backedUp();
      crashAfter(place.database, insert("only-in-the-log"));
      destroy[how]?.(place.database);
      await place.run(RESTORE, RESTORED);
      expect(kindsIn(place.database)).toBe("saved");
      expect(place.sql("PRAGMA journal_mode")).toEqual([{ journal_mode: "wal" }]);
      await place.runLine("cancel 1");
      await place.runLine("purge 1");
      expect((await place.sh(`grep -q only-in-the-log ${keptCopy(place)}*`)).code).toBe(0);
    },
  );

  test("may lack its directory, but only at the default path", async () => {
    using place = await backedUp();
    rmSync(place.file(".local"), { recursive: true });
    expect(await place.json(RESTORE)).toMatchObject([{ kept: null }]);
    expect(kindsIn(place.database)).toBe("saved");
    await place.run([...RESTORE, "--db", "disk/a.db"], { code: 74, stderr: /mount .*disk\n/ });
  });

  test("has its journal mode again after the wrong backup was restored and undone", async () => {
    using place = await backedUp();
    await place.run(RESTORE, RESTORED); // only a kept copy may lack all of the application's tables
    runSql(place.database, ORDERS, ROLLBACK_MODE);
    for (const number of [1, 2]) await place.run(["restore", keptCopy(place, number)], RESTORED);
    expect(place.sql("PRAGMA journal_mode")).toEqual([{ journal_mode: "delete" }]);
  });

  test("may have a newer schema", async () => {
    using place = await backedUp();
    place.sql("UPDATE dispatch_schema SET version = 99");
    await place.run(RESTORE, RESTORED);
    expect(await place.listField("kind")).toEqual(["saved"]);
  });

  test("is never an unrelated database", async () => {
    using place = await backedUp();
    runSql(place.file("shop.db"), ORDERS);
    const before = readFileSync(place.file("shop.db"));
    await place.run([...RESTORE, "--db", "shop.db"], { code: 1, stderr: /another application/ });
    expect(readFileSync(place.file("shop.db"))).toEqual(before);
  });

  test("outlives retention and a second restore", async () => {
    using place = await backedUp();
    place.settings({ dispatch: { notify_template: sh("exit 0") } });
    await place.run(RESTORE, RESTORED);
    utimesSync(keptCopy(place), 0, 0);
    await place.run(["run", "--once", "--json"], { stdout: /^\{/ });
    await place.run(RESTORE, RESTORED);
    expect([keptCopy(place), keptCopy(place, 2)].map(kindsIn)).toEqual(["saved later", "saved"]);
  });
});

describe("the backup", () => {
  const spoiled: readonly (readonly [string, number, RegExp, (file: string) => void])[] = [
    ["is missing", 74, /no such file/, (file) => rmSync(file)],
    ["is a directory", 65, /directory/, (file) => (rmSync(file), mkdirSync(file))],
    ["is empty", 65, /empty/, (file) => truncateSync(file)],
    ["lacks pages", 65, /damaged/, (file) => truncateSync(file, 40_960)],
    [
      "lacks a byte",
      65,
      /truncated/,
      (file) => {
        runSql(file, "VACUUM", "INSERT INTO orders VALUES (randomblob(20000))");
        truncateSync(file, statSync(file).size - 1);
      },
    ],
    ["is text", 65, /not a database/, (file) => writeFileSync(file, "my diary\n")],
    ["has a damaged message", 65, /damaged/, (file) => replaceText(file, "saved", "sayed")],
    ["has a damaged application table", 65, /damaged/, (file) => damagePage(file, "first order")],
    ["is another program's", 65, /not an outbox/, (file) => (rmSync(file), runSql(file, ORDERS))],
    ["lacks a table", 65, /dispatch_holds/, (file) => runSql(file, "DROP TABLE dispatch_holds")],
    [
      "has a newer schema",
      78,
      /copy has schema version 99/,
      (file) => runSql(file, "UPDATE dispatch_schema SET version = 99"),
    ],
    ["has a symlink for a log", 77, /symlink/, (file) => symlinkSync(file, `${file}-wal`)],
  ];
  test.each(spoiled)("is refused if it %s", async (_, code, stderr, spoil) => {
    using place = await backedUp(ORDERS);
    spoil(place.file("copy"));
    await place.runInProcess(RESTORE, { code, stderr });
    expect(kindsIn(place.database)).toBe("saved later");
    expect(copiesBeside(place)).toEqual([]);
  });

  test("is never the database itself, whatever it is called", async () => {
    using place = await backedUp();
    symlinkSync(place.database, place.file("link"));
    linkSync(place.database, place.file("second"));
    for (const name of [place.database, "link", "second"])
      await place.runInProcess(["restore", name], { code: 1, stderr: /the database itself/ });
  });

  test("is checked even if a table needs the application's collation", async () => {
    using place = await backedUp(ORDERS, "CREATE INDEX by_name ON orders (name COLLATE RTRIM)");
    replaceText(place.file("copy"), "COLLATE RTRIM", "COLLATE DUTCH");
    await place.runInProcess(RESTORE, RESTORED);
    replaceText(place.file("copy"), "saved", "sayed");
    await place.runInProcess(RESTORE, { code: 65, stderr: /damaged/ });
  });

  test("may have application rows that break the application's own CHECK", async () => {
    using place = await backedUp(
      "CREATE TABLE stock (n CHECK (n > 0))",
      "PRAGMA ignore_check_constraints = ON",
      "INSERT INTO stock VALUES (0)",
    );
    await place.run(RESTORE, RESTORED);
  });

  test("is not replaced by a copy of a damaged database", async () => {
    using place = await backedUp();
    replaceText(place.database, "saved", "sayed");
    await place.run(["backup", "copy"], { code: 74, stderr: /outbox\.db is corrupt/ });
    expect(kindsIn(place.file("copy"))).toBe("saved");
  });

  test("comes with a command that works without OUTBOX_CONFIG", async () => {
    using place = await backedUp();
    writeFileSync(place.file("other.yaml"), "database: ~/copy", { mode: 0o600 });
    const { stdout } = await place.sh("OUTBOX_CONFIG=other.yaml outbox backup b | tail -n 1 | sh");
    expect(stdout).toStartWith(`Restored ${place.file("copy")} `);
  });

  test("is read with its own log, and is not modified", async () => {
    using place = await backedUp();
    crashAfter(place.file("copy"), `PRAGMA journal_mode = WAL; ${insert("logged")}`);
    const before = await place.sh("chmod 400 copy*; cksum copy*");
    await place.run(RESTORE, RESTORED);
    expect(kindsIn(place.database)).toBe("saved logged");
    expect(await place.sh("cksum copy*")).toEqual(before);
  });

  const releases = readdirSync(RELEASES).filter((it) =>
    existsSync(join(RELEASES, it, "outbox.db")),
  );
  test.each(releases)("of release %s is restored without an upgrade", async (release) => {
    using place = await backedUp();
    copyFileSync(join(RELEASES, release, "outbox.db"), place.file("copy"));
    await place.runInProcess(RESTORE, RESTORED);
    using copy = new Database(place.file("copy"));
    for (const table of ["sqlite_schema", "dispatch_schema", "dispatch_outbox"])
      expect(place.sql(`SELECT * FROM ${table}`)).toEqual(
        copy.query(`SELECT * FROM ${table}`).all(),
      );
    await place.runLine("migrate");
  });
});

describe("a database in use", () => {
  test.concurrent.each(["WAL", "DELETE"])(
    "by a runner and an idle application is left alone (%s)",
    async (mode) => {
      using place = await backedUp(ORDERS, `PRAGMA journal_mode = ${mode}`);
      const runner = place
        .settings({ dispatch: { notify_template: sh("exit 0") } })
        .background("run");
      await until(() => place.row(2).status === "delivered");
      using application = new Database(place.database);
      const { code, stderr } = await place.runUnchecked(RESTORE);
      expect(code).toBe(75);
      for (const words of [`outbox (process ${runner.pid})`, `(process ${process.pid})`, "stop"])
        expect(stderr).toContain(words);
      runner.kill("SIGTERM");
      await runner.exited;
      application.run(insert("after"));
      expect(kindsIn(place.database)).toBe("saved later after");
      expect(copiesBeside(place)).toEqual([]);
    },
  );

  test.concurrent("by a process that shows only in its lock is left alone", async () => {
    using place = await backedUp();
    linkSync(place.database, place.file("alias"));
    using application = new Database(place.file("alias"));
    application.run("SELECT * FROM dispatch_outbox");
    await place.run(RESTORE, { code: 75, stderr: /in use/ });
  });

  test.concurrent.each(["moved", "deleted"])("is noticed after its file was %s", async (how) => {
    using place = await backedUp();
    using application = new Database(place.database);
    application.run(insert("logged"));
    if (how === "moved") renameSync(place.database, place.file("moved"));
    else rmSync(dirname(place.database), { recursive: true });
    await place.run(RESTORE, { code: 75, stderr: /in use/ });
    expect(existsSync(place.database)).toBe(false);
  });

  test.each([512, 4096, 65_536])(
    "by an unnoticed application serves it the backup (page size %d)",
    async (size) => {
      using place = await backedUp(ORDERS, ROLLBACK_MODE);
      // Both files get the same counters in their headers, but differ in schema and rows.
      copyFileSync(place.file("copy"), place.database);
      runSql(place.database, "ALTER TABLE orders RENAME name TO old", "VACUUM");
      place.sql("DELETE FROM dispatch_runners"); // as the restore does in the backup
      runSql(
        place.file("copy"),
        "ALTER TABLE orders RENAME name TO new",
        `PRAGMA page_size = ${size}`,
        "VACUUM",
      );
      using application = new Database(place.database);
      application.run("SELECT * FROM orders");
      await place.runInProcess(RESTORE, RESTORED); // it overlooks its own process
      application.run(insert("after"));
      expect(application.query("SELECT * FROM orders").all()).toEqual([{ new: "first order" }]);
      expect(kindsIn(place.database)).toBe("saved after");
    },
  );
});

test("the error for a destroyed database names the command that restores it", async () => {
  using place = await backedUp();
  for (const size of [8192, 10]) {
    truncateSync(place.database, size);
    expect(await place.runLine("ls", { code: 74 })).toContain(
      `outbox restore FILE --db ${place.database}`,
    );
  }
});

test("on PostgreSQL, restore refers to the guide", async () => {
  using place = new Workstation();
  const args = [...RESTORE, "--db", "postgres://me@localhost/app"];
  await place.runInProcess(args, { code: 2, stderr: /only SQLite.*docs\/backup\.md/ });
});
