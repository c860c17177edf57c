/** Begins and ends holds. */
import { invariant } from "../../core/errors.ts";
import { holdEntry, resumeEntry } from "../audit.ts";
import { destinationOf, type Resumed } from "../operations.ts";
import type { Hold, HoldScope } from "../view.ts";
import { record } from "./audit.ts";
import { closeCircuit, isCircuitOpen } from "./change_circuits.ts";
import type { Queries } from "./queries.ts";

const OF_SCOPE = `(deliver_to, kind, ordering_key)
  IS NOT DISTINCT FROM ($deliverTo, $kind, $orderingKey)`;

/** Begins a hold, or updates the end and the note of the one with the same scope. */
export async function hold(
  db: Queries,
  scope: HoldScope,
  terms: { readonly actor: string; readonly forS: number | null; readonly note: string | null },
): Promise<Hold> {
  const now = await db.value<number>(`SELECT outbox.lock_holds()`);
  const begun = await db.get<Hold>(
    `WITH changed AS (
       UPDATE outbox.dispatch_holds
       SET ends_at = $now::float8 + $forS::float8, note = coalesce($note, note), actor = $actor,
         created_at = $now::float8
       WHERE ${OF_SCOPE}
       RETURNING *
     ), added AS (
       INSERT INTO outbox.dispatch_holds
         (deliver_to, kind, ordering_key, note, created_at, ends_at, actor)
       SELECT $deliverTo, $kind, $orderingKey, $note, $now::float8, $now::float8 + $forS::float8,
         $actor
       WHERE NOT EXISTS (SELECT FROM changed)
       RETURNING *)
     SELECT * FROM changed UNION ALL SELECT * FROM added`,
    { ...scope, ...terms, now },
  );
  invariant(begun !== null, "a hold is either changed or added");
  await record(db, [holdEntry(scope, begun)], { ...terms, now });
  return begun;
}

/** Ends the hold with exactly this scope, or all holds. Only a move ends the hold of a move. */
export async function resume(
  db: Queries,
  scope: HoldScope | "all",
  actor: string,
): Promise<Resumed> {
  const now = await db.value<number>(`SELECT outbox.lock_holds()`);
  const all = `DELETE FROM outbox.dispatch_holds WHERE moving_to IS NULL`;
  const holds = await (scope === "all"
    ? db.run(all)
    : db.run(`${all} AND ${OF_SCOPE}`, { ...scope }));
  const to = scope === "all" ? null : destinationOf(scope);
  const circuit = to !== null && (await isCircuitOpen(db, to)) ? to : null;
  const entry = resumeEntry(scope, { holds, circuit });
  if (entry !== null) await record(db, [entry], { now, actor });
  if (circuit !== null) await closeCircuit(db, circuit);
  return { holds, circuit };
}
