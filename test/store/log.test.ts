/** The write-ahead log shrinks again after readers have let it grow. */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { readFileSync, statSync, symlinkSync } from "node:fs";
import { checkRequest } from "../../src/core/request.ts";
import { LOG_LIMIT } from "../../src/store/sqlite/file/write_ahead_log.ts";
import { TABLES } from "../../src/store/sqlite/version.ts";
import { migrate } from "../../src/store/sqlite/prepare.ts";
import { openStore } from "../../src/store/open.ts";
import type { Store } from "../../src/store/store.ts";
import { openOptions } from "../fixtures/store/open_options.ts";
import { countedEntropy, handClock, memory, scratch } from "../support/basics.ts";

const FOR_EVER = { deliveredS: 0, deadLetterS: 0, inboxS: 0 };
const sweep = (store: Store) => store.sweep(FOR_EVER, () => false);
const logOf = (path: string): number => statSync(`${path}-wal`).size;

/** Writes so much at once that the log exceeds its limit. */
async function fill(store: Store): Promise<void> {
  const body = { text: "x".repeat(100_000) };
  await store.enqueue(
    Array.from({ length: 60 }, () => checkRequest({ kind: "ping", deliver_to: "seat-1", body })),
  );
}

test("LOG_LIMIT is the journal_size_limit of a handle that we opened", async () => {
  using dir = scratch();
  const { openDatabase } = await import("../fixtures/store/open.ts");
  using db = await openDatabase(openOptions(dir.file("a.db")));
  expect(db.query<Record<string, number>, []>("PRAGMA journal_size_limit").get()).toEqual({
    journal_size_limit: LOG_LIMIT,
  });
});

test.each(["a.db", "link.db"])(
  "a sweep truncates a WAL file beyond its limit, even behind a symlink: %s",
  async (opened) => {
    using dir = scratch();
    const path = dir.file("a.db");
    symlinkSync(path, dir.file("link.db"));
    new Database(path, { create: true }).close();
    const store = await openStore(openOptions(dir.file(opened), { lockTimeoutMs: 10 }), {
      clock: handClock(),
      entropy: countedEntropy(),
    });
    await fill(store);
    expect(logOf(path)).toBeGreaterThan(LOG_LIMIT);
    await sweep(store);
    expect(logOf(path)).toBe(0);
    await store.close();
  },
);

test("a WAL file within its limit is left alone, so a sweep that removes nothing writes nothing", async () => {
  using dir = scratch();
  const path = dir.file("a.db");
  const store = await openStore(openOptions(path), {
    clock: handClock(),
    entropy: countedEntropy(),
  });
  await store.enqueue([checkRequest({ kind: "ping", deliver_to: "seat-1" })]);
  const bytes = async (): Promise<unknown[]> =>
    Promise.all([path, `${path}-wal`].map(async (file) => Bun.hash(await Bun.file(file).bytes())));
  const before = await bytes();
  await sweep(store);
  expect(await bytes()).toEqual(before);
  await store.close();
});

test("a reader postpones the truncation, and does not fail the sweep", async () => {
  using dir = scratch();
  const path = dir.file("a.db");
  const store = await openStore(openOptions(path, { lockTimeoutMs: 10 }), {
    clock: handClock(),
    entropy: countedEntropy(),
  });
  using reader = new Database(path, { readonly: true });
  reader.run("BEGIN");
  reader.query("SELECT count(*) FROM dispatch_outbox").get();
  await fill(store);
  expect(await sweep(store)).toEqual({ removed: 0, deadLetters: 0, more: false });
  expect(logOf(path)).toBeGreaterThan(LOG_LIMIT);
  reader.run("COMMIT");
  await sweep(store);
  expect(logOf(path)).toBe(0);
  await store.close();
});

test("swept data is gone from the file and its WAL after the next sweep that no reader blocks", async () => {
  using dir = scratch();
  const path = dir.file("a.db");
  const clock = handClock();
  const store = await openStore(openOptions(path, { lockTimeoutMs: 10 }), {
    clock,
    entropy: countedEntropy(),
  });
  const mark = "what nobody may read";
  await store.enqueue([checkRequest({ kind: "ping", deliver_to: "seat-1", body: { text: mark } })]);
  await store.cancel({ seq: 1 }, { actor: "somebody", dryRun: false });
  const there = (): boolean =>
    [path, `${path}-wal`].some((file) => readFileSync(file).includes(mark));
  clock.advance(60);
  const windows = { deliveredS: 1, deadLetterS: 1, inboxS: 1 };
  {
    using reader = new Database(path, { readonly: true });
    reader.run("BEGIN");
    reader.query("SELECT count(*) FROM dispatch_outbox").get();
    expect(await store.sweep(windows, () => false)).toMatchObject({ removed: 1 });
    await store.sweep(windows, () => false);
    expect(there()).toBeTrue();
    reader.run("COMMIT");
  }
  await store.sweep(windows, () => false);
  expect(there()).toBeFalse();
  await store.close();
});

describe("a file that lost its write-ahead log", () => {
  const seams = () => ({ clock: handClock(), entropy: countedEntropy() });
  const modeOf = (path: string): unknown => {
    using db = new Database(path, { readwrite: true });
    return db.query("PRAGMA journal_mode").values()[0]?.[0];
  };
  /** Makes a database of outbox, and changes its journal mode as another tool may. */
  async function changed(path: string, sql = ""): Promise<string> {
    await (await openStore(openOptions(path), seams())).close();
    using db = new Database(path, { readwrite: true });
    db.run(`PRAGMA journal_mode = DELETE; ${sql}`);
    return path;
  }
  const opened = {
    run: async (path: string): Promise<unknown> =>
      (await openStore(openOptions(path, { checkFileSystem: true }), seams())).close(),
    migrate: async (path: string): Promise<unknown> => migrate(openOptions(path)),
  };

  test.each(Object.entries(opened))("gets it again from %s", async (_, open) => {
    using dir = scratch();
    const path = await changed(dir.file("a.db"));
    await open(path);
    expect(modeOf(path)).toBe("wal");
  });

  test.each(Object.entries(opened))(
    "and belongs to an application is left alone by %s",
    async (_, open) => {
      using dir = scratch();
      // The names of the program's tables make no difference.
      for (const table of ["orders", "dispatch_rides"]) {
        const path = await changed(dir.file(`${table}.db`), `CREATE TABLE ${table} (id)`);
        await open(path);
        expect(modeOf(path)).toBe("delete");
      }
    },
  );

  test("is opened unchanged to enqueue or to read", async () => {
    using dir = scratch();
    const path = await changed(dir.file("a.db"));
    await (await openStore(openOptions(path), seams())).close();
    const looks = {
      missing: "refuse",
      checkFileSystem: true,
      readOnly: true,
    } as const;
    await (await openStore(openOptions(path, looks), seams())).close();
    expect(modeOf(path)).toBe("delete");
  });

  test("gets it from a later sweep if a reader is active at the open, without waiting for that reader", async () => {
    using dir = scratch();
    const path = await changed(dir.file("a.db"));
    using reader = new Database(path, { readonly: true });
    reader.run("BEGIN");
    reader.query("SELECT count(*) FROM dispatch_outbox").get();
    // The test would time out if this waited for the reader.
    const store = await openStore(
      openOptions(path, { checkFileSystem: true, lockTimeoutMs: 600_000 }),
      seams(),
    );
    expect(await migrate(openOptions(path, { lockTimeoutMs: 600_000 }))).toBe("in use");
    reader.run("COMMIT");
    expect(modeOf(path)).toBe("delete");
    await sweep(store);
    expect(modeOf(path)).toBe("wal");
    // Now a reader blocks nobody.
    reader.run("BEGIN");
    reader.query("SELECT count(*) FROM dispatch_outbox").get();
    await store.enqueue([checkRequest({ kind: "ping", deliver_to: "seat-1" })]);
    reader.run("COMMIT");
    await store.close();
  });
});

test("TABLES are those that a new database has", () => {
  const names = memory()
    .query(
      "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite_%' ORDER BY name",
    )
    .values();
  expect(names.flat()).toEqual([...TABLES]);
});
