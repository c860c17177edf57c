/** The behaviour of the packed library on Node, under real test runners and ORMs. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { freshDatabase } from "../fixtures/postgres/database.ts";
import { scratch } from "../support/basics.ts";
import { MODULES, run } from "./project.ts";

const VITEST = ["node", join(MODULES, "vitest/vitest.mjs"), "run"];
const OUTBOX_BIN = join(import.meta.dir, "../../dist/outbox");

test.each([
  "failures",
  "enqueue",
  "limits",
  "fake_time",
  "connections",
  "schedules",
  "stored_schedules",
  "prefetch",
  "default_prefetch",
  "batch",
  "priority",
  "webhook",
  "webhook_outages",
  "tenant",
  "attempts",
  "own_holds",
  "secrets",
  "kind_expiry",
  "cancel_by_key",
  "one_per_key",
  "strict",
  "kind_destination",
  "monitoring",
  "monitoring_outages",
  "pause",
  "typed_dates",
  "bodies",
  "stripped_fields",
  "worker_name",
  "deliver",
  "deliver_limits",
  "outbox_client",
  "results",
  "wait",
  "progress",
])("test/library/%s.test.ts passes under Vitest", async (name) => {
  await using db = await freshDatabase();
  const env = ["env", "NO_COLOR=1", `DATABASE_URL=${db.address}`, `OUTBOX_BIN=${OUTBOX_BIN}`];
  const config = ["--config", join(import.meta.dir, "dist/vitest/config.js")];
  const output = await run([...env, ...VITEST, ...config, `${name}.test.ts`]);
  expect(output).toMatch(/Tests +(\d+) passed \(\1\)/);
});

test.each([
  ["Jest", ["node", join(MODULES, "jest/bin/jest.js"), "--testMatch", "**/dist/fake_timers.cjs"]],
  ["Vitest", [...VITEST, "--config", "dist/vitest/fake_timers_config.js"]],
])("the fake timers of %s may be installed before the package loads", async (_, command) => {
  await using db = await freshDatabase();
  using dir = scratch();
  const env = [
    "env",
    "NO_COLOR=1",
    `DATABASE_URL=${db.address}`,
    `SQLITE_FILE=${dir.file("a.db")}`,
  ];
  expect(await run([...env, ...command])).toMatch(/Tests:? +2 passed/);
});

test.each(["Kysely", "Knex"])("a worker breaks no transaction of %s on SQLite", async (orm) => {
  using dir = scratch();
  expect(await run(["node", "dist/deferred.js", orm, dir.file("shop.db")])).toBe("passed\n");
});

test.each(["SQLite", "PostgreSQL"])(
  "on %s, neither an abandoned handler nor an idle connection keeps the process alive",
  async (engine) => {
    await using db = await freshDatabase();
    using dir = scratch();
    const database = engine === "SQLite" ? dir.file("shop.db") : db.address;
    const output = await run(["node", "dist/exit.js", database]);
    expect(output).toStartWith("alive: nothing\n");
    expect(output).toContain("(kind hangs): attempt 1 was abandoned");
  },
);
