/** The library of a checkout, on an empty database that has the schema of that checkout. */
import { Database } from "bun:sqlite";
import { join } from "node:path";
import { countedEntropy, handClock } from "../../support/basics.ts";
import { PostgresWorld } from "../../support/postgres_world.ts";

export type Engine = "sqlite" | "postgres";

/** Retention has no part in an outage, and would take most of the time. */
const NO_RETENTION = {
  retentionSettings: async () => [],
  runnerRetention: async () => "no runner",
  isMadeUpStale: async () => false,
  sweep: async () => ({ more: false, deadLetters: 0 }),
};

/** @param random decides the jitter of backoffs */
export async function openLibrary(checkout: string, engine: Engine, random: () => number) {
  const load = (path: string) => import(join(checkout, "src", path));
  const { checkRequest } = await load("core/request.ts");
  const { createStore } = await load(`store/${engine}/engine.ts`);
  const deps = { clock: handClock(), entropy: { ...countedEntropy(), random } };
  const opened = new AsyncDisposableStack();
  let server: PostgresWorld | undefined;
  let store, select;
  if (engine === "postgres") {
    const { SCHEMA } = await load("store/postgres/schema.ts");
    server = opened.use(await PostgresWorld.open(SCHEMA, { isShared: true }));
    store = createStore(server.client, deps);
    select = server.sql.bind(server);
  } else {
    const db = opened.use(new Database(":memory:", { strict: true }));
    (await load("store/sqlite/migrate.ts")).install(db);
    store = createStore(db, ":memory:", deps);
    select = async (sql: string) => db.query(sql).all();
  }
  return {
    ...(await load("runner/loop.ts")),
    ...(await load("library/handler_plan.ts")),
    store: { ...store, ...NO_RETENTION },
    get now() {
      return deps.clock.now();
    },
    async advanceClock(seconds: number) {
      deps.clock.advance(seconds);
      await server?.advanceClock(seconds);
    },
    enqueueAll: (all: readonly object[]) => store.enqueue(all.map((it) => checkRequest(it))),
    deadLetters: () => select("SELECT seq FROM dispatch_outbox WHERE status = 'dead_letter'"),
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
