/** Nothing that a test does to a reused schema reaches the next test. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { type Fresh, freshSchema, Session } from "../fixtures/postgres/database.ts";
import { reusedSchema, rowsOf } from "../fixtures/postgres/reuse.ts";
import { until } from "../support/workstation.ts";

setDefaultTimeout(60_000);

const ENQUEUE = "SELECT outbox.enqueue('k', 'd')";
const SMALL = `CREATE TABLE outbox.t (id serial PRIMARY KEY, n integer);
  CREATE VIEW outbox.v AS SELECT n FROM outbox.t;
  CREATE FUNCTION outbox.f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
  CREATE TRIGGER g AFTER INSERT ON outbox.t EXECUTE FUNCTION outbox.f()`;

function oidOf({ db, name }: Fresh): Promise<string> {
  return db.value(`SELECT $name::regnamespace::oid::text`, { name });
}

test("the next test gets the schema as installed, and old connections cannot reach it", async () => {
  const first = await reusedSchema();
  await first.db.run(`${ENQUEUE}; UPDATE outbox.dispatch_schema SET max_body_bytes = 99`);
  await using forgotten = new Session(first.address);
  await forgotten.run(`BEGIN; ${ENQUEUE}`);
  const released = first[Symbol.asyncDispose]();
  await until(() => forgotten.isAwaited());
  await forgotten.run("COMMIT");
  await released;

  await using next = await reusedSchema();
  await using fresh = await freshSchema();
  expect(await forgotten.run(ENQUEUE).catch(String)).toContain("does not exist");
  expect(await rowsOf(next)).toEqual(await rowsOf(fresh));
  await next.db.run(ENQUEUE);
  expect(await next.db.all("SELECT seq, ctid::text FROM outbox.dispatch_outbox")).toEqual([
    { seq: 1, ctid: "(0,1)" },
  ]);
});

test.each([
  ["INSERT INTO outbox.t (n) VALUES (1)", true],
  ["ALTER TABLE outbox.t ADD CHECK (n > 0)", false],
  ["ALTER TABLE outbox.t RENAME n TO m", false],
  ["ALTER TABLE outbox.t DISABLE TRIGGER g", false],
  ["ALTER SEQUENCE outbox.t_id_seq INCREMENT 2", false],
  ["ALTER FUNCTION outbox.f SECURITY DEFINER", false],
  ["CREATE OR REPLACE VIEW outbox.v AS SELECT n FROM outbox.t WHERE false", false],
  ["CREATE POLICY p ON outbox.t USING (false)", false],
  ["CREATE DOMAIN outbox.d AS text", false],
  ["DROP VIEW outbox.v", false],
  ["GRANT SELECT ON outbox.t TO PUBLIC", false],
  ["GRANT USAGE ON SCHEMA NAME TO PUBLIC", false],
  ["ANALYZE outbox.t", false],
  ["DROP SCHEMA NAME CASCADE", false],
])("after %s, the schema is used again: %p", async (statement, isReused) => {
  const first = await reusedSchema(SMALL);
  const oid = await oidOf(first);
  await first.db.run(statement.replace(/\bNAME\b/, first.name));
  await first[Symbol.asyncDispose]();
  await using next = await reusedSchema(SMALL);
  expect((await oidOf(next)) === oid).toBe(isReused);
});
