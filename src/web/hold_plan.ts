/**
 * A hold in the dashboard: it shortens an earlier hold only if its dialog has said so. The dialog
 * of a `resume` names the holds that stay.
 */
import type { Context } from "../app/context.ts";
import {
  earlierHoldText,
  keptHoldText,
  leftHoldText,
  moreLeftText,
  MOST_LEFT_NAMED,
} from "../app/operator/hold_text.ts";
import { type PlannedHold, plannedHold, plannedResume } from "../app/operator/holds.ts";
import { heldText } from "../app/operator/operation_text.ts";
import type { HoldOperation, ResumeOperation } from "../app/operator/operations.ts";
import type { Effect } from "../app/operator/preview.ts";
import { ownHolds } from "../store/holds.ts";
import type { Store } from "../store/store.ts";

type NotedEffect = Effect & { readonly endNote?: string };

/** Adds the note about the earlier holds that an effect changes or leaves. */
export async function withEarlierHolds(
  effect: Effect,
  store: Store,
  context: Context,
): Promise<NotedEffect> {
  const { operation } = effect;
  if (operation.verb === "hold") return withShortening(effect, operation, store, context);
  const endsHold = operation.verb === "resume" && operation.only !== "circuit";
  return endsHold ? withLeftHolds(effect, operation, store, context) : effect;
}

async function withLeftHolds(
  effect: Effect,
  { scope, owner, force }: ResumeOperation,
  store: Store,
  { actor, zone }: Context,
): Promise<NotedEffect> {
  const { holds, left } = await plannedResume(store, scope, { actor, owner, force, only: "hold" });
  if (left.length === 0) return effect;

  const named = left.slice(0, MOST_LEFT_NAMED).map((hold) => leftHoldText(hold, zone));
  if (left.length > named.length) named.push(moreLeftText(left.length - named.length));

  // The command for an application's hold has `--force`, and is not shown if that would end more.
  const forced = await plannedResume(store, scope, { actor, force: true, only: "hold" });
  const endsMore = owner === "application" && forced.holds > holds;
  return { ...effect, ...(endsMore && { leavesOther: true }), endNote: named.join("; ") };
}

/**
 * Forces a hold that would shorten another, with a note that asks for it. A hold that removes
 * another's end gets a note too. Returns any other effect as it is.
 */
async function withShortening(
  effect: Effect,
  operation: HoldOperation,
  store: Store,
  { actor, zone }: Context,
): Promise<NotedEffect> {
  const longerIn = async (open: Store): Promise<PlannedHold | null> => {
    const hold = await plannedHold(open, operation.scope, { ...operation, actor });
    return hold.kept === true ? hold : null;
  };

  const [earlier] = ownHolds(await store.holds(), operation.scope, actor);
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
