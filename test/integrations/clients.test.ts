/** Commit, rollback and delivery with each real client. The assertions are in app/scenario.ts. */
import { expect, test } from "bun:test";
import { freshDatabase } from "../fixtures/postgres/database.ts";
import { scratch } from "../support/basics.ts";
import { nodePath, OLDEST_NODE, run } from "./project.ts";

function binaryOf(runtime: string): string {
  if (runtime === "bun") return process.execPath;
  return runtime === "node" ? "node" : nodePath(runtime);
}

function cases(clients: Record<string, readonly string[]>): [client: string, runtime: string][] {
  return Object.entries(clients).flatMap(([client, runtimes]) =>
    runtimes.map((runtime): [string, string] => [client, runtime]),
  );
}

test.each(
  cases({
    pg: ["bun", "node", OLDEST_NODE],
    "Bun.SQL": ["bun"],
    "postgres.js": ["bun", "node"],
    "Drizzle on pg": ["node"],
    "Drizzle on postgres.js": ["node"],
    "Drizzle on Bun.SQL": ["bun"],
    Kysely: ["node"],
    Knex: ["node"],
    "Prisma 7": ["node"],
    "Prisma 8": ["bun", "node"],
    "TypeORM 1": ["bun", "node"],
    "TypeORM 0.3": ["node"],
    "TypeORM's QueryRunner": ["node"],
    "Sequelize 6": ["bun", "node"],
    "Sequelize 7": ["node"],
  }),
)("PostgreSQL with %s (%s)", async (client, runtime) => {
  await using db = await freshDatabase();
  expect(await run([binaryOf(runtime), "dist/postgres.js", client, db.address])).toBe("passed\n");
});

test.each(
  cases({
    "TypeORM 1": ["node"],
    "TypeORM 0.3": ["node"],
    "Sequelize 6": ["node"],
    "Sequelize 7": ["node"],
    "Prisma 8": ["node"],
  }),
)(
  "%s: savepoints, ended transactions, root objects, errors and SQLite (%s)",
  async (client, runtime) => {
    await using db = await freshDatabase();
    expect(await run([binaryOf(runtime), "dist/orm_edges.js", client, db.address])).toBe(
      "passed\n",
    );
  },
);

test.each(
  cases({
    "bun:sqlite": ["bun"],
    "node:sqlite": ["bun", OLDEST_NODE, "node"],
    "better-sqlite3": ["node"],
    "Drizzle on bun:sqlite": ["bun"],
    "Drizzle on better-sqlite3": ["node"],
    Kysely: ["node"],
    Knex: ["node"],
    "Prisma 7": ["node"],
  }),
)("SQLite with %s (%s)", async (client, runtime) => {
  using dir = scratch();
  const output = await run([binaryOf(runtime), "dist/sqlite.js", client, dir.file("shop.db")]);
  expect(output).toStartWith("passed\n");
});

test.each(["node", OLDEST_NODE])(
  "on Node (%s), import and require agree and patch nothing",
  async (version) => {
    const program = `
    const globals = () => [globalThis, process, Map, Promise, Symbol].flatMap(Reflect.ownKeys);
    const before = globals();
    const required = require("outbox");
    assert.deepStrictEqual(globals(), before);
    import("outbox").then((imported) =>
      console.log(Object.keys(required).filter((name) => imported[name] === required[name]).sort().join()));`;
    const names = Object.keys(await import("../../src/index.ts")).toSorted();
    expect(await run([binaryOf(version), "-e", program])).toBe(`${names.join()}\n`);
  },
);
