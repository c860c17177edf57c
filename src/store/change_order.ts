/**
 * The order of a change that takes several transactions. Runners work between those, and the change
 * may stop after any of them, so none may unblock a message that a later one is to withdraw.
 */
import { type ChangeBatchOptions, targeted } from "./batches.ts";
import type { ChangeManyOptions } from "./operations.ts";

/**
 * Runners take the oldest messages first, so a withdrawal starts there too. But a message waits for
 * the older ones of its ordering key, and for the slots of running messages. So each key goes newest
 * first, in the place of its oldest message, and the running messages go last.
 * @param keys the ordering key of each message, by its index
 */
export function withdrawalOrder<T>(
  oldestFirst: readonly T[],
  keys: readonly (string | null)[],
  isRunning: (each: T) => boolean,
): T[] {
  const queues = Map.groupBy(oldestFirst, (_, at) => keys[at] ?? at);
  const all = [...queues.values()].flatMap((queue) => queue.toReversed());
  return all.filter((each) => !isRunning(each)).concat(all.filter(isRunning));
}

/** Whether a change by filter ends unfinished messages. Any other goes oldest first. */
export function withdraws(options: ChangeBatchOptions | ChangeManyOptions): boolean {
  if (options.dryRun || options.change.verb === "retry") return false;
  const { status } = targeted(options);
  return status.includes("pending") || status.includes("delivering");
}
