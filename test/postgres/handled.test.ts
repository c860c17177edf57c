/** `outbox.handled`, and the inbox that it shares with `outbox inbox run`. */
import { expect, test } from "bun:test";
import type { Queries } from "../../src/store/postgres/queries.ts";
import { resultOf, untilAwaited } from "../fixtures/postgres/program.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { claimOf, MESSAGE, worker } from "../fixtures/store/inbox.ts";

const ALREADY = "OX002 dispatch: this message is handled already";

function handled(
  db: Queries,
  consumer: string | null = null,
  id: string | null = MESSAGE.id,
): Promise<string> {
  return resultOf(
    db.run(`SELECT outbox.handled(id => $id, consumer => $consumer)`, { id, consumer }),
  );
}

test("each consumer handles a message once, however long ago", async () => {
  await using world = await PostgresWorld.open();
  expect([await handled(world.db), await handled(world.db, "mail")]).toEqual(["ok", "ok"]);
  await world.advanceClock(100_000);
  expect(await handled(world.db, "default")).toBe(ALREADY);
  const inbox = await world.inbox();
  expect((await inbox.begin("mail", MESSAGE, worker("a")))?.outcome).toBe("duplicate");
});

test.each([
  ["COMMIT", ALREADY],
  ["ROLLBACK", "ok"],
])("a second receiver waits for the %s of the first", async (end, result) => {
  await using world = await PostgresWorld.open();
  const first = await world.begin();
  await handled(first);
  const second = handled(world.db);
  await untilAwaited(first);
  await first.run(end);
  expect(await second).toBe(result);
});

test("work that a process has begun blocks for a day", async () => {
  await using world = await PostgresWorld.open();
  const inbox = await world.inbox();
  const claim = claimOf(await inbox.begin("default", MESSAGE, worker("a")));
  await world.advanceClock(86_399);
  expect(await handled(world.db)).toBe("OX003 dispatch: somebody else handles this message now");
  await world.advanceClock(1);
  expect([await handled(world.db), await inbox.complete(claim)]).toEqual(["ok", "lost"]);
});

test("a wrong argument is refused by its name", async () => {
  await using world = await PostgresWorld.open();
  for (const id of [null, "7", "0A".repeat(16)])
    expect(await handled(world.db, null, id)).toStartWith("OX001 dispatch: id ");
  for (const consumer of ["", " ", "x".repeat(256)])
    expect(await handled(world.db, consumer)).toStartWith("OX001 dispatch: consumer ");
});

test("work is begun and completed although both responses are lost", async () => {
  await using world = await PostgresWorld.open();
  using relay = await Relay.to(world.path);
  const inbox = await world.inbox(relay.address);
  const first = relay.at("; COMMIT", "cut answer");
  const claim = claimOf(await inbox.begin("default", MESSAGE, worker("a")));
  const second = relay.at(claim.token, "cut answer");
  expect(await inbox.complete(claim)).toBe("completed");
  await Promise.all([first, second]);
  expect(await handled(world.db)).toBe(ALREADY);
});
