/** The engine reaches a server only through the driver that it is given. */
import { expect, test } from "bun:test";
import { postgresClient } from "../../src/store/open.ts";
import {
  type PostgresDriver,
  type Query,
  ServerError,
  type SessionConfig,
} from "../../src/store/postgres/driver.ts";
import { failureOf } from "../fixtures/postgres/connecting.ts";

const GREETING = {
  default_name: "outbox session",
  read_only: "off",
  encoding: "UTF8",
  version: "150000",
};

/** Creates a client whose fake driver passes the statements with parameters to `query`. */
async function clientOver(query: Query, greeting = GREETING) {
  const sessions: { readonly config: SessionConfig; isClosed: boolean }[] = [];
  const postgresDriver: PostgresDriver = {
    connect(config) {
      const session = { config, isClosed: false };
      sessions.push(session);
      return {
        ready: Promise.resolve(),
        query: async (sql, values) =>
          values.length > 0 ? query(sql, values) : { rows: [greeting], rowCount: 1 },
        listen: async () => {},
        close: () => void (session.isClosed = true),
      };
    },
  };
  const path = "postgres://app:secret@/shop?host=/nonexistent";
  return { sessions, client: await postgresClient({ path, lockTimeoutMs: 0, postgresDriver }) };
}

test("a driver gets the whole login and text parameters", async () => {
  const { client, sessions } = await clientOver(async (sql, values) => ({
    rows: [{ sql, values }],
    rowCount: 1,
  }));
  expect(await client.all("SELECT $n, $list", { n: 7, list: ["a"] })).toEqual([
    { sql: "SELECT $1::text, $2::text", values: ["7", '{"a"}'] },
  ]);
  await client.close();
  expect(sessions).toMatchObject([
    { config: { user: "app", password: "secret", database: "shop" }, isClosed: true },
  ]);
});

test("a server older than PostgreSQL 15 is refused and disconnected", async () => {
  const query: Query = async () => ({ rows: [], rowCount: 0 });
  const { client, sessions } = await clientOver(query, { ...GREETING, version: "140013" });
  const { kind, message, hint } = await failureOf(client.run("SELECT 1"));
  expect(`${kind} ${message} ${hint}`).toMatch(/^settings.*PostgreSQL 14.*15/);
  expect(sessions).toMatchObject([{ isClosed: true }]);
});

test.each([
  [
    "a server error keeps the session",
    new ServerError("42501", new Error("denied")),
    "permission",
    [false],
  ],
  ["any other error replaces the session", new Error("reset"), "busy", [true, false]],
] as const)("%s", async (_, error, kind, closed) => {
  const { client, sessions } = await clientOver(() => Promise.reject(error));
  expect((await failureOf(client.run("SELECT $n", { n: 1 }))).kind).toBe(kind);
  await client.run("SELECT 1");
  expect(sessions.map(({ isClosed }) => isClosed)).toEqual([...closed]);
});
