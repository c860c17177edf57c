/** Runs the transactions of the store's methods, and makes their errors readable. */
import type { Clock } from "../../core/clock.ts";
import { alignLeases, momentOf } from "./lease_clock.ts";
import { sampled } from "./stats.ts";
import { inReadTransaction, type Handle, inWriteTransaction } from "./sqlite.ts";
import { errorOf } from "./connection.ts";

/** Runs the body as one transaction. @throws OutboxError */
export type Transaction = <T>(body: () => T) => Promise<T>;

export interface Transactions {
  /** For bodies that only read. */
  readonly read: Transaction;
  readonly write: Transaction;
  /** For changes that may end attempts or messages. It also records them for `samples()`. */
  readonly end: Transaction;
  /**
   * Like `end`, for changes that depend on whether a lease is over. It first corrects the leases
   * for jumps of the wall clock.
   */
  readonly change: Transaction;
}

/** Runs a body in a transaction of the given type: `inWriteTransaction` or `inReadTransaction`. */
export type Run = <T>(transaction: typeof inWriteTransaction, body: () => T) => Promise<T>;

export function transactionsOf(
  db: Handle,
  path: string,
  clock: Clock,
  run: Run = async (transaction, body) => transaction(db, body),
): Transactions {
  const inOne = async <T>(transaction: typeof inWriteTransaction, body: () => T): Promise<T> => {
    try {
      return await run(transaction, body);
    } catch (error) {
      throw await errorOf(error, path, db);
    }
  };
  const end: Transaction = (body) =>
    inOne(inWriteTransaction, () => sampled(db, clock.now(), body));
  return {
    read: (body) => inOne(inReadTransaction, body),
    write: (body) => inOne(inWriteTransaction, body),
    end,
    change: (body) =>
      inOne(inWriteTransaction, () => {
        alignLeases(db, momentOf(clock));
        return sampled(db, clock.now(), body);
      }),
  };
}
