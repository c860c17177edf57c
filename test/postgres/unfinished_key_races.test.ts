/** `keep_while_unfinished` beside other open transactions, and after a lost answer. */
import { expect, test } from "bun:test";
import { enqueueAll, prepareRequest } from "../../src/store/postgres/enqueue.ts";
import { uncommitted } from "../fixtures/postgres/overlap.ts";
import { callEnqueue, resultOf } from "../fixtures/postgres/program.ts";
import { BY, FIRST, PURGE, RETRY } from "../fixtures/store/changes.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { claiming, only, request } from "../support/world.ts";

const SINGLE = { dedup_key: "k", on_duplicate: "keep_while_unfinished" } as const;
const UNFINISHED = "dispatch_outbox WHERE status IN ('pending', 'delivering')";

/** Opens an outbox in which a cancelled message holds the key. */
async function withEndedHolder(): Promise<PostgresWorld> {
  const world = await PostgresWorld.open();
  await world.store.cancel(await world.enqueue(SINGLE), BY);
  return world;
}

test("an open duplicate blocks neither another producer nor a runner", async () => {
  await using world = await PostgresWorld.open();
  const ordered = { ...SINGLE, ordering_key: "o" };
  await world.enqueue(ordered);
  for (const program of [await world.begin(), await world.begin()])
    expect(await callEnqueue(program, ordered)).toMatchObject({ outcome: "duplicate" });

  await world.settle(only(await world.claim()));
  expect(await world.enqueue(ordered)).toMatchObject({ outcome: "created" });
});

test("the second of two takeovers is a duplicate of the first", async () => {
  await using world = await withEndedHolder();
  const first = await uncommitted(world);
  const { id } = await callEnqueue(first.db, SINGLE);
  const second = await first.commitDuring(world.enqueue(SINGLE));
  expect(second).toMatchObject({ outcome: "duplicate", id });
});

test("a holder that is retried meanwhile keeps the key", async () => {
  await using world = await withEndedHolder();
  const operator = await uncommitted(world);
  await operator.store.retry(FIRST, RETRY);
  const answer = await operator.commitDuring(world.enqueue(SINGLE));
  expect(answer).toMatchObject({ outcome: "duplicate", seq: 1, status: "pending" });
});

test("a holder that is purged meanwhile leaves the key free", async () => {
  await using world = await withEndedHolder();
  const operator = await uncommitted(world);
  await operator.store.purge(FIRST, PURGE);
  expect(await operator.commitDuring(world.enqueue(SINGLE))).toMatchObject({ outcome: "created" });
});

test("a holder that is claimed just before its expiry keeps the key", async () => {
  await using world = await PostgresWorld.open();
  await world.enqueue({ ...SINGLE, expires_at: world.now + 1 });
  const runner = await uncommitted(world);
  expect((await runner.store.settleAndClaim(claiming())).taken).toHaveLength(1);
  await world.advanceClock(2);
  const answer = await runner.commitDuring(world.enqueue(SINGLE));
  expect(answer).toMatchObject({ outcome: "duplicate", status: "delivering" });
});

test.each(["REPEATABLE READ", "SERIALIZABLE"])(
  "under %s, a takeover after the snapshot is a serialization failure",
  async (isolation) => {
    await using world = await withEndedHolder();
    const program = await world.begin();
    await program.run(`SET TRANSACTION ISOLATION LEVEL ${isolation}; SELECT 1`);
    await world.enqueue(SINGLE);
    expect(await resultOf(callEnqueue(program, SINGLE))).toStartWith("40001");
    expect(await world.count(UNFINISHED)).toBe(1);
  },
);

test("a request that is sent again returns its own message, whoever has the key", async () => {
  await using world = await PostgresWorld.open();
  const lost = prepareRequest(request(SINGLE), world.deps.entropy);
  const sendAgain = async (): Promise<void> =>
    expect(await enqueueAll(world.db, [lost])).toMatchObject([{ outcome: "created", seq: 1 }]);
  await sendAgain();
  await sendAgain();
  await world.settle(only(await world.claim()));
  await sendAgain();

  await world.enqueue(SINGLE);
  await sendAgain();
  await world.settle(only(await world.claim()));
  await sendAgain();
  expect(await world.count("dispatch_outbox")).toBe(2);
});
