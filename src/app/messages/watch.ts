/** Operations that wait for a database to change. They only read. */
import type { Clock } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import { hasTextFilter } from "../../core/filters.ts";
import { isConnectionUrl } from "../../core/text.ts";
import { watchDatabase } from "../../store/open.ts";
import type { Store } from "../../store/store.ts";
import type { MessageWithHistory, Mark } from "../../store/view.ts";
import { type FlagFilter, selectionIn } from "./filters.ts";
import { findMessage, type MessageId } from "./message_ids.ts";
import type { Listing, ListSource } from "./messages.ts";
import { keepMatches, splitSearch } from "./search.ts";

/** The longest wait. The file system may miss a change, and messages come due without one. */
const POLL_MS = 1_000;

export interface WatchOptions {
  readonly clock: Clock;
  readonly stop: AbortSignal;
  /** Limits the next wait to less than a second. */
  readonly maxWaitMs?: () => number;
  /** Called once for each outage of a server. */
  readonly warn?: (text: string) => void;
}

/** Returns undefined while the server is unavailable. */
type Tolerate = <T>(store: Store, read: Promise<T>) => Promise<T | undefined>;

/** Lets a watch outlast a server that is restarting or unreachable. */
function outageGuard({ stop, warn }: WatchOptions): Tolerate {
  const down = new Set<string>();
  return async ({ path }, read) => {
    try {
      const result = await read;
      down.delete(path);
      return result;
    } catch (error) {
      if (!isConnectionUrl(path) || !isTemporary(error)) throw error;
      if (!down.has(path) && !stop.aborted) warn?.(`${error.message}; retrying`);
      down.add(path);
      return undefined;
    }
  };
}

export function isTemporary(error: unknown): error is OutboxError {
  return error instanceof OutboxError && error.kind === "busy";
}

/**
 * Yields at once, and then whenever one of these open databases may have changed.
 * @throws OutboxError `io` when another file has replaced a database
 */
export async function* wakeups(
  databases: readonly { readonly path: string }[],
  { clock, stop, maxWaitMs }: WatchOptions,
): AsyncGenerator<void> {
  // Ends the current sleep. If there is none, the next one ends at once.
  let sleeper = new AbortController();
  const wake = (): void => sleeper.abort();
  const paths = new Set(databases.map(({ path }) => path));
  const watchers = Array.from(paths, (path) => ({ path, watcher: watchDatabase(path, wake) }));
  stop.addEventListener("abort", wake);

  try {
    while (!stop.aborted) {
      yield;
      await clock.sleep(Math.min(maxWaitMs?.() ?? POLL_MS, POLL_MS), sleeper.signal);
      sleeper = new AbortController();

      const replaced = watchers.find(({ watcher }) => watcher.check() !== "same");
      if (replaced === undefined) continue;
      const hint = "run the command again";
      throw new OutboxError("io", `database ${replaced.path} was removed or replaced`, hint);
    }
  } finally {
    stop.removeEventListener("abort", wake);
    for (const { watcher } of watchers) watcher.close();
  }
}

/** Yields batches of the messages that change, in their current state. */
export async function* watchMessages(
  sources: readonly ListSource[],
  filter: FlagFilter,
  options: WatchOptions,
): AsyncGenerator<readonly Pick<Listing, "row" | "naming">[]> {
  const marks = new Map<Store, Mark>();
  const tolerate = outageGuard(options);
  for await (const _ of wakeups(sources, options))
    for (const { store, naming, aheadS, only } of sources) {
      const search = splitSearch(selectionIn(filter, aheadS));
      for (let hasMore = true; hasMore;) {
        const page = await tolerate(store, store.moved(search.selection, marks.get(store) ?? null));
        if (page === undefined) break;

        const { mark, more } = page;
        const rows = hasTextFilter(filter)
          ? await tolerate(store, keepMatches(store, search, page.rows))
          : page.rows.filter(({ seq }) => only?.includes(seq) ?? true);
        if (rows === undefined) break;

        marks.set(store, mark);
        hasMore = more;
        if (rows.length > 0) yield rows.map((row) => ({ row, naming }));
      }
    }
}

export interface WaitOptions {
  readonly goal: "delivered" | "acked";
  /** Infinity if there is no limit. */
  readonly timeoutMs: number;
}

export type WaitResult =
  | { readonly outcome: "reached" | "unreachable" | "stopped" }
  | { readonly outcome: "timeout"; readonly waiting: MessageId };

/** Waits until all messages have reached the goal, or one of them no longer can. */
export async function waitForMessages(
  ids: readonly MessageId[],
  options: WaitOptions & WatchOptions,
): Promise<WaitResult> {
  const { goal, timeoutMs, clock, stop } = options;
  const tolerate = outageGuard(options);
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const maxWaitMs = (): number => Math.max(0, deadlineMs - clock.monotonicMs());
  const stores = ids.map(({ store }) => store);
  const waiting = new Set(ids);

  try {
    for await (const _ of wakeups(stores, { clock, stop, maxWaitMs })) {
      for (const id of waiting) {
        const message = await tolerate(id.store, findMessage(id));
        if (message === undefined) break;
        const state = message === null ? "over" : stateOf(message.found, goal);
        if (state === "over") return { outcome: "unreachable" };
        if (state === "reached") waiting.delete(id);
      }

      const [first] = waiting;
      if (first === undefined) return { outcome: "reached" };
      if (maxWaitMs() === 0) return { outcome: "timeout", waiting: first };
    }
  } catch (error) {
    // A signal also ends the wait for a silent server.
    if (!stop.aborted) throw error;
  }
  return { outcome: "stopped" };
}

/** Returns `over` if the message can reach the goal only after somebody retries it. */
function stateOf(
  { row, history }: MessageWithHistory,
  goal: WaitOptions["goal"],
): "reached" | "over" | "waits" {
  const isOver = row.status !== "pending" && row.status !== "delivering";
  if (row.status === "acked") return "reached";
  if (goal === "acked") return isOver || row.ack_required === 0 ? "over" : "waits";

  // A message with `ack_required` is pending again after a successful attempt, so its status is not
  // enough. Look for a delivery in its history, since the last retry by an operator.
  const again = history.findLastIndex(({ reason_code }) => reason_code.endsWith(".operator_retry"));
  const isTaken = history
    .slice(again + 1)
    .some(({ reason_code }) => reason_code === "dispatch.delivered.transport_ok");
  if (isTaken) return "reached";
  return isOver ? "over" : "waits";
}
