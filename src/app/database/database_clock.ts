/** Compares the clock of a database with the local one. A server stamps rows with its own time. */
import type { Store } from "../../store/store.ts";
import type { Context } from "../context.ts";

/**
 * Returns by how many seconds the clock of the database is ahead. The query's round trip does not
 * count, so the result for SQLite is 0 (docs/internals/decisions.md#postgresql).
 */
export async function clockAheadS(
  store: Pick<Store, "now">,
  { clock }: Pick<Context, "clock">,
): Promise<number> {
  const askedAt = clock.now();
  const now = await store.now();
  return now - Math.min(Math.max(now, askedAt), clock.now());
}

/** Converts a time by the database's clock to the clock of this machine. */
export async function byOwnClock(
  epochS: number | null,
  store: Pick<Store, "now">,
  context: Pick<Context, "clock">,
): Promise<number | null> {
  return epochS === null ? null : epochS - (await clockAheadS(store, context));
}
