/** Replaces a job's refused report, by the rule of ../refused_reports.ts. */
import type { Settlement } from "../delivery.ts";
import { heirCondition, isRefusedReport } from "../refused_reports.ts";
import { type Handle, statement } from "./sqlite.ts";

const REPLACE = `INSERT INTO main.dispatch_replace (seq, replaced_by, at)
  SELECT o.seq, heir.id, $now
  FROM main.dispatch_outbox o CROSS JOIN main.dispatch_outbox heir INDEXED BY dispatch_line
  WHERE ${heirCondition("$now")} ORDER BY heir.seq LIMIT 1`;

/** Call this before the outcome is written, which then ends the report. */
export function replaceIfRefused(
  db: Handle,
  { claim, outcome }: Pick<Settlement, "claim" | "outcome">,
  now: number,
): void {
  if (isRefusedReport({ claim, outcome }))
    statement(db, REPLACE).run({ seq: claim.seq, token: claim.lock_token, now });
}
