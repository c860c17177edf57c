/**
 * The SQL view `dispatch_handled`, with which a receiver marks a message in its own transaction.
 */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { OutboxClient } from "../../src/index.ts";
import { MODES } from "../fixtures/store/sql_interface.ts";
import { count, memory, scratch } from "../support/basics.ts";

const ID = "0a".repeat(16);
const HANDLED = "dispatch: this message is handled already";
const HELD = "dispatch: somebody else handles this message now";

function mark(db: Database, id: unknown = ID, consumer: unknown = "billing", mode = ""): unknown {
  try {
    db.query(`INSERT ${mode} INTO dispatch_handled (dispatch_id, consumer) VALUES (?, ?)`).run(
      id as string,
      consumer as string,
    );
    return "marked";
  } catch (error) {
    return error instanceof Error ? error.message : error;
  }
}

describe("the record of a handled message", () => {
  test.each(MODES)(
    "is refused the second time, INSERT %s, and each consumer has its own",
    (mode) => {
      const db = memory();
      expect(mark(db, ID, "billing", mode)).toBe("marked");
      expect(mark(db, ID, "billing", mode)).toBe(HANDLED);
      expect(mark(db, ID, null, mode)).toBe("marked");
      expect(mark(db, ID, "default", mode)).toBe(HANDLED);
      expect(mark(db, "0b".repeat(16), "billing", mode)).toBe("marked");
      expect(
        db.query("SELECT dispatch_id, consumer FROM dispatch_handled ORDER BY 1, 2").values(),
      ).toEqual([
        [ID, "billing"],
        [ID, "default"],
        ["0b".repeat(16), "billing"],
      ]);
    },
  );

  test("commits and rolls back with the changes of the program", () => {
    const db = memory();
    db.run("CREATE TABLE charged (card)");
    const charge = db.transaction((card: string, fails: boolean) => {
      db.query("INSERT INTO dispatch_handled (dispatch_id) VALUES (?)").run(ID);
      db.query("INSERT INTO charged VALUES (?)").run(card);
      if (fails) throw new Error("the bank is closed");
    });
    expect(() => charge("a", true)).toThrow("the bank is closed");
    charge("b", false);
    expect(() => charge("c", false)).toThrow(HANDLED);
    expect(db.query("SELECT card FROM charged").values()).toEqual([["b"]]);
  });

  test("is written by one of two concurrent consumers: the second waits, and is refused", async () => {
    using dir = scratch();
    using one = new Database(dir.file("a.db"));
    using two = new Database(dir.file("a.db"));
    one.run("PRAGMA journal_mode = WAL");
    await new OutboxClient(one).install();
    one.run("BEGIN");
    expect(mark(one)).toBe("marked");
    two.run("BEGIN");
    expect(mark(two)).toBe("database is locked");
    one.run("COMMIT");
    expect(mark(two)).toBe(HANDLED);
  });

  test("is shared with the library and with inbox run", async () => {
    const db = memory();
    const { inbox } = new OutboxClient(db);
    const begun = await inbox.begin("billing", ID);
    expect(mark(db)).toBe(HELD);
    if (begun.outcome === "begun") await inbox.complete(begun.claim);
    expect(mark(db)).toBe(HANDLED);
    expect(mark(db, ID, "audit")).toBe("marked");
    expect(await inbox.begin("audit", ID)).toMatchObject({ outcome: "duplicate" });
  });

  test("takes the place of work that was begun more than a day ago and never done", async () => {
    const db = memory();
    await new OutboxClient(db).inbox.begin("billing", ID);
    db.run("UPDATE dispatch_inbox SET begun_at = begun_at - 86390");
    expect(mark(db)).toBe(HELD);
    db.run("UPDATE dispatch_inbox SET begun_at = begun_at - 20");
    expect(mark(db)).toBe("marked");
    expect(mark(db)).toBe(HANDLED);
  });
});

test.each([
  [null, "billing", "NOT NULL constraint failed: dispatch_inbox.dispatch_id"],
  ["417", "billing", "CHECK constraint failed: dispatch_id_is_32_hex_digits"],
  [ID.toUpperCase(), "billing", "CHECK constraint failed: dispatch_id_is_32_hex_digits"],
  [ID, "", "CHECK constraint failed: consumer_is_not_empty"],
  [ID, "a\0b", "CHECK constraint failed: consumer_has_no_nul"],
  [ID, "é".repeat(128), "CHECK constraint failed: consumer_has_at_most_255_bytes"],
])("a record of %j by %j is refused in every conflict mode", (id, consumer, said) => {
  const db = memory();
  for (const mode of MODES)
    expect([mode, mark(db, id, consumer, mode)]).toEqual([
      mode,
      mode === "OR IGNORE" ? "dispatch: the mark was not written" : said,
    ]);
  expect(count(db, "dispatch_inbox")).toBe(0);
});
