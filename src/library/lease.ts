/** Renews the lease while a program delivers, and retries writes while the database is locked. */
import type { Database } from "../store/sqlite/drivers/bun.ts";
import { OutboxError } from "../core/errors.ts";
import { momentOf } from "../store/sqlite/lease_clock.ts";
import { byRef } from "../store/sqlite/read.ts";
import { renew } from "../store/sqlite/settle.ts";
import { onOurs, type Place, reading } from "./handle.ts";
import type { Claim } from "./claim.ts";

/** A claim that the program is delivering. */
export interface Hold {
  readonly place: Place;
  readonly db: Database;
  readonly claim: Claim;
  /** When the lease ends, in milliseconds of the monotonic clock. */
  endsAtMs: number;
}

/** Renews the lease now. Returns false if the claim was lost or has been settled. */
export function renewed(hold: Hold): boolean {
  const { db, claim, place } = hold;
  const { seq, lock_token: lockToken } = claim.dispatch;
  const kept = onOurs(db, () =>
    renew(db, { seq, lockToken: lockToken ?? "" }, claim.lease_seconds, momentOf(place.clock)),
  );
  if (kept) hold.endsAtMs = place.clock.monotonicMs() + claim.lease_seconds * 1_000;
  return kept;
}

/**
 * Renews the lease after each third of it, until `ended` aborts. Resolves only if the lease is lost
 * or could not be renewed in time.
 */
export async function keepLease(hold: Hold, ended: AbortSignal): Promise<"lost"> {
  for (;;) {
    await hold.place.clock.sleep((hold.claim.lease_seconds * 1_000) / 3, ended);
    if (ended.aborted) return new Promise(() => {});
    try {
      if (await insist(hold, () => renewed(hold), ended)) continue;
      // The consumer has acknowledged the message, so the lease is not needed. Let the handler
      // finish.
      const { db, claim } = hold;
      if (reading(db, () => byRef(db, { seq: claim.dispatch.seq }))?.status !== "acked")
        return "lost";
      return new Promise(() => {});
    } catch {
      return "lost"; // the database does not answer, and the lease is over
    }
  }
}

/** Longest pause between two tries. */
const PAUSE_MS = 20;

/**
 * Runs a write, and tries again until the lease is over. Waits while another process has the lock,
 * or while the program has a transaction open, which could still roll the write back.
 */
export async function insist<T>(hold: Hold, work: () => T, ended?: AbortSignal): Promise<T> {
  for (;;) {
    try {
      if (hold.db.inTransaction)
        throw new OutboxError(
          "busy",
          "a transaction is open on the handle of a delivery",
          "commit it, or use a handle of its own",
        );
      return work();
    } catch (error) {
      const isOver = hold.place.clock.monotonicMs() >= hold.endsAtMs || ended?.aborted === true;
      if (isOver || !(error instanceof OutboxError) || error.kind !== "busy") throw error;
    }
    await hold.place.clock.sleep(PAUSE_MS, ended);
  }
}
