/** Part of `npm run test:upgrade`: a webhook on a database that an earlier release also uses. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { join } from "node:path";
import pg from "pg";
import type * as library from "../../src/index.ts";
import { createOutbox, type WorkerEvent } from "../../src/index.ts";
import { MIGRATIONS } from "../../src/store/postgres/schema.ts";
import { readSchemaState } from "../../src/store/postgres/version.ts";
import { batch, customers, ignore } from "../fixtures/customers.ts";
import { output } from "../fixtures/output.ts";
import { freshSchema, SERVER_URL } from "../fixtures/postgres/database.ts";
import { times } from "../fixtures/store/guards.ts";
import { sh, until, Workstation } from "../support/workstation.ts";
import { buildRelease, runWith, succeed } from "./releases.ts";

export function webhooksOn(engine: string): void {
  /** An outbox that 0.5.0 has installed. Its customer `down` fails until `recover` is called. */
  async function released() {
    await using starting = new AsyncDisposableStack();
    const schema = engine === "SQLite" ? null : starting.use(await freshSchema(""));
    const place = starting.use(new Workstation());
    const database = schema?.address ?? place.file("app.db");
    place.settings({ database, dispatch: { notify_template: sh('echo x >> "$HOME/log"') } });
    const old = runWith(join(await buildRelease("2ecf26b8"), "dist/outbox"), place);
    await succeed(
      old,
      schema === null ? "enqueue --kind k --to d --delay 1d" : "migrate --install",
    );
    const db = (
      schema === null
        ? starting.use(new Database(database))
        : starting.adopt(new pg.Pool({ connectionString: `${SERVER_URL}/postgres` }), (it) =>
            it.end(),
          )
    ) as pg.Pool;
    let status = 500;
    const server = starting.use(await customers((it) => (it.customer === "down" ? status : 204)));
    starting.use(output());
    const outbox = createOutbox(db, { schema: schema?.name });
    const stack = starting.move();
    return {
      old,
      place,
      db,
      server,
      outbox,
      recover: () => void (status = 204),
      [Symbol.asyncDispose]: () => stack.disposeAsync(),
    };
  }

  test.each([{}, { email() {} }])(
    "its runner resets the breaker, the worker restores it, and nothing is lost (%j)",
    async (others) => {
      await using app = await released();
      const { outbox, db, old } = app;
      await outbox.install();
      const handlers = { event: app.server.hook(), ...others };
      const options = { per_destination: 1, catch_up: true, on_event: ignore };
      const open = async () => (await outbox.stats()).open_circuits;
      await outbox.enqueueMany(db, batch("event", 20, "down"));
      await outbox.drain(handlers, options);
      expect(await open()).toBe(1);
      await succeed(old, "run --once");
      expect(await open()).toBe(0);
      expect(await outbox.drain(handlers, options)).toMatchObject({ attempted: 5 });
      expect(await open()).toBe(1);

      // This worker goes on without the route.
      const worker = outbox.work(handlers, options);
      await outbox.enqueueMany(db, batch("event", 1, "up"));
      await until(() => app.server.to("up").length === 1);
      app.recover();
      await succeed(old, "run --once");
      await outbox.retry({ kind: "event", failing: true });
      await until(async () => (await outbox.stats()).status.delivered === 21);
      await worker.stop();
      expect(app.place.lines("log")).toEqual([]);
    },
  );

  if (engine === "SQLite") return;

  test.each([
    ["alone has its breakers", {}, {}, 5, null],
    ["asks for a migration for catch_up", {}, { catch_up: true }, 5, /catch_up/],
    ["beside a handler opens no breaker", { email() {} }, {}, 20, /circuit breaker/],
  ])("before the migration, a webhook %s", async (_, others, more, requests, error) => {
    await using app = await released();
    await app.outbox.enqueueMany(app.db, batch("event", 20, "down"));
    const errors: string[] = [];
    const on_event = (it: WorkerEvent) => it.type === "error" && errors.push(it.error.message);
    const options = { per_destination: 1, on_event, ...more };
    await app.outbox.drain({ event: app.server.hook(), ...others }, options).catch(ignore);
    expect(app.server.requests).toHaveLength(requests);
    expect(errors).toEqual(error === null ? [] : [expect.stringMatching(error)]);
  });
}

export async function workersDuringMigration(): Promise<void> {
  const old = (await import(
    join(await buildRelease("1564268a"), "src/index.ts")
  )) as typeof library;
  await using schema = await freshSchema("");
  using server = await customers();
  await using stack = new AsyncDisposableStack();
  const db = new pg.Pool({ connectionString: `${SERVER_URL}/postgres` });
  stack.defer(() => db.end());
  const before = old.createOutbox(db, { schema: schema.name });
  const current = createOutbox(db, { schema: schema.name });
  await before.install();

  const events: WorkerEvent[] = [];
  const event = old.webhook(() => ({ url: server.origin, allow_private: true }));
  const options = { concurrency: 8, on_event: (it: WorkerEvent) => void events.push(it) };
  for (const worker of times(2, () => before.work({ event }, options)))
    stack.defer(async () => void (await worker.stop()));
  const ids: string[] = [];
  const broadcast = async (outbox: typeof current): Promise<void> => {
    const all = batch("event", 100, String).map((it) => ({
      ...it,
      dedup_key: crypto.randomUUID(),
    }));
    const created = (await outbox.enqueueMany(db, all)).map(({ id }) => id);
    const duplicates = created.map((id) => ({ id, outcome: "duplicate" }));
    expect(await outbox.enqueueMany(db, all)).toMatchObject(duplicates);
    ids.push(...created);
  };

  await Promise.all([broadcast(before), broadcast(current)]);
  await until(() => server.requests.length > 0);
  await Promise.all([broadcast(before), current.install(), broadcast(before)]);
  expect(await readSchemaState(schema.db)).toMatchObject({ revision: MIGRATIONS.length });
  await Promise.all([broadcast(before), broadcast(current)]);
  await until(async () => (await current.stats()).status.delivered === ids.length);
  expect(events.filter(({ type }) => type === "error")).toEqual([]);
  expect(server.requests).toHaveLength(ids.length);
}
