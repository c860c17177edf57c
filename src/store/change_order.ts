/**
 * Orders the messages of a cancel or purge that takes several transactions. Runners work between
 * the transactions, and the change may stop after any of them. So no transaction may unblock a
 * message that a later one is going to withdraw.
 */
import { type ChangeBatchOptions, selectsWaiting, targeted } from "./batches.ts";
import { isCopySql } from "./is_copy.ts";
import type { ChangeManyOptions } from "./operations.ts";

const NONE = -1;

/** Stands for the ordering key of a fallback copy, which has none. */
export const COPY = "";
/** SQL for a message's ordering key, or `COPY`. */
export const KEY_OR_COPY: string = `coalesce(ordering_key,
  CASE WHEN ${isCopySql("dedup_key")} THEN '${COPY}' END)`;

/**
 * Runners take the oldest messages first, so a withdrawal starts there too. But a message waits for
 * the older ones of its ordering key, and for the slots of running messages. So each key goes
 * newest first, in the place of its oldest message, and the running messages go last. Fallback
 * copies go first, because they would already have ended with their originals.
 * @param keys the ordering key of each message or `COPY`, by its index
 */
export function withdrawalOrder<T>(
  oldestFirst: readonly T[],
  keys: readonly (string | null)[],
  isRunning: (each: T) => boolean,
): T[] {
  // An array for each key would be slow with a million keys, so each message links to an older one.
  const newest = new Map<string, number>();
  const older = keys.map((key, at) => {
    if (key === null) return NONE;
    const previous = newest.get(key) ?? NONE;
    newest.set(key, at);
    return previous;
  });

  // On reaching the oldest message of a key, add all messages of that key, newest first.
  const copies: T[] = [];
  const waiting: T[] = [];
  const running: T[] = [];
  keys.forEach((key, oldest) => {
    if (older[oldest] !== NONE) return;
    const start = key === null ? oldest : (newest.get(key) ?? oldest);
    const unleased = key === COPY ? copies : waiting;
    for (let at = start; at !== NONE; at = older[at] ?? NONE) {
      const each = oldestFirst[at];
      if (each !== undefined) (isRunning(each) ? running : unleased).push(each);
    }
  });
  return copies.concat(waiting, running);
}

/**
 * Whether a change by filter ends unfinished messages, and so needs `withdrawalOrder`. Other
 * changes go oldest first.
 */
export function withdraws(options: ChangeBatchOptions | ChangeManyOptions): boolean {
  if (options.dryRun || options.change.verb === "retry") return false;
  return selectsWaiting(targeted(options));
}
