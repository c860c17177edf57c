/**
 * Part of `npm run test:upgrade`: the real store, binary and library of the previous release on
 * PostgreSQL, with a call in flight during the migration.
 */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import pg from "pg";
import type * as library from "../../src/index.ts";
import { MIGRATIONS } from "../../src/store/postgres/schema.ts";
import { countedEntropy, handClock } from "../support/basics.ts";
import { until, Workstation } from "../support/workstation.ts";
import { duringMigration, emptyRelease, storeCallsInFlight } from "./in_flight.ts";
import { buildRelease, PREVIOUS, runWith, succeed } from "./releases.ts";
import { SETTINGS } from "./scenario.ts";

const CHECKOUT = await buildRelease(PREVIOUS);
const PATIENT_MS = 600_000;

function released(path: string) {
  return import(join(CHECKOUT, "src", path));
}

describe("its store", () => {
  storeCallsInFlight(async (url) => {
    const { Client } = await released("store/postgres/connection/client.ts");
    const { bunDriver } = await released("store/postgres/drivers/bun.ts");
    const { createStore } = await released("store/postgres/engine.ts");
    const limits = { connectMs: PATIENT_MS, idleMs: PATIENT_MS };
    const client = new Client({ driver: bunDriver, url, lockTimeoutMs: PATIENT_MS, limits });
    return createStore(client, { clock: handClock(), entropy: countedEntropy() });
  });
});

describe("its binary", () => {
  test.each([
    ["enqueue --kind k --to d --now --json", { outcome: "created", attempt: 1 }],
    ["run --once --json", { delivered: 1 }],
    ["status --json", { status: { pending: 1 } }],
    ["migrate --json", { changed: false, revision: MIGRATIONS.length }],
  ])("%s succeeds during the migration", async (line, result) => {
    await using schema = await emptyRelease();
    using place = new Workstation().settings({ ...SETTINGS, database: schema.address });
    const old = runWith(join(CHECKOUT, "dist/outbox"), place);
    await succeed(old, "run --once");
    await succeed(old, "enqueue --kind k --to d");

    const output = await duringMigration(schema, () => succeed(old, line));
    expect(JSON.parse(output)).toMatchObject(result);
  });

  test("does not take the removed functions for damage", async () => {
    await using schema = await emptyRelease();
    using place = new Workstation().settings({ ...SETTINGS, database: schema.address });
    const old = runWith(join(CHECKOUT, "dist/outbox"), place);
    await place.runInProcess(["migrate"], { stdout: /revision/ });

    for (const line of ["migrate", "migrate --install", "run --once", "status"]) {
      const { code, stdout, stderr } = await old(line.split(" "));
      expect([line, code]).toEqual([line, 0]);
      expect(stdout + stderr).not.toMatch(/backup|missing|repaired/);
    }
  });
});

describe("its library", () => {
  async function application() {
    const stack = new AsyncDisposableStack();
    const schema = stack.use(await emptyRelease());
    const db = stack.adopt(new pg.Pool({ connectionString: schema.address }), (it) => it.end());
    // `end` resolves before the sockets have closed, so dropping the database can still hit one.
    db.on("error", () => {});
    const { OutboxClient } = (await released("index.ts")) as typeof library;
    return Object.assign(stack, { schema, db, outbox: new OutboxClient(db) });
  }

  test("enqueues and delivers during the migration", async () => {
    await using app = await application();
    const { schema, db, outbox } = app;
    const handlers = { k() {} };
    await outbox.deliver(await outbox.enqueue(db, "k", {}), handlers);

    const answer = await outbox.enqueue(db, "k", {});
    const [counts, late] = await duringMigration(schema, () =>
      Promise.all([outbox.deliver(answer, handlers), outbox.enqueue(db, "k", {})]),
    );
    expect(counts).toMatchObject({ delivered: 1 });
    expect(await outbox.deliver(late, handlers)).toMatchObject({ delivered: 1 });
  });

  test("a worker writes an outcome during the migration, and goes on claiming", async () => {
    await using app = await application();
    const { schema, db, outbox } = app;
    for (let n = 0; n < 3; n++) await outbox.enqueue(db, "k", {});

    const mayEnd = Promise.withResolvers<void>();
    const started: number[] = [];
    const events: string[] = [];
    const k = ({ dispatch }: library.Message): Promise<void> => {
      started.push(dispatch.seq);
      return mayEnd.promise;
    };
    const on_event = ({ type }: library.WorkerEvent) => events.push(type);
    const worker = outbox.work({ k }, { concurrency: 1, on_event });
    app.defer(async () => void (await worker.stop()));
    await until(() => started.length === 1);

    await duringMigration(schema, async () => mayEnd.resolve());
    await until(() => events.length >= 3);
    expect(events).toEqual(["delivered", "delivered", "delivered"]);
    expect(started).toEqual([1, 2, 3]);
  });
});
