import { Database } from "bun:sqlite";
import { afterAll, describe, expect, spyOn, test } from "bun:test";
import {
  chmodSync,
  existsSync,
  lchownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { upgradeSchema, install } from "../../src/store/sqlite/migrate.ts";
import { closeToOthers } from "../../src/store/sqlite/file/make_file.ts";
import { ownership } from "../../src/store/sqlite/file/ownership.ts";
import { openDatabase } from "../fixtures/store/open.ts";
import type { SqliteOpenOptions } from "../../src/store/sqlite/open.ts";
import { installInto } from "../../src/store/sqlite/prepare.ts";
import { SCHEMA_REVISION, SCHEMA_VERSION, TABLES } from "../../src/store/sqlite/version.ts";
import { checkFileSystem } from "../../src/store/sqlite/file/file.ts";
import { openOptions } from "../fixtures/store/open_options.ts";
import { count, enqueueOne, scratch, take, T0 } from "../support/basics.ts";
import { errorWith, refusal } from "./refusal.ts";
import { MIGRATIONS, SCHEMA } from "../../src/store/sqlite/schema.ts";
import { installRevision, SQLITE_REVISIONS } from "../fixtures/revisions.ts";

const mode = (path: string): string => (statSync(path).mode & 0o777).toString(8);
/** A schema newer than the released one. */
const NEXT =
  "ALTER TABLE main.dispatch_outbox ADD COLUMN note TEXT; CREATE TABLE main.dispatch_notes (note TEXT) STRICT;";

const open = (
  path: string,
  otherwise: Partial<SqliteOpenOptions> = {},
  steps?: readonly string[],
): Promise<Database> => openDatabase(openOptions(path, { ...otherwise, migrations: steps }));

/** Makes a file of another program. */
function foreign(path: string, more = ""): string {
  using db = new Database(path);
  db.run(
    `PRAGMA user_version = 7; CREATE TABLE orders (id INTEGER PRIMARY KEY, paid INTEGER); INSERT INTO orders VALUES (1, 0); ${more}`,
  );
  return path;
}

async function ours(
  path: string,
  work: (db: Database) => unknown = () => undefined,
  steps?: readonly string[],
): Promise<string> {
  const db = await open(path, {}, steps);
  work(db);
  db.close();
  return path;
}

/**
 * Bundles the opener into one file. Otherwise twenty processes would each read and transpile all
 * sources.
 */
async function bundled(): Promise<string> {
  const { outputs } = await Bun.build({
    entrypoints: [join(import.meta.dir, "../fixtures/store/opener.ts")],
    target: "bun",
    outdir: build.path,
  });
  return outputs[0]?.path ?? "";
}
const build = scratch();
afterAll(() => build[Symbol.dispose]());

/**
 * Starts processes that all open the database and enter one message.
 * @returns what the failed ones printed
 */
async function openers(
  processes: number,
  path: string,
  steps: readonly string[] = [],
): Promise<string[]> {
  const opener = await bundled();
  const started = Array.from({ length: processes }, () =>
    Bun.spawn([process.execPath, opener, path, JSON.stringify(steps)], {
      stdout: "ignore",
      stderr: "pipe",
    }),
  );
  const said = await Promise.all(
    started.map(async (one) => ({
      text: await new Response(one.stderr).text(),
      code: await one.exited,
    })),
  );
  return said
    .filter(({ text, code }) => code !== 0 || text !== "")
    .map(({ text, code }) => `${code}: ${text}`);
}

/** Expects that the work changes no byte of the file. */
async function untouched(path: string, work: () => unknown): Promise<void> {
  const before = readFileSync(path);
  await work();
  expect(readFileSync(path).equals(before)).toBe(true);
}

describe("a new database", () => {
  test("is 0600 with its WAL files, in a 0700 directory, whatever the umask", async () => {
    using dir = scratch();
    const old = process.umask(0);
    try {
      const path = join(dir.path, "state", "outbox", "outbox.db");
      const db = await open(path, { createDirectory: true });
      enqueueOne(db);
      expect([path, `${path}-wal`, `${path}-shm`].map(mode)).toEqual(["600", "600", "600"]);
      expect([join(dir.path, "state"), join(dir.path, "state", "outbox")].map(mode)).toEqual([
        "700",
        "700",
      ]);
      db.close();
    } finally {
      process.umask(old);
    }
  });

  test("does not replace another file that has taken its name meanwhile", () => {
    using dir = scratch();
    const [path, other] = [dir.file("a.db"), dir.file("other")];
    writeFileSync(other, "");
    chmodSync(other, 0o644);
    symlinkSync(other, path);
    closeToOthers(path);
    expect(mode(other)).toBe("644");
    using _ = new Database(other);
    closeToOthers(path);
    expect(mode(other)).toBe("600");
  });

  test("has the schema, WAL and the settings of its handle", async () => {
    using dir = scratch();
    const db = await open(dir.file("a.db"), { lockTimeoutMs: 1_234 });
    const pragma = (name: string): unknown => db.query(`PRAGMA ${name}`).values()[0]?.[0];
    expect(ownership(db)).toEqual({
      whose: "ours",
      version: SCHEMA_VERSION,
      revision: SCHEMA_REVISION,
    });
    expect(
      Object.fromEntries(
        [
          "journal_mode",
          "synchronous",
          "foreign_keys",
          "trusted_schema",
          "secure_delete",
          "fullfsync",
          "journal_size_limit",
          "busy_timeout",
          "user_version",
        ].map((name) => [name, pragma(name)]),
      ),
    ).toEqual({
      journal_mode: "wal",
      synchronous: 2,
      foreign_keys: 1,
      trusted_schema: 0,
      secure_delete: 1,
      fullfsync: 1,
      journal_size_limit: 4_194_304,
      busy_timeout: 1_234,
      user_version: 0,
    });
    db.close();
  });

  test("is fully durable from its first write on", async () => {
    using dir = scratch();
    const spies = [spyOn(Database.prototype, "query"), spyOn(Database.prototype, "run")];
    const path = dir.file("a.db");
    try {
      (await open(path)).close();
      const said = spies
        .flatMap(({ mock }) =>
          mock.calls.map(([sql], at) => ({ sql, order: mock.invocationCallOrder[at] ?? 0 })),
        )
        .toSorted((one, other) => one.order - other.order)
        .flatMap(({ sql }) => sql.split(";").map((statement) => statement.trim()))
        .filter((sql) => sql !== "");
      const written = said.findIndex((sql) => /journal_mode|CREATE|INSERT|BEGIN/.test(sql));
      expect(written).toBeGreaterThan(0);
      expect(said[0]).toBe("PRAGMA busy_timeout = 30000");
      expect(said.slice(0, written)).toContainValues([
        "PRAGMA synchronous = FULL",
        "PRAGMA fullfsync = ON",
      ]);
    } finally {
      for (const spy of spies) spy.mockRestore();
    }
  });

  test.each([
    ["empty", (path: string) => writeFileSync(path, "")],
    ["that never had a table", (path: string) => new Database(path).run("VACUUM")],
  ])("is made from a file %s too, which then nobody else may read", async (_, write) => {
    using dir = scratch();
    const path = dir.file("a.db");
    write(path);
    chmodSync(path, 0o644);
    await ours(path, (db) => {
      enqueueOne(db);
      expect([path, `${path}-wal`, `${path}-shm`].map(mode)).toEqual(["600", "600", "600"]);
    });
    expect(statSync(path).size).toBeGreaterThan(0);
  });

  test.each([["nothing"], ["an empty file that others may read"]])(
    "is made of %s once when twenty processes come at the same time",
    async (before) => {
      using dir = scratch();
      const path = dir.file("a.db");
      if (before !== "nothing") writeFileSync(path, "", { mode: 0o644 });
      expect(await openers(20, path)).toEqual([]);
      await ours(path, (db) =>
        expect([count(db, "dispatch_outbox"), count(db, "dispatch_schema")]).toEqual([20, 1]),
      );
    },
    60_000,
  );
});

describe("a missing database", () => {
  test("is an error for a command that creates none, and stays missing", async () => {
    using dir = scratch();
    const path = dir.file("a.db");
    expect(await refusal(() => open(path, { missing: "refuse" }))).toMatch(
      errorWith("no", "no database", path, "--db", "outbox enqueue"),
    );
    writeFileSync(dir.file("empty.db"), "");
    expect(await refusal(() => open(dir.file("empty.db"), { missing: "refuse" }))).toStartWith(
      "no: no database at ",
    );
    expect([readdirSync(dir.path), statSync(dir.file("empty.db")).size]).toEqual([["empty.db"], 0]);
    expect(await refusal(() => open(dir.file("no/a.db"), { missing: "refuse" }))).toStartWith(
      "no: no database at ",
    );
  });

  test("in a missing directory is refused except at the default path", async () => {
    using dir = scratch();
    expect(await refusal(() => open(dir.file("disk/a.db")))).toMatch(
      errorWith("io", dir.file("disk/a.db"), "directory", "does not exist"),
    );
    expect(existsSync(dir.file("disk"))).toBe(false);
    (await open(dir.file("disk/a.db"), { createDirectory: true })).close();
    expect(existsSync(dir.file("disk/a.db"))).toBe(true);
  });

  test.each([
    ["a name of 256 bytes", "n".repeat(256)],
    ["a path of 5,000 bytes", "a/".repeat(2_500)],
  ])("with %s is refused, even by a command that creates databases", async (_, name) => {
    using dir = scratch();
    for (const missing of ["make", "refuse"] as const)
      expect(await refusal(() => open(dir.file(name), { missing }))).toMatch(
        errorWith("io", "too long"),
      );
    expect(readdirSync(dir.path)).toEqual([]);
  });

  test("whose directory is a file is refused", async () => {
    using dir = scratch();
    writeFileSync(dir.file("file"), "");
    expect(await refusal(() => open(dir.file("file/a.db"), { createDirectory: true }))).toStartWith(
      "io: ",
    );
  });
});

describe("a file that is not an outbox database", () => {
  test.each(["delete", "wal"])(
    "another program's file (journal mode %s) is refused and stays as it is",
    async (journal) => {
      using dir = scratch();
      const path = foreign(dir.file("shop.db"), `PRAGMA journal_mode = ${journal};`);
      await untouched(path, async () => {
        for (const missing of ["make", "refuse"] as const)
          expect(await refusal(() => open(path, { missing }))).toMatch(
            errorWith("io", "another application", `outbox migrate --install --db ${path}`),
          );
      });
      expect(readdirSync(dir.path)).toEqual(["shop.db"]);
    },
  );

  test("a file that is not SQLite is refused and stays as it is", async () => {
    using dir = scratch();
    const path = dir.file("notes.txt");
    writeFileSync(path, "dear diary, ".repeat(1_000));
    await untouched(path, async () =>
      expect(await refusal(() => open(path))).toMatch(/^io: database .*: not a SQLite database/),
    );
  });

  test("a truncated database is refused as corrupt", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), enqueueOne);
    writeFileSync(path, readFileSync(path).subarray(0, 6_000));
    await untouched(path, async () =>
      expect(await refusal(() => open(path))).toMatch(/^io: database .* is corrupt/),
    );
  });

  test("a directory is refused", async () => {
    using dir = scratch();
    for (const missing of ["make", "refuse"] as const)
      expect(await refusal(() => open(dir.path, { missing }))).toMatch(
        errorWith("io", dir.path, "not a regular file", "a directory"),
      );
  });

  test("a database with our mark but no version is refused", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), (db) => db.run("DELETE FROM dispatch_schema"));
    expect(await refusal(() => open(path))).toMatch(
      errorWith("io", path, "dispatch_schema has no version", "restore"),
    );
  });

  test.each(TABLES)("a view in the place of %s is refused before it is read", async (name) => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), (db) => {
      db.run(`DROP TABLE ${name}`);
      db.run(`CREATE VIEW ${name} AS
        WITH RECURSIVE r (version) AS (SELECT 6 UNION ALL SELECT version + 0 FROM r) SELECT version FROM r`);
    });
    for (const missing of ["make", "refuse"] as const)
      expect(await refusal(() => open(path, { missing }))).toMatch(
        errorWith("io", path, `${name} is not a table`, "restore"),
      );
  });

  test("a locked database is busy once the wait is over", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"));
    using other = new Database(path);
    other.run("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE");
    expect(await refusal(() => open(path, { lockTimeoutMs: 10 }))).toMatch(
      /^busy: database .*; try again$/,
    );
  });

  test("an empty file with a reader is busy after one wait for the lock", async () => {
    using dir = scratch();
    using other = new Database(dir.file("a.db"));
    other.run("BEGIN; SELECT * FROM sqlite_schema");
    using query = spyOn(Database.prototype, "query");
    expect(await refusal(() => open(other.filename, { lockTimeoutMs: 200 }))).toMatch(/^busy: /);
    expect(query.mock.calls.filter(([sql]) => sql.includes("journal_mode = WAL"))).toHaveLength(1);
  });

  test("a reader waits for a lock too", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"));
    using other = new Database(path);
    other.run("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE");
    const began = performance.now();
    expect(await refusal(() => open(path, { lockTimeoutMs: 300, readOnly: true }))).toMatch(
      /^busy: /,
    );
    expect(performance.now() - began).toBeGreaterThan(250);
  });
});

describe("where a database may be", () => {
  test("not behind a dangling symlink", async () => {
    using dir = scratch();
    symlinkSync(dir.file("gone.db"), dir.file("a.db"));
    for (const missing of ["make", "refuse"] as const)
      expect(await refusal(() => open(dir.file("a.db"), { missing }))).toMatch(
        /^permission: database .* broken symlink/,
      );
    expect(existsSync(dir.file("gone.db"))).toBe(false);
  });

  test("not behind a link in a directory that others may write", async () => {
    using dir = scratch();
    await ours(dir.file("real.db"));
    mkdirSync(dir.file("open"));
    symlinkSync(dir.file("real.db"), dir.file("open/a.db"));
    (await open(dir.file("open/a.db"))).close();
    for (const bits of [0o777, 0o773]) {
      chmodSync(dir.file("open"), bits);
      expect(await refusal(() => open(dir.file("open/a.db")))).toMatch(
        /^permission: database .* is a symlink .*other users/,
      );
    }
  });

  test("behind the caller's own symlink in a sticky directory, because nobody else can replace it", async () => {
    using dir = scratch();
    await ours(dir.file("real.db"));
    mkdirSync(dir.file("sticky"));
    chmodSync(dir.file("sticky"), 0o1777);
    const link = dir.file("sticky/a.db");
    symlinkSync(dir.file("real.db"), link);
    (await open(link)).close();
    // The link must belong to another user. Only root can change its owner, so without root the
    // test passes another uid.
    const uid = process.getuid?.() ?? 0;
    if (uid === 0) lchownSync(link, 4_711, 4_711);
    expect(await refusal(() => open(link, { uid: uid === 0 ? 0 : uid + 1 }))).toContain(
      "other users can change",
    );
  });

  test.each([
    ["a link that a link of the caller's leads to", "own/to-link.db", "wide/link.db"],
    ["a link among the directories", "wide/to-dir/real.db", "wide/to-dir"],
    [
      "a link among the directories, when the file is to be made",
      "wide/to-dir/new.db",
      "wide/to-dir",
    ],
    ["a link that a directory of the caller's leads to", "own/to-wide/new.db", "wide/to-dir"],
    ["a link that is left again", "wide/to-dir/../data/real.db", "wide/to-dir"],
  ])("not behind %s, where others may write", async (_, name, planted) => {
    using dir = scratch();
    for (const each of ["own", "wide", "data"]) mkdirSync(dir.file(each));
    await ours(dir.file("data/real.db"));
    symlinkSync(dir.file("data/real.db"), dir.file("wide/link.db"));
    symlinkSync("../data", dir.file("wide/to-dir"));
    symlinkSync("../wide/link.db", dir.file("own/to-link.db"));
    symlinkSync("../wide/to-dir", dir.file("own/to-wide"));
    (await open(`${dir.path}/${name}`)).close();
    rmSync(dir.file("data/new.db"), { force: true });
    chmodSync(dir.file("wide"), 0o777);
    expect(await refusal(() => open(`${dir.path}/${name}`))).toMatch(
      errorWith(
        "permission",
        `${dir.path}/${name}`,
        `${dir.file(planted)},`,
        "symlink",
        dir.file("wide"),
      ),
    );
    expect(existsSync(dir.file("data/new.db"))).toBe(false);
  });

  test.each(["own/circle", "own/circle/a.db", "own/gone/a.db", "own/gone.db"])(
    "not at %s, behind a dangling symlink",
    async (name) => {
      using dir = scratch();
      mkdirSync(dir.file("own"));
      symlinkSync("circle", dir.file("own/circle"));
      symlinkSync("nothing", dir.file("own/gone"));
      symlinkSync("../nothing/a.db", dir.file("own/gone.db"));
      expect(await refusal(() => open(dir.file(name)))).toMatch(
        /^permission: database .* broken symlink/,
      );
    },
  );

  test.each(["-wal", "-shm", "-journal"])(
    "not beside a planted link %s, also where the database itself is a link",
    async (companion) => {
      using dir = scratch();
      const path = await ours(dir.file("a.db"));
      mkdirSync(dir.file("d"));
      symlinkSync(path, dir.file("d/link.db"));
      symlinkSync(dir.file("victim"), `${path}${companion}`);
      for (const name of [path, dir.file("d/link.db")])
        expect(await refusal(() => open(name))).toMatch(
          errorWith("permission", `${path}${companion} is a symlink`, "remove"),
        );
      expect(existsSync(dir.file("victim"))).toBe(false);
    },
  );

  test("not beside a planted link, when it is to be made", async () => {
    using dir = scratch();
    symlinkSync(dir.file("victim"), dir.file("a.db-wal"));
    expect(await refusal(() => open(dir.file("a.db")))).toStartWith("permission: ");
    expect(readdirSync(dir.path)).toEqual(["a.db-wal"]);
  });

  test.each(["", "-wal", "-shm", "-journal"])(
    "not in a file%s that others may write, unless asked; what they may only read is accepted",
    async (companion) => {
      using dir = scratch();
      const path = await ours(dir.file("a.db"));
      if (companion !== "") writeFileSync(path + companion, "");
      for (const bits of [0o666, 0o602]) {
        chmodSync(path + companion, bits);
        const named = companion === "" ? "it" : `a.db${companion}`;
        for (const checkFileSystem of [false, true])
          expect(await refusal(() => open(path, { checkFileSystem }))).toMatch(
            errorWith(
              "permission",
              `write to ${named} `,
              `\`chmod go-w ${path}${companion}\``,
              "--allow-shared-dir",
            ),
          );
      }
      (await open(path, { allowSharedDir: true })).close();
      if (companion !== "") rmSync(path + companion, { force: true });
      chmodSync(path, 0o644);
      (await open(path)).close();
    },
  );

  test("not in a file of another user, even for root", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"));
    const uid = statSync(path).uid;
    const name = Bun.spawnSync(["id", "-un"]).stdout.toString().trim();
    for (const allowSharedDir of [false, true])
      expect(await refusal(() => open(path, { uid: uid + 1, allowSharedDir }))).toMatch(
        errorWith("permission", path, `owned by ${name}`, `sudo -u ${name} outbox`),
      );
  });

  test.each([
    ["NFS", 0x6969],
    ["CIFS", 0xff534d42],
    ["CIFS", 0xff534d42 | 0], // the kernel's number, read as a signed one
    ["SMB", 0xfe534d42],
    ["9P", 0x01021997],
    ["FUSE", 0x65735546],
  ])("not on %s (%p), unless asked", async (name, type) => {
    using dir = scratch();
    for (const path of [await ours(dir.file("a.db")), dir.file("new.db")])
      expect(await refusal(() => checkFileSystem(path, () => type))).toMatch(
        errorWith("io", path, "network file system", name),
      );
    expect(await refusal(() => checkFileSystem(dir.file("no/new.db"), () => type))).toBe(
      "accepted",
    ); // its directory does not exist yet
  });

  test.each([0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0x01021994, 0x794c7630, 0x1badface])(
    "a local file system (%p) is accepted",
    async (type) => {
      using dir = scratch();
      expect(await refusal(() => checkFileSystem(dir.file("a.db"), () => type))).toBe("accepted");
    },
  );
});

describe("install() in a program's own database", () => {
  test("adds the tables and changes nothing else", () => {
    using dir = scratch();
    const path = foreign(dir.file("shop.db"));
    chmodSync(path, 0o640);
    using db = new Database(path);
    install(db);
    expect(
      ["journal_mode", "user_version", "synchronous"].map(
        (name) => db.query(`PRAGMA ${name}`).values()[0]?.[0],
      ),
    ).toEqual(["delete", 7, 2]);
    expect(db.query("SELECT * FROM orders").values()).toEqual([[1, 0]]);
    expect(mode(path)).toBe("640");
    expect(enqueueOne(db).seq).toBe(1);
  });

  test("is a part of the caller's transaction", () => {
    using db = new Database(":memory:");
    db.run("CREATE TABLE orders (id)");
    expect(() =>
      db.transaction(() => {
        install(db);
        enqueueOne(db);
        throw new Error("changed its mind");
      })(),
    ).toThrow("changed its mind");
    expect(db.query("SELECT name FROM sqlite_schema").values()).toEqual([["orders"]]);
  });

  test.each([
    ["CREATE TABLE status_transitions (id)", "status_transitions"],
    ["CREATE TABLE dispatch_schema (id)", "dispatch_schema"],
    ["CREATE TABLE Admin_Events (id)", "Admin_Events"],
    ["CREATE VIEW dispatch_outbox AS SELECT 1", "dispatch_outbox"],
    ["CREATE TABLE t (a); CREATE INDEX dispatch_due ON t (a)", "dispatch_due"],
    [
      "CREATE TABLE t (a); CREATE TRIGGER dispatch_moves AFTER INSERT ON t BEGIN SELECT 1; END",
      "dispatch_moves",
    ],
    [
      "CREATE TABLE admin_events (id); CREATE TABLE dispatch_edges (id)",
      "admin_events and dispatch_edges",
    ],
  ])("names an object that has one of our names: %s", async (sql, named) => {
    using db = new Database(":memory:");
    db.run(sql);
    const before = db.query("SELECT * FROM sqlite_schema").all();
    expect(await refusal(() => install(db))).toMatch(
      errorWith("no", "conflict", `contains ${named};`),
    );
    expect(db.query("SELECT * FROM sqlite_schema").all()).toEqual(before);
  });

  test("names an object whose name a later schema needs", async () => {
    using db = new Database(":memory:");
    installRevision(db, 1);
    db.run("CREATE TABLE dispatch_runners (id)");
    expect(await refusal(() => install(db))).toMatch(
      errorWith("io", "conflict", "dispatch_runners", "rename"),
    );
    expect(ownership(db)).toEqual({ whose: "ours", version: 1, revision: 1 });
  });

  test.each([["UTF-16le"], ["UTF-16be"]])(
    "refuses a database with the text encoding %s, in which our CHECKs would count other bytes",
    async (encoding) => {
      using dir = scratch();
      const path = dir.file("shop.db");
      for (const sql of ["CREATE TABLE orders (id)", ""]) {
        using db = new Database(path);
        db.run(`PRAGMA encoding = '${encoding}'`);
        db.run(sql === "" ? "DROP TABLE orders" : sql);
        const said = errorWith("no", encoding, "UTF-8");
        expect(await refusal(() => install(db))).toMatch(said);
        expect(await refusal(() => installInto(openOptions(path)))).toMatch(said);
      }
      expect(await refusal(() => openDatabase(openOptions(path)))).toContain("requires UTF-8");
    },
  );

  test("changes nothing a second time, nor in a newer schema", () => {
    using db = new Database(":memory:");
    install(db, [...MIGRATIONS, NEXT]);
    const before = db.query("SELECT * FROM sqlite_schema").all();
    install(db);
    install(db, [...MIGRATIONS, NEXT]);
    expect(db.query("SELECT * FROM sqlite_schema").all()).toEqual(before);
    expect(ownership(db)).toEqual({
      whose: "ours",
      version: SCHEMA_VERSION,
      revision: MIGRATIONS.length + 1,
    });
  });

  test("migrates an older schema", () => {
    using db = new Database(":memory:");
    installRevision(db, 1);
    db.run(
      `INSERT INTO dispatch_outbox
         (id, kind, deliver_to, dedup_key, payload, next_attempt_at, created_at, updated_at)
       VALUES (printf('%032x', 1), 'k', 'd', 'k', '{}', 1, 1, 1)`,
    );
    install(db);
    expect(ownership(db)).toEqual({
      whose: "ours",
      version: SCHEMA_VERSION,
      revision: MIGRATIONS.length,
    });
    expect(enqueueOne(db, { dedup_key: "k" }).outcome).toBe("duplicate");
  });

  test.each([...SQLITE_REVISIONS])("adds what schema %d lacks", (version) => {
    using db = new Database(":memory:");
    db.run("CREATE TABLE orders (id)");
    installRevision(db, version);
    install(db);
    expect(ownership(db)).toEqual({
      whose: "ours",
      version: SCHEMA_VERSION,
      revision: SCHEMA_REVISION,
    });
    expect(enqueueOne(db).seq).toBe(1);
  });

  test("writes the version of its last migration", () => {
    using db = new Database(":memory:");
    install(db, [...MIGRATIONS, NEXT]);
    expect(ownership(db)).toEqual({
      whose: "ours",
      version: SCHEMA_VERSION,
      revision: MIGRATIONS.length + 1,
    });
  });

  test("does not take the caller's TEMP tables for its own", () => {
    using db = new Database(":memory:");
    db.run(
      "CREATE TEMP TABLE dispatch_outbox (x); CREATE TEMP TABLE status_transitions (x); CREATE TEMP TABLE dispatch_schema (version)",
    );
    install(db);
    enqueueOne(db);
    take(db, T0);
    expect([count(db, "main.status_transitions"), count(db, "temp.status_transitions")]).toEqual([
      2, 0,
    ]);
  });
});

describe("installInto()", () => {
  test("adds the tables to a program's file, which the program and we can then use", async () => {
    using dir = scratch();
    const path = foreign(dir.file("shop.db"));
    await installInto(openOptions(path, { missing: "refuse" }));
    const db = await open(path, { missing: "refuse" });
    enqueueOne(db);
    expect(db.query("PRAGMA journal_mode").values()).toEqual([["delete"]]);
    db.close();
  });

  test("changes nothing if the tables are current, and migrates older ones", async () => {
    using dir = scratch();
    const path = foreign(dir.file("shop.db"));
    using db = new Database(path);
    installRevision(db, 1);
    for (const _ of ["older", "up to date"]) {
      await installInto(openOptions(path));
      expect(ownership(db)).toEqual({
        whose: "ours",
        version: SCHEMA_VERSION,
        revision: MIGRATIONS.length,
      });
      expect(db.query("PRAGMA journal_mode").values()).toEqual([["delete"]]);
    }
  });

  test("refuses a newer schema and a missing file", async () => {
    using dir = scratch();
    await ours(dir.file("b.db"), (db) => db.run("UPDATE dispatch_schema SET version = 99"));
    expect(await refusal(() => installInto(openOptions(dir.file("b.db"))))).toStartWith(
      "settings: ",
    );
    expect(
      await refusal(() => installInto(openOptions(dir.file("c.db"), { missing: "refuse" }))),
    ).toStartWith("no: no database at");
  });
});

describe("an older or newer schema", () => {
  const steps = [...MIGRATIONS, NEXT];
  const old = MIGRATIONS.length;

  test("a newer one is refused by its number and the file stays as it is", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), (db) =>
      db.run("UPDATE dispatch_schema SET version = 99"),
    );
    await untouched(path, async () =>
      expect(await refusal(() => open(path))).toMatch(
        errorWith("settings", path, "version 99", `up to ${SCHEMA_VERSION}`, "upgrade"),
      ),
    );
  });

  test("an older one is migrated after a copy with mode 0600 is made beside it", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), (db) => enqueueOne(db, { dedup_key: "k" }));
    const umask = process.umask(0);
    const db = await open(path, {}, steps).finally(() => process.umask(umask));
    expect(ownership(db)).toEqual({ whose: "ours", version: SCHEMA_VERSION, revision: old + 1 });
    expect(enqueueOne(db, { dedup_key: "k" }).outcome).toBe("duplicate");
    db.close();
    const copy = `${path}.schema-${old}.backup`;
    expect(mode(copy)).toBe("600");
    await ours(copy, (restored) =>
      expect([ownership(restored), count(restored, "dispatch_outbox")]).toEqual([
        { whose: "ours", version: SCHEMA_VERSION, revision: old },
        1,
      ]),
    );
    expect(readdirSync(dir.path).toSorted()).toEqual(["a.db", `a.db.schema-${old}.backup`]);
  });

  test("the copy is complete, including data that is only in the WAL, even where others could replace it", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"));
    const other = await open(path); // the last process that closes it empties the log
    other.run("PRAGMA wal_autocheckpoint = 0");
    for (let n = 0; n < 300; n++) enqueueOne(other);
    (await open(path, { allowSharedDir: true }, steps)).close();
    other.close();
    const copy = `${path}.schema-${old}.backup`;
    expect(mode(copy)).toBe("600");
    await ours(copy, (restored) =>
      expect([
        ownership(restored),
        count(restored, "dispatch_outbox"),
        restored.query("PRAGMA integrity_check").values(),
      ]).toEqual([{ whose: "ours", version: SCHEMA_VERSION, revision: old }, 300, [["ok"]]]),
    );
  });

  test("an older one is read through a migrated snapshot, and stays as it is", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"));
    const before = readFileSync(path);
    using db = await open(path, { readOnly: true, missing: "refuse" }, steps);
    expect(ownership(db)).toMatchObject({ revision: old + 1 });
    expect(readFileSync(path).equals(before)).toBeTrue();
  });

  test("a claim from before the migration is settled after it", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), (db) => (enqueueOne(db), take(db, T0)));
    const db = await open(path, {}, steps);
    expect(
      db.run(
        "UPDATE dispatch_outbox SET status = 'delivered', reason_code = 'dispatch.delivered.transport_ok', lock_token = NULL, holder = NULL",
      ).changes,
    ).toBe(1);
    db.close();
  });

  test("of several concurrent upgraders one migrates, and the copy has the old schema", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), enqueueOne);
    expect(await openers(6, path, [NEXT])).toEqual([]);
    await ours(`${path}.schema-${old}.backup`, (copy) =>
      expect([ownership(copy), count(copy, "dispatch_outbox")]).toEqual([
        { whose: "ours", version: SCHEMA_VERSION, revision: old },
        1,
      ]),
    );
    await ours(path, (db) => expect(count(db, "dispatch_outbox")).toBe(7), steps);
  }, 60_000);

  test("the leftover of an interrupted copy is not used, and blocks nothing", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), enqueueOne);
    for (const end of ["", "-journal"])
      writeFileSync(`${path}.schema-${old}.backup.partial${end}`, "half a da");
    await ours(path, undefined, steps);
    await ours(`${path}.schema-${old}.backup`, (copy) =>
      expect(count(copy, "dispatch_outbox")).toBe(1),
    );
    expect(readdirSync(dir.path).toSorted()).toEqual(["a.db", `a.db.schema-${old}.backup`]);
  });

  test("nothing is migrated without a copy", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), enqueueOne);
    mkdirSync(`${path}.schema-${old}.backup`); // a directory takes its name
    expect(await refusal(() => open(path, {}, steps))).toStartWith(
      `io: cannot copy the database to ${path}.schema-${old}.backup: `,
    );
    await ours(path, (db) =>
      expect(ownership(db)).toEqual({ whose: "ours", version: SCHEMA_VERSION, revision: old }),
    );
    expect(readdirSync(dir.path).toSorted()).toEqual(["a.db", `a.db.schema-${old}.backup`]);
  });

  test("a migration that fails leaves the schema as it was", async () => {
    using dir = scratch();
    const path = await ours(dir.file("a.db"), enqueueOne);
    const wrong = [...MIGRATIONS, NEXT, "CREATE TABLE main.dispatch_outbox (x)"];
    expect(await refusal(() => open(path, {}, wrong))).toMatch(
      /^io: .* dispatch_outbox is unexpected/,
    );
    await ours(path, (db) =>
      expect([ownership(db), count(db, "dispatch_outbox")]).toEqual([
        { whose: "ours", version: SCHEMA_VERSION, revision: old },
        1,
      ]),
    );
  });

  test("no copy is made of an application's own file", async () => {
    using dir = scratch();
    const path = foreign(dir.file("shop.db"));
    await installInto(openOptions(path));
    await ours(path, undefined, steps);
    expect(readdirSync(dir.path)).toEqual(["shop.db"]);
  });

  test("bringForward() changes nothing when there is nothing to do", () => {
    using db = new Database(":memory:");
    install(db, steps);
    const before = db.query("SELECT * FROM sqlite_schema").all();
    upgradeSchema(db, steps);
    expect(db.query("SELECT * FROM sqlite_schema").all()).toEqual(before);
  });
});

test("the schema version equals the number of migrations", () => {
  expect(SCHEMA_REVISION).toBe(MIGRATIONS.length);
});

test("the schema uses no syntax younger than SQLite 3.38", () => {
  for (const step of [SCHEMA, ...MIGRATIONS]) {
    const code = step.replaceAll(/--.*$/gm, "");
    // SQLite 3.47 added expressions in RAISE. Versions 3.39 to 3.48 added the syntax below.
    for (const [, message] of code.matchAll(/RAISE\s*\(\s*\w+\s*,\s*([^)]*)\)/g))
      expect(message).toMatch(/^'[^']*'$/);
    expect(code).not.toMatch(
      /\bIS (NOT )?DISTINCT FROM\b|\b(RIGHT|FULL) (OUTER )?JOIN\b|\b(octet_length|concat|concat_ws|string_agg|jsonb\w*|timediff|if|unistr)\s*\(|\d_\d/i,
    );
    // in double quotes, a misspelt name would be a string
    expect(code.replaceAll(/'[^']*'/g, "''")).not.toMatch(/"/);
  }
});
