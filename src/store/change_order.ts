/**
 * The order of a change that takes several transactions. Runners work between those, and the change
 * may stop after any of them, so none may unblock a message that a later one is to withdraw.
 */
import type { Targeted } from "./batches.ts";
import type { Change } from "./operations.ts";

/**
 * A message waits for the older ones of its ordering key, and for the slots of running messages. So
 * the newest is withdrawn first, and those that are running last.
 */
export function withdrawalOrder<T>(
  oldestFirst: readonly T[],
  isRunning: (each: T) => boolean,
): T[] {
  const all = oldestFirst.toReversed();
  return all.filter((each) => !isRunning(each)).concat(all.filter(isRunning));
}

/** Whether a change by filter ends unfinished messages. Any other goes oldest first. */
export function withdraws({ verb }: Pick<Change, "verb">, { status }: Targeted): boolean {
  return verb !== "retry" && (status.includes("pending") || status.includes("delivering"));
}
