/** A server whose commits wait for synchronous standbys that it does not have. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { createEntry } from "../../src/store/postgres/entry.ts";
import { DISPATCH, until, Workstation } from "../support/workstation.ts";
import { asUser, clientAt, failureOf } from "../fixtures/postgres/connecting.ts";
import { Session } from "../fixtures/postgres/database.ts";
import { findPrograms, SERVER_USER } from "../fixtures/postgres/programs.ts";
import { startServer } from "../fixtures/postgres/server.ts";
import { request } from "../support/world.ts";
import { countedEntropy, handClock } from "../support/basics.ts";

setDefaultTimeout(120_000);

/** Starts a server with an outbox that the ordinary role `app` may run. */
async function primaryIn(stack: AsyncDisposableStack) {
  const address = `${stack.use(await startServer()).url}/postgres`;
  const db = stack.use(new Session(address));
  const host = stack.use(new Workstation());
  host.settings({ database: asUser("app", address), dispatch: DISPATCH });
  await db.run(`SET synchronous_commit = local; CREATE ROLE app LOGIN`);
  await host.runLine(`migrate --install --grant app run --db ${address}`);
  await Bun.write(await db.value<string>(`SHOW hba_file`), "host all,replication all all trust\n");
  const expects = async (names: string): Promise<void> => {
    await db.run(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`);
    await db.run(`SELECT pg_reload_conf()`);
    await until(async () => (await db.value(`SHOW synchronous_standby_names`)) === names);
  };
  const addStandby = async (name: string): Promise<void> => {
    const directory = mkdtempSync("/tmp/outbox-wal-");
    chmodSync(directory, 0o777);
    stack.defer(() => rmSync(directory, { recursive: true }));
    const { bin } = await findPrograms();
    const from = `${address}?application_name=${encodeURIComponent(name)}`;
    const command = [`${bin}/pg_receivewal`, "--synchronous", "-D", directory, "-d", from];
    const standby = stack.use(Bun.spawn(command, { cwd: "/", stderr: "ignore", ...SERVER_USER }));
    stack.defer(() => standby.kill("SIGKILL"));
    const sql = `SELECT FROM pg_stat_replication
      WHERE application_name = $name AND state = 'streaming' AND flush_lsn IS NOT NULL`;
    await until(async () => (await db.run(sql, { name })) > 0);
  };
  return { address, db, host, expects, addStandby };
}

test("status counts the standbys as the server does, with and without pg_monitor", async () => {
  await using stack = new AsyncDisposableStack();
  const { address, db, host, expects, addStandby } = await primaryIn(stack);
  const check = async (names: string, missing: string | null): Promise<void> => {
    await expects(names);
    // The senders read the setting by themselves, and a commit succeeds only once they have.
    if (missing === null) await host.runLine("hold --kind k");
    for (const flags of ["", ` --db ${address}`]) {
      const code = missing === null ? 0 : 1;
      const text = await host.runLine(`status --check${flags}`, { code });
      expect([names, /\d of \d/.exec(text)?.[0] ?? null]).toEqual([names, missing]);
    }
  };
  await check("", null);
  await check("*", "0 of 1");
  await addStandby("East");
  await addStandby('we"st, 2');
  await check("gone", "0 of 1");
  await check("gone, EAST", null);
  await check("first_2", "0 of 1");
  await check("2, east", null);
  await check("FIRST 2 (east, gone)", "1 of 2");
  await check("2(east,east)", "1 of 2");
  await check('any 2 (east, "we""st, 2")', null);
  await check("ANY 3 (*)", "2 of 3");
  await check("FIRST 2 (*)", null);

  await check("gone", "0 of 1");
  await db.run(`ALTER ROLE app SET synchronous_commit = local`);
  await host.runLine("status --check");
  await db.run(`ALTER ROLE app SET synchronous_commit = off`); // outbox overrides this
  await host.runLine("status --check", { code: 1 });
});

test("a runner and status name the cause, and the fix resumes delivery", async () => {
  await using stack = new AsyncDisposableStack();
  const { address, host, expects } = await primaryIn(stack);
  await host.runLine("enqueue --kind k --to d");
  await expects("gone");
  const runner = host.background("run");
  await until(() => runner.readStderr().includes("error"));
  expect(runner.readStderr()).toMatch(/synchronous standby.*synchronous_standby_names/);
  const status = await host.runLine(`status --db ${address}`, { code: 1 });
  expect(status).toMatch(/^Delivery has stopped.*synchronous standby/s);
  expect(status).not.toContain("Start a runner");
  const [fix = ""] = /psql .*ALTER SYSTEM.*/.exec(status) ?? [];
  const env = { PATH: `${(await findPrograms()).bin}:/usr/bin:/bin` };
  expect(await Bun.spawn(["sh", "-c", fix], { env, stdout: "ignore" }).exited).toBe(0);
  await until(() => host.lines("sent").length === 1);
  expect(runner.readStderr()).not.toMatch(/URL|locked/);
});

test("an enqueue names the missing standby too, and so does a call that waits for a blocked commit", async () => {
  await using stack = new AsyncDisposableStack();
  const { address, db, expects } = await primaryIn(stack);
  await expects("gone");
  const limits = { lockMs: 200, answerMs: 2_000 };
  const client = stack.use(clientAt(asUser("app", address), { limits }));
  const entry = createEntry(client, { clock: handClock(), entropy: countedEntropy() });
  expect(await failureOf(entry.enqueue([request()]))).toMatchObject({
    kind: "busy",
    message: expect.stringContaining("synchronous standby"),
    hint: expect.stringContaining("may have been stored"),
  });
  const locked = await failureOf(client.write((own) => own.run(`LOCK outbox.dispatch_outbox`)));
  expect(locked.message).toContain("synchronous standby");
  await expects("");
  await until(async () => (await db.run(`TABLE outbox.dispatch_outbox`)) === 1);
});
