/** Compares the clock of a database with the local one. A server stamps rows with its own time. */
import type { Store } from "../../store/store.ts";
import type { Context } from "../context.ts";

/**
 * Returns by how many seconds the clock of the database is ahead. The time that the question takes
 * does not count, so the answer for a file is 0 (docs/internals/decisions.md#postgresql).
 */
export async function clockAheadS(
  store: Pick<Store, "now">,
  { clock }: Pick<Context, "clock">,
): Promise<number> {
  const askedAt = clock.now();
  const now = await store.now();
  return now - Math.min(Math.max(now, askedAt), clock.now());
}

/** Returns what the clock of this machine shows at a time of the database. */
export async function byOwnClock(
  epochS: number | null,
  store: Pick<Store, "now">,
  context: Pick<Context, "clock">,
): Promise<number | null> {
  return epochS === null ? null : epochS - (await clockAheadS(store, context));
}
