/** Connections that outbox opens with the settings of an application's client. */
import { describe, expect, test } from "bun:test";
import pg from "pg";
import { ownConnections } from "../../src/store/postgres/drivers/application.ts";
import { ServerWatcher } from "../../src/store/postgres/watcher.ts";
import { asUser, clientAt, failureOf } from "../fixtures/postgres/connecting.ts";
import { freshRole, SERVER_URL } from "../fixtures/postgres/database.ts";
import { until } from "../support/workstation.ts";

const user = await freshRole({ password: "sesame" });
const { hostname: host, port } = new URL(SERVER_URL);
const options = "-c my.x=kept";
const login = (secret: string) => ({
  host,
  port: Number(port),
  user,
  database: "postgres",
  password: async () => secret,
});
const url = (secret: string) =>
  asUser(
    `${user}:${secret}`,
    `${SERVER_URL}/postgres?application_name=shop&options=${encodeURIComponent(options)}`,
  );

describe.each<[string, (secret: string) => unknown]>([
  ["pg.Pool", (secret) => new pg.Pool({ ...login(secret), options })],
  ["pg.Pool with a URL", (secret) => new pg.Pool({ connectionString: url(secret) })],
  ["pg.Client", (secret) => new pg.Client({ ...login(secret), options })],
  ["Bun.SQL", (secret) => new Bun.SQL({ ...login(secret), connection: { options } })],
  ["Bun.SQL with a URL", (secret) => new Bun.SQL(`${url(secret)}&sslmode=prefer`)],
])("%s", (_, create) => {
  function open(secret: string) {
    const own = ownConnections(create(secret), "mail");
    if (own === null) throw new Error("the handle was not recognized");
    return Object.assign(clientAt(own.path, { driver: own.postgresDriver }), own);
  }

  test("logs in with its settings and parses values", async () => {
    await using client = open("sesame");
    const sql = `SELECT user, current_setting('my.x') AS x, $n::bigint AS n, true AS yes,
      '{"a":1}'::json AS json, ARRAY['a,b'] AS texts`;
    expect(await client.all(sql, { n: 2 ** 40 })).toMatchObject([
      { user, x: "kept", n: 2 ** 40, yes: true, json: { a: 1 }, texts: ["a,b"] },
    ]);
    expect([client.isPooled, client.schema]).toEqual([false, "mail"]);
    expect(client.path).not.toContain("sesame");
  });

  test("reports a wrong password, and reconnects after a lost connection", async () => {
    await using wrong = open("wrong");
    expect((await failureOf(wrong.run("SELECT 1"))).kind).toBe("permission");
    await using client = open("sesame");
    const cut = client.run("SELECT pg_terminate_backend(pg_backend_pid())");
    expect((await failureOf(cut)).kind).toBe("busy");
    expect(await client.write((db) => db.value<number>("SELECT 1"))).toBe(1);
  });

  test("receives notifications", async () => {
    const { postgresDriver, path } = open("sesame");
    const watcher = new ServerWatcher(postgresDriver, path, () => {}, { credentials: () => ({}) });
    await until(() => watcher.isListening);
    watcher.close();
    expect(watcher.isListening).toBe(false);
  });
});

test("other handles are not recognized", () => {
  for (const handle of [null, "postgres://h/d", {}, new Bun.SQL(":memory:")])
    expect(ownConnections(handle)).toBeNull();
});
