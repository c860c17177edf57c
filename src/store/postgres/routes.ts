/** Stores the runners' routes. */
import {
  applySql,
  type Batch,
  carryOverSql,
  type ForRoutes,
  restartSql,
  type RouteChange,
} from "../routes.ts";
import { resetUnusedCircuits } from "./circuits.ts";
import type { Client } from "./connection/client.ts";
import { preferIndexes } from "./planner.ts";
import { jsonOf, type Queries } from "./queries.ts";
import { hasRevision } from "./version.ts";

export function forRoutes(client: Client): ForRoutes {
  return {
    routes: async () =>
      (await hasRevision(client, "routes"))
        ? client.all(
            `SELECT kind, has_circuit AS "hasCircuit", fallback_after_s AS "fallbackAfterS",
               applied_to IS NULL AS "isApplied"
             FROM outbox.dispatch_routes`,
          )
        : null,
    setRoutes: (change) => client.write((db) => setRoutes(db, change)),
    applyRoutes: () => client.write(applyRoutes),
  };
}

const LOCK_ROUTES = `SELECT pg_advisory_xact_lock('outbox.dispatch_routes'::regclass::oid::integer, 0)`;

/** Keeps runners from recording a failure at a shared circuit after it has been copied. */
const LOCK_CLAIMS = `SELECT pg_advisory_xact_lock('outbox.dispatch_outbox'::regclass::oid::integer, 0)`;

async function applyRoutes(db: Queries): Promise<boolean> {
  const { batch, steps } = applySql("outbox");
  await db.run(LOCK_ROUTES);
  await preferIndexes(db);
  const range = await db.get<Batch>(batch);
  if (range === null) return false;
  for (const step of steps) await db.run(step, range);
  return range.to !== null;
}

async function setRoutes(
  db: Queries,
  { put, remove, changesFallbacks }: RouteChange,
): Promise<void> {
  await db.run(`${LOCK_ROUTES}; ${LOCK_CLAIMS}`);
  const kinds = put.filter((route) => route.hasCircuit).map(({ kind }) => kind);
  for (const step of carryOverSql("outbox", "to_key", `SELECT unnest($kinds::text[]) COLLATE "C"`))
    await db.run(step, { kinds });
  await db.run(`DELETE FROM outbox.dispatch_routes WHERE kind = ANY ($kinds::text[])`, {
    kinds: [...remove, ...put.map(({ kind }) => kind)],
  });
  await db.run(
    `INSERT INTO outbox.dispatch_routes SELECT * FROM jsonb_to_recordset($put::jsonb)
       AS (kind text, "hasCircuit" boolean, "fallbackAfterS" float8)`,
    { put: jsonOf(put) },
  );
  if (changesFallbacks) await db.run(restartSql("outbox"));
  await resetUnusedCircuits(db);
}
