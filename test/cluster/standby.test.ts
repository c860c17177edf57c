/** An address with a standby and its primary: which host is used, and what `status` says. */
import { expect, test } from "bun:test";
import { bunDriver } from "../../src/store/postgres/drivers/bun.ts";
import { serverHealth } from "../../src/store/postgres/health.ts";
import { ServerWatcher } from "../../src/store/postgres/watcher.ts";
import { ID, TestHome } from "../support/home.ts";
import { until } from "../support/workstation.ts";
import { clientAt } from "../fixtures/postgres/connecting.ts";
import { startServer } from "../fixtures/postgres/server.ts";
import { standbyOf } from "./standby.ts";

const ENQUEUE = ["enqueue", "--kind", "k", "--to", "d", "--db"];

test("writers and the watcher skip a standby until it is promoted", async () => {
  await using stack = new AsyncDisposableStack();
  const place = stack.use(new TestHome());
  const server = stack.use(await startServer());
  const primary = `${server.url}/postgres`;
  await place.runInProcess(["migrate", "--install", "--db", primary], { stdout: /schema \d/ });
  const standby = await standbyOf(primary, stack);
  const both = primary.replace("@", `@${new URL(standby).host},`);
  const [writer, follower] = [stack.use(clientAt(both)), stack.use(clientAt(standby))];
  const watcher = new ServerWatcher(bunDriver, both, () => {}, { credentials: () => ({}) });
  stack.defer(() => watcher.close());

  await until(async () => (await serverHealth(writer)).hasAsynchronousStandby);
  await place.runInProcess(["status", "--db", both], { stdout: /replicates asynchronously/ });
  await place.runInProcess(["status", "--db", standby], {
    code: 1,
    stdout: /the server is a standby/,
  });
  const { advice } = await serverHealth(follower);
  expect([await writer.run(advice.standbys), await follower.run(advice.primary)]).toEqual([1, 1]);
  await place.runInProcess([...ENQUEUE, standby], {
    code: 75,
    stderr: /is read-only.*nothing was stored/s,
  });
  await place.runInProcess([...ENQUEUE, both], { stdout: ID });
  await until(async () => (await follower.run(`TABLE outbox.dispatch_outbox`)) === 1);
  expect(await place.jsonInProcess(["ls", "--db", standby])).toHaveLength(1);
  await until(() => watcher.isListening);

  await server[Symbol.asyncDispose]();
  await until(() => !watcher.isListening);
  await follower.run(`SELECT pg_promote()`);
  await until(() => watcher.isListening);
  await place.runInProcess([...ENQUEUE, both], { stdout: ID });
  expect(await writer.run(`TABLE outbox.dispatch_outbox`)).toBe(2);
});

test("a replayed enqueue waits for the synchronous standby", async () => {
  await using stack = new AsyncDisposableStack();
  const place = stack.use(new TestHome());
  const primary = `${stack.use(await startServer()).url}/postgres`;
  await place.runInProcess(["migrate", "--install", "--db", primary], { stdout: /schema \d/ });
  const follower = stack.use(clientAt(await standbyOf(primary, stack)));
  const client = stack.use(clientAt(primary));
  await client.run(`ALTER SYSTEM SET synchronous_standby_names = '*'`);
  await client.run(`ALTER SYSTEM SET synchronous_commit = remote_apply`);
  await client.run(`SELECT pg_reload_conf()`);
  await until(
    async () =>
      (await client.run(`SELECT FROM pg_stat_replication WHERE sync_state = 'sync'`)) === 1,
  );
  await follower.run(`SELECT pg_wal_replay_pause()`);
  await until(() => follower.value<boolean>(`SELECT pg_get_wal_replay_pause_state() = 'paused'`));

  const enqueued = place.runInProcess([...ENQUEUE, primary], { stdout: ID });
  const waiting = `FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND application_name = 'outbox'`;
  // This leaves the first attempt committed on the primary alone.
  await until(
    async () => (await client.run(`SELECT pg_terminate_backend(pid, 60000) ${waiting}`)) === 1,
  );
  await until(async () => (await client.run(`SELECT ${waiting}`)) === 1);
  expect(await follower.run(`TABLE outbox.dispatch_outbox`)).toBe(0);
  await follower.run(`SELECT pg_wal_replay_resume()`);
  await enqueued;
  expect(await follower.run(`TABLE outbox.dispatch_outbox`)).toBe(1);
});
