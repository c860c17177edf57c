/** An outbox behind PgBouncer in transaction mode. Needs `pgbouncer`. */
import { afterAll, expect, test } from "bun:test";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { BINARY } from "../cli/outbox.ts";
import { sh, until, Workstation } from "../cli/running.ts";
import { clientAt, logIn } from "../fixtures/postgres/connecting.ts";
import { admin, freshDatabase, SERVER_URL, Session } from "../fixtures/postgres/database.ts";
import { SERVER_USER } from "../fixtures/postgres/programs.ts";
import { freePort } from "../fixtures/postgres/server.ts";

const program = Bun.which("pgbouncer", { PATH: `${process.env["PATH"]}:/usr/sbin` });
if (program === null) throw new Error("these tests need PgBouncer: apt-get install pgbouncer");

const database = await freshDatabase();
await admin.run(`ALTER DATABASE ${database.name} SET synchronous_commit = off;
  ALTER DATABASE ${database.name} SET default_transaction_isolation = 'repeatable read'`);
const port = freePort();
const directory = mkdtempSync("/tmp/outbox-pooler-");
const target = `host=127.0.0.1 port=${new URL(SERVER_URL).port} dbname=${database.name}`;
chmodSync(directory, 0o777);
writeFileSync(`${directory}/users`, `"postgres" "secret"\n`);
writeFileSync(
  `${directory}/ini`,
  `[databases]
   app = ${target} pool_size=3
   single = ${target} pool_size=1
   [pgbouncer]
   listen_addr = 127.0.0.1
   listen_port = ${port}
   unix_socket_dir =
   auth_type = scram-sha-256
   auth_file = users
   logfile = log
   pool_mode = transaction
   server_round_robin = 1`,
);
const pooler = Bun.spawn([program, "--quiet", "ini"], { cwd: directory, ...SERVER_USER });
afterAll(async () => {
  pooler.kill("SIGKILL");
  await database[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});
const POOLER = `postgres://postgres:secret@127.0.0.1:${port}`;

test("a login through the pooler says what is wrong", async () => {
  await until(async () => (await logIn(`${POOLER}/app`)) === "ok");
  expect(await logIn(`${POOLER.replace("secret", "wrong")}/app`)).toMatch(/^permission/);
  expect(await logIn(`${POOLER}/nothing`)).toMatch(/nothing does not exist/);
});

test("the pooler is detected without a refused login", async () => {
  using place = new Workstation().settings({ database: `${POOLER}/app` });
  const env = place.env({ PGOPTIONS: "-c geqo=off" });
  expect(await Bun.spawn([BINARY, "migrate", "--install"], { env }).exited).toBe(0);
  const log = await Bun.file(`${directory}/log`).text();
  expect(log).toContain("login attempt");
  expect(log).not.toContain("unsupported startup parameter");
});

test("our settings hold for each statement, and for no other user of the session", async () => {
  const sql = `SELECT concat_ws(', ', current_setting('synchronous_commit'),
    current_setting('transaction_isolation'), current_setting('lock_timeout'))`;
  await using client = clientAt(`${POOLER}/single`, { lockTimeoutMs: 30_000 });
  await using other = new Session(`${POOLER}/single`);
  expect(await client.value<string>(sql)).toBe("on, read committed, 30s");
  expect(await other.value<string>(sql)).toBe("off, repeatable read, 0");
});

test("a runner says once that it hears nothing, and delivers each message once", async () => {
  using place = new Workstation().settings({
    database: `${POOLER}/app`,
    dispatch: { notify_template: sh(`echo "$1" >> "$HOME/sent"`) },
  });
  const stderr = Bun.file(place.file("said"));
  await using runner = Bun.spawn([BINARY, "run"], { env: place.env(), stderr });
  const notes = (): string[] => place.lines("said").filter((line) => line.includes("pooler"));
  await until(() => notes().length > 0);
  await Promise.all(Array.from({ length: 10 }, () => place.enqueue({}, { ordering_key: "a" })));
  await until(() => place.lines("sent").length >= 20);
  await place.here(["status"], { stdout: /connection\s+pooler/ });
  runner.kill();
  expect([await runner.exited, place.lines("sent").length, notes().length]).toEqual([0, 20, 1]);
});
