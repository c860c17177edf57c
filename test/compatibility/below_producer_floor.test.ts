/** Producers refuse the schemas of 0.11.0, which would treat `keep_while_unfinished` as `keep`. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import pg from "pg";
import { OutboxClient } from "../../src/index.ts";
import { asAsync } from "../fixtures/async_sqlite.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { callEnqueue, resultOf } from "../fixtures/postgres/program.ts";
import { scratch } from "../support/basics.ts";
import { Workstation } from "../support/workstation.ts";
import { freshRoles, restorePostgres } from "./postgres_dump.ts";
import { fixtureOf } from "./releases.ts";

const RELEASE = "310be44b";
const SINGLE = { dedup_key: "single", on_duplicate: "keep_while_unfinished" } as const;
const BATCH = [
  { kind: "k", body: {}, dedup_key: "plain" },
  { kind: "k", body: {}, ...SINGLE },
];
const REFUSAL = { kind: "settings", message: expect.stringContaining("needs a migration") };
const KEYS =
  "SELECT dedup_key FROM dispatch_outbox WHERE dedup_key IN ('plain', 'single', 'later')";

test("PostgreSQL refuses every producer until the migration, and the transaction goes on", async () => {
  const roles = await freshRoles();
  await using database = await restorePostgres(RELEASE, roles);
  const client = new pg.Client(asUser(roles.enqueue, database.address));
  await client.connect();
  await using _ = { [Symbol.asyncDispose]: () => client.end() };
  const validate = async (value: unknown) => ({ value: value as object });
  const outbox = new OutboxClient(client, {
    kinds: { k: {}, v: { body: { "~standard": { validate } } } },
  });

  await client.query("BEGIN");
  expect(await outbox.enqueue(client, "k", {}, SINGLE).catch((it) => it)).toMatchObject(REFUSAL);
  expect(await outbox.enqueue(client, "v", {}, SINGLE).catch((it) => it)).toMatchObject(REFUSAL);
  expect(await outbox.enqueueMany(client, BATCH).catch((it) => it)).toMatchObject(REFUSAL);
  for (const refused of [
    () => outbox.enqueue(client, "k", {}, { dedup_key: "later" }),
    () => outbox.revive(client, ["seat"], { reset_epoch: 4e9 }),
    () => outbox.cancelByKey(client, "once"),
    () => outbox.inbox.record(client, "consumer", "a".repeat(32)),
  ])
    expect(await refused().catch((it) => it)).toMatchObject(REFUSAL);
  expect((await client.query("COMMIT")).command).toBe("COMMIT");
  expect(await resultOf(callEnqueue(database.db, SINGLE))).toStartWith("OX001");

  using place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  const as = (role: string): string[] => ["--db", asUser(role, database.address)];
  const flags = `--kind c --to d --quiet --dedup-key single --on-duplicate ${SINGLE.on_duplicate}`;
  for (const more of [[], ["--now"], ["--to", "e"]])
    await place.runInProcess(["enqueue", ...flags.split(" "), ...more, ...as(roles.run)], {
      code: 78,
      stderr: /needs a migration.*outbox migrate/,
    });
  const stored = await database.db.all(KEYS.replace("FROM ", "FROM outbox."));
  expect(stored).toEqual([]);
  await place.run(["exec", ...as(roles.run), "--", "sh", "-c", "exit 7"], {
    code: 7,
    stderr: /needs a migration.*outbox migrate/,
  });

  // The roles need no new grant, and the connection no restart.
  await place.runInProcess(["migrate", ...as(roles.owner)], { stdout: /migrated/ });
  await place.runInProcess(["enqueue", ...flags.split(" "), "--now", ...as(roles.run)]);
  expect(await outbox.enqueue(client, "v", {}, SINGLE)).toMatchObject({ outcome: "created" });
  expect(await outbox.enqueue(client, "v", {}, SINGLE)).toMatchObject({ outcome: "duplicate" });
});

test("SQLite refuses an unknown option from an asynchronous client, which cannot migrate the file", async () => {
  using dir = scratch();
  const path = dir.file("app.db");
  writeFileSync(path, readFileSync(fixtureOf(RELEASE, "outbox.db")), { mode: 0o600 });
  using db = new Database(path);
  const outbox = new OutboxClient(db);
  const tx = asAsync(db);

  db.run("BEGIN");
  expect(await outbox.enqueueMany(tx, BATCH).catch((it) => it)).toMatchObject(REFUSAL);
  await outbox.enqueue(tx, "k", {}, { dedup_key: "later" });
  db.run("COMMIT");
  expect(db.query(KEYS).all()).toEqual([{ dedup_key: "later" }]);

  // A synchronous client migrates at its first write.
  const { id } = outbox.enqueue(db, "k", {}, SINGLE);
  expect(await outbox.enqueue(tx, "k", {}, SINGLE)).toMatchObject({ outcome: "duplicate", id });
  await outbox.cancel(id);
  expect(await outbox.enqueue(tx, "k", {}, SINGLE)).toMatchObject({ outcome: "created" });
});
