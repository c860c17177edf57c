/** A cancellation and then an enqueue do not deadlock, and neither does what 0.8.0 allowed. */
import { describe, expect, test } from "bun:test";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { callEnqueue, resultOf, untilAwaited } from "../fixtures/postgres/program.ts";
import { PostgresWorld } from "../support/postgres_world.ts";

const replacing = (ordering_key, dedup_key) => ({
  ordering_key,
  dedup_key,
  on_duplicate: "replace",
});

function stepsWith(ordering_key: string) {
  return {
    cancel: (db) => db.run("SELECT outbox.cancel_by_key('reminder')"),
    enqueue: (db) => callEnqueue(db, { ordering_key }),
    replace: (db) => callEnqueue(db, replacing(ordering_key, "reminder")),
    replaceAlone: (db) => callEnqueue(db, { dedup_key: "reminder", on_duplicate: "replace" }),
  };
}

/** Runs two steps in one transaction, and between them starts a call that has to wait. */
async function expectBothCommit(world, first, second, beside) {
  const program = await world.begin();
  await first(program);
  const other = resultOf(beside());
  await untilAwaited(program);
  const own = await resultOf(second(program));
  await program.run("COMMIT");
  expect([own, await other]).toEqual(["ok", "ok"]);
}

test.each([
  ["account:1", "cancel", "enqueue", "replace"],
  ["account:1", "cancel", "replace", "replace"],
  ["account:1", "enqueue", "cancel", "replace"],
  ["account:1", "enqueue", "replace", "replace"],
  ["account:1", "replace", "cancel", "replace"],
  ["account:1", "replaceAlone", "replace", "cancel"],
  ["user:1", "cancel", "enqueue", "replace"],
  ["user:1", "replace", "cancel", "cancel"],
])("with %s, %s and then %s commit beside %s", async (key, first, second, beside) => {
  await using world = await PostgresWorld.open();
  const steps = stepsWith(key);
  await steps.replace(world.db);
  await expectBothCommit(world, steps[first], steps[second], () => steps[beside](world.db));
  const pending = Number(beside === "replace") + Number([first, second].includes("enqueue"));
  expect(await world.count("dispatch_outbox WHERE status = 'pending'")).toBe(pending);
});

test.each([
  ["account:1", "cancel", "enqueue", 63],
  ["account:1", "enqueue", "cancel", 70],
  ["user:1", "cancel", "enqueue", 70],
])(
  "with %s, %s and then %s commit beside a replacement after %d others",
  async (key, first, second, count) => {
    await using world = await PostgresWorld.open();
    const [steps, neighbour] = [stepsWith(key), await world.begin()];
    for (let n = 0; n < count; n++) await callEnqueue(neighbour, replacing(`a${n}`, `x${n}`));
    await expectBothCommit(world, steps[first], steps[second], () => steps.replace(neighbour));
  },
);

test.each([
  [replacing("account:1", "b"), replacing("account:1", "a")],
  [replacing("user:2", "a"), { ordering_key: "user:1" }],
])("%j and then %j commit beside a batch of both", async (one, other) => {
  await using world = await PostgresWorld.open();
  const [first, second] = [one, other].map((fields) => (db) => callEnqueue(db, fields));
  await expectBothCommit(world, first, second, () => world.enqueueAll([other, one]));
});

describe("while a replacement is waiting for account:1, a cancellation", () => {
  const steps = stepsWith("account:1");

  async function waitingReplacement(world) {
    const [holder, program] = [await world.begin(), await world.begin()];
    await steps.enqueue(holder);
    const replaced = resultOf(steps.replace(world.db));
    await untilAwaited(holder);
    return { holder, program, replaced };
  }

  /** Returns how often the steps pause. A sequence keeps its count through a rollback. */
  async function pausesOf(run) {
    const counting = SCHEMA.replace("pg_sleep(0.001)", "nextval('outbox.pauses')");
    await using world = await PostgresWorld.open(`CREATE SEQUENCE outbox.pauses; ${counting}`);
    const { holder, program, replaced } = await waitingReplacement(world);
    await run({ holder, program });
    for (const each of [holder, program]) await each.run("ROLLBACK");
    expect(await replaced).toBe("ok");
    return await world.db.value("SELECT nextval('outbox.pauses')::integer - 1");
  }

  test("goes on after 64 pauses in its transaction, without reaching its lock_timeout", async () => {
    const pauses = await pausesOf(async ({ program }) => {
      await program.run("SET LOCAL lock_timeout = '20ms'");
      for (const _ of [1, 2]) await steps.cancel(program);
    });
    expect(pauses).toBe(64);
  });

  test.each(["cancel", "replace"])("or a %s by that key's holder does not pause", async (step) => {
    const pauses = await pausesOf(async ({ holder }) => {
      await callEnqueue(holder, { ordering_key: "audit:1" });
      await steps[step](holder);
    });
    expect(pauses).toBe(0);
  });

  test("does not deadlock if the holder of that key needs its row", async () => {
    await using world = await PostgresWorld.open(SCHEMA);
    await world.db.run("CREATE TABLE outbox.own AS SELECT 1 AS n");
    const { holder, program, replaced } = await waitingReplacement(world);
    await program.run("UPDATE outbox.own SET n = 2");
    const updated = resultOf(holder.run("UPDATE outbox.own SET n = 3; COMMIT"));
    await untilAwaited(program, 2);
    const cancelled = await resultOf(steps.cancel(program));
    await program.run("COMMIT");
    expect([cancelled, await updated, await replaced]).toEqual(["ok", "ok", "ok"]);
  });
});

test("a batch behind a cancellation leaves the order of dedup keys free within its ordering key", async () => {
  await using world = await PostgresWorld.open();
  const [slow, program] = [await world.begin(), await world.begin()];
  const [first, second] = ["a", "b"].map((key) => replacing("account:1", key));
  await slow.run("SELECT outbox.cancel_by_key('a')");
  const batch = resultOf(world.enqueueAll([first, second]));
  await untilAwaited(slow);
  await callEnqueue(program, second);
  await slow.run("COMMIT");
  await untilAwaited(program);
  const own = await resultOf(callEnqueue(program, first));
  await program.run("COMMIT");
  expect([own, await batch]).toEqual(["ok", "ok"]);
});

test("a transaction takes at most 64 advisory locks", async () => {
  await using world = await PostgresWorld.open();
  const program = await world.begin();
  await program.run("SELECT outbox.cancel_by_key(n::text) FROM generate_series(1, 100) n");
  await stepsWith("account:1").replace(program);
  const own = "pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()";
  expect(await program.value(`SELECT count(*)::integer FROM ${own}`)).toBe(64);
});

describe.each(["account:1", "user:1"])("with the ordering key %s", (key) => {
  const steps = stepsWith(key);

  test("a rollback to a savepoint frees a replacement's keys for whoever is waiting", async () => {
    await using world = await PostgresWorld.open();
    const program = await world.begin();
    await program.run("SAVEPOINT s");
    await steps.replace(program);
    const other = resultOf(steps.enqueue(world.db));
    await untilAwaited(program);
    await program.run("ROLLBACK TO s");
    expect(await program.isAwaited()).toBe(false);
    expect(await other).toBe("ok");
  });

  test("two cancellations and an enqueue commit behind a line of replacements", async () => {
    await using world = await PostgresWorld.open();
    const [holder, program] = [await world.begin(), await world.begin()];
    await steps.replace(holder);
    const other = resultOf(steps.replace(world.db));
    await untilAwaited(holder);
    await program.run("SELECT outbox.cancel_by_key('another')");
    const cancelled = resultOf(steps.cancel(program));
    await untilAwaited(holder, 2);
    await holder.run("COMMIT");
    const own = [await cancelled, await resultOf(steps.enqueue(program))];
    await program.run("COMMIT");
    expect([...own, await other]).toEqual(["ok", "ok", "ok"]);
  });

  test("a batch keeps its place at one busy key while it waits for another", async () => {
    await using world = await PostgresWorld.open();
    const [holder, latecomer] = [await world.begin(), await world.begin()];
    await callEnqueue(holder, { ordering_key: `${key}0` });
    const batch = resultOf(world.enqueueAll([replacing(key, "a"), replacing(`${key}0`, "b")]));
    await untilAwaited(holder);
    await latecomer.run("SET LOCAL lock_timeout = '80ms'");
    const late = await resultOf(steps.enqueue(latecomer));
    for (const each of [latecomer, holder]) await each.run("ROLLBACK");
    expect([late.slice(0, 5), await batch]).toEqual(["55P03", "ok"]);
  });

  test.each([
    ["replace", "cancel"],
    ["replace", "enqueue"],
    ["cancel", "replace"],
  ])("the caller's lock_timeout ends the wait of %s for %s", async (own, step) => {
    await using world = await PostgresWorld.open();
    const [holder, program] = [await world.begin(), await world.begin()];
    await steps[step](holder);
    await program.run("SET LOCAL lock_timeout = '80ms'");
    expect(await resultOf(steps[own](program))).toStartWith("55P03");
  });
});
