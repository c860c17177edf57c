/** A hold in the dashboard: it shortens an earlier hold only if its dialog has said so. */
import type { Context } from "../app/context.ts";
import { earlierHoldText, keptHoldText } from "../app/operator/hold_text.ts";
import { hasScope, type PlannedHold, plannedHold } from "../app/operator/holds.ts";
import { heldText } from "../app/operator/operation_text.ts";
import type { HoldOperation } from "../app/operator/operations.ts";
import type { Effect } from "../app/operator/preview.ts";
import type { Store } from "../store/store.ts";

/**
 * Forces a hold that would shorten another, with a note that asks for it. A hold that removes
 * another's end gets a note too. Returns any other effect as it is.
 */
export async function withShortening(
  effect: Effect,
  store: Store,
  { actor, zone }: Context,
): Promise<Effect & { readonly endNote?: string }> {
  const { operation } = effect;
  if (operation.verb !== "hold") return effect;
  const longerIn = async (open: Store): Promise<PlannedHold | null> => {
    const hold = await plannedHold(open, operation.scope, { ...operation, actor });
    return hold.kept === true ? hold : null;
  };

  const earlier = (await store.holds()).find((hold) => hasScope(hold, operation.scope));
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
