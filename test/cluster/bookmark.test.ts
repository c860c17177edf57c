/** Bookmarks rest on transaction IDs, so they meet what changes those. Each test has its servers. */
import { $ } from "bun";
import { expect, setDefaultTimeout, test } from "bun:test";
import { hostEntropy } from "../../src/platform/host.ts";
import type { Queries } from "../../src/store/postgres/queries.ts";
import { SCHEMA } from "../../src/store/postgres/schema.ts";
import { Claimant } from "../../src/store/postgres/settle_and_claim.ts";
import { beginBookmark, hasBookmark } from "../fixtures/postgres/bookmark.ts";
import { clientAt } from "../fixtures/postgres/connecting.ts";
import { Session } from "../fixtures/postgres/database.ts";
import { callEnqueue } from "../fixtures/postgres/program.ts";
import { findPrograms } from "../fixtures/postgres/programs.ts";
import { startServer } from "../fixtures/postgres/server.ts";
import { until } from "../support/workstation.ts";
import { claiming, settlement } from "../support/world.ts";
import { standbyOf, useTransactionIds } from "./standby.ts";

setDefaultTimeout(120_000);

async function start(stack: AsyncDisposableStack, { install = true } = {}) {
  const server = stack.use(await startServer({ settings: { max_prepared_transactions: "2" } }));
  const address = `${server.url}/postgres`;
  const db = stack.use(new Session(address));
  if (install) await db.run(`CREATE SCHEMA outbox; ${SCHEMA}`);
  return { server, address, db };
}

/** Claims what is due, records it as delivered, and returns its destinations. */
async function deliver(db: Queries): Promise<string[]> {
  const claimant = new Claimant(db, hostEntropy);
  const { taken } = await claimant.settleAndClaim(claiming({ defaultLeaseS: 3_600 }));
  const settle = taken.map((claim) => settlement(claim));
  await claimant.settleAndClaim({ ...claiming({ atMost: 0 }), settle });
  return taken.map(({ deliver_to }) => deliver_to).toSorted();
}

test("the next pass finds the messages of a prepared transaction", async () => {
  await using stack = new AsyncDisposableStack();
  const { address, db } = await start(stack);
  const runner = stack.use(clientAt(address));
  await beginBookmark(runner);
  for (const name of ["kept", "undone"]) {
    await db.run("BEGIN");
    await callEnqueue(db, { deliver_to: name });
    await callEnqueue(db, { deliver_to: `${name} in order`, ordering_key: name });
    await db.run(`PREPARE TRANSACTION '${name}'`);
  }
  await callEnqueue(db, { deliver_to: "later" });
  expect(await deliver(runner)).toEqual(["later"]);
  await db.run("ROLLBACK PREPARED 'undone'");
  await db.run("COMMIT PREPARED 'kept'");
  expect(await deliver(runner)).toEqual(["kept", "kept in order"]);
  expect(await hasBookmark(runner)).toBe(true);
});

test.each(["lower", "higher"])("a dump works on a server with %s transaction IDs", async (ids) => {
  await using stack = new AsyncDisposableStack();
  const [from, to] = [await start(stack), await start(stack, { install: false })];
  await useTransactionIds((ids === "lower" ? from : to).db, 100);
  await callEnqueue(from.db, { deliver_to: "plain" });
  for (const name of ["first", "second", "third"])
    await callEnqueue(from.db, { deliver_to: name, ordering_key: "k" });
  const { bin } = await findPrograms();
  await $`${bin}/pg_dump ${from.address} | ${bin}/psql -q -v ON_ERROR_STOP=1 ${to.address}`.quiet();

  const runner = stack.use(clientAt(to.address));
  await beginBookmark(runner);
  expect(await deliver(runner)).toEqual(["first", "plain"]);
  expect(await deliver(runner)).toEqual(["second"]);
  // The server now uses the IDs that the restored rows have from the other one.
  await useTransactionIds(to.db, 200);
  await callEnqueue(to.db, { deliver_to: "new" });
  expect(await deliver(runner)).toEqual(["new", "third"]);
  expect(await deliver(runner)).toEqual([]);
});

test("a runner misses nothing on a promoted standby that reuses transaction IDs", async () => {
  await using stack = new AsyncDisposableStack();
  const { server, address, db } = await start(stack);
  await callEnqueue(db, { deliver_to: "replicated" });
  const standby = await standbyOf(address, stack);
  const follower = stack.use(new Session(standby));
  await follower.run("ALTER SYSTEM SET primary_conninfo = ''");
  await follower.run("SELECT pg_reload_conf()");
  await until(async () => (await db.run("TABLE pg_stat_replication")) === 0);

  const runner = stack.use(clientAt(address.replace("@", `@${new URL(standby).host},`)));
  await beginBookmark(runner);
  await useTransactionIds(db, 100);
  expect(await deliver(runner)).toEqual(["replicated"]);
  await server[Symbol.asyncDispose]();
  await follower.run("SELECT pg_promote()");
  await callEnqueue(follower, { deliver_to: "before the first pass" });
  await until(() => runner.value<boolean>("SELECT true").catch(() => false));
  expect(await hasBookmark(runner)).toBe(false);
  await beginBookmark(runner);
  await callEnqueue(follower, { deliver_to: "after it" });
  expect(await deliver(runner)).toEqual(["after it", "before the first pass", "replicated"]);
});
