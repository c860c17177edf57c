/** A batch with new dedup keys is one INSERT, with the results and locks of single enqueues. */
import { describe, expect, test } from "bun:test";
import type { Answer } from "../../src/core/dispatch.ts";
import type { EnqueueRequest } from "../../src/core/request.ts";
import { hostEntropy } from "../../src/platform/host.ts";
import { prepareRequest } from "../../src/store/postgres/enqueue.ts";
import { enqueueReserving } from "../../src/store/postgres/enqueue_in_transaction.ts";
import { ProducerGuard } from "../../src/store/postgres/producer_guard.ts";
import type { Queries } from "../../src/store/postgres/queries.ts";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { freshRole } from "../fixtures/postgres/database.ts";
import { callEnqueue, resultOf, untilAwaited } from "../fixtures/postgres/program.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { request } from "../support/world.ts";

/** A request, or only its dedup key. */
type Given = string | Partial<EnqueueRequest>;

const prepared = (given: Given) =>
  prepareRequest(request(typeof given === "string" ? { dedup_key: given } : given), hostEntropy);
const enqueueMany = (db: Queries, ...all: Given[]) =>
  enqueueReserving(db, new ProducerGuard(), all.map(prepared), []);
const outcomes = (answers: readonly Answer[]) => answers.map(({ outcome }) => outcome).join(" ");

async function begin(world: PostgresWorld, level = "READ COMMITTED") {
  const program = await world.begin();
  await program.run(`SET TRANSACTION ISOLATION LEVEL ${level}; SELECT 1`);
  return program;
}

/** The messages that the open transaction has inserted, including those that it rolled back. */
const INSERTED = `SELECT pg_stat_get_xact_tuples_inserted('outbox.dispatch_outbox'::regclass)`;
const LONG = "é".repeat(511);
const REPLACE = { dedup_key: "old", on_duplicate: "replace" } as const;

test.each(["READ COMMITTED", "REPEATABLE READ"])(
  "in %s, new keys take one INSERT",
  async (level) => {
    await using world = await PostgresWorld.open();
    const program = await begin(world, level);
    await enqueueMany(program, "b", {}, "a", {}, `${LONG}ab`, `${LONG}ac`);
    const statements = `SELECT count(DISTINCT cmin::text) FROM outbox.dispatch_outbox`;
    expect(await program.value<number>(statements)).toBe(1);
  },
);

test("new keys take one INSERT beside a known key and a repeated one", async () => {
  await using world = await PostgresWorld.open();
  await world.enqueue({ dedup_key: "old" });
  const answers = await enqueueMany(world.db, "a", "old", {}, "a", "b");
  expect(outcomes(answers)).toBe("created duplicate created duplicate created");
  const statements = `SELECT DISTINCT cmin::text FROM dispatch_outbox WHERE seq > 1`;
  expect(await world.sql(statements)).toHaveLength(1);
});

test.each<[string, Given[][]]>([
  ["new keys", [["b", {}, { dedup_key: "a", ordering_key: "o", ack_required: true }]]],
  [
    "long keys",
    [
      [`${LONG}ab`, `${LONG}ac`],
      [`${LONG}ac`, `${LONG}ad`],
    ],
  ],
  ["the same key twice", [["a", { dedup_key: "a", body: { other: 1 } }, "b"]]],
  ["the keys of an earlier batch", [["a", "b"], ["a", "b"], ["c"]]],
  ["an old key at the end", [["a", "b", "old"], ["c"]]],
  ["a window that lasts", [["a", { dedup_key: "old", dedup_window_seconds: 60 }, "b"]]],
  ["a window that has ended", [["a", { dedup_key: "old", dedup_window_seconds: 5 }, "b"]]],
  ["a replacement", [["a", REPLACE, "b"]]],
  ["a key that its transaction has replaced twice", [[REPLACE], [REPLACE], ["a", "old"]]],
  [
    "a replacement of its own batch",
    [
      ["a", "b"],
      [{ ...REPLACE, dedup_key: "a" }, "c"],
    ],
  ],
])("a batch with %s equals single enqueues, and leaves no dead rows", async (_, given) => {
  const old = prepared("old");
  const batches = given.map((batch) => batch.map(prepared));
  const stored = async (calls: typeof batches) => {
    await using world = await PostgresWorld.open();
    await enqueueReserving(world.db, new ProducerGuard(), [old], []);
    await world.advanceClock(10);
    const program = await world.begin();
    const answers: Answer[] = [];
    for (const call of calls)
      answers.push(...(await enqueueReserving(program, new ProducerGuard(), call, [])));
    const inserted = await program.value<number>(INSERTED);
    await program.run("COMMIT");
    const rows = `SELECT to_jsonb(o) - 'written_by' FROM dispatch_outbox o ORDER BY seq`;
    return { answers, inserted, rows: await world.sql(rows) };
  };
  expect(await stored(batches)).toEqual(await stored(batches.flat().map((each) => [each])));
});

test("a batch replaces a waiting message whose key has no holder", async () => {
  await using world = await PostgresWorld.open();
  await world.enqueue({ dedup_key: "old" });
  await world.advanceClock(10);
  await world.enqueue({ dedup_key: "old", dedup_window_seconds: 5 });
  await world.sql("DELETE FROM dispatch_outbox WHERE seq = 2");
  await enqueueMany(world.db, "a", REPLACE);
  expect(await world.row(1)).toMatchObject({ status: "expired" });
});

test.each([
  [{ dedup_key: `${LONG}abc` }, "dedup_key has more than 1024 bytes"],
  [{ dedup_key: LONG.repeat(20) }, "dedup_key has more than 1024 bytes"],
  [{ dedup_window_seconds: -1 }, "must be a positive number"],
])("the server refuses an invalid key or window in a batch (%#)", async (fields, error) => {
  await using world = await PostgresWorld.open();
  const batch = [prepared("a"), { ...prepared("b"), ...fields }];
  expect(await resultOf(enqueueReserving(world.db, new ProducerGuard(), batch, []))).toContain(
    error,
  );
});

test("a role that may only enqueue has its body limit, and cannot read a rival's token", async () => {
  await using world = await PostgresWorld.open(SCHEMA);
  const role = await freshRole();
  await world.db.run(`UPDATE outbox.dispatch_schema SET max_body_bytes = 20;
    GRANT USAGE ON SCHEMA ${world.db.schema} TO ${role};
    GRANT EXECUTE ON FUNCTION outbox.enter_all, outbox.lock_keys, outbox.reserve_kinds TO ${role}`);
  const [rival, limited] = [await world.begin(), await world.begin()];
  await limited.run(`SET ROLE ${role}; COMMIT`);
  const large = { dedup_key: "b", body: { text: "x".repeat(20) } };
  expect(await resultOf(enqueueMany(limited, "a", large))).toContain("more than 20 bytes");
  await callEnqueue(rival, { dedup_key: "b", ack_required: true });
  const batch = enqueueMany(limited, "a", "b");
  await untilAwaited(rival);
  await rival.run("COMMIT");
  expect((await batch)[1]).toMatchObject({ outcome: "duplicate", ack_token: null, differs: [] });
  const own = `SELECT dedup_key FROM dispatch_outbox WHERE enqueued_by = '${role}'`;
  expect(await world.sql(own)).toEqual([{ dedup_key: "a" }]);
});

describe.each(["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"])("in %s", (level) => {
  /** What a transaction gets for a key that was committed while it waited. */
  const lost = level === "READ COMMITTED" ? "ok" : "40001";

  test("batches in opposite orders do not deadlock", async () => {
    await using world = await PostgresWorld.open();
    const single = await world.begin();
    const [first, second] = [await begin(world, level), await begin(world, level)];
    await callEnqueue(single, { dedup_key: "m" });
    const forwards = resultOf(enqueueMany(first, "a", "m", "z"));
    await untilAwaited(single);
    const backwards = resultOf(enqueueMany(second, "z", "m", "a"));
    await untilAwaited(single, 2);
    await single.run("ROLLBACK");
    expect(await forwards).toBe("ok");
    await first.run("COMMIT");
    expect(await backwards).toStartWith(lost);
  });

  test.each(["az", "za"])(
    "a batch and single enqueues in the order %s do not deadlock",
    async (keys) => {
      await using world = await PostgresWorld.open();
      const [single, program] = [await begin(world, level), await begin(world, level)];
      await callEnqueue(single, { dedup_key: keys.charAt(0) });
      const batch = resultOf(enqueueMany(program, ...keys.split("")));
      await untilAwaited(single);
      await callEnqueue(single, { dedup_key: keys.charAt(1) });
      await single.run("COMMIT");
      expect(await batch).toStartWith(lost);
    },
  );

  test("overlapping batches with distinct keys all commit", async () => {
    await using world = await PostgresWorld.open(SCHEMA);
    const programs = [await begin(world, level), await begin(world, level)];
    for (const [n, program] of [...programs, ...programs].entries())
      await enqueueMany(program, `a${n}`, `b${n}`);
    for (const program of programs) await program.run("COMMIT");
    expect(await world.count("dispatch_outbox")).toBe(8);
  });

  test("a key whose message was claimed after the snapshot is a duplicate", async () => {
    await using world = await PostgresWorld.open();
    await world.enqueue({ dedup_key: "old" });
    const program = await begin(world, level);
    await world.claim();
    expect(outcomes(await enqueueMany(program, "a", "old"))).toBe("created duplicate");
  });
});

test("a batch that loses one key keeps the others from those who wait for them", async () => {
  await using world = await PostgresWorld.open();
  const [winner, program, waiter] = [await world.begin(), await world.begin(), await world.begin()];
  await callEnqueue(winner, { dedup_key: "m" });
  const batch = enqueueMany(program, "b", "a", "m", "z");
  await untilAwaited(winner);
  const singles = waiter.all(
    `SELECT outcome FROM unnest('{a,b}'::text[]) key, outbox.enqueue('k', 'd', dedup_key => key)`,
  );
  await untilAwaited(winner, 2);
  await winner.run("COMMIT");
  expect(outcomes(await batch)).toBe("created created duplicate created");
  expect(await program.value<number>(INSERTED)).toBe(3);
  await program.run("COMMIT");
  expect(await singles).toEqual([{ outcome: "duplicate" }, { outcome: "duplicate" }]);
});

test("a batch keeps its order if the winner of a key is deleted meanwhile", async () => {
  await using world = await PostgresWorld.open();
  const [winner, slow, program] = [await world.begin(), await world.begin(), await world.begin()];
  await callEnqueue(winner, { dedup_key: "a" });
  await callEnqueue(slow, { dedup_key: "b" });
  const batch = enqueueMany(program, "a", "b");
  await untilAwaited(winner);
  await winner.run("COMMIT");
  await untilAwaited(slow);
  await world.sql("DELETE FROM dispatch_outbox");
  await slow.run("ROLLBACK");
  const ids = (await batch).map(({ id }) => ({ id }));
  expect(await program.all("SELECT id FROM outbox.dispatch_outbox ORDER BY seq")).toEqual(ids);
});
