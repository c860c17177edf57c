import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { upgradeSchema } from "../../src/store/sqlite/migrate.ts";
import { installRevision } from "../fixtures/revisions.ts";

test.each([5, 6, 7])("migrating schema %d keeps an application's trigger on our view", (schema) => {
  using db = new Database(":memory:", { strict: true });
  installRevision(db, schema);
  db.run(`CREATE TABLE audit (kind TEXT);
    CREATE TRIGGER audited INSTEAD OF INSERT ON dispatch_enqueue
    BEGIN INSERT INTO audit VALUES (NEW.kind); END`);
  upgradeSchema(db);
  db.run(`INSERT INTO dispatch_enqueue (kind, deliver_to) VALUES ('k', 'me')`);
  expect(db.query("SELECT kind FROM audit").values()).toEqual([["k"]]);
  expect(db.query("SELECT kind FROM dispatch_outbox").values()).toEqual([["k"]]);
});
