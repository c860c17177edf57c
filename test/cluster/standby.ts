/** A standby on the loopback, for a server that the test has started. */
import { expect } from "bun:test";
import { rmSync } from "node:fs";
import type { Queries } from "../../src/store/postgres/queries.ts";
import { until } from "../support/workstation.ts";
import { clientAt, logIn } from "../fixtures/postgres/connecting.ts";
import { uniqueName } from "../fixtures/postgres/database.ts";
import { findPrograms, SERVER_USER } from "../fixtures/postgres/programs.ts";
import { freePort } from "../fixtures/postgres/server.ts";

/** Starts a standby, and returns its address. */
export async function standbyOf(primary: string, stack: AsyncDisposableStack): Promise<string> {
  await using client = clientAt(primary);
  const rules = Bun.file(await client.value<string>(`SHOW hba_file`));
  await rules.write("host all,replication all 127.0.0.1/32 trust\n");
  await client.run(`SELECT pg_reload_conf()`);
  const { bin } = await findPrograms();
  const [data, port] = [`/tmp/outbox-standby-${uniqueName()}`, String(freePort())];
  stack.defer(() => rmSync(data, { recursive: true, force: true }));
  const start = (program: string, ...args: string[]): Bun.Subprocess =>
    Bun.spawn([`${bin}/${program}`, "-D", data, ...args], {
      cwd: "/",
      stderr: "ignore",
      ...SERVER_USER,
    });
  expect(await start("pg_basebackup", "-d", primary, "-RN", "-c", "fast").exited).toBe(0);
  const server = stack.use(
    start(
      "postgres",
      "-h",
      "127.0.0.1",
      "-p",
      port,
      "-k",
      "",
      "-N",
      "300",
      "-F",
      "--max_prepared_transactions=2",
    ),
  );
  stack.defer(() => server.kill("SIGQUIT"));
  const address = `postgres://postgres@127.0.0.1:${port}/postgres`;
  await until(async () => (await logIn(address)) === "ok");
  return address;
}

/** Commits so many transactions that have an ID. */
export async function useTransactionIds(db: Queries, count: number): Promise<void> {
  await db.run(`DO $$ BEGIN
    FOR n IN 1..${count} LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$`);
}
