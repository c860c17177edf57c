/** Who creates an outbox on a server, and how its schema moves forward. */
import { expect, test } from "bun:test";
import { grant } from "../../src/store/postgres/grants.ts";
import { prepare } from "../../src/store/postgres/migrate.ts";
import { MIGRATIONS, SCHEMA } from "../../src/store/postgres/schema.ts";
import { ID, Place } from "../support/home.ts";
import { asUser, clientAt, failureOf } from "../fixtures/postgres/connecting.ts";
import { freshDatabase, freshRole, freshSchema } from "../fixtures/postgres/database.ts";

const ENQUEUE = ["enqueue", "--kind", "k", "--to", "d"];

test("only an empty database gets an outbox without being asked, and only once", async () => {
  await using database = await freshDatabase();
  using place = new Place();
  const db = ["--db", database.address];
  for (const command of [["show", "1"], ["migrate"]])
    await place.here([...command, ...db], { code: 1, stderr: /not installed/ });
  await Promise.all([1, 2, 3, 4].map(() => place.here([...ENQUEUE, ...db], { stdout: ID })));
  expect(await place.look(["ls", ...db])).toHaveLength(4);

  await database.db.run(`CREATE TABLE orders ()`);
  const second = ["--db", `${database.address}?schema=order`];
  await place.here([...ENQUEUE, ...second], { code: 74, stderr: /other tables.*--install/s });
  await place.here(["status", ...second], { code: 1, stdout: /outbox migrate --install/ });
  await place.here(["migrate", "--install", ...second], {
    stdout: new RegExp(`^${RegExp.escape(String(second[1]))} .*schema 1, .*; installed\n$`),
  });
  await place.here([...ENQUEUE, ...second], { stdout: ID });
  expect(await place.look(["ls", ...second])).toHaveLength(1);
});

test("a role that may create no schema learns what to ask for", async () => {
  await using database = await freshDatabase();
  using place = new Place();
  const role = await freshRole();
  const install = ["migrate", "--install", "--db", asUser(role, database.address)];
  const fix = `CREATE SCHEMA outbox AUTHORIZATION ${role}`;
  await place.here(install, { code: 77, stderr: new RegExp(`${fix}\n$`) });
  await database.db.run(fix);
  await place.here(install, { stdout: /schema 1/ });
});

test.each(["dispatch_outbox", "dispatch_schema"])("a foreign table %s is refused", async (name) => {
  await using schema = await freshSchema(`CREATE TABLE outbox.${name} AS SELECT 1 AS version`);
  using place = new Place();
  for (const command of [ENQUEUE, ["migrate", "--install"]])
    await place.here([...command, "--db", schema.address], {
      code: 74,
      stderr: /another application/,
    });
});

test("steps run once, all or none, keep the rights, and never lead back", async () => {
  await using schema = await freshSchema();
  await using one = clientAt(schema.address);
  await using other = clientAt(schema.address);
  const role = await freshRole();
  await grant(one, role, "look");
  const steps = [...MIGRATIONS, `CREATE TABLE outbox.added ();`];
  await failureOf(prepare(one, "refuse", [...steps, `SELECT 1 / 0;`]));
  await Promise.all([prepare(one, "refuse", steps), prepare(other, "refuse", steps)]);
  await using viewer = clientAt(asUser(role, schema.address));
  expect(await viewer.all(`TABLE outbox.added`)).toEqual([]);
  using place = new Place();
  for (const command of [ENQUEUE, ["ls"], ["migrate"]])
    await place.here([...command, "--db", schema.address], { stdout: /./ });
  await one.run(`UPDATE outbox.dispatch_schema SET version = 2`);
  for (const command of [ENQUEUE, ["ls"], ["migrate"]])
    await place.here([...command, "--db", schema.address], {
      code: 78,
      stderr: /schema version 2/,
    });
});

test("migrate notices a missing part", async () => {
  await using schema = await freshSchema(`${SCHEMA}; DROP FUNCTION outbox.handled`);
  using place = new Place();
  await place.here(["migrate", "--db", schema.address], { code: 74, stderr: /handled is missing/ });
});
