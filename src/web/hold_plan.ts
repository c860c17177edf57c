/**
 * A hold in the dashboard: it shortens an earlier hold only if its dialog has said so. The dialog
 * also names the library's holds that a change of all sources leaves.
 */
import type { Context } from "../app/context.ts";
import {
  earlierHoldText,
  keptHoldText,
  MOST_SPARED_NAMED,
  sparedHoldText,
} from "../app/operator/hold_text.ts";
import { hasScope, type PlannedHold, plannedHold, sparedHolds } from "../app/operator/holds.ts";
import { heldText } from "../app/operator/operation_text.ts";
import type { HoldOperation } from "../app/operator/operations.ts";
import type { Effect } from "../app/operator/preview.ts";
import { count } from "../core/format.ts";
import { effectOfHold } from "../store/holds.ts";
import type { Store } from "../store/store.ts";

type NotedEffect = Effect & { readonly endNote?: string };

/** Adds the note about the earlier holds that an effect changes or spares. */
export async function withEarlierHolds(
  effect: Effect,
  store: Store,
  context: Context,
): Promise<NotedEffect> {
  const { operation } = effect;
  const spared = "scope" in operation ? await sparedHolds(store, operation) : [];
  if (spared.length === 0) return withShortening(effect, store, context);

  const named = spared
    .slice(0, MOST_SPARED_NAMED)
    .map((hold) => sparedHoldText(hold, context.zone));
  const more = spared.length - named.length;
  if (more > 0) named.push(`the library keeps ${count(more, "more hold")}`);
  const { endNote, ...planned } = await withShortening(effect, store, context);
  // No command is shown for this source, because one with `--source` would not spare these holds.
  return { ...planned, leavesOther: true, endNote: [...named, endNote ?? []].flat().join("; ") };
}

/**
 * Forces a hold that would shorten another, with a note that asks for it. A hold that removes
 * another's end gets a note too. Returns any other effect as it is.
 */
async function withShortening(
  effect: Effect,
  store: Store,
  { actor, zone }: Context,
): Promise<NotedEffect> {
  const { operation } = effect;
  if (operation.verb !== "hold") return effect;
  const longerIn = async (open: Store): Promise<PlannedHold | null> => {
    const hold = await plannedHold(open, operation.scope, { ...operation, actor });
    return hold.kept === true ? hold : null;
  };

  const ofScope = (await store.holds()).filter((hold) => hasScope(hold, operation.scope));
  const [earlier] =
    effectOfHold(ofScope, { ...operation, actor }, await store.now()).replaced ?? [];
  const hasEnd = operation.forS !== null || operation.until !== undefined;
  if (earlier?.ends_at != null && !hasEnd)
    return { ...effect, endNote: `this removes the end of ${earlierHoldText(earlier, zone)}` };

  const shown = await longerIn(store);
  if (shown === null) return effect;
  return {
    ...effect,
    operation: { ...operation, force: true },
    endNote: `this shortens ${earlierHoldText(shown, zone)}`,
    isCurrent: async (later) => {
      const found = await longerIn(later);
      return found === null || Bun.deepEquals(found, shown);
    },
  };
}

/** Returns false if a longer hold has been placed since the preview, and has stayed. */
export function reportHold(
  { scope }: HoldOperation,
  hold: PlannedHold,
  context: Context,
  say: (text: string) => void,
): boolean {
  say(heldText(scope, hold, context));
  if (hold.kept === true) say(keptHoldText(hold, context.zone));
  return hold.kept !== true;
}
