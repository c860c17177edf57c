/** Opens a database for a change by filter. */
import type { BulkChangeProgress } from "../../store/operations.ts";
import type { Context } from "../context.ts";
import type { DatabaseLocation } from "../database/databases.ts";
import { openOptions, withStore } from "../database/open.ts";
import { keptCopyText, partlyChangedText } from "./operation_text.ts";
import {
  apply,
  type ApplyOptions,
  type MessageChangeByFilter,
  isBusy,
  NO_CHANGES,
  SHORT_BUSY_MS,
} from "./operations.ts";

/**
 * Waits for locks in short steps, so that signals are handled. If an error stops the change, first
 * warns of how many messages were changed.
 * @param earlier how many were changed in other databases
 */
export async function changeDatabase(
  database: DatabaseLocation,
  operation: MessageChangeByFilter,
  context: Context & ApplyOptions,
  earlier = 0,
): Promise<BulkChangeProgress & { readonly kept?: readonly string[] }> {
  let changed = earlier;
  let kept: readonly string[] = [];
  const onProgress = (here: number): void => {
    changed = earlier + here;
    context.onProgress?.(changed);
  };

  const options = { ...openOptions(database, context), lockTimeoutMs: SHORT_BUSY_MS };
  try {
    return await withStore(options, context, async (store) => {
      if (operation.verb === "purge") kept = await store.keptCopies();
      const step = await apply(store, operation, { ...context, onProgress });
      return { ...step, kept };
    });
  } catch (error) {
    if (context.signal?.aborted === true && isBusy(error)) return NO_CHANGES;
    if (changed > earlier && context.dryRun !== true)
      for (const file of kept) context.warn(keptCopyText(file));
    if (changed > 0 && context.dryRun !== true) context.warn(partlyChangedText(changed, operation));
    throw error;
  }
}
