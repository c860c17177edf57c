import type { Admin } from "./api.js";
import type { AsyncTransaction, SyncTransaction } from "./database.js";
import type { Changed } from "./filter.js";
/**
 * Cancels the unfinished messages with this dedup key in your transaction, and frees their key. An
 * attempt that is running finishes, but is never repeated. Synchronous if the transaction is.
 *
 * This is the older form of `cancelByKey` in `OutboxClient`.
 * @returns how many were `changed`, and how many were `refused` because they are being moved
 * @throws OutboxError `data` unless `dedup_key` is a valid key
 * @example await cancelByKey(outbox, tx, `trial_ends:${user.id}`)
 */
export declare function cancelByKey(outbox: Admin, tx: SyncTransaction, dedup_key: string): Changed;
export declare function cancelByKey(outbox: Admin, tx: AsyncTransaction, dedup_key: string): Promise<Changed>;
