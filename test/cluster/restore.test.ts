/** Restores with the real pg_dump and pg_restore. */
import { $ } from "bun";
import { expect, setDefaultTimeout, test } from "bun:test";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { freshDatabase, freshRole, Session } from "../fixtures/postgres/database.ts";
import { callEnqueue, resultOf } from "../fixtures/postgres/program.ts";
import { findPrograms } from "../fixtures/postgres/programs.ts";
import { DISPATCH, Workstation } from "../support/workstation.ts";
import { BASELINE } from "../fixtures/revisions.ts";

setDefaultTimeout(120_000);
const { bin } = await findPrograms();

test.each([
  ["released", "--schema-only", BASELINE, 1],
  ["released", "--no-owner", BASELINE, 2],
  ["latest", "--schema-only", SCHEMA, 1],
  ["latest", "--no-owner", SCHEMA, 2],
])("the %s schema works after pg_restore --no-acl %s", async (_, flag, text, messages) => {
  await using original = await freshDatabase();
  await using copy = await freshDatabase();
  using host = new Workstation().settings({ database: copy.address, dispatch: DISPATCH });
  await original.db.run(`CREATE SCHEMA outbox; ${text}`);
  await original.db.run(`REVOKE ALL ON ALL FUNCTIONS IN SCHEMA outbox FROM PUBLIC`);
  await callEnqueue(original.db);
  await $`${bin}/pg_dump -Fc -f ${host.file("dump")} ${original.address}`;
  await $`${bin}/pg_restore --no-acl ${flag} -d ${copy.address} ${host.file("dump")}`;
  await callEnqueue(copy.db);

  const role = await freshRole();
  await copy.db.run(`GRANT USAGE ON SCHEMA outbox TO ${role}`);
  await using viewer = new Session(asUser(role, copy.address));
  const expectDenied = async (): Promise<void> => {
    for (const call of [`enqueue('k', 'd')`, `handled(repeat('a', 32))`])
      expect(await resultOf(viewer.run(`SELECT outbox.${call}`))).toStartWith("42501");
  };
  if (text === SCHEMA) await expectDenied();
  await host.runLine(`migrate --grant ${role} look`);
  await expectDenied();
  expect(await resultOf(viewer.run(`SELECT outbox.lock_keys('{a}')`))).toStartWith("42501");
  await host.runLine("run --once");
  expect(host.lines("sent")).toHaveLength(messages);
});
