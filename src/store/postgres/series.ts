/** Notes attempts in their series, by the rule of ../series.ts. */
import { type DecidedAttempt, seriesOf } from "../../core/series.ts";
import { noteInSeries } from "../series.ts";
import { runAsync } from "../sql.ts";
import type { Queries } from "./queries.ts";
import { sqlOf } from "./sql.ts";

/** A role whose privileges were granted by hand may lack the table. It then keeps no series. */
const MAY_WRITE = `SELECT bool_and(has_table_privilege('outbox.dispatch_failing_series'::regclass, privilege))
  FROM unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) privilege`;

/** Returns the attempts with their final moves, which count from `now = 0`. */
export async function withSeries<Attempt extends DecidedAttempt>(
  db: Queries,
  attempts: readonly Attempt[],
): Promise<readonly Attempt[]> {
  const hasSeries = attempts.some(({ claim }) => seriesOf(claim) !== null);
  if (!hasSeries || !(await db.value<boolean>(MAY_WRITE))) return attempts;

  const noted = [];
  for (const each of attempts)
    noted.push({ ...each, move: await runAsync(noteInSeries(sqlOf(db), each, 0)) });
  return noted;
}
