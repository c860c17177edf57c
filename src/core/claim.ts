/** What a claim knows about the interrupted attempts before it. */
import type { Dispatch } from "./dispatch.ts";

/**
 * A message as the store has claimed it. Handlers and listeners get this same object as their
 * public `Dispatch`, so the following fields are not enumerable. A copy of a claim lacks them.
 */
export interface Claim extends Dispatch {
  /** How many interrupted attempts in a row were given back (refund.ts); absent if none. */
  readonly refunds?: number | undefined;
  /** True if it took over the claim of a runner that vanished; otherwise absent. */
  readonly tookOver?: true | undefined;
}

/** The same facts as a query returns them. SQLite has numbers for booleans. */
export interface Interruptions {
  readonly refunds: number | null;
  readonly took_over: boolean | number | null;
}

/** Adds the interruptions to a row that has just been claimed, and returns that row. */
export function asClaim(row: Dispatch, { refunds, took_over }: Interruptions): Claim {
  if (refunds) Object.defineProperty(row, "refunds", { value: refunds });
  if (took_over) Object.defineProperty(row, "tookOver", { value: true });
  return row;
}

/**
 * Whether a claim must start at once, because it is the message's last attempt or a takeover. A
 * crash costs every waiting claim an attempt. The stores claim these only for a free slot: see
 * `is_fragile` on SQLite, and `claim_level` on PostgreSQL.
 */
export function isFragile({ attempt, max_attempts, tookOver }: Claim): boolean {
  return attempt >= max_attempts || tookOver === true;
}
