/** Decides which dead letters and expiries still need attention. */
import type { Missed } from "../diagnostics/problems.ts";
import type { Store } from "../store/store.ts";

/** Returns the expiries of the last day that need attention and are not marked as seen. */
export async function unseenMissed(store: Store): Promise<readonly Missed[]> {
  const since = Math.max((await store.now()) - NEW_DEAD_LETTER_S, (await store.seenAt()) ?? 0);
  return (await store.searcher()).missed(since);
}

/** For so long a dead letter or an expiry is a problem, unless somebody has seen it. */
export const NEW_DEAD_LETTER_S = 86_400;
