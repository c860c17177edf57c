/** Changes by an operator, for programs: retry, cancel and purge, by id or by filter. */
import { hasTextFilter } from "../../core/filters.ts";
import { hostClock } from "../../platform/host.ts";
import { type ChangeBatchOptions, toSearch } from "../../store/batches.ts";
import type { BulkAction, OperatorOutcome } from "../../store/operations.ts";
import { changeAll } from "../../store/sqlite/change.ts";
import { erasePurged } from "../../store/sqlite/file/erase.ts";
import { asOperator, changeOne } from "../../store/sqlite/sync.ts";
import type { OperatorOptions, RetryOptions } from "../api.ts";
import { checkOptions, type Id, OPERATOR_OPTIONS, refOf, time } from "../arguments.ts";
import type { Database } from "../database.ts";
import {
  type Changed,
  changedOf,
  type ChangeFilter,
  isFilter,
  selectionToChange,
} from "../filter.ts";
import { handleOf, withSchema } from "../handle.ts";
import { warnOf1970, warnOfUndefined } from "../mistakes.ts";
import { listBy } from "./messages.ts";

/**
 * SQLite only. Sends a waiting, dead-lettered or expired message now: it becomes pending again, at
 * attempt 0 and without its error (docs/reference/operations.md). A filter retries all matching
 * dead letters and expired messages, oldest first and in one transaction, and they keep their
 * errors. It includes pending messages only if it has `status: "pending"`, `failing` or
 * `scheduled`. It skips cancelled and replaced messages unless its `status` or `reason` asks for
 * them. Writes an audit entry.
 * @returns for an id: `changed` with the row as it was before, or why nothing changed (`live`: it
 *   is being sent); for a filter: how many changed
 * @throws OutboxError `data` if a filter or option is unknown or invalid, or the filter is empty;
 *   `no` if the tables are missing, `busy` if the database is locked
 * @example retry(db, 417).outcome === "changed"
 * @example retry(db, { failing: true }).changed
 * @example retry(db, { deliver_to: "billing", reason: "max_attempts" }).changed
 */
export function retry(db: Database, id: Id, options?: RetryOptions): OperatorOutcome;
export function retry(db: Database, filter: ChangeFilter, options?: RetryOptions): Changed;
export function retry(
  db: Database,
  which: Id | ChangeFilter,
  options: RetryOptions = {},
): OperatorOutcome | Changed {
  checkOptions("retry() options", options, {
    ...OPERATOR_OPTIONS,
    not_before: time,
    expires_at: time,
  });
  warnOf1970([options]);

  const { not_before: dueAt = null, expires_at: expiresAt = null, force = false } = options;
  return operate(db, which, { verb: "retry", dueAt, gapS: 0, expiresAt, force }, options);
}

/**
 * SQLite only. Ends a message as expired. It must be pending, or claimed by a runner whose lease is
 * over. With a filter, ends all that match. Writes an audit entry.
 * @returns for an id: `changed` with the row as it was before, or why nothing changed; for a
 *   filter: how many changed
 * @throws OutboxError as `retry`
 * @example cancel(db, id, { actor: "nightly cleanup" })
 * @example cancel(db, { kind: "report", before: yesterday })
 */
export function cancel(db: Database, id: Id, options?: OperatorOptions): OperatorOutcome;
export function cancel(db: Database, filter: ChangeFilter, options?: OperatorOptions): Changed;
export function cancel(
  db: Database,
  which: Id | ChangeFilter,
  options: OperatorOptions = {},
): OperatorOutcome | Changed {
  checkOptions("cancel() options", options, OPERATOR_OPTIONS);
  return operate(db, which, { verb: "cancel", force: options.force === true }, options);
}

export interface PurgeOptions extends OperatorOptions {
  /** Also delete a message whose command is running. */
  readonly force?: boolean | undefined;
}

/**
 * SQLite only. Deletes a message of any status, with its history and its dedup key. With a filter,
 * deletes all that match; without a status in the filter, only those that are delivered, acked,
 * dead or expired. Writes an audit entry.
 *
 * The payload is erased from the file, the write-ahead log and automatic backups. Inside your own
 * transaction the copies stay, and you run `PRAGMA wal_checkpoint(TRUNCATE)` after the commit.
 * @returns for an id: `changed` with the row as it was before, or why nothing changed; for a
 *   filter: how many changed
 * @throws OutboxError as `retry`
 * @example purge(db, id).outcome === "changed"
 * @example purge(db, { status: "delivered", before: lastMonth })
 */
export function purge(db: Database, id: Id, options?: PurgeOptions): OperatorOutcome;
export function purge(db: Database, filter: ChangeFilter, options?: PurgeOptions): Changed;
export function purge(
  db: Database,
  which: Id | ChangeFilter,
  options: PurgeOptions = {},
): OperatorOutcome | Changed {
  checkOptions("purge() options", options, OPERATOR_OPTIONS);
  const result = operate(db, which, { verb: "purge", force: options.force === true }, options);
  const hasChanged = "outcome" in result ? result.outcome === "changed" : result.changed > 0;
  if (hasChanged && options.dry_run !== true) erasePurged(handleOf(db), hostClock.now());
  return result;
}

function operate(
  db: Database,
  which: Id | ChangeFilter,
  change: BulkAction,
  options: OperatorOptions,
): OperatorOutcome | Changed {
  if (isFilter(which)) return changeBy(db, which, change, options);

  const ref = refOf(which);
  const { dueAt = null, expiresAt = null } = change.verb === "retry" ? change : {};
  const times = { ...(dueAt !== null && { dueAt }), expiresAt };
  const { actor = "library", dry_run: dryRun = false, force = false } = options;
  return withSchema(db, (db) =>
    ref === null
      ? { outcome: "not_found" }
      : changeOne(db, hostClock, change.verb, ref, { ...times, actor, dryRun, force }),
  );
}

/**
 * Changes all that match, oldest first, in the caller's transaction or one of its own.
 * @throws OutboxError as `retry`
 */
function changeBy(
  db: Database,
  filter: ChangeFilter,
  change: BulkAction,
  options: OperatorOptions,
): Changed {
  const selection = selectionToChange(filter, change.verb);
  const { actor = "library", dry_run: dryRun = false } = options;

  return withSchema(db, (db) => {
    warnOfUndefined(db, change.verb, filter);
    let options: ChangeBatchOptions = { change, selection, actor, dryRun };
    if (hasTextFilter(selection)) {
      const wanted = toSearch(options);
      const rows = listBy(db, { selection: wanted, limit: 0, oldestFirst: true, after: null });
      options = { ...options, matches: rows.map(({ seq }) => seq) };
    }

    return changedOf(
      asOperator(db, hostClock, () => changeAll(db, options, hostClock.now()), dryRun),
    );
  });
}
