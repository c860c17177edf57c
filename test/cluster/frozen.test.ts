/** A statement commits only after its answer is sent, and a frozen client reads no answer. */
import { expect, test } from "bun:test";
import { until } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";

test("a client that freezes before a large answer loses its locks", async () => {
  await using schema = await freshSchema(`CREATE TABLE outbox.t AS SELECT 1 AS n`);
  const { db } = schema;
  await db.run(`BEGIN; LOCK outbox.t`);
  const script = `
    import { clientAt } from "../fixtures/postgres/connecting.ts";
    await clientAt("${schema.address}", { limits: { idleMs: 1_000 } })
      .run("UPDATE outbox.t SET n = 2 RETURNING repeat('x', 50000000)");`;
  using stack = new DisposableStack();
  const child = Bun.spawn([process.execPath, "-e", script], { cwd: import.meta.dir });
  stack.defer(() => child.kill("SIGKILL"));
  await until(() =>
    db.value(`SELECT bool_or(NOT granted) FROM pg_locks WHERE relation = 'outbox.t'::regclass`),
  );
  child.kill("SIGSTOP");
  await db.run(`COMMIT`);
  await db.run(`SET lock_timeout = '40s'`);
  expect(await db.run(`BEGIN; LOCK outbox.t`).then(() => "locked", String)).toBe("locked");
});
