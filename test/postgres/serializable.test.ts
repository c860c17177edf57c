/** An enqueue adds no serialization failure of its own to the application's transaction. */
import { expect, test } from "bun:test";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { type Arguments, callEnqueue } from "../fixtures/postgres/program.ts";
import { PostgresWorld } from "../support/postgres_world.ts";

const SERIALIZABLE = "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SELECT 1";

test.each([
  "dedup_key => $key",
  "ordering_key => $key",
  "dedup_key => $key, ordering_key => $key, id => md5($key)",
  "dedup_key => $key, on_duplicate => 'replace'",
  "dedup_key => $key, on_duplicate => 'keep_while_unfinished'",
  "dedup_key => $key, dedup_window_seconds => 60",
])("overlapping transactions with distinct keys all commit: %s", async (options) => {
  // Statistics that other tests leave in a shared schema can lead the planner to a wider index.
  await using world = await PostgresWorld.open(SCHEMA);
  const programs = [await world.begin(), await world.begin(), await world.begin()];
  for (const program of programs) await program.run(SERIALIZABLE);
  for (const [key, program] of [...programs, ...programs].entries()) {
    await program.run(`SELECT outbox.enqueue('k', 'd', ${options})`, { key });
    // Runs the commit's triggers while the others are still open.
    await program.run("SET CONSTRAINTS ALL IMMEDIATE");
  }
  for (const program of programs) await program.run("COMMIT");
  expect(await world.count("dispatch_outbox")).toBe(6);
  expect(await world.count("dispatch_key_locks")).toBe(0);
});

test("a message that was claimed after the snapshot is still a duplicate", async () => {
  await using world = await PostgresWorld.open();
  const request: Arguments = { dedup_key: "k" };
  const { id } = await callEnqueue(world.db, request);
  const program = await world.begin();
  await program.run(SERIALIZABLE);
  expect(await world.claim()).toHaveLength(1);
  expect(await callEnqueue(program, request)).toMatchObject({ id, outcome: "duplicate" });
  await program.run("COMMIT");
});
