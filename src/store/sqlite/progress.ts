/** Writes the progress of handlers. */
import type { ProgressReport } from "../progress.ts";
import { type Handle, statement } from "./sqlite.ts";

const STORE = `INSERT OR REPLACE INTO main.dispatch_progress (seq, at, value)
  SELECT seq, $at, $value FROM main.dispatch_outbox WHERE seq = $seq AND lock_token = $token`;

/** Runs in the caller's transaction, before any outcome is written there. */
export function storeProgress(db: Handle, reports: readonly ProgressReport[], now: number): void {
  for (const { seq, token, value, age_s } of reports)
    statement(db, STORE).run({ seq, token, value, at: now - age_s });
}
