/** Enqueues beside the open transactions of programs (docs/postgres.md). */
import { expect, test } from "bun:test";
import { callEnqueue, resultOf, untilAwaited } from "../fixtures/postgres/program.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { request } from "../support/world.ts";

test.each([
  ["COMMIT", "duplicate"],
  ["ROLLBACK", "created"],
])("a caller that waits for the %s of the same dedup key gets %s", async (end, outcome) => {
  await using world = await PostgresWorld.open();
  const program = await world.begin();
  await callEnqueue(program, { dedup_key: "k" });
  const second = world.enqueue({ dedup_key: "k" });
  await untilAwaited(program);
  await program.run(end);
  expect(await second).toMatchObject({ outcome });
  expect(await world.sql("SELECT id FROM dispatch_outbox")).toEqual([{ id: (await second).id }]);
});

test.each(["DEFERRED", "IMMEDIATE"])(
  "an open transaction with %s constraints delays only its ordering key",
  async (mode) => {
    await using world = await PostgresWorld.open();
    const program = await world.begin();
    await program.run(`SET CONSTRAINTS ALL ${mode}`);
    await callEnqueue(program, { ordering_key: "a" });
    const second = callEnqueue(world.db, { ordering_key: "a" });
    await untilAwaited(program);
    await world.enqueueAll([{ ordering_key: "b" }, {}]);
    expect(await world.claim()).toHaveLength(2);
    await callEnqueue(program, { ordering_key: "a" });
    await program.run("COMMIT");
    expect((await second).seq).toBe(5);
    expect(await world.count("dispatch_key_locks")).toBe(0);
  },
);

test.each(["ordering_key", "dedup_key"])(
  "two batches with %ss in opposite orders are both stored",
  async (field) => {
    await using world = await PostgresWorld.open();
    const [program, other] = [await world.begin(), await world.connect()];
    await callEnqueue(program, { [field]: "m" });
    const batch = ["a", "m", "z"].map((key) => request({ [field]: key }));
    const both = resultOf(
      Promise.all([world.store.enqueue(batch), other.enqueue(batch.toReversed())]),
    );
    await untilAwaited(program, 2);
    await program.run("COMMIT");
    expect(await both).toBe("ok");
  },
);

test("ordering keys take no room in the lock table of the server", async () => {
  await using world = await PostgresWorld.open();
  const program = await world.begin();
  await program.run(
    `SELECT outbox.enqueue('k', 'd', ordering_key => n::text) FROM generate_series(1, 200) n`,
  );
  const locks = `SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid()`;
  expect(await program.value<number>(locks)).toBeLessThan(100);
});

test.each(["REPEATABLE READ", "SERIALIZABLE"])(
  "in %s, a dedup key that is newer than the snapshot is 40001",
  async (level) => {
    await using world = await PostgresWorld.open();
    const program = await world.begin();
    await program.run(`SET TRANSACTION ISOLATION LEVEL ${level}; SELECT 1`);
    await world.enqueue({ dedup_key: "k", ordering_key: "a" });
    expect(await resultOf(callEnqueue(program, { ordering_key: "a" }))).toBe("ok");
    expect(await resultOf(callEnqueue(program, { dedup_key: "k" }))).toStartWith("40001");
  },
);

test("of two programs with keys in opposite orders, one gets 40P01", async () => {
  await using world = await PostgresWorld.open();
  const programs = [await world.begin(), await world.begin()];
  for (const [at, program] of programs.entries()) {
    await program.run("SET deadlock_timeout = '10ms'");
    await callEnqueue(program, { ordering_key: at });
  }
  const results = await Promise.all(
    programs.map((program, at) => resultOf(callEnqueue(program, { ordering_key: 1 - at }))),
  );
  expect(results.toSorted()).toEqual(["40P01 deadlock detected", "ok"]);
});

test("a refusal ends the transaction, but only back to a savepoint", async () => {
  await using world = await PostgresWorld.open();
  const program = await world.begin();
  await callEnqueue(program);
  await program.run("SAVEPOINT message");
  expect(await resultOf(callEnqueue(program, { kind: "" }))).toStartWith("OX001");
  expect(await resultOf(callEnqueue(program))).toStartWith("25P02");
  await program.run("ROLLBACK TO message; COMMIT");
  expect(await world.count("dispatch_outbox")).toBe(1);
});
