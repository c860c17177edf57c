/** Decides which dead letters and expiries are still reported. */
import type { Losses } from "../../diagnostics/losses.ts";
import type { Store } from "../../store/store.ts";

/** Returns the losses that are not marked as seen, apart from the new dead letters. */
export async function unseenLosses(store: Store): Promise<Losses> {
  const seen = (await store.seenAt()) ?? 0;
  const recent = Math.max((await store.now()) - NEW_DEAD_LETTER_S, seen);
  return (await store.searcher()).lost(seen, recent);
}

/** For so long a dead letter or an expiry needs attention, unless somebody has seen it. */
export const NEW_DEAD_LETTER_S = 86_400;
