/** The client against a server that is silent, gone, locked or oddly set up. */
import { expect, test } from "bun:test";
import { chmodSync, writeFileSync } from "node:fs";
import { isLasting, isRefusal } from "../../src/core/errors.ts";
import { until } from "../support/workstation.ts";
import { asUser, clientAt, failureOf, logIn } from "../fixtures/postgres/connecting.ts";
import {
  admin,
  freshRole,
  freshSchema,
  SERVER_URL,
  uniqueName,
} from "../fixtures/postgres/database.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { scratch } from "../support/basics.ts";

const ADDRESS = `${SERVER_URL}/postgres`;
const TABLE = `CREATE TABLE outbox.t (n integer)`;
const INSERT = `INSERT INTO outbox.t VALUES (1)`;

test("the password comes from the URL, else from PGPASSWORD, else from a private file", async () => {
  const role = await freshRole({ password: "se@cret" });
  const address = asUser(role, ADDRESS);
  using home = scratch();
  const file = home.file(".pgpass");
  writeFileSync(file, `127.0.0.1:*:postgres:${role}:se@cret\n`, { mode: 0o600 });
  expect(await logIn(address, { password: "se@cret", env: { PGPASSWORD: "no" } })).toBe("ok");
  for (const env of [{ PGPASSWORD: "se@cret" }, { PGPASSFILE: file }, { HOME: home.path }])
    expect(await logIn(address, { env })).toBe("ok");
  const refused = `permission: database ${address} rejected the login`;
  expect(await logIn(address)).toStartWith(refused);
  expect(await logIn(address, { env: { PGPASSWORD: "no", HOME: home.path } })).toStartWith(refused);
  await using wrong = clientAt(`${address}?password=${role.toUpperCase()}`);
  expect(Bun.inspect(await failureOf(wrong.now()))).not.toContain(role.toUpperCase());
  chmodSync(file, 0o644);
  expect(await logIn(address, { env: { HOME: home.path } })).toMatch(
    /^permission.*pgpass.*other users/,
  );
});

test("the URL overrides the environment, and a silent host does not keep the process alive", async () => {
  using silent = await Relay.to(ADDRESS);
  silent.freeze();
  const address = ADDRESS.replace("@", `@127.0.0.1:1,${new URL(silent.address).host},`);
  const script = `
    import { clientAt } from "../fixtures/postgres/connecting.ts";
    await using client = clientAt("${address}?sslmode=disable&channel_binding=disable", { env: process.env });
    console.log(await client.value("SELECT concat(user, current_catalog, current_setting('my.x', true))"));`;
  const env = {
    PGHOST: "/nowhere",
    PGPORT: "1",
    PGUSER: "no",
    PGDATABASE: "no",
    PGSSLMODE: "verify-full",
    PGCHANNELBINDING: "require",
    PGOPTIONS: "-c my.x=no",
    DATABASE_URL: "postgres://no@127.0.0.1:1/no?sslmode=require&my.x=no",
    TLS_DATABASE_URL: "postgres://no@127.0.0.1:1/no",
  };
  await using child = Bun.spawn([process.execPath, "-e", script], { env, cwd: import.meta.dir });
  expect([await child.stdout.text(), await child.exited]).toEqual(["postgrespostgres\n", 0]);
});

test("the URL sets the application name and server options", async () => {
  await using client = clientAt(`${ADDRESS}?application_name=it's%5C&options=-c%20my.x%3D1`);
  const sql = `SELECT current_setting('application_name') || current_setting('my.x')`;
  expect(await client.value<string>(sql)).toBe("it's\\1");
});

test("the database defaults to the user, unless psql would choose another", async () => {
  expect(await logIn(SERVER_URL)).toBe("ok");
  expect(await logIn(SERVER_URL, { env: { PGDATABASE: "shop" } })).toMatch(/^usage.*PGDATABASE/);
});

test("a login says what is wrong", async () => {
  using silent = await Relay.to(ADDRESS);
  silent.freeze();
  expect(await logIn(silent.address, { limits: { connectMs: 50 } })).toMatch(/^busy.*no response/);
  expect(await logIn("postgres://u@127.0.0.1:1/d")).toMatch(/^busy.*cannot be reached/);
  expect(await logIn(`${SERVER_URL}/nothing`)).toMatch(/^io.*nothing does not exist/);
  expect(await logIn(`${ADDRESS}?options=-cnope%3D1`)).toMatch(/^settings.*nope/);
  const name = uniqueName();
  await admin.run(`CREATE DATABASE ${name} TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'`);
  expect(await logIn(`${SERVER_URL}/${name}`)).toMatch(/^settings.*encoding LATIN1/);
});

test("a call without an answer ends, and a later one connects again", async () => {
  using relay = await Relay.to(ADDRESS);
  await using client = clientAt(relay.address, { limits: { answerMs: 300 } });
  const answers = () => client.value<boolean>(`SELECT true`).catch(() => false);
  await until(answers);
  relay.freeze();
  expect((await failureOf(client.run(`SELECT 1`))).message).toContain("within 0.3s");
  relay.thaw();
  await until(answers);
});

test("closing ends the calls that wait for an answer or a login", async () => {
  using relay = await Relay.to(ADDRESS);
  for (const text of ["an argument", "application_name"]) {
    const client = clientAt(relay.address);
    const frozen = relay.at(text, "freeze answer");
    const calls = [1, 2].map(() => failureOf(client.run(`SELECT $text`, { text })));
    await frozen;
    await client.close();
    expect((await Promise.all(calls)).map(({ kind }) => kind)).toEqual(["busy", "busy"]);
    relay.thaw();
  }
});

test("a frozen transaction loses its locks, and none of it is written", async () => {
  await using schema = await freshSchema(TABLE);
  await using client = clientAt(schema.address, { limits: { idleMs: 200 } });
  const frozen = client.write(async (db) => {
    await db.run(`LOCK outbox.t; ${INSERT}`);
    await schema.db.run(`TABLE outbox.t`); // waits for the lock
    await db.run(INSERT).catch(() => db.run(INSERT));
  });
  expect((await failureOf(frozen)).kind).toBe("busy");
  expect(await schema.db.all(`TABLE outbox.t`)).toEqual([]);
});

test("a transaction that swallows an error fails, and takes no other call with it", async () => {
  await using schema = await freshSchema(TABLE);
  await using client = clientAt(schema.address);
  const failing = client.write((db) => db.run(`${INSERT}; SELECT 1 / 0`).catch(() => 0));
  await Promise.all([failureOf(failing), client.run(`INSERT INTO outbox.t VALUES (2)`)]);
  expect(await client.all(`TABLE outbox.t`)).toEqual([{ n: 2 }]);
});

test("the server ends a wait for a lock, and a slow statement", async () => {
  await using schema = await freshSchema(TABLE);
  await schema.db.run(`BEGIN; LOCK outbox.t`);
  await using locked = clientAt(schema.address, { limits: { lockMs: 20 } });
  expect((await failureOf(locked.run(INSERT))).message).toContain("is locked");
  await using slow = clientAt(schema.address, { limits: { statementMs: 20 } });
  expect((await failureOf(slow.run(INSERT))).message).toContain("timed out");
});

test("a statement that loses a deadlock runs again", async () => {
  await using schema = await freshSchema(`CREATE SEQUENCE outbox.tries`);
  await using client = clientAt(schema.address);
  await client.run(
    `DO $$ BEGIN IF nextval('outbox.tries') = 1 THEN RAISE deadlock_detected; END IF; END $$`,
  );
  expect(await client.value<number>(`SELECT last_value FROM outbox.tries`)).toBe(2);
});

test("the defaults of a role make no commit less durable, and no time less exact", async () => {
  const role = await freshRole();
  for (const [given, used] of [
    ["off", "on"],
    ["remote_apply", "remote_apply"],
  ]) {
    await admin.run(`ALTER ROLE ${role} SET synchronous_commit = ${given};
      ALTER ROLE ${role} SET default_transaction_isolation = 'repeatable read';
      ALTER ROLE ${role} SET extra_float_digits = -9`);
    await using client = clientAt(asUser(role, ADDRESS));
    const seen = await client.value(`SELECT json_build_array(1767225600.123::float8,
      current_setting('synchronous_commit'), current_setting('transaction_isolation'))`);
    expect(seen).toEqual([1_767_225_600.123, used, "read committed"]);
  }
});

test("a read-only server can be read, and is written again as soon as it allows it", async () => {
  await using schema = await freshSchema(TABLE);
  const role = await freshRole({ isSuperuser: true });
  await admin.run(`ALTER ROLE ${role} SET default_transaction_read_only = on`);
  await using client = clientAt(asUser(role, schema.address));
  expect(await client.all(`TABLE outbox.t`)).toEqual([]);
  expect((await failureOf(client.run(INSERT))).message).toContain("is read-only");
  await admin.run(`ALTER ROLE ${role} RESET ALL`);
  expect(await client.run(INSERT)).toBe(1);
});

test.each([
  ["cannot_connect_now", "busy", "outage"],
  ["too_many_connections", "busy", "outage"],
  ["deadlock_detected", "busy", "outage"],
  ["disk_full", "io", "outage"],
  ["insufficient_privilege", "permission", "lasting"],
  ["undefined_table", "io", "lasting"],
  ["check_violation", "io", "refusal"],
  ["program_limit_exceeded", "data", "refusal"],
])("%s is %s: %s", async (condition, kind, effect) => {
  await using client = clientAt(ADDRESS);
  const error = await failureOf(client.run(`DO $$ BEGIN RAISE ${condition}; END $$`));
  const found = isRefusal(error) ? "refusal" : isLasting(error) ? "lasting" : "outage";
  expect(`${error.kind} ${found}`).toBe(`${kind} ${effect}`);
});
