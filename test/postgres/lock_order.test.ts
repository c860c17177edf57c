/** Transactions that use a dedup key and an ordering key do not deadlock, however the keys sort. */
import { describe, expect, test } from "bun:test";
import { callEnqueue, resultOf, untilAwaited } from "../fixtures/postgres/program.ts";
import { PostgresWorld } from "../support/postgres_world.ts";

describe.each(["account:1", "user:1"])("with the ordering key %s", (ordering_key) => {
  const steps = {
    cancel: (db) => db.run("SELECT outbox.cancel_by_key('reminder')"),
    enqueue: (db) => callEnqueue(db, { ordering_key }),
    replace: (db) =>
      callEnqueue(db, { ordering_key, dedup_key: "reminder", on_duplicate: "replace" }),
  };

  test.each([
    ["cancel", "enqueue"],
    ["enqueue", "cancel"],
    ["enqueue", "replace"],
  ])("%s and then %s commit beside a replacement", async (first, second) => {
    await using world = await PostgresWorld.open();
    await steps.replace(world.db);
    const program = await world.begin();
    await steps[first](program);
    const other = resultOf(steps.replace(world.db));
    await untilAwaited(program);
    const own = await resultOf(steps[second](program));
    await program.run("COMMIT");
    expect([own, await other]).toEqual(["ok", "ok"]);
    expect(await world.count("dispatch_outbox WHERE status = 'pending'")).toBe(2);
  });

  test("a cancellation commits beside the second replacement of another transaction", async () => {
    await using world = await PostgresWorld.open();
    const [program, neighbour] = [await world.begin(), await world.begin()];
    await callEnqueue(neighbour, { ordering_key: "x", dedup_key: "x", on_duplicate: "replace" });
    await steps.cancel(program);
    const other = resultOf(steps.replace(neighbour));
    await untilAwaited(program);
    const own = await resultOf(steps.enqueue(program));
    await program.run("COMMIT");
    expect([own, await other]).toEqual(["ok", "ok"]);
  });

  test("replacements in one ordering key commit beside a batch in the opposite order", async () => {
    await using world = await PostgresWorld.open();
    const program = await world.begin();
    const [a, b] = ["a", "b"].map((dedup_key) => ({
      ordering_key,
      dedup_key,
      on_duplicate: "replace",
    }));
    await callEnqueue(program, b);
    const batch = resultOf(world.enqueueAll([a, b]));
    await untilAwaited(program);
    const own = await resultOf(callEnqueue(program, a));
    await program.run("COMMIT");
    expect([own, await batch]).toEqual(["ok", "ok"]);
  });

  test("a batch keeps none of its ordering keys while it waits for another", async () => {
    await using world = await PostgresWorld.open();
    const program = await world.begin();
    const later = { ordering_key: `${ordering_key}0`, dedup_key: "a", on_duplicate: "replace" };
    await callEnqueue(program, later);
    const batch = resultOf(world.enqueueAll([later, { ordering_key }]));
    await untilAwaited(program);
    const own = await resultOf(steps.enqueue(program));
    await program.run("COMMIT");
    expect([own, await batch]).toEqual(["ok", "ok"]);
  });

  test.each([15, 16, 70])("what 0.8.0 allowed commits beside %d replacements", async (count) => {
    await using world = await PostgresWorld.open();
    const [program, neighbour] = [await world.begin(), await world.begin()];
    for (let n = 0; n < count; n++)
      await callEnqueue(neighbour, { ordering_key: "x", dedup_key: "x", on_duplicate: "replace" });
    const [first, second] =
      ordering_key === "user:1" ? [steps.cancel, steps.enqueue] : [steps.enqueue, steps.cancel];
    await first(program);
    const other = resultOf(steps.replace(neighbour));
    await untilAwaited(program);
    const own = await resultOf(second(program));
    await program.run("COMMIT");
    expect([own, await other]).toEqual(["ok", "ok"]);
  });

  test.each(["cancel", "enqueue"])("the caller's lock_timeout ends a wait for %s", async (step) => {
    await using world = await PostgresWorld.open();
    const [holder, program] = [await world.begin(), await world.begin()];
    await steps[step](holder);
    await program.run("SET LOCAL lock_timeout = '80ms'");
    expect(await resultOf(steps.replace(program))).toStartWith("55P03");
  });

  test("a replacement leaves the caller's lock_timeout as it was", async () => {
    await using world = await PostgresWorld.open();
    const program = await world.begin();
    await program.run("SET LOCAL lock_timeout = '7s'");
    await steps.replace(program);
    expect(await program.value("SHOW lock_timeout")).toBe("7s");
  });
});
