import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { spawnSync } from "node:child_process";
import { openEntry, openStore } from "../../src/store/open.ts";
import { openDatabase } from "../../src/store/sqlite/open.ts";
import { installInto, migrate } from "../../src/store/sqlite/prepare.ts";
import { createStore } from "../../src/store/sqlite/engine.ts";
import type { Store } from "../../src/store/store.ts";
import { install } from "../../src/store/sqlite/migrate.ts";
import { TABLES } from "../../src/store/sqlite/version.ts";
import { asOutboxError } from "../../src/store/sqlite/errors.ts";
import { checkRequest } from "../../src/core/request.ts";
import { openOptions } from "../fixtures/store/open_options.ts";
import { entropy, handClock, scratch } from "../support/basics.ts";
import { errorWith, refusal } from "./refusal.ts";

const seams = { clock: handClock(), entropy };
const REQUEST = checkRequest({ kind: "ping", deliver_to: "seat-1" });

/** Makes a database and damages it with this SQL. */
async function damaged(path: string, sql: string): Promise<string> {
  (await openDatabase(openOptions(path))).close();
  using db = new Database(path);
  db.run(sql);
  return path;
}

async function used(path: string, work: (store: Store) => Promise<unknown>): Promise<string> {
  return refusal(async () => {
    const store = await openStore(openOptions(path), seams);
    try {
      await work(store);
    } finally {
      await store.close();
    }
  });
}

const whole = (path: string, lost: string): RegExp =>
  errorWith("io", path, `invalid outbox schema: ${lost}`, "restore");

test.each([
  [
    "a trigger",
    "mine",
    "CREATE TRIGGER mine AFTER INSERT ON dispatch_outbox BEGIN SELECT f(1); END",
  ],
  [
    "a trigger that looks for what is gone",
    "mine",
    "CREATE TRIGGER mine AFTER INSERT ON dispatch_outbox BEGIN DELETE FROM orders; END",
  ],
  ["an index", "mine", "CREATE INDEX mine ON dispatch_outbox (json_extract(kind, '$'))"],
])(
  "%s of an application that fails is named, and is not reported as our bug",
  async (_, name, sql) => {
    using dir = scratch();
    const path = await damaged(dir.file("a.db"), sql);
    const reported = await used(path, (store) => store.enqueue([REQUEST]));
    expect(reported).toMatch(errorWith("io", path, ` ${name} `, "outside outbox", "drop"));
  },
);

describe("a database that has lost a part of our schema", () => {
  test.each([
    ["DROP TABLE status_transitions", "status_transitions is missing"],
    ["DROP TABLE dispatch_destinations", "dispatch_destinations is missing"],
    ["DROP TABLE dispatch_outbox", "dispatch_outbox is missing"],
  ])("is reported by its name when it is written to: %s", async (sql, lost) => {
    using dir = scratch();
    const path = await damaged(dir.file("a.db"), sql);
    expect(await used(path, (store) => store.enqueue([REQUEST]))).toMatch(whole(path, lost));
  });

  test("is reported when an operator's change cannot be recorded", async () => {
    using dir = scratch();
    const path = await damaged(dir.file("a.db"), "DROP TABLE admin_events");
    const cancel = async (store: Store): Promise<unknown> => {
      const [answer] = await store.enqueue([REQUEST]);
      return store.cancel({ id: answer?.id ?? "" }, { actor: "uid 0", dryRun: false });
    };
    expect(await used(path, cancel)).toMatch(whole(path, "admin_events is missing"));
  });

  test.each([
    ["(version)", "dispatch_schema has no version"],
    ["(version); INSERT INTO dispatch_schema VALUES ('x')", "dispatch_schema has no version"],
    ["(version); INSERT INTO dispatch_schema VALUES (1.5)", "dispatch_schema has no version"],
    ["(other)", "version is missing"],
    ["(version); INSERT INTO dispatch_schema VALUES (1)", "dispatch_outbox is missing"],
    ["(version); INSERT INTO dispatch_schema VALUES (0)", "dispatch_schema does not match"],
  ])("is not migrated: dispatch_schema %s", async (columns, lost) => {
    using dir = scratch();
    const path = dir.file("a.db");
    {
      using db = new Database(path);
      db.run(`CREATE TABLE dispatch_schema ${columns}`);
    }
    for (const attempt of [() => openDatabase(openOptions(path)), () => migrate(openOptions(path))])
      expect(await refusal(attempt)).toMatch(whole(path, lost));
  });

  test("is not migrated if it claims an older schema than it has", async () => {
    using dir = scratch();
    const path = await damaged(
      dir.file("a.db"),
      "UPDATE dispatch_schema SET version = version - 1",
    );
    expect(await refusal(() => openDatabase(openOptions(path)))).toMatch(
      /^io: .* invalid outbox schema: .*(unexpected|does not match).*; restore/,
    );
  });

  test.each([
    ["DROP TABLE admin_events", "admin_events and admin_events.action", /admin_events_of_target/],
    ["DROP INDEX dispatch_due", "dispatch_due is missing", /./],
    ["DROP TRIGGER dispatch_moves", "dispatch_moves is missing", /./],
    ["DROP TABLE dispatch_told", "dispatch_told", /dispatch_told\.topic/],
    [
      "ALTER TABLE status_transitions RENAME COLUMN metadata TO meta",
      "status_transitions.metadata is missing",
      /./,
    ],
  ])("fails the check of migrate: %s", async (sql, lost, more) => {
    using dir = scratch();
    const path = await damaged(dir.file("a.db"), sql);
    const said = await refusal(() => migrate(openOptions(path)));
    expect(said).toMatch(whole(path, lost));
    expect(said).toMatch(more);
  });

  test("is not confused with one to which an application added its own tables, columns and indexes", async () => {
    using dir = scratch();
    const more =
      "CREATE TABLE orders (id); ALTER TABLE dispatch_outbox ADD COLUMN shop TEXT; CREATE INDEX by_shop ON dispatch_outbox (shop)";
    const path = await damaged(dir.file("a.db"), more);
    expect(await refusal(() => migrate(openOptions(path)))).toBe("accepted");
  });

  test("is also reported on an application's own connection", async () => {
    using db = new Database(":memory:");
    const store = createStore(db, "shop.db", seams);
    expect(await refusal(() => store.enqueue([REQUEST]))).toMatch(
      errorWith("io", "shop.db", "invalid outbox schema"),
    );
  });
});

describe("a view in the place of a table, which may compute for ever", () => {
  const forever =
    "WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT max(n) AS version, max(n) AS seq FROM r";

  test.each(TABLES)("is not read: %s", async (table) => {
    using dir = scratch();
    const path = await damaged(
      dir.file("a.db"),
      `DROP TABLE ${table}; CREATE VIEW "${table.toUpperCase()}" AS ${forever}`,
    );
    const said = whole(path, `${table.toUpperCase()} is not a table`);
    for (const attempt of [
      () => openStore(openOptions(path), seams),
      () => migrate(openOptions(path)),
      () => installInto(openOptions(path)),
    ])
      expect(await refusal(attempt)).toMatch(said);
  });

  test("is not read by an enqueue either", async () => {
    using dir = scratch();
    const path = await damaged(
      dir.file("a.db"),
      `DROP TABLE dispatch_schema; CREATE VIEW dispatch_schema AS ${forever}`,
    );
    expect(await refusal(() => openEntry(openOptions(path), seams))).toMatch(
      whole(path, "dispatch_schema is not a table"),
    );
  });

  test("is ignored in a file that has none of our tables", async () => {
    using dir = scratch();
    const path = dir.file("shop.db");
    {
      using db = new Database(path);
      db.run(`CREATE TABLE orders (id); CREATE VIEW dispatch_told AS ${forever}`);
    }
    expect(await refusal(() => installInto(openOptions(path)))).toMatch(
      errorWith("no", "conflict", "dispatch_told"),
    );
  });
});

test("the tables that are known are those of the schema", () => {
  using db = new Database(":memory:");
  install(db);
  const there = db.query<{ name: string }, []>(
    "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite_%' ORDER BY name",
  );
  expect(there.all().map(({ name }) => name)).toEqual([...TABLES]);
});

describe("a path that is not a regular file", () => {
  test.each(["make", "refuse"] as const)(
    "is refused with its type, and never waited for (missing: %s)",
    async (missing) => {
      using dir = scratch();
      spawnSync("mkfifo", [dir.file("pipe")]);
      for (const [path, what] of [
        [dir.file("pipe"), "a pipe"],
        ["/dev/null", "a device"],
        ["/dev/zero", "a device"],
        [dir.path, "a directory"],
      ] as const)
        for (const checkFileSystem of [false, true])
          expect(
            await refusal(() => openDatabase(openOptions(path, { missing, checkFileSystem }))),
          ).toMatch(errorWith("io", path, "not a regular file", what));
    },
  );

  test.each(["make", "refuse"] as const)(
    "is refused as a directory in the path (missing: %s)",
    async (missing) => {
      using dir = scratch();
      await Bun.write(dir.file("file"), "");
      expect(
        await refusal(() => openDatabase(openOptions(dir.file("file/a.db"), { missing }))),
      ).toMatch(errorWith("io", dir.file("file/a.db"), "not a directory"));
      const long = dir.file("n".repeat(300));
      expect(await refusal(() => openDatabase(openOptions(long, { missing })))).toMatch(
        errorWith("io", long, "too long"),
      );
    },
  );
});

test("a shared memory file that cannot grow is reported as a full disk", async () => {
  using dir = scratch();
  const path = dir.file("a.db");
  const sqlite = (errno: number): Error =>
    Object.assign(new Error("disk I/O error"), { name: "SQLiteError", errno });
  expect(await refusal(() => Promise.reject(asOutboxError(sqlite(10 | (19 << 8)), path)))).toMatch(
    errorWith("io", path, "disk is full"),
  );
  expect(await refusal(() => Promise.reject(asOutboxError(sqlite(10 | (1 << 8)), path)))).toMatch(
    errorWith("io", `${path}: I/O error`),
  );
});
