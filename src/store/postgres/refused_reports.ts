/** Replaces the refused reports of jobs, by the rule of ../refused_reports.ts. */
import type { Settlement } from "../delivery.ts";
import { heirCondition, isRefusedReport } from "../refused_reports.ts";
import type { Queries } from "./queries.ts";

/** A pass must not wait for a locked row. The report is then replaced after its next attempt. */
const REPLACE = `SELECT outbox.replace_message(older,
    json_populate_record(NULL::outbox.answer, json_build_object('id', id, 'seq', seq)), outbox.clock())
  FROM (
    SELECT o.seq AS older, heir.id, heir.seq
    FROM outbox.dispatch_outbox o, outbox.dispatch_outbox heir
    WHERE ${heirCondition("outbox.clock()")}
    ORDER BY heir.seq LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED) pair`;

/** Call this before the outcomes are written, which then end the reports. */
export async function replaceRefused(db: Queries, all: readonly Settlement[]): Promise<void> {
  for (const { claim } of all.filter(isRefusedReport))
    await db.run(REPLACE, { seq: claim.seq, token: claim.lock_token });
}
