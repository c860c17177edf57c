/** Crashes and failovers at each step of a pass that commits without waiting for the disk. */
import { expect, test } from "bun:test";
import { hostEntropy } from "../../src/platform/host.ts";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { Claimant } from "../../src/store/postgres/settle_and_claim.ts";
import { until } from "../support/workstation.ts";
import { clientAt, failureOf } from "../fixtures/postgres/connecting.ts";
import { beforeConfirming, CLAIM_LOCK, contend } from "../fixtures/postgres/contention.ts";
import { startServer } from "../fixtures/postgres/server.ts";
import { claiming, only, passOptions, settlement } from "../support/world.ts";
import { standbyOf } from "./standby.ts";

const BEFORE = "delivering 1, pending 0";
const AFTER = "delivered 1, delivering 1";
const WAITING = `SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'`;

/** Asks on a new connection, because servers come and go. */
async function ask<T>(address: string, sql: string): Promise<T> {
  await using client = clientAt(address);
  return await client.value<T>(sql);
}

function state(address: string): Promise<string> {
  const sql = `SELECT string_agg(status || ' ' || attempt, ', ' ORDER BY seq)`;
  return ask(address, `${sql} FROM outbox.dispatch_outbox`);
}

/** A contended runner whose next pass delivers message 1 and claims message 2. */
async function scene(stack: AsyncDisposableStack, loss: "crash" | "failover", sync = "on") {
  const settings = { autovacuum: "off", bgwriter_lru_maxpages: "0" };
  const server = stack.use(await startServer({ settings }));
  const primary = `${server.url}/postgres`;
  const admin = stack.use(clientAt(primary));
  await admin.run(`CREATE SCHEMA outbox; ${SCHEMA};
    SELECT outbox.enqueue('k', 'd') FROM generate_series(1, 2);
    ALTER ROLE postgres SET synchronous_commit = ${sync}`);
  const survivor = loss === "crash" ? primary : await standbyOf(primary, stack);
  if (loss === "failover") {
    await admin.run(`ALTER SYSTEM SET synchronous_standby_names = '*'`);
    await admin.run(`SELECT pg_reload_conf()`);
    await until(
      async () =>
        (await admin.run(`SELECT FROM pg_stat_replication WHERE sync_state = 'sync'`)) === 1,
    );
  }
  const hosts = primary.replace("/postgres@", `/postgres@${new URL(survivor).host},`);
  const client = stack.use(clientAt(hosts, { limits: { answerMs: 5_000, lockMs: 1_000 } }));
  const runner = new Claimant(client, hostEntropy);
  const claim = only((await runner.settleAndClaim(claiming({ atMost: 1 }))).taken);
  await contend(runner, primary);
  const walWriter = await admin.value<number>(
    `SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'`,
  );
  return {
    primary,
    survivor,
    admin,
    client,
    runner,
    pass: { ...claiming(), settle: [settlement(claim)] },
    /** From now on, a commit that skips the sync stays in memory until another one syncs. */
    stopWalWriter: () => process.kill(walWriter, "SIGSTOP"),
    async lose(): Promise<void> {
      // When one of its processes is killed, the server ends all others and recovers from its WAL.
      process.kill(walWriter, "SIGKILL");
      await failureOf(admin.run(`SELECT pg_sleep(60)`));
      if (loss === "failover") {
        await server[Symbol.asyncDispose]();
        await ask(survivor, `SELECT pg_promote()`);
      }
      await until(() => state(survivor).then(Boolean, () => false));
    },
  };
}

const LOSSES = ["crash", "failover"] as const;

test.each(LOSSES)("what a pass has returned survives a %s", async (loss) => {
  await using stack = new AsyncDisposableStack();
  const it = await scene(stack, loss);
  it.stopWalWriter();
  await it.runner.settleAndClaim(it.pass);
  await it.lose();
  expect(await state(it.survivor)).toBe(AFTER);
});

test.each(LOSSES)("a pass that a %s undoes fails, and can be repeated", async (loss) => {
  await using stack = new AsyncDisposableStack();
  const it = await scene(stack, loss);
  it.stopWalWriter();
  const seen: string[] = [];
  beforeConfirming(it.client, async () => {
    seen.push(await state(it.primary));
    await it.lose();
    seen.push(await state(it.survivor));
    // The confirmation travels on a new connection, and so reaches the server that lacks the pass.
    await until(() => it.client.run(`SELECT 1`).then(Boolean, () => false));
  });
  const failure = await it.runner.settleAndClaim(it.pass).catch((error: unknown) => error);
  expect(seen).toEqual([AFTER, BEFORE]);
  expect(String(failure)).toContain("in a crash or failover");
  expect(await it.runner.settleAndClaim(it.pass)).toMatchObject({
    settled: [{ result: "applied" }],
    taken: [{ seq: 2, attempt: 1 }],
  });
  expect(await state(it.survivor)).toBe(AFTER);
});

test.each(LOSSES)("an outcome that a repeated pass only finds survives a %s", async (loss) => {
  await using stack = new AsyncDisposableStack();
  const it = await scene(stack, loss);
  it.stopWalWriter();
  const pass = passOptions({ settle: it.pass.settle });
  beforeConfirming(it.client, () => Promise.reject(new Error("cut")));
  expect(await it.runner.settleAndClaim(pass).catch(String)).toBe("Error: cut");
  expect(only((await it.runner.settleAndClaim(pass)).settled).result).toBe("applied");
  await it.lose();
  expect(await state(it.survivor)).toBe("delivered 1, pending 0");
});

test("a pass waits for its standby without the lock, and its retries do not pile up", async () => {
  await using stack = new AsyncDisposableStack();
  const { admin, runner, pass, survivor } = await scene(stack, "failover", "remote_apply");
  const follower = stack.use(clientAt(survivor));
  await follower.run(`SELECT pg_wal_replay_pause()`);
  await until(() => follower.value<boolean>(`SELECT pg_get_wal_replay_pause_state() = 'paused'`));
  const attempt = (): Promise<string> => runner.settleAndClaim(pass).then(() => "passed", String);

  expect(await attempt()).toContain("no response");
  await admin.run(`SET lock_timeout = '1s'; SELECT ${CLAIM_LOCK}`);
  expect(await attempt()).toContain("no response");
  expect(await attempt()).toContain("locked");
  expect([await admin.run(WAITING), await state(survivor)]).toEqual([2, BEFORE]);

  await follower.run(`SELECT pg_wal_replay_resume()`);
  await until(async () => (await admin.run(WAITING)) === 0);
  expect([await attempt(), await state(survivor)]).toEqual(["passed", AFTER]);
});
