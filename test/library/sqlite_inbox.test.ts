/** The client's inbox on the application's SQLite database. */
import { Database } from "bun:sqlite";
import { describe, expect } from "bun:test";
import { type InboxClaim, OutboxClient, type OutboxInbox } from "../../src/index.ts";
import { ownHolder } from "../../src/platform/host.ts";
import { refusal, shop } from "../fixtures/shop.ts";
import { count, scratch } from "../support/basics.ts";
import { rareTest, test } from "../support/matrix.ts";

const ID = "0a".repeat(16);

/** Adds a table of the consumer's own and ours to a database. */
async function accounts(db = new Database(":memory:")): Promise<OutboxInbox> {
  db.run("CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER)");
  db.run("INSERT INTO accounts VALUES (7, 100)");
  const outbox = new OutboxClient(db);
  await outbox.install();
  return outbox.inbox;
}
const balance = (db: Database): unknown =>
  db.query("SELECT balance FROM accounts").values()[0]?.[0];

async function begun(inbox: OutboxInbox): Promise<InboxClaim> {
  const answer = await inbox.begin("billing", ID);
  if (answer.outcome !== "begun") throw new Error(`it is ${answer.outcome}`);
  return answer.claim;
}

/** Returns a command that runs these statements with `db` and `inbox`, and is then killed. */
function killedAfter(path: string, statements: string): string[] {
  const program = `
    import { Database } from "bun:sqlite";
    import { OutboxClient } from ${JSON.stringify(`${import.meta.dir}/../../src/index.ts`)};
    const db = new Database(${JSON.stringify(path)});
    const { inbox } = new OutboxClient(db);
    ${statements}
    process.kill(process.pid, "SIGKILL");`;
  return [process.execPath, "-e", program];
}

describe("in one transaction", () => {
  const charge = (db: Database, inbox: OutboxInbox, meanwhile = (): void => {}): boolean =>
    db
      .transaction(() => {
        if (!inbox.record(db, "billing", ID)) return false;
        db.run("UPDATE accounts SET balance = balance - 5 WHERE id = 7");
        meanwhile();
        return true;
      })
      .immediate();

  test("the changes and the inbox entry commit together, and a repeat does nothing", async () => {
    using db = new Database(":memory:");
    const inbox = await accounts(db);
    expect([1, 2, 3].map(() => charge(db, inbox))).toEqual([true, false, false]);
    expect(balance(db)).toBe(95);
  });

  test("a rollback abandons both, and the next call begins again", async () => {
    using db = new Database(":memory:");
    const inbox = await accounts(db);
    const regret = (): never => {
      throw new Error("changed its mind");
    };
    expect(() => charge(db, inbox, regret)).toThrow("changed its mind");
    expect([balance(db), count(db, "dispatch_inbox")]).toEqual([100, 0]);
    expect(charge(db, inbox)).toBe(true);
  });

  test("record neither begins nor commits: a BEGIN of the program's own is left open", async () => {
    using db = new Database(":memory:");
    const inbox = await accounts(db);
    db.run("BEGIN");
    expect([1, 2].map(() => inbox.record(db, "billing", ID))).toEqual([true, false]);
    expect(db.inTransaction).toBe(true);
    db.run("ROLLBACK");
    expect(count(db, "dispatch_inbox")).toBe(0);
  });

  rareTest("a killed program leaves no trace of it", async () => {
    using dir = scratch();
    using db = new Database(dir.file("accounts.db"));
    const inbox = await accounts(db);
    const program = `
      db.run("BEGIN IMMEDIATE");
      inbox.record(db, "billing", "${ID}");
      db.run("UPDATE accounts SET balance = 0");`;
    const child = Bun.spawn(killedAfter(db.filename, program), { stdin: "ignore" });
    await child.exited;
    expect(child.signalCode).toBe("SIGKILL");
    expect(charge(db, inbox)).toBe(true);
    expect(balance(db)).toBe(95);
  });
});

describe("around an await", () => {
  test("begun work is locked until it is completed, and is then a duplicate", async () => {
    using db = new Database(":memory:");
    const inbox = await accounts(db);
    const claim = await begun(inbox);
    expect(db.inTransaction).toBe(false);
    expect(await inbox.begin("billing", ID)).toMatchObject({
      outcome: "held",
      holder: ownHolder(),
    });
    expect(await inbox.complete(claim)).toBe("completed");
    expect(await inbox.begin("billing", ID)).toMatchObject({
      outcome: "duplicate",
      done_at: expect.any(Number),
    });
  });

  test("failed work is abandoned, and can begin again", async () => {
    const inbox = await accounts();
    const claim = await begun(inbox);
    expect(await inbox.abandon(claim)).toBe("abandoned");
    expect([await inbox.abandon(claim), await inbox.complete(claim)]).toEqual(["lost", "lost"]);
    expect(await inbox.complete(await begun(inbox))).toBe("completed");
  });

  test("the work of a crashed program is left to the next one", async () => {
    using dir = scratch();
    using db = new Database(dir.file("accounts.db"));
    const inbox = await accounts(db);
    const program = `
      const begun = await inbox.begin("billing", "${ID}");
      console.log(JSON.stringify(begun.claim));
      await Bun.stdin.text();`;
    const child = Bun.spawn(killedAfter(db.filename, program), { stdin: "pipe", stdout: "pipe" });
    const { value } = await child.stdout.getReader().read();
    expect((await inbox.begin("billing", ID)).outcome).toBe("held");
    void child.stdin.end();
    await child.exited;

    const claim = await begun(inbox);
    const stale = JSON.parse(new TextDecoder().decode(value)) as InboxClaim;
    expect(await inbox.complete(stale)).toBe("lost");
    expect(await inbox.complete(claim)).toBe("completed");
  });
});

test.each([
  ["", "data: consumer is empty; "],
  ["a\0", "data: consumer contains a NUL"],
  ["x".repeat(256), "data: consumer has 256 bytes; the limit is 255; "],
  [7, "data: consumer must be a string"],
])("refuses the consumer %j", async (consumer, said) => {
  const inbox = await accounts();
  expect(await refusal(() => inbox.begin(consumer as string, ID))).toStartWith(said);
});

rareTest.each([
  ["zz", 'data: invalid message ID "zz"'],
  [ID.slice(1), `data: invalid message ID "${ID.slice(1)}"`],
  [417, 'data: invalid message ID "417"'],
  [null, "data: id must be"],
])("refuses the id %j", async (id, said) => {
  const inbox = await accounts();
  expect(await refusal(() => inbox.begin("c", id as string))).toStartWith(said);
});

rareTest("refuses an invalid claim, and a database without the tables", async () => {
  const inbox = await accounts();
  const answer = await inbox.begin("c", ID);
  for (const wrong of [null, undefined, 7, {}, { consumer: "c", dispatch_id: ID }, answer])
    for (const end of ["complete", "abandon"] as const)
      expect(await refusal(() => inbox[end](wrong as InboxClaim))).toStartWith(
        "data: invalid claim",
      );

  const empty = new OutboxClient(new Database(":memory:"));
  expect(await refusal(() => empty.inbox.begin("c", ID))).toStartWith(
    "no: database :memory: has no outbox tables",
  );
});

test("works on a handle with safeIntegers, and leaves it as it is", async () => {
  const { db, outbox } = await shop({ safeIntegers: true, strict: true });
  const claim = await begun(outbox.inbox);
  expect(await outbox.inbox.complete(claim)).toBe("completed");
  expect(await outbox.inbox.complete(claim)).toBe("lost");
  expect(db.query("SELECT 1 AS n").get()).toEqual({ n: 1n });
});
