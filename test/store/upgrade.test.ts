/**
 * Databases of every earlier schema, with a message in every stage, are updated and then deliver.
 */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { EDGES, REASONS, STATUSES } from "../../src/core/lifecycle.ts";
import { moveAfter } from "../../src/core/transition.ts";
import { breaches } from "./invariants.ts";
import { upgradeSchema, parts } from "../../src/store/sqlite/migrate.ts";
import { ownership } from "../../src/store/sqlite/file/ownership.ts";
import { openDatabase } from "../fixtures/store/open.ts";
import { migrate } from "../../src/store/sqlite/prepare.ts";
import { SCHEMA_REVISION, SCHEMA_VERSION } from "../../src/store/sqlite/version.ts";
import { settle } from "../../src/store/sqlite/settle.ts";
import { seqOf, STAGES, writeDatabase } from "../fixtures/store/stages.ts";
import { openOptions } from "../fixtures/store/open_options.ts";
import { enqueueOne, POLICY, row, scratch, take, T0 } from "../support/basics.ts";
import { MIGRATIONS } from "../../src/store/sqlite/schema.ts";
import { SQLITE_REVISIONS } from "../fixtures/revisions.ts";

const VERSIONS = [...SQLITE_REVISIONS];
const OLDER = VERSIONS.slice(0, -1);

type Row = Readonly<Record<string, unknown>>;
const all = (db: Database, sql: string): Row[] => db.query<Row, []>(sql).all();
/** Returns all rows of the tables of schema 1, with the columns that schema 1 has. */
function contents(db: Database, columns: ReadonlyMap<string, readonly string[]>): unknown {
  return [...columns].map(([table, names]) =>
    all(db, `SELECT ${names.join(", ")} FROM ${table} ORDER BY 1`),
  );
}
function columnsOf(db: Database): ReadonlyMap<string, readonly string[]> {
  return new Map(
    ["dispatch_outbox", "status_transitions", "admin_events"].map((table) => [
      table,
      all(db, `SELECT name FROM pragma_table_info('${table}')`).map(({ name }) => String(name)),
    ]),
  );
}

/** Each schema is built and populated once; every test gets its own copy. */
const images = new Map<number, Uint8Array>();

function imageOf(version: number): Uint8Array {
  const cached = images.get(version);
  if (cached !== undefined) return cached;
  using dir = scratch();
  writeDatabase(dir.file("outbox.db"), T0, version);
  const image = readFileSync(dir.file("outbox.db"));
  images.set(version, image);
  return image;
}

function inMemory(version: number): Database {
  // Bytes 18 and 19 of the header select WAL mode, which a database in memory cannot have.
  return Database.deserialize(new Uint8Array(imageOf(version)).fill(1, 18, 20), { strict: true });
}

/** From this schema on, nobody can change the lawful moves. */
const SEALED = 6;

test.each(OLDER.filter((version) => version < SEALED))(
  "a database of schema %d gets exactly today's allowed transitions, even if they had been changed",
  (version) => {
    const db = inMemory(version);
    db.run("DELETE FROM dispatch_edges WHERE from_status = 'expired'");
    db.run("INSERT INTO dispatch_edges VALUES ('delivered', 'pending', 'dispatch.pending.again')");
    upgradeSchema(db);
    const edges = db
      .query("SELECT from_status, to_status, reason_code FROM dispatch_edges")
      .values();
    expect(edges.map(String).toSorted()).toEqual(
      EDGES.map(({ from, to, reason }) => String([from ?? "", to, reason])).toSorted(),
    );
  },
);

describe.each(OLDER)("a database of schema %d", (version) => {
  test("is migrated with every row and its history unchanged, and with the objects and caches of a new one", async () => {
    using dir = scratch();
    const path = dir.file("outbox.db");
    writeFileSync(path, imageOf(version), { mode: 0o600 });
    const before = new Database(path, { readwrite: true });
    const columns = columnsOf(before);
    const rows = contents(before, columns);
    before.close();
    const db = await openDatabase(openOptions(path));
    expect(ownership(db)).toEqual({
      whose: "ours",
      version: SCHEMA_VERSION,
      revision: SCHEMA_REVISION,
    });
    expect(contents(db, columns)).toEqual(rows);
    expect(parts(db)).toEqual(parts(inMemory(SCHEMA_REVISION)));
    expect(breaches(db, T0)).toEqual([]);
    expect(all(db, "PRAGMA integrity_check")).toEqual([{ integrity_check: "ok" }]);
    db.close();
    expect(readdirSync(dir.path).toSorted()).toEqual([
      "outbox.db",
      `outbox.db.schema-${version}.backup`,
    ]);
    // `migrate` then finds nothing missing.
    await migrate(openOptions(path));
  });

  test("has the counters that it would have had from the beginning", () => {
    // The lag is left out, because older schemas did not count it.
    const counters = (db: Database): unknown => [
      all(
        db,
        "SELECT pending, delivering, delivered, acked, dead_letter, expired, open_circuits FROM dispatch_figures",
      ),
      all(db, "SELECT * FROM dispatch_counters ORDER BY kind, name, reason"),
    ];
    const db = inMemory(version);
    upgradeSchema(db);
    expect(counters(db)).toEqual(counters(inMemory(SCHEMA_REVISION)));
  });

  test("keeps a complete copy with the old schema", async () => {
    using dir = scratch();
    const path = dir.file("outbox.db");
    writeFileSync(path, imageOf(version), { mode: 0o600 });
    copyFileSync(path, dir.file("kept.db"));
    (await openDatabase(openOptions(path))).close();
    const [copy, kept] = [`${path}.schema-${version}.backup`, dir.file("kept.db")].map(
      (name) => new Database(name, { readwrite: true }),
    );
    if (copy === undefined || kept === undefined) throw new Error("there are two");
    expect(ownership(copy)).toEqual({
      whose: "ours",
      version: Math.min(version, SCHEMA_VERSION),
      revision: version,
    });
    expect(contents(copy, columnsOf(kept))).toEqual(contents(kept, columnsOf(kept)));
  });

  test("continues where it stopped: claims are settled by their tokens, waiting messages are claimed, and keys keep their order", () => {
    const db = inMemory(version);
    upgradeSchema(db);
    const claim = row(db, seqOf("claimed in its key"));
    const taken: number[] = [];
    for (let got = take(db, T0); got !== null; got = take(db, T0)) taken.push(got.seq);
    // Taken are messages that end without a command, and those that may be claimed. Not taken are
    // the message behind the claim, and the one behind the first of its key.
    expect(taken.map((seq) => STAGES[seq - 1]?.stage ?? "").toSorted()).toEqual(
      [
        "due",
        "failed, due again",
        "first of its key",
        "given back",
        version === 1 ? "for who is held" : "",
        "known by a dedup key",
        "left by its runner",
        "on its last attempt",
        "past its expiry",
        "put off by a fault",
        "retried",
      ]
        .filter(Boolean)
        .toSorted(),
    );
    const report = { exit: 0, signal: null, durationMs: 1, head: "", tail: "" };
    const held = { seq: claim.seq, attempt: claim.attempt, lockToken: claim.lock_token ?? "" };
    expect(
      settle(
        db,
        held,
        moveAfter({ kind: "ok", report }, { claim, policy: POLICY, now: T0 + 1, random: 0 }),
        T0 + 1,
        "h",
      ),
    ).toBe("applied");
    expect(take(db, T0 + 1)?.seq).toBe(seqOf("behind a claim"));
    expect(row(db, seqOf("on its last attempt"))).toMatchObject({ status: "dead_letter" });
    expect(row(db, seqOf("past its expiry"))).toMatchObject({ status: "expired" });
    expect(breaches(db, T0 + 1)).toEqual([]);
  });
});

test("a migration that fails leaves the file as it was, with its copy beside it", async () => {
  using dir = scratch();
  const path = dir.file("outbox.db");
  writeDatabase(path, T0, SCHEMA_REVISION);
  const before = readFileSync(path);
  for (const step of [
    "CREATE TABLE main.dispatch_next (x);\nSELECT nonsense;",
    "INSERT INTO main.dispatch_outbox (id) VALUES (1);",
  ]) {
    expect(
      await openDatabase(openOptions(path, { migrations: [...MIGRATIONS, step] })).then(
        () => "opened",
        String,
      ),
    ).toContain("Error");
    const db = new Database(path, { readwrite: true });
    expect(ownership(db)).toEqual({
      whose: "ours",
      version: SCHEMA_VERSION,
      revision: SCHEMA_REVISION,
    });
    expect(all(db, "SELECT name FROM sqlite_schema WHERE name = 'dispatch_next'")).toEqual([]);
    db.close();
  }
  expect(readFileSync(path).equals(before)).toBeTrue();
});

test("the test databases cover every status and every reason", () => {
  const db = inMemory(SCHEMA_REVISION);
  enqueueOne(db, { dedup_key: "once", on_duplicate: "replace" }); // no older schema has this stage
  expect(
    all(db, "SELECT DISTINCT status FROM dispatch_outbox")
      .map(({ status }) => String(status))
      .toSorted(),
  ).toEqual(STATUSES.toSorted());
  const reasons = all(db, "SELECT DISTINCT reason_code FROM status_transitions").map(
    ({ reason_code }) => String(reason_code),
  );
  expect(reasons.toSorted()).toEqual(REASONS.toSorted());
});

describe.each([0, 1])("on a connection with ignore_check_constraints = %d", (setting) => {
  const ADD = "ALTER TABLE main.dispatch_outbox\n  ADD COLUMN extra INTEGER";

  /** Runs one more migration, and checks that the connection keeps its setting. */
  function migrateWith(step: string, prepare = "SELECT 1"): string {
    using db = inMemory(SCHEMA_REVISION);
    db.run(`PRAGMA ignore_check_constraints = ON; ${prepare}`);
    db.run(`PRAGMA ignore_check_constraints = ${setting}`);
    try {
      upgradeSchema(db, [...MIGRATIONS, step]);
      return "migrated";
    } catch (error) {
      return String(error);
    } finally {
      const after = all(db, "PRAGMA ignore_check_constraints");
      expect(after).toEqual([{ ignore_check_constraints: setting }]);
    }
  }

  test("a new column does not make SQLite check the existing rows again", () => {
    // Only a check of every row would find this one.
    const spoil = "UPDATE dispatch_outbox SET unresolved = -1 WHERE seq = 1";
    expect(migrateWith(`-- A comment.\n${ADD};\n`, spoil)).toBe("migrated");
  });

  test.each([
    ["a new column with a CHECK", `${ADD} DEFAULT 2 check (extra < 2);`],
    ["changed rows", `${ADD};\nUPDATE main.dispatch_outbox SET unresolved = -1;`],
    ["changed rows on the same line", `${ADD}; UPDATE main.dispatch_outbox SET unresolved = -1;`],
    [
      "copied rows",
      `${ADD};\nCREATE TABLE main.dispatch_next (n CHECK (n < 0));
       INSERT INTO main.dispatch_next SELECT seq FROM main.dispatch_outbox;`,
    ],
  ])("a migration still checks %s", (_, step) => {
    expect(migrateWith(step)).toContain("CHECK constraint failed");
  });

  test("the setting is restored if a column cannot be added", () => {
    expect(migrateWith(`${ADD};\n${ADD};`)).toContain("duplicate column");
  });
});
