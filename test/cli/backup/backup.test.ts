/**
 * `outbox backup` writes a whole copy while others work, or none. It overwrites only an older copy.
 */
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
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { hostClock } from "../../../src/platform/host.ts";
import { writeDatabase } from "../../fixtures/store/stages.ts";
import { BINARY, ID, TestHome } from "../../support/home.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

const ENQUEUE = ["enqueue", "--kind", "ping", "--to", "seat-1"];
const backup = (place: TestHome): string => join(place.home, "outbox.backup");

/** Returns the ids in a copy, and expects that the copy is whole. */
function idsIn(file: string): readonly string[] {
  using db = new Database(file, { readonly: true });
  expect(db.query("PRAGMA integrity_check").values()).toEqual([["ok"]]);
  return db
    .query<{ id: string }, []>("SELECT id FROM dispatch_outbox ORDER BY seq")
    .all()
    .map(({ id }) => id);
}

describe("a backup", () => {
  test("holds every message that was accepted before, while a runner and others write", async () => {
    using place = new Workstation();
    place.settings({ dispatch: { notify_template: sh("exit 0") } });
    await place.enqueue(...Array.from({ length: 50 }, () => ({})));
    place.background("run");
    for (let round = 0; round < 5; round++) {
      const accepted = await place.runInProcess(ENQUEUE, { stdout: ID });
      const [, writing] = await Promise.all([
        place.run(["backup", "--quiet", backup(place)]),
        place.run(ENQUEUE, { stdout: ID }),
      ]);
      const copied = idsIn(backup(place));
      expect(copied).toContain(accepted);
      expect([51 + 2 * round, 52 + 2 * round]).toContain(copied.length);
      expect(writing).toMatch(/^[0-9a-f]{32}$/);
    }
  });

  test("can be copied over the database while a runner is still active, which continues with it", async () => {
    using place = new Workstation();
    place.settings({ dispatch: { notify_template: sh("exit 0") } });
    await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--delay", "1h"], {
      stdout: ID,
    });
    await place.run(["backup", "--quiet", backup(place)]);
    const runner = place.background("run");
    await place.enqueue(...Array.from({ length: 50 }, () => ({})));
    await until(() => place.rows().filter(({ status }) => status === "delivered").length === 50);
    const restore = `rm -f ${place.database}-*; cp -p ${backup(place)} ${place.database}`;
    expect((await place.sh(restore)).code).toBe(0);
    await until(() => runner.readStderr().includes("was replaced"));
    expect(idsIn(place.database)).toHaveLength(1);
    await place.runInProcess(ENQUEUE, { stdout: ID });
    await until(() => place.row(2).status === "delivered");
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
    expect(idsIn(place.database)).toHaveLength(2);
  });

  test("is restored by the command that it prints, and only its owner can read it", async () => {
    using place = new TestHome();
    const odd = join(place.home, "it's my $disk");
    mkdirSync(odd);
    const [db, copy] = [join(odd, "my outbox.db"), join(odd, "a `copy`")];
    const id = await place.runInProcess([...ENQUEUE, "--db", db], { stdout: ID });
    const { stdout, code } = await place.sh(
      `umask 0; exec outbox backup --db "${db.replace("$", "\\$")}" '${copy.replace("'", "'\\''")}'`,
    );
    expect(code).toBe(0);
    expect(stdout).toContain(`${copy}\n`);
    expect(stdout).toMatch(/stop.*runner.*\n {4}outbox restore /);
    expect(statSync(copy).mode & 0o777).toBe(0o600);
    // The newest message is only in the log, as after a crash.
    const later = new Database(db);
    later.query("SELECT count(*) FROM dispatch_outbox").get();
    await place.run([...ENQUEUE, "--db", db], { stdout: ID });
    copyFileSync(`${db}-wal`, `${db}-wal.kept`);
    later.close();
    copyFileSync(`${db}-wal.kept`, `${db}-wal`);
    const restored = await place.sh(stdout.split("\n").slice(2).join("\n"));
    expect(restored).toEqual({
      code: 0,
      stdout: expect.stringContaining(`Restored ${db} from ${copy}\n`),
      stderr: "",
    });
    expect((await place.jsonInProcess(["ls", "--db", db])).map((row) => row["id"])).toEqual([id]);
    expect(statSync(db).mode & 0o777).toBe(0o600);
  });

  test.each([1, 99])("is made of a database of schema %d, too", async (version) => {
    using place = new TestHome();
    const db = join(place.home, "other.db");
    writeDatabase(db, hostClock.now(), 1);
    using handle = new Database(db);
    handle.run("UPDATE dispatch_schema SET version = ?", [version]);
    const before = readFileSync(db);
    await place.run(["backup", "--db", db, "--quiet", backup(place)]);
    expect(idsIn(backup(place)).length).toBeGreaterThan(5);
    expect(readFileSync(db)).toEqual(before);
  });

  test.each([[], ["--allow-shared-dir"]])(
    "lists no runner, because another machine could not see that it is gone (%j)",
    async (...risk) => {
      using place = new Workstation();
      await place.enqueue({});
      place.sql(
        "INSERT INTO dispatch_runners (holder, since, version, once, path) VALUES ('old-desk 1 1', 1, '1.0.0', 0, '')",
      );
      for (let night = 0; night < 2; night++)
        await place.run(["backup", "--quiet", backup(place), ...risk]);
      expect(idsIn(backup(place))).toHaveLength(1);
      using copy = new Database(backup(place), { readonly: true });
      expect(copy.query("SELECT holder FROM dispatch_runners").all()).toEqual([]);
      expect(place.sql("SELECT holder FROM dispatch_runners")).toHaveLength(1);
    },
  );

  test("of an application's database includes its tables, even those that only the application can read", async () => {
    using place = new TestHome();
    const db = join(place.home, "shop.db");
    {
      using shop = new Database(db);
      shop.run("CREATE TABLE orders (name TEXT); INSERT INTO orders VALUES ('a'), ('b')");
      shop.run("DELETE FROM orders WHERE name = 'a'");
      shop.run("CREATE INDEX by_name ON orders (name COLLATE NOCASE)");
    }
    await place.run(["migrate", "--install", "--db", db], { stdout: /schema/ });
    // The index now looks as if another program had sorted it by a collation of its own.
    const bytes = readFileSync(db);
    bytes.write("GERMAN", bytes.indexOf("NOCASE"));
    writeFileSync(db, bytes);
    for (let night = 0; night < 2; night++)
      await place.run(["backup", "--db", db, "--quiet", backup(place)]);
    using copy = new Database(backup(place), { readonly: true });
    expect(copy.query("SELECT rowid, name FROM orders").values()).toEqual([[2, "b"]]);
  });
});

describe("an existing file at the backup's path", () => {
  test("is replaced if it is an older backup, or empty", async () => {
    using place = new TestHome();
    writeFileSync(backup(place), "", { mode: 0o644 });
    for (let messages = 1; messages < 4; messages++) {
      await place.runInProcess(ENQUEUE, { stdout: ID });
      const [line] = await place.json(["backup", backup(place)]);
      expect(line).toEqual({
        file: backup(place),
        bytes: statSync(backup(place)).size,
        database: place.database,
      });
      expect(idsIn(backup(place))).toHaveLength(messages);
      expect(statSync(backup(place)).mode & 0o777).toBe(0o600);
    }
  });

  const EXISTS = /not a backup/;
  const put: Readonly<Record<string, (target: string, place: TestHome) => unknown>> = {
    "a text": (target) => writeFileSync(target, "my diary\n"),
    "a database of somebody else": (target) => {
      using db = new Database(target);
      db.run("CREATE TABLE t (a)");
    },
    "an outbox that is in use": (target, place) =>
      place.run([...ENQUEUE, "--db", target], { stdout: ID }),
    "a backup that somebody has worked with": async (target, place) => {
      await place.run(["backup", "--quiet", target]);
      await place.run([...ENQUEUE, "--db", target], { stdout: ID });
    },
  };

  test.each(Object.keys(put))("stays if it is %s", async (what) => {
    using place = new TestHome();
    await place.runInProcess(ENQUEUE, { stdout: ID });
    await put[what]?.(backup(place), place);
    const before = readFileSync(backup(place));
    await place.run(["backup", backup(place)], { code: 1, stderr: EXISTS });
    expect(readFileSync(backup(place))).toEqual(before);
    expect(readdirSync(place.home).filter((name) => name.includes("partial"))).toEqual([]);
  });

  test("is never the database itself, whatever it is called", async () => {
    using place = new TestHome();
    const id = await place.runInProcess(ENQUEUE, { stdout: ID });
    symlinkSync(place.database, join(place.home, "link"));
    linkSync(place.database, join(place.home, "second"));
    const names = ["", "-wal", "-shm", "-journal"].map((end) => place.database + end);
    for (const name of [...names, "link", "second"])
      await place.run(["backup", name], { code: 1, stderr: /another path/ });
    expect(idsIn(place.database)).toEqual([id]);
  });

  test("is not replaced if the WAL file of another database lies beside it", async () => {
    using place = new TestHome();
    await place.runInProcess(ENQUEUE, { stdout: ID });
    writeFileSync(`${backup(place)}-wal`, "what another database has not read yet");
    await place.run(["backup", backup(place)], {
      code: 1,
      stderr: /outbox\.backup-wal .*database/,
    });
  });

  test("is followed if it is the user's own symlink", async () => {
    using place = new TestHome();
    await place.runInProcess(ENQUEUE, { stdout: ID });
    mkdirSync(join(place.home, "disk"));
    writeFileSync(join(place.home, "disk/real"), "");
    symlinkSync("disk/real", backup(place));
    await place.run(["backup", "--quiet", backup(place)]);
    expect(idsIn(join(place.home, "disk/real"))).toHaveLength(1);
  });

  test.each([
    [74, "a/b", "no such file"],
    [74, ".", "is a directory"],
    [74, "copy/", "directory path"],
    [74, "/dev/full", "device"],
    [74, `${"long/".repeat(99)}name`, "504"],
    [77, "nowhere", "broken symlink"],
    [77, "wide/copy", "--allow-shared-dir"],
    [2, "", "backup FILE"],
    [2, "-", "backup FILE"],
  ])("is refused with %d: %s", async (code, name, words) => {
    using place = new TestHome();
    await place.runInProcess(ENQUEUE, { stdout: ID });
    symlinkSync("gone", join(place.home, "nowhere"));
    mkdirSync(join(place.home, "long/".repeat(99)), { recursive: true });
    mkdirSync(join(place.home, "wide"));
    chmodSync(join(place.home, "wide"), 0o777); // the umask may have removed bits
    const { stderr, ...result } = await place.runUnchecked(["backup", name]);
    expect({ ...result, stderr }).toEqual({
      code,
      stdout: "",
      stderr: expect.stringContaining(words),
    });
  });
});

test("without a database there is no backup", async () => {
  using place = new TestHome();
  const stderr = /^outbox: no database at \S+; .*--db/;
  await place.run(["backup", backup(place)], { code: 1, stderr });
  expect(existsSync(backup(place))).toBe(false);
  using db = new Database(join(place.home, "shop.db"));
  db.run("CREATE TABLE orders (id)");
  await place.run(["backup", "--db", "shop.db", backup(place)], {
    code: 74,
    stderr: /shop\.db .*another (program|application)/,
  });
});

describe("a backup that does not finish", () => {
  /** Makes a database that takes a while to copy. */
  async function large(): Promise<Workstation> {
    const place = new Workstation();
    await place.enqueue({});
    place.sql("CREATE TABLE dispatch_ballast (a)");
    place.sql(
      "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20) INSERT INTO dispatch_ballast SELECT randomblob(1000000) FROM n",
    );
    return place;
  }
  const partials = (place: TestHome): readonly string[] =>
    readdirSync(place.home).filter((name) => name.includes(".partial"));

  test("keeps the older backup, and the next one removes its leftovers", async () => {
    using place = await large();
    await place.run(["backup", "--quiet", backup(place)]);
    const before = readFileSync(backup(place));
    const child = Bun.spawn([BINARY, "backup", backup(place)], {
      cwd: place.home,
      env: place.env(),
      stdio: ["ignore", "ignore", "ignore"],
    });
    await until(() => partials(place).length > 0);
    child.kill("SIGKILL");
    await child.exited;
    expect(partials(place)).not.toEqual([]);
    expect(readFileSync(backup(place)).equals(before)).toBe(true);
    await place.run(["backup", "--quiet", backup(place)]);
    expect(partials(place)).toEqual([]);
  });

  test("because the disk is full names that disk, and leaves nothing behind", async () => {
    using place = await large();
    const { code, stdout, stderr } = await place.sh(`ulimit -f 9000; outbox backup outbox.backup`);
    expect({ code, stdout, stderr }).toEqual({
      code: 74,
      stdout: "",
      stderr: expect.stringMatching(/^outbox: database \S+outbox\.backup: .*file size limit/),
    });
    expect(readdirSync(place.home).filter((name) => name.startsWith("outbox"))).toEqual([]);
  });

  test("does not disturb another: each of several concurrent backups is complete", async () => {
    using place = await large();
    await Promise.all(
      Array.from({ length: 3 }, () => place.run(["backup", "--quiet", backup(place)])),
    );
    expect(idsIn(backup(place))).toHaveLength(1);
    expect(partials(place)).toEqual([]);
  });
});
