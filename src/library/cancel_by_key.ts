/** Cancels the messages of a dedup key in the application's transaction. */
import { optionalText } from "../core/request.ts";
import type { Admin } from "./api.ts";
import { bad, hasMethods, nameOf } from "./arguments.ts";
import { type Joined, within } from "./backend.ts";
import type { AsyncTransaction, SyncTransaction } from "./database.ts";
import type { Changed } from "./filter.ts";

/** @internal Uses `Symbol.for`, so that a second copy of the package has the same key. */
export const JOIN: unique symbol = Symbol.for("outbox.join");

/** @internal */
export interface JoinsTransactions {
  [JOIN](tx: unknown): Joined;
}

/**
 * Cancels the unfinished messages with this dedup key in your transaction, and frees their key. An
 * attempt that is running finishes, but is never repeated. Synchronous if the transaction is.
 *
 * This is the older form of `cancelByKey` in `OutboxClient`.
 * @returns how many were `changed`, and how many were `refused` because they are being moved
 * @throws OutboxError `data` unless `dedup_key` is a valid key
 * @example await cancelByKey(outbox, tx, `trial_ends:${user.id}`)
 */
export function cancelByKey(outbox: Admin, tx: SyncTransaction, dedup_key: string): Changed;
export function cancelByKey(
  outbox: Admin,
  tx: AsyncTransaction,
  dedup_key: string,
): Promise<Changed>;
export function cancelByKey(
  outbox: Admin,
  tx: unknown,
  dedup_key: string,
): Changed | Promise<Changed> {
  if (!hasMethods<JoinsTransactions>(outbox, JOIN))
    throw bad(
      `cancelByKey() takes an OutboxClient or the result of createOutbox(), not ${nameOf(outbox)}`,
    );
  return within(outbox[JOIN](tx), (joined) => {
    const key = optionalText(dedup_key, "dedup_key");
    if (key === null)
      throw bad("cancelByKey() requires a dedup_key", "pass it after the transaction");
    return joined.cancelByKey(key);
  });
}
