/** The watcher of a server. While it listens, only a notification makes it report a change. */
import { expect } from "bun:test";
import { bunDriver } from "../../src/store/postgres/drivers/bun.ts";
import { ServerWatcher } from "../../src/store/postgres/watcher.ts";
import { watchDatabase } from "../../src/store/open.ts";
import { rareTest, test } from "../support/matrix.ts";
import { DISPATCH, until, Workstation } from "../support/workstation.ts";
import { admin, SERVER_URL, uniqueName } from "../fixtures/postgres/database.ts";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { connectTo } from "../fixtures/postgres/server.ts";

rareTest(
  "it gets notifications, polls while the server is down, and then listens on another host",
  async () => {
    const schema = uniqueName();
    using first = await Relay.to(`${SERVER_URL}/postgres?schema=${schema}`);
    using second = await Relay.to(SERVER_URL);
    second.isRefusing = true;
    const address = first.address.replace("/postgres?", `,${new URL(second.address).host}$&`);
    let changes = 0;
    using stack = new DisposableStack();
    const watcher = new ServerWatcher(bunDriver, address, () => (changes += 1), {
      credentials: () => ({}),
    });
    stack.defer(() => watcher.close());
    const hears = async (): Promise<void> => {
      await until(() => watcher.isListening);
      changes = 0;
      await admin.run(`NOTIFY ${schema}, 'the echo of another runner'; NOTIFY ${schema}`);
      await until(() => changes > 0);
      expect([changes, watcher.isListening]).toEqual([1, true]);
    };
    await hears();
    first.isRefusing = true;
    first.cut();
    await until(() => changes > 1);
    second.isRefusing = false;
    await hears();
  },
);

test("acknowledging a message with an ordering key notifies a sleeping runner", async () => {
  await using server = await reusedSchema();
  using host = new Workstation().settings({ database: server.address, dispatch: DISPATCH });
  const stdin = '{"kind":"a","deliver_to":"me","ordering_key":"k","ack_required":true}';
  const id = await host.runLine("enqueue --batch -", { stdin });
  await host.runLine("run --once");
  const token = await server.db.value<string>(`SELECT ack_token FROM outbox.dispatch_outbox`);
  await server.db.run(`INSERT INTO outbox.dispatch_sleepers VALUES ('idle', outbox.clock() + 600)`);
  await using listener = connectTo(server.address);
  const { promise, resolve } = Promise.withResolvers<string>();
  await listener.listen(server.name, resolve);
  await host.runLine(`ack ${id} ${token}`);
  await admin.run(`NOTIFY ${server.name}, 'later'`);
  expect(await promise).toBe("");
});

test("for a viewer it reports changes without a connection", async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const watcher = watchDatabase("postgres://127.0.0.1:1/d", resolve);
  await promise;
  watcher.close();
  expect(watcher.check()).toBe("same");
});
