/** While many producers are enqueueing, runners poll, and commits do not notify. */
import { expect } from "bun:test";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { Traffic } from "../../src/store/postgres/traffic.ts";
import { freshRole } from "../fixtures/postgres/database.ts";
import { callEnqueue } from "../fixtures/postgres/program.ts";
import { connectTo } from "../fixtures/postgres/server.ts";
import { handClock } from "../support/basics.ts";
import { rareTest, test } from "../support/matrix.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { claiming } from "../support/world.ts";

/** A runner that handles none of the messages, unless `options` has another claim. */
async function startRunner(world: PostgresWorld, holder: string, options: object = {}) {
  const store = await world.connect();
  const idle = { ...claiming({ defaultLeaseS: null }), holder, isNotified: true };
  const pass = () => store.settleAndClaim({ ...idle, ...options });
  await pass();
  return { pass, pollsInMs: () => store.nextInMs(1_000) };
}

/** Enqueues twenty times. After each time, every runner makes a pass. */
async function traffic(world, runners, { gapMs = 5, size = 2 } = {}): Promise<void> {
  for (let round = 0; round < 20; round += 1) {
    await world.advanceClock(gapMs / 1_000);
    await world.enqueueAll(Array.from({ length: size }, () => ({})));
    for (const runner of runners) await runner.pass();
  }
}

async function commitNotifies(world: PostgresWorld): Promise<boolean> {
  await using listener = connectTo(world.path);
  const first = Promise.withResolvers<string>();
  await listener.listen(world.db.schema, first.resolve);
  await world.enqueue();
  await world.db.run(`NOTIFY ${world.db.schema}, 'later'`);
  return (await first.promise) === "";
}

test("under traffic all runners poll, and after a quiet moment commits notify again", async () => {
  await using world = await PostgresWorld.open();
  const busy = await startRunner(world, "busy", claiming());
  const idle = await startRunner(world, "idle");
  expect(await commitNotifies(world)).toBe(true);

  await traffic(world, [busy, idle]);
  expect([await busy.pollsInMs(), await idle.pollsInMs()]).toEqual([10, 60]);
  expect(await commitNotifies(world)).toBe(false);

  await world.advanceClock(0.4);
  await idle.pass();
  expect(await commitNotifies(world)).toBe(true);
});

rareTest.each([
  ["single messages, however quick", { size: 1, gapMs: 1 }, null],
  ["batches that are rarer than polls", { size: 20, gapMs: 65 }, null],
  ["large batches that are rarer than polls", { size: 200, gapMs: 300 }, null],
  ["batches that are more frequent than polls", { size: 20, gapMs: 40 }, 60],
  ["a clock that stands still, as under fake timers", { size: 20, gapMs: 0 }, null],
])("with %s (%j), the time to the next poll is %p", async (_, shape, expected) => {
  await using world = await PostgresWorld.open();
  const runner = await startRunner(world, "idle");
  await traffic(world, [runner], shape);
  expect(await runner.pollsInMs()).toBe(expected);
  expect(await commitNotifies(world)).toBe(expected === null);
});

/** A message arrives every `everyMs`, and the runner makes a pass every `passMs`. */
async function stream(world, runner, { everyMs, passMs }): Promise<void> {
  for (let pass = 0; pass < 6; pass += 1) {
    for (let ms = 0; ms < passMs; ms += everyMs) {
      await world.advanceClock(everyMs / 1_000);
      await world.enqueue();
    }
    await runner.pass();
  }
}

rareTest.each([
  [{ everyMs: 10, passMs: 100 }, false],
  [{ everyMs: 10, passMs: 600 }, false],
  [{ everyMs: 15, passMs: 300 }, false],
  [{ everyMs: 25, passMs: 300 }, true],
  [{ everyMs: 100, passMs: 1_000 }, true],
])("beside a slow runner (%j), commits notify: %p", async (shape, notifies) => {
  await using world = await PostgresWorld.open();
  const runner = await startRunner(world, "slow");
  await stream(world, runner, shape);
  expect(await commitNotifies(world)).toBe(notifies);

  await world.advanceClock(0.4 + (3 * shape.passMs) / 1_000);
  await runner.pass();
  expect(await commitNotifies(world)).toBe(true);
});

rareTest("a runner polls if single messages are waiting in line for their commits", async () => {
  await using world = await PostgresWorld.open();
  const runner = await startRunner(world, "idle");
  const producers = [await world.begin(), await world.begin()];
  for (let round = 0; round < 10; round += 1) {
    await world.advanceClock(0.001);
    await producers[round % 2].run("COMMIT; BEGIN");
    await callEnqueue(producers[round % 2], {});
    await runner.pass();
  }
  expect(await commitNotifies(world)).toBe(false);
  for (const producer of producers) await producer.run("ROLLBACK");
});

rareTest("a runner keeps polling for five seconds while a silent transaction is open", async () => {
  await using world = await PostgresWorld.open();
  const runner = await startRunner(world, "idle");
  await traffic(world, [runner]);
  const straggler = await world.begin();
  await callEnqueue(straggler, {});

  const polls = [];
  for (const seconds of [1, 4.9, 0.2]) {
    await world.advanceClock(seconds);
    await runner.pass();
    polls.push(await runner.pollsInMs());
  }
  expect(polls).toEqual([60, 60, null]);
  expect(await commitNotifies(world)).toBe(true);
  await straggler.run("ROLLBACK");
});

// The server's own snapshot would include the transactions of other tests.
test("the polls end with the last silent transaction, whatever has begun since", () => {
  const clock = handClock();
  const runner = new Traffic(clock);
  const claim = (last_seq: number, xmin: number, xmax: number) => {
    clock.advance(0.001);
    runner.beforeClaim(true);
    runner.afterClaim({ last_seq, overlaps: true, xmin, xmax }, false);
    return runner.pollInMs();
  };
  for (let seq = 1; seq <= 10; seq += 1) claim(seq, 1, 1);

  clock.advance(1);
  const polls = [claim(10, 5, 5), claim(10, 5, 8), claim(10, 7, 20), claim(10, 8, 30)];
  expect(polls).toEqual([60, 60, 60, null]);
});

rareTest.each([
  ["a killed runner no longer makes commits notify", false],
  ["a runner that never polls is still notified", true],
])("after a roll call, %s", async (_, isAlive) => {
  await using world = await PostgresWorld.open();
  const other = await startRunner(world, "other", { isNotified: undefined });
  const runner = await startRunner(world, "polling");
  for (const expected of [true, isAlive]) {
    await world.advanceClock(2.1);
    await traffic(world, isAlive ? [runner, other] : [runner], { size: 10 });
    expect(await commitNotifies(world)).toBe(expected);
  }
});

rareTest(
  "a runner that cannot be notified is no sleeper, and leaves polling to its watcher",
  async () => {
    await using world = await PostgresWorld.open();
    await startRunner(world, "pooled");
    const runner = await startRunner(world, "pooled", { isNotified: false });
    expect(await commitNotifies(world)).toBe(false);
    await traffic(world, [runner]);
    expect(await runner.pollsInMs()).toBeNull();
  },
);

rareTest.each([
  ["UPDATE ON outbox.dispatch_sleepers", false],
  ["EXECUTE ON FUNCTION outbox.arrivals", true],
])("with a runner that lacks %s, commits notify: %p", async (privilege, notifies) => {
  await using world = await PostgresWorld.open(SCHEMA);
  const role = await freshRole();
  await world.db.run(`GRANT USAGE ON SCHEMA ${world.db.schema} TO ${role};
    GRANT ALL ON ALL TABLES IN SCHEMA ${world.db.schema} TO ${role};
    GRANT ALL ON ALL FUNCTIONS IN SCHEMA ${world.db.schema} TO ${role};
    REVOKE ${privilege} FROM ${role}, PUBLIC`);
  await world.client.run(`SET ROLE ${role}`);
  const pass = () => world.claim({ defaultLeaseS: null }, { isNotified: true });
  await traffic(world, [{ pass }], { size: 10 });
  expect(await commitNotifies(world)).toBe(notifies);
});
