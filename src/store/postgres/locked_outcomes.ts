/**
 * Distinguishes a locked message from a locked database. Somebody may leave a transaction open on
 * one row for hours. Only that message's outcome is then refused, and the runner goes on with the
 * others.
 */
import { OutboxError } from "../../core/errors.ts";
import type { Settlement } from "../delivery.ts";
import type { Client } from "./connection/client.ts";
import { sqlState } from "./errors.ts";

const LOCK_TIMEOUT = "55P03";

/** Outcomes whose write has had a lock timeout. Next time, they fail at once if still locked. */
const WAITED = new WeakSet<Settlement>();

/**
 * Runs the call that writes these outcomes.
 * @throws OutboxError limited to this write, if others keep one of the messages locked
 */
export async function unlessLocked<T>(
  db: Client,
  outcomes: readonly Settlement[],
  write: () => Promise<T>,
): Promise<T> {
  if (outcomes.some((each) => WAITED.has(each))) await refuseLocked(db, outcomes);
  try {
    return await write();
  } catch (error) {
    if (sqlState(error) !== LOCK_TIMEOUT || outcomes.length === 0) throw error;
    for (const each of outcomes) WAITED.add(each);
    await refuseLocked(db, outcomes);
    throw error;
  }
}

async function refuseLocked(db: Client, outcomes: readonly Settlement[]): Promise<void> {
  const rows = `SELECT seq FROM outbox.dispatch_outbox WHERE seq = ANY ($seqs::bigint[])`;
  const locked = await db.get(`${rows} AND seq NOT IN (${rows} FOR UPDATE SKIP LOCKED)`, {
    seqs: outcomes.map(({ claim }) => claim.seq),
  });
  if (locked !== null) throw lockedError(db, "a message");
}

/** Reports a lock timeout as an error of only this write, so that a task goes on with the rest. */
export function limitingLocks<T>(db: Client, write: Promise<T>): Promise<T> {
  return write.catch((error: unknown) => {
    throw sqlState(error) === LOCK_TIMEOUT ? lockedError(db, "a key or row") : error;
  });
}

function lockedError(db: Client, what: string): OutboxError {
  return new OutboxError(
    "busy",
    `an open transaction has locked ${what} in database ${db.address}`,
    "find the transaction in pg_stat_activity and end it",
    { limitedTo: "this write" },
  );
}
