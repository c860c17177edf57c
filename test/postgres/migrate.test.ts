/** Who creates an outbox on a server, and how its schema moves forward. */
import { expect } from "bun:test";
import { grant } from "../../src/store/postgres/grants.ts";
import { prepare } from "../../src/store/postgres/migrate.ts";
import { MIGRATIONS, SCHEMA } from "../../src/store/postgres/schema.ts";
import { ID, TestHome } from "../support/home.ts";
import { asUser, clientAt, failureOf } from "../fixtures/postgres/connecting.ts";
import { freshDatabase, freshRole, freshSchema } from "../fixtures/postgres/database.ts";
import { rareTest, test } from "../support/matrix.ts";

const ENQUEUE = ["enqueue", "--kind", "k", "--to", "d"];

test("only an empty database gets an outbox automatically, and only once", async () => {
  await using database = await freshDatabase();
  using place = new TestHome();
  const db = ["--db", database.address];
  for (const command of [["show", "1"], ["migrate"]])
    await place.runInProcess([...command, ...db], { code: 1, stderr: /not installed/ });
  await Promise.all(
    [1, 2, 3, 4].map(() => place.runInProcess([...ENQUEUE, ...db], { stdout: ID })),
  );
  expect(await place.jsonInProcess(["ls", ...db])).toHaveLength(4);

  await database.db.run(`CREATE TABLE orders ()`);
  const second = ["--db", `${database.address}?schema=order`];
  await place.runInProcess([...ENQUEUE, ...second], {
    code: 74,
    stderr: /other tables.*--install/s,
  });
  await place.runInProcess(["status", ...second], { code: 1, stdout: /outbox migrate --install/ });
  await place.runInProcess(["migrate", "--install", ...second], {
    stdout: new RegExp(`^${RegExp.escape(String(second[1]))} .*schema 1, .*; installed\n$`),
  });
  await place.runInProcess([...ENQUEUE, ...second], { stdout: ID });
  expect(await place.jsonInProcess(["ls", ...second])).toHaveLength(1);
});

rareTest("a role that may create no schema learns what to ask for", async () => {
  await using database = await freshDatabase();
  using place = new TestHome();
  const role = await freshRole();
  const install = ["migrate", "--install", "--db", asUser(role, database.address)];
  const fix = `CREATE SCHEMA outbox AUTHORIZATION ${role}`;
  await place.runInProcess(install, { code: 77, stderr: new RegExp(`${fix}\n$`) });
  await database.db.run(fix);
  await place.runInProcess(install, { stdout: /schema 1/ });
});

rareTest.each(["dispatch_outbox", "dispatch_schema"])(
  "a foreign table %s is refused",
  async (name) => {
    await using schema = await freshSchema(`CREATE TABLE outbox.${name} AS SELECT 1 AS version`);
    using place = new TestHome();
    for (const command of [ENQUEUE, ["migrate", "--install"]])
      await place.runInProcess([...command, "--db", schema.address], {
        code: 74,
        stderr: /another application/,
      });
  },
);

rareTest("migrations run once and atomically, keep the grants, and never downgrade", async () => {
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
  using place = new TestHome();
  for (const command of [ENQUEUE, ["ls"], ["migrate"]])
    await place.runInProcess([...command, "--db", schema.address], { stdout: /./ });
  await one.run(`UPDATE outbox.dispatch_schema SET version = 2`);
  for (const command of [ENQUEUE, ["ls"], ["migrate"]])
    await place.runInProcess([...command, "--db", schema.address], {
      code: 78,
      stderr: /schema version 2/,
    });
});

rareTest("migrate notices a missing part", async () => {
  await using schema = await freshSchema(`${SCHEMA}; DROP FUNCTION outbox.handled`);
  using place = new TestHome();
  await place.runInProcess(["migrate", "--db", schema.address], {
    code: 74,
    stderr: /handled is missing/,
  });
});
