/** Opens a database for a change by filter. */
import type { Copied } from "../../store/fallbacks.ts";
import type { Step } from "../../store/operations.ts";
import type { Context } from "../context.ts";
import type { Database } from "../database/databases.ts";
import { openOptions, withStore } from "../database/open.ts";
import { partlyChangedText } from "./operation_text.ts";
import {
  apply,
  type ApplyOptions,
  type ChangeByFilter,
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
  database: Database,
  operation: ChangeByFilter,
  context: Context & ApplyOptions,
  earlier = 0,
): Promise<Step & { readonly copies?: readonly Copied[] }> {
  let changed = earlier;
  const onProgress = (here: number): void => {
    changed = earlier + here;
    context.onProgress?.(changed);
  };
  const options = { ...openOptions(database, context), lockTimeoutMs: SHORT_BUSY_MS };
  try {
    return await withStore(options, context, async (store) => {
      const since = operation.verb === "cancel" ? await store.now() : null;
      const step = await apply(store, operation, { ...context, onProgress });
      return since === null ? step : { ...step, copies: await store.leftCopies(since) };
    });
  } catch (error) {
    if (context.signal?.aborted === true && isBusy(error)) return NO_CHANGES;
    if (changed > 0 && context.dryRun !== true) context.warn(partlyChangedText(changed, operation));
    throw error;
  }
}
