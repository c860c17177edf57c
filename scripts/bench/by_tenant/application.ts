/** An application that uses the library of this checkout or of a release, on either engine. */
import { Database } from "bun:sqlite";
import { join } from "node:path";
import pg from "pg";
import type { OutboxClient } from "../../../src/index.ts";
import { isServer } from "../cpu_cost.ts";
import type { Place } from "../place.ts";
import { type Lab, startLab } from "../postgres/lab.ts";
import { clientOf } from "../postgres/peers/client.mjs";
import { QUIET } from "../postgres/workers.ts";

export const ENGINES = ["SQLite", "PostgreSQL"] as const;
export type Engine = (typeof ENGINES)[number];
export type Application = Awaited<ReturnType<typeof application>>;

export async function labOf(engine: Engine, place: Place): Promise<Omit<Lab, "keep">> {
  if (engine === "PostgreSQL") return startLab({ ...QUIET, shared_buffers: "128MB" });
  return {
    database: async () => place.file(`${crypto.randomUUID()}.db`),
    async [Symbol.asyncDispose]() {},
  };
}

export async function application(path: string, checkout = join(import.meta.dir, "../../..")) {
  // `cpuMs` finds the session by its name, and needs it to stay open.
  const session = { application_name: "outbox-bench", max: 1, idleTimeoutMillis: 0 };
  const db = isServer(path)
    ? new pg.Pool({ connectionString: path, ...session })
    : new Database(path);
  if (db instanceof Database) db.run("PRAGMA journal_mode = WAL; PRAGMA busy_timeout = 600000");
  const kinds = { event: {}, email: {} };
  const outbox: OutboxClient<typeof kinds> = await clientOf(join(checkout, "src/index.ts"), db, {
    kinds,
  });
  await outbox.install();
  return {
    outbox,
    /** Typed as a pool, so that callers await each call on both engines. */
    db: db as pg.Pool,
    sql: async (text: string) => (db instanceof Database ? db.run(text) : db.query(text)),
    [Symbol.asyncDispose]: async () => (db instanceof Database ? db.close() : db.end()),
  };
}
