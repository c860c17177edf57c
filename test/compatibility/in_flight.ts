/** Calls that begin on the schema of the previous release, wait for a migration, and end after it. */
import { expect, test } from "bun:test";
import type { Dispatch } from "../../src/core/dispatch.ts";
import { migrationScript } from "../../src/store/postgres/migration_script.ts";
import { readSchemaState } from "../../src/store/postgres/version.ts";
import type { Store } from "../../src/store/store.ts";
import { until } from "../support/workstation.ts";
import { admin, type Fresh } from "../fixtures/postgres/database.ts";
import { CIRCUIT, claiming, FAILED, only, request, settlement } from "../support/world.ts";
import { freshRoles, restorePostgres } from "./postgres_dump.ts";
import { PREVIOUS } from "./releases.ts";

const SENDER = { holder: "shop 7 7", leaseS: 15, perDestination: 9, circuit: CIRCUIT };
const ONE = claiming({ atMost: 1 });

/** Each call finds message 1 claimed and message 2 due. */
const CALLS: Record<string, (store: Store, claim: Dispatch) => Promise<void>> = {
  "a claim": async (store) => {
    expect(only((await store.settleAndClaim(ONE)).taken).seq).toBe(2);
  },
  "a delivery and the next claim": async (store, claim) => {
    const passed = await store.settleAndClaim({ ...ONE, settle: [settlement(claim)] });
    expect(passed).toMatchObject({ settled: [{ result: "applied" }], taken: [{ seq: 2 }] });
  },
  "a failure and the next claim": async (store, claim) => {
    const passed = await store.settleAndClaim({ ...ONE, settle: [settlement(claim, FAILED)] });
    expect(passed).toMatchObject({ settled: [{ result: "applied" }], taken: [{ seq: 2 }] });
  },
  "a 400 and the next claim": async (store, claim) => {
    const refused = { ...FAILED, report: { ...FAILED.report, status: 400 } };
    const passed = await store.settleAndClaim({ ...ONE, settle: [settlement(claim, refused)] });
    expect(passed).toMatchObject({ settled: [{ result: "applied" }], taken: [{ seq: 2 }] });
  },
  "a paced drain that finds nothing": async (store) => {
    const options = claiming({ paceS: 1, perDestination: 1 });
    expect((await store.settleAndClaim({ ...options, dueBy: 4e9 })).taken).toEqual([]);
  },
  "an enqueue that claims": async (store) => {
    expect((await store.enqueueClaimed(request(), SENDER)).claim).toMatchObject({ seq: 3 });
  },
  "a sweep": async (store) => {
    const kept = { deliveredS: 1, deadLetterS: 1, inboxS: 0 };
    expect(await store.sweep(kept, () => true)).toMatchObject({ removed: 0 });
  },
  "an acknowledgement": async (store, claim) => {
    expect(await store.ack({ seq: 1 }, claim.ack_token ?? "")).toBe("acked");
  },
};

/** Returns a database of the previous release without messages. */
export async function emptyRelease(): Promise<Fresh> {
  const database = await restorePostgres(PREVIOUS, await freshRoles());
  await database.db.run(`TRUNCATE outbox.dispatch_outbox, outbox.dispatch_holds,
    outbox.dispatch_destinations RESTART IDENTITY CASCADE`);
  return database;
}

/** Migrates the database, makes a call, and commits once that call is waiting for the migration. */
export async function duringMigration<T>({ db }: Fresh, call: () => Promise<T>): Promise<T> {
  const revision = (await readSchemaState(db))?.revision ?? 1;
  await db.run(`BEGIN; ${migrationScript(db.schema, revision)}`);

  const pid = await db.value<number>(`SELECT pg_backend_pid()`);
  const commitOnceWaitedFor = async (): Promise<void> => {
    await until(() =>
      admin.value(`SELECT EXISTS (SELECT FROM pg_locks
        WHERE NOT granted AND ${pid} = ANY (pg_blocking_pids(pid)))`),
    );
    await db.run(`COMMIT`);
  };
  const [result] = await Promise.all([call(), commitOnceWaitedFor()]);
  return result;
}

/** Declares a test for each of `CALLS`. */
export function storeCallsInFlight(open: (address: string) => Promise<Store>): void {
  test.each(Object.entries(CALLS))("%s survives a migration", async (_, call) => {
    await using schema = await emptyRelease();
    await using stack = new AsyncDisposableStack();
    const store = stack.adopt(await open(schema.address), (it) => it.close());
    await store.enqueue([request({ ack_required: true }), request()]);
    const claim = only((await store.settleAndClaim(ONE)).taken);

    await duringMigration(schema, () => call(store, claim));
  });
}
