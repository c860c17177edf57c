/** `outbox migrate --sql` prints what `migrate` would run, on both engines. */
import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import { existsSync } from "node:fs";
import { installSql } from "../../src/index.ts";
import {
  admin,
  freshSchema,
  SERVER_URL,
  Session,
  uniqueName,
} from "../fixtures/postgres/database.ts";
import { resultOf } from "../fixtures/postgres/program.ts";
import { DISPATCH, Workstation } from "../support/workstation.ts";
import { BASELINE, installRevision } from "../fixtures/revisions.ts";
import { rareTest, test, testMatrix } from "../support/matrix.ts";

async function expectUpToDate(host: Workstation, emptyScript: RegExp): Promise<void> {
  expect(await host.runLine("migrate --sql")).toMatch(emptyScript);
  await host.runLine("enqueue --kind k --to d --dedup-key a --dedup-window 1h --now");
  expect(host.lines("sent")).toHaveLength(1);
  expect(await host.runLine("migrate")).not.toContain("repaired");
}

testMatrix(1, [0, 1])("PostgreSQL, from revision %d", async (from) => {
  await using schema = await freshSchema(from === 0 ? "" : BASELINE);
  if (from === 0) await schema.db.run(`DROP SCHEMA ${schema.name}`);
  using host = new Workstation().settings({ database: schema.address, dispatch: DISPATCH });
  const sql = await host.runLine("migrate --sql");
  expect(await host.runLine(`migrate --sql --from ${from}`)).toBe(sql);
  expect(sql).not.toContain("outbox.dispatch_outbox");
  await schema.db.run(`BEGIN; SET LOCAL lock_timeout = '7s'; ${sql}`);
  const settings = `SELECT current_setting('lock_timeout') || ' ' || current_setting('role')`;
  expect(await schema.db.value<string>(settings)).toBe("7s none");
  await schema.db.run("COMMIT");
  expect(await resultOf(schema.db.run(sql))).toContain(from === 0 ? "exists" : "revision 1");
  await expectUpToDate(host, /^--.*$/);
});

rareTest.each(["LATIN1", "SQL_ASCII"])("the script does not install into %s", async (encoding) => {
  const name = uniqueName();
  await admin.run(`CREATE DATABASE ${name} TEMPLATE template0 ENCODING ${encoding} LOCALE 'C'`);
  await using db = new Session(`${SERVER_URL}/${name}`);
  expect(await resultOf(db.run(installSql("postgres")))).toMatch(new RegExp(`UTF8.*${encoding}`));
});

testMatrix(1, [0, 5, 7, 8])("SQLite, from revision %d", async (from) => {
  using host = new Workstation();
  const database = host.file("app.db");
  host.settings({ database, dispatch: DISPATCH });
  await host.runLine("migrate --sql");
  expect(existsSync(database)).toBe(false);
  using db = new Database(database);
  db.run("CREATE TABLE orders (id)");
  if (from > 0) installRevision(db, from);
  const sql = await host.runLine("migrate --sql");
  const apply = db.transaction(() => db.run(sql));
  apply();
  expect(apply).toThrow(from === 0 ? "exists" : `revision ${from}`);
  await expectUpToDate(host, /^--.*\nSELECT 1 WHERE 0;$/);
});

test.each(["--from 1", "--sql --from 999", "--sql --revoke a", "--revoke a"])(
  "migrate %s is a usage error",
  async (flags) => {
    using host = new Workstation();
    expect(await host.runLine(`migrate ${flags}`, { code: 2 })).toMatch(/--from|revision|--revoke/);
  },
);
