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
import { type Handle, statement } from "./sqlite.ts";
import type { Transactions } from "./transactions.ts";

export function forRoutes(db: Handle, { read, write }: Transactions): ForRoutes {
  return {
    routes: () =>
      read(() =>
        statement<{
          kind: string;
          has_circuit: number;
          fallback_after_s: number | null;
          applied_to: number | null;
        }>(db, `SELECT * FROM main.dispatch_routes`)
          .all({})
          .map(({ kind, has_circuit, fallback_after_s, applied_to }) => ({
            kind,
            hasCircuit: has_circuit === 1,
            fallbackAfterS: fallback_after_s,
            isApplied: applied_to === null,
          })),
      ),
    setRoutes: (change) => write(() => setRoutes(db, change)),
    applyRoutes: () => write(() => applyRoutes(db)),
  };
}

function setRoutes(db: Handle, { put, remove, changesFallbacks }: RouteChange): void {
  const kinds = JSON.stringify(put.filter((route) => route.hasCircuit).map(({ kind }) => kind));
  for (const step of carryOverSql("main", "deliver_to", "SELECT value FROM json_each($kinds)"))
    statement(db, step).run({ kinds });
  for (const kind of remove)
    statement(db, `DELETE FROM main.dispatch_routes WHERE kind = $kind`).run({ kind });
  for (const { kind, hasCircuit, fallbackAfterS } of put)
    statement(db, `REPLACE INTO main.dispatch_routes VALUES ($kind, $circuit, $after, NULL)`).run({
      kind,
      circuit: Number(hasCircuit),
      after: fallbackAfterS,
    });
  resetUnusedCircuits(db);
  if (changesFallbacks) statement(db, restartSql("main")).run({});
}

function applyRoutes(db: Handle): boolean {
  const { batch, steps } = applySql("main");
  const range = statement<Batch>(db, batch).get({});
  if (range === null) return false;
  for (const step of steps) statement(db, step).run(range);
  return range.to !== null;
}
