/** Notes attempts in their series, and raises their alerts, by the rule of ../series.ts. */
import type { Entropy } from "../../core/clock.ts";
import type { CheckedRequest } from "../../core/request.ts";
import { type DecidedAttempt, type FailingSeries, seriesOf } from "../../core/series.ts";
import type { SettleAndClaimOptions } from "../delivery.ts";
import { alertOfSeries, noteInSeries } from "../series.ts";
import { runAsync } from "../sql.ts";
import { enqueueAlert, prepareRequest } from "./enqueue.ts";
import type { Queries } from "./queries.ts";
import { sqlOf } from "./sql.ts";

/** A role whose privileges were granted by hand may lack the table. It then keeps no series. */
const MAY_WRITE = `SELECT bool_and(has_table_privilege('outbox.dispatch_failing_series'::regclass, privilege))
  FROM unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) privilege`;

/** Returns the series that the runner is to report. */
export async function noteSeries(
  db: Queries,
  attempts: readonly DecidedAttempt[],
  { alerts, dueBy }: SettleAndClaimOptions,
  entropy: Entropy,
): Promise<readonly FailingSeries[]> {
  const hasSeries = attempts.some(({ claim }) => seriesOf(claim) !== null);
  if (!hasSeries || !(await db.value<boolean>(MAY_WRITE))) return [];

  const enqueue = (alert: CheckedRequest): Promise<void> =>
    enqueueAlert(db, prepareRequest(alert, entropy), dueBy);
  const news = [];
  for (const attempt of attempts) {
    const series = await runAsync(noteInSeries(sqlOf(db), attempt));
    if (series === null) continue;

    if (series.isNews) news.push(series);
    // A refused alert must not block the outcomes. The next failure tries it again.
    if (alerts != null)
      await runAsync(alertOfSeries(sqlOf(db), series, alerts, enqueue)).catch(() => null);
  }
  return news;
}
