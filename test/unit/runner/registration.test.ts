import { expect, test } from "bun:test";
import { OutboxError } from "../../../src/core/errors.ts";
import { Connection } from "../../../src/runner/connection.ts";
import { RunnerRegistration } from "../../../src/runner/registration.ts";
import { createStore } from "../../../src/store/sqlite/engine.ts";
import { claiming, HOLDER } from "../../support/world.ts";
import { countedEntropy, handClock, memory } from "../../support/basics.ts";

/** A runner whose first claim is committed, but ends in an error that closes the connection. */
async function afterLostAnswer(path: string) {
  const store = createStore(memory(), path, { clock: handClock(), entropy: countedEntropy() });
  const program = { version: "1.0.0", path: "/bin" };
  const registration = new RunnerRegistration(
    { holder: HOLDER, isGone: () => false, program },
    false,
  );
  let openings = 0;
  const connection = new Connection(handClock(), async () => {
    openings += 1;
    registration.opened();
    return { ...store, close: async () => {} };
  });
  const claim = connection.use(async () => {
    await store.settleAndClaim({ ...claiming(), enter: await registration.next(store) });
    throw new OutboxError("io", "the answer was lost");
  });
  await claim.catch(() => {});
  expect((await store.runners()).running).toMatchObject([{ holder: HOLDER }]);
  return { store, registration, connection, openings: () => openings };
}

test("a runner reopens its file to end a registration that it never saw committed", async () => {
  const { store, registration, connection } = await afterLostAnswer("outbox.db");
  await registration.remove(connection);
  expect(await store.runners()).toMatchObject({ running: [], ended: { holder: HOLDER } });
});

test("a runner that ends does not reopen a removed file, which would create it", async () => {
  const { registration, connection, openings } = await afterLostAnswer("outbox.db");
  await connection.close();
  await registration.remove(connection);
  expect(openings()).toBe(1);
});

test("a runner that ends does not wait for a server that has failed", async () => {
  const { registration, connection, openings } = await afterLostAnswer("postgres://server/app");
  await registration.remove(connection);
  expect(openings()).toBe(1);
});
