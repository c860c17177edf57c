import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { inReadTransaction, inWriteTransaction } from "../../src/store/sqlite/sqlite.ts";
import { scratch } from "../support/basics.ts";

/** Opens one database twice, with a table of numbers. */
function pair(path: string): readonly [Database, Database] {
  const [one, other] = [
    new Database(path, { create: true, strict: true }),
    new Database(path, { create: true, strict: true }),
  ];
  one.run("PRAGMA journal_mode = WAL; CREATE TABLE number (n INTEGER NOT NULL)");
  return [one, other];
}

const numbers = (db: Database): number[] =>
  db
    .query<{ n: number }, []>("SELECT n FROM number ORDER BY n")
    .all()
    .map(({ n }) => n);
const add = (db: Database, n: number): void => void db.run("INSERT INTO number VALUES (?)", [n]);

test("a read transaction sees none of a concurrent commit, and the next one sees all of it", () => {
  using dir = scratch();
  const [reader, writer] = pair(dir.file("a.db"));
  add(writer, 1);
  const seen = inReadTransaction(reader, () => {
    const before = numbers(reader);
    add(writer, 2);
    return [before, numbers(reader)];
  });
  expect(seen).toEqual([[1], [1]]);
  expect(numbers(reader)).toEqual([1, 2]);
});

test("inWriteTransaction locks out other writers from its start", () => {
  using dir = scratch();
  const [one, other] = pair(dir.file("a.db"));
  inWriteTransaction(one, () => expect(() => add(other, 1)).toThrow("database is locked"));
  add(other, 2);
  expect(numbers(one)).toEqual([2]);
});

test.each([
  ["inWriteTransaction", inWriteTransaction],
  ["at one moment", inReadTransaction],
])(
  "%s: a body that throws is rolled back, its error is rethrown, and the connection is free",
  (_, within) => {
    using dir = scratch();
    const [one, other] = pair(dir.file("a.db"));
    const error = new Error("no");
    const run = (): void =>
      within(one, () => {
        add(one, 1);
        throw error;
      });
    expect(run).toThrow(error);
    expect(one.inTransaction).toBe(false);
    add(other, 2);
    expect(numbers(one)).toEqual([2]);
  },
);
