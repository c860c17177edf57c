/** The results of handlers, and how messages have ended. Both engines understand this SQL. */
import type { StoredResult } from "../core/dispatch.ts";
import type { Sequel, StoredProgress } from "../core/sequel.ts";
import { WHOLE } from "./columns.ts";
import type { Settlement } from "./delivery.ts";

/** A result, with the claim whose outcome it belongs to. */
export interface ClaimResult extends StoredResult {
  readonly seq: number;
  readonly token: string | null;
}

export function resultsIn(settlements: readonly Settlement[]): ClaimResult[] {
  const results: ClaimResult[] = [];
  for (const { claim, outcome } of settlements)
    if (outcome.kind === "ok" && outcome.returned !== undefined)
      results.push({ seq: claim.seq, token: claim.lock_token, ...outcome.returned });
  return results;
}

/**
 * SQL for the successor of a message. The column `replaced_by` alone names none: it also marks a
 * cancellation, and stays set if the running attempt succeeds after all.
 */
export const SUCCESSOR = `CASE WHEN reason_code = 'dispatch.expired.replaced' THEN replaced_by END`;

/** The part of a `Sequel` that is stored with its message. */
export type SequelColumns = Omit<Sequel, "progress">;

/** The columns of `Dispatch` and of `SequelColumns`. */
export const WITH_SEQUEL: string = `${WHOLE}, result, result_error, ${SUCCESSOR} AS replaced_by`;

/** Separates the columns of `WITH_SEQUEL`, and adds the message's progress to its sequel. */
export function splitSequel<Row extends SequelColumns>(
  found: Row,
  progress: StoredProgress | null = null,
): { readonly row: Omit<Row, keyof SequelColumns>; readonly sequel: Sequel } {
  const { result, result_error, replaced_by, ...row } = found;
  return { row, sequel: { result, result_error, replaced_by, progress } };
}
