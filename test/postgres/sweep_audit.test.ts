/** Runners that sweep at the same time count in the same audit row. */
import { expect } from "bun:test";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { until } from "../fixtures/library.ts";
import { attempt, OPERATOR, sweep } from "../fixtures/store/reading.ts";
import { rareTest, test } from "../support/matrix.ts";
import { PostgresWorld } from "../support/postgres_world.ts";

const FIVE = JSON.stringify({ delivered: 5, acked: 0, dead_letter: 0, expired: 0, inbox: 0 });

function countFive(auditId: number | null = null): string {
  return `SELECT outbox.account_sweep(${auditId}, '${FIVE}', outbox.clock())`;
}

function counts({ db }: PostgresWorld): Promise<number[]> {
  return db.value(`SELECT json_agg(details::json -> 'delivered' ORDER BY id)
    FROM outbox.admin_events WHERE action = 'dispatch.sweep'`);
}

async function sweepOne(world: PostgresWorld): Promise<void> {
  await attempt(world, [{}]);
  await world.advanceClock(1);
  await sweep(world.store, { deliveredS: 1 });
}

rareTest(
  "a sweep waits for one that begins or raises the day's row, and loses no count",
  async () => {
    // Without the timeout, the result does not depend on the speed of the machine.
    const patient = SCHEMA.replace("lock_timeout = '1s'", "lock_timeout = 0");
    await using world = await PostgresWorld.open(patient);
    const pid = await world.client.value<number>("SELECT pg_backend_pid()");
    const isBlocked = () => world.db.value<boolean>(`SELECT pg_blocking_pids(${pid}) <> '{}'`);

    for (const total of [6, 12]) {
      const other = await world.begin();
      await other.run(countFive());
      let hasEnded = false;
      const sweeping = sweepOne(world).finally(() => (hasEnded = true));
      await until(() => hasEnded || isBlocked());
      await other.run("COMMIT");
      await sweeping;
      expect(await counts(world)).toEqual([total]);
    }
  },
);

rareTest("a frozen runner that has locked the day's row does not stop a sweep", async () => {
  await using world = await PostgresWorld.open();
  await sweepOne(world);
  const frozen = await world.begin();
  await frozen.run(countFive());
  await sweepOne(world);
  await frozen.run("COMMIT");
  expect(await counts(world)).toEqual([6, 1]);
});

test("a sweep never writes to the entry of a person, even if it is given that ID", async () => {
  await using world = await PostgresWorld.open();
  await world.store.cancel({ seq: (await world.enqueue()).seq }, OPERATOR);
  const [entry] = await world.sql<{ id: number }>("SELECT * FROM admin_events");
  await world.db.run(countFive(entry.id));
  expect(await world.sql("SELECT * FROM admin_events")).toContainEqual(entry);
  expect(await counts(world)).toEqual([5]);
});
