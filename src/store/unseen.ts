/** Decides which dead letters and expiries are still reported. */
import { type LostMessages, NEW_DEAD_LETTER_S } from "../diagnostics/losses.ts";
import { MADE_UP_TOPIC } from "./retention.ts";
import type { Store } from "./store.ts";

const REMEMBER_EVERY_S = 3_600;

/**
 * Returns two times: losses after `seen` are not marked as seen, and those after `recent` are also
 * new.
 */
export async function unseenTimes(store: Store): Promise<readonly [seen: number, recent: number]> {
  const seen = (await store.seenAt()) ?? 0;
  return [seen, Math.max((await store.now()) - NEW_DEAD_LETTER_S, seen)];
}

/** Returns the losses that are not marked as seen, apart from the new dead letters. */
export async function unseenLosses(store: Store): Promise<LostMessages> {
  return (await store.searcher()).lost(...(await unseenTimes(store)));
}

/**
 * Stores which losses have been made up for, often enough that no delivery is deleted before it has
 * been considered. Call it before a sweep.
 * @param deliveredS how long deliveries are kept; 0 is for ever
 */
export async function rememberMadeUp(store: Store, deliveredS: number): Promise<void> {
  if (!(await store.isMadeUpStale(Math.min(REMEMBER_EVERY_S, deliveredS / 2 || Infinity)))) return;
  const searcher = await store.searcher();
  await store.beginNotice(MADE_UP_TOPIC, await searcher.madeUp(...(await unseenTimes(store))));
}
