/**
 * Retries, cancels or purges the messages that a dialog has counted, and says what became of them.
 * Each message is judged on its own, so one that has changed meanwhile holds up none of the others.
 * Both functions return false if a message was refused or left.
 */
import type { Context } from "../app/context.ts";
import type { Source } from "../app/database/databases.ts";
import { inDatabase } from "../app/database/open.ts";
import { blockerNotes } from "../app/operator/blockers.ts";
import { changeDatabase } from "../app/operator/bulk_change.ts";
import {
  changedText,
  INTERRUPTED,
  outdatedLines,
  refusalLines,
  refusalOf,
  skippedLines,
  totalsOf,
  unerasedLines,
  unfinishedText,
} from "../app/operator/operation_text.ts";
import {
  type ApplyOptions,
  applyToEach,
  isRetryNow,
  type MessageChange,
  type MessageChangeByFilter,
  type MessageChangeByIds,
  NO_CHANGES,
  whenUnlocked,
} from "../app/operator/operations.ts";
import type { Effect } from "../app/operator/preview.ts";
import type { Dispatch } from "../core/dispatch.ts";
import { OutboxError } from "../core/errors.ts";
import { count } from "../core/format.ts";
import { isConnectionUrl } from "../core/text.ts";
import { noteLine } from "../diagnostics/fixes.ts";
import { erasesOwner, sumOf, withOneMore } from "../store/batches.ts";
import {
  type BulkChangeProgress,
  countRefused,
  countSkipped,
  currentState,
  isWithdrawn,
  type OperatorOutcome,
  stateAfterRetry,
} from "../store/operations.ts";
import type { Store } from "../store/store.ts";
import { ADVICE, countOf } from "./preview.ts";

type Confirmed<O> = Effect & { readonly operation: O; readonly source: Source };
type Say = (text: string) => void;

/** The state of a message that is no longer in its database. */
const GONE = "deleted or moved";

export function outOfDate(): OutboxError {
  return new OutboxError("no", "no changes made: the preview is out of date", "try again");
}

export async function changeCounted(
  confirmed: Confirmed<MessageChangeByFilter>,
  context: Context & ApplyOptions,
  say: Say,
): Promise<boolean> {
  const { operation, source, listCounted, refused = NO_CHANGES.refused, skipped = {} } = confirmed;
  const counted = listCounted
    ? await inDatabase(source, context, (store) => listCounted(store, context))
    : operation.counted;
  if (counted == null) throw outOfDate();

  const step = await changeDatabase(source, { ...operation, counted }, context);
  const isErasure = erasesOwner(operation, operation.filter);

  // Messages that the preview refused or skipped are left too. An erasure has counted again.
  const all = isErasure ? step : sumOf({ ...NO_CHANGES, refused, skipped }, step);
  const expected = listCounted ? countOf(confirmed) : counted.seqs.length;
  const gone = step.done ? expected - countJudged(step) : 0;
  const left = [
    ...outdatedLines({ ...step.outdated, ...(gone > 0 && { [GONE]: gone }) }, operation),
    ...refusalLines(all.refused, operation, false, ADVICE),
  ];
  const { finishedSince = 0 } = step;
  const unfinished = isErasure ? 0 : (step.unfinished ?? 0) - finishedSince;
  const unerased = [
    ...(isErasure ? unerasedLines(step, false, "after the preview") : []),
    ...(finishedSince > 0
      ? [`${count(finishedSince, "message")} finished after the preview; purge again`]
      : []),
  ];

  for (const line of left) say(line);
  if (confirmed.changes) say(changedText(step, operation, context));
  for (const line of [...skippedLines(all, ADVICE, false), ...unerased]) say(line);
  if (unfinished > 0) say(unfinishedText(unfinished, ADVICE.unfinished, false));
  if (!step.done) say(INTERRUPTED);
  return step.done && left.length === 0 && unerased.length === 0;
}

function countJudged(step: BulkChangeProgress): number {
  const outdated = Object.values(step.outdated ?? {}).reduce((sum, each) => sum + each, 0);
  const refused = countRefused(step.refused) + (step.running ?? 0);
  return step.changed + refused + countSkipped(step) + outdated;
}

export async function changeListed(
  { operation, source, outcomes: previewed = [] }: Confirmed<MessageChangeByIds>,
  context: Context & ApplyOptions,
  say: Say,
): Promise<boolean> {
  const shown = previewed.flatMap((each) => (each.outcome === "changed" ? [each.row] : []));
  const waiting = new Set(shown);
  const outcomes: OperatorOutcome[] = [];
  let outdated: Readonly<Record<string, number>> = {};
  let changed = 0;

  // After a wait for a lock, this goes on with the messages that are left, and checks them again.
  const attempt = async (store: Store): Promise<void> => {
    for (const row of waiting) {
      const state = outdatedState(row, (await store.find({ id: row.id }))?.row, operation);
      if (state === null) continue;
      outdated = withOneMore(outdated, state);
      waiting.delete(row);
    }

    const targets = Array.from(waiting, (row) => ({ store, ref: { id: row.id }, row }));
    for await (const [{ row }, outcome] of applyToEach(targets, operation, context)) {
      waiting.delete(row);
      outcomes.push(outcome);
      if (outcome.outcome === "changed") changed += 1;
      else {
        const why = refusalOf(outcome, operation, undefined, ADVICE);
        say(`cannot ${operation.verb} ${row.seq}: ${why}`);
      }
      context.onProgress?.(changed);
    }
  };
  const open = (): Promise<void> => inDatabase(source, context, attempt);
  // A database server waits for locks by itself.
  await (isConnectionUrl(source.path) ? open() : whenUnlocked(context, open));

  const now = context.clock.now();
  for (const line of outdatedLines(outdated, operation)) say(line);
  if (changed > 0) say(changedText(totalsOf(outcomes, operation, now), operation, context));
  if (changed > 0 && isRetryNow(operation, now))
    await inDatabase(source, context, async (store) => {
      const ids = operation.refs.map((ref) => ({ store, ref, naming: source.naming }));
      for (const note of await blockerNotes(ids, context, false)) say(noteLine(note));
    });
  return changed === shown.length;
}

/** Returns the state of a message if the user's choice no longer holds for it, and else null. */
function outdatedState(
  shown: Dispatch,
  current: Dispatch | undefined,
  { verb }: MessageChange,
): string | null {
  if (current === undefined) return GONE;
  const state = currentState(current);

  // A runner may attempt a waiting message, but only a person or a producer withdraws it.
  const wasWaiting = shown.status === "pending" || shown.status === "delivering";
  if (wasWaiting) return verb === "retry" && isWithdrawn(state) ? state : null;

  // A finished message changes only if somebody else has retried it.
  const isUntouched = current.status === shown.status && current.updated_at === shown.updated_at;
  return isUntouched ? null : stateAfterRetry(current, shown.status);
}
