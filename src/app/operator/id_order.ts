/** Orders the messages of a change by IDs, each of which commits on its own. */
import { originalOf } from "../../core/fallback.ts";
import { COPY, withdrawalOrder } from "../../store/change_order.ts";
import type { ChangeManyOptions, OperationOptions } from "../../store/operations.ts";
import type { MessageId } from "../messages/message_ids.ts";

export type MessageInStore = Pick<MessageId, "store" | "ref">;

interface Placed<T> {
  readonly target: T;
  readonly seq: number;
  readonly key: string | null;
  readonly isRunning: boolean;
}

/**
 * Keeps the given order, except where a runner could otherwise reorder a key, or send a message
 * that is about to be withdrawn. A retry at a rate takes each store oldest first.
 */
export async function inChangeOrder<T extends MessageInStore>(
  targets: readonly T[],
  change: ChangeManyOptions["change"],
  { actor, dryRun }: OperationOptions,
): Promise<readonly T[]> {
  const hasRate = change.verb === "retry" && change.gapS > 0;
  if (targets.length < 2 || (dryRun && !hasRate)) return targets;

  const placed: Placed<T>[] = [];
  for (const target of targets) placed.push(await placeOf(target, actor));

  const freesSlots =
    change.verb !== "retry" && change.force === true && placed.some((it) => it.isRunning);
  const mayEndCopies = change.verb === "cancel" && placed.some((it) => it.key === COPY);
  const queues = Map.groupBy(placed, ({ target, key }) => {
    if (hasRate || freesSlots || mayEndCopies) return target.store;
    return key === null || key === COPY ? target : JSON.stringify([target.store.path, key]);
  });

  return [...queues.values()]
    .map((queue) => queue.toSorted((one, other) => one.seq - other.seq))
    .flatMap((queue) =>
      change.verb === "retry"
        ? queue
        : withdrawalOrder(
            queue,
            queue.map((it) => it.key),
            (it) => it.isRunning,
          ),
    )
    .map(({ target }) => target);
}

/** Reads the row with a dry run of `cancel`, because `find` would also read its history. */
async function placeOf<T extends MessageInStore>(target: T, actor: string): Promise<Placed<T>> {
  const found = target.ref && (await target.store.cancel(target.ref, { actor, dryRun: true }));
  if (found === null || found.outcome === "not_found")
    return { target, seq: 0, key: null, isRunning: false };
  const { row, outcome } = found;
  const key = row.ordering_key ?? (originalOf(row) === null ? null : COPY);
  return { target, seq: row.seq, key, isRunning: outcome === "live" };
}
