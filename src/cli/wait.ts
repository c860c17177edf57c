/**
 * `show --wait`: waits until messages are delivered or acknowledged. It only reads the database.
 */
import { OutboxError } from "../core/errors.ts";
import { nearest } from "../core/text.ts";
import type { Found } from "../store/view.ts";
import type { Args } from "./args/args.ts";
import { exitCode, interruptedCode, OK } from "./exit.ts";
import type { Io } from "./terminal/io.ts";
import type { MessageId } from "../app/message_ids.ts";
import { shortened, warn } from "./terminal/output.ts";
import { duration } from "./args/values.ts";

const GOALS = ["delivered", "acked"] as const;
type Goal = (typeof GOALS)[number];

export interface WaitTerms {
  readonly goal: Goal;
  /** Infinity if there is no limit. */
  readonly timeoutMs: number;
}

/**
 * Returns null without `--wait`.
 * @throws OutboxError `usage`
 */
export function waitTerms(args: Args): WaitTerms | null {
  const text = args.text("wait");
  const timeoutMs = duration(args, "timeout") ?? Number.POSITIVE_INFINITY;
  if (text === undefined) {
    if (args.text("timeout") === undefined) return null;
    throw new OutboxError("usage", "--timeout says how long --wait waits", "add --wait delivered");
  }
  const goal = GOALS.find((each) => each === text);
  if (goal !== undefined) return { goal, timeoutMs };
  const meant = nearest(text, GOALS);
  throw new OutboxError(
    "usage",
    `--wait "${text}" is nothing to wait for`,
    meant === null ? `write one of ${GOALS.join(", ")}` : `did you mean ${meant}?`,
  );
}

/**
 * Waits until all messages have reached the goal, or one of them no longer can.
 * @returns `code`: 0 if all have reached it; 1 if one no longer can; 75 after the timeout; or the
 *   code for a signal. `ids`: where the messages are now, since they may have been moved to another
 *   source
 */
export async function waitFor(
  ids: readonly MessageId[],
  { goal, timeoutMs }: WaitTerms,
  io: Io,
): Promise<{ readonly code: number; readonly ids: readonly MessageId[] }> {
  const { stop } = io.interrupts();
  const untilMs = io.clock.monotonicMs() + timeoutMs;
  const { Changes } = await import("../app/changes.ts");
  const changes = new Changes([...new Set(ids.map(({ store }) => store.path))], io.clock, stop);
  const now = [...ids];
  const end = (code: number): { code: number; ids: readonly MessageId[] } => ({ code, ids: now });
  try {
    let waiting = [...now.keys()];
    for (;;) {
      const late: number[] = [];
      for (const at of waiting) {
        const place = await findAnywhere(now[at]);
        // `show` prints the error about a missing message afterwards.
        if (place === null) return end(exitCode("no"));
        now[at] = place.id;
        const state = stateOf(place.found, goal);
        if (state === "over") return end(exitCode("no"));
        if (state === "waits") late.push(at);
      }
      waiting = late;
      const first = now[waiting[0] ?? -1];
      if (first === undefined) return end(OK);
      if (stop.aborted) return end(interruptedCode(stop));
      const leftMs = untilMs - io.clock.monotonicMs();
      if (leftMs <= 0) {
        warn(
          io,
          `message ${shortened(first.text)} is not ${goal} yet; ask again, that sends nothing`,
        );
        return end(exitCode("busy"));
      }
      await changes.next(leftMs);
    }
  } catch (error) {
    // A signal also ends the wait for a silent server.
    if (!stop.aborted) throw error;
    return end(interruptedCode(stop));
  } finally {
    changes.close();
  }
}

/** Finds a message where it was, or else in the source to which it was moved. */
async function findAnywhere(
  id: MessageId | undefined,
): Promise<{ readonly id: MessageId; readonly found: Found } | null> {
  if (id === undefined || id.ref === null) return null;
  const { ref, sources } = id;
  const here = await id.store.find(ref);
  if (here !== null) return { id, found: here };
  for (const { store, naming } of sources) {
    const found = await store.find(ref);
    if (found !== null) return { id: { ...id, store, naming }, found };
  }
  return null;
}

/** Returns `over` if the message can reach the goal only after somebody retries it. */
function stateOf({ row, history }: Found, goal: Goal): "reached" | "over" | "waits" {
  const isOver = row.status !== "pending" && row.status !== "delivering";
  if (row.status === "acked") return "reached";
  if (goal === "acked") return isOver || row.ack_required === 0 ? "over" : "waits";
  // A message with `ack_required` is pending again after its command took it. So its status is not
  // enough, and the history tells.
  const again = history.findLastIndex(({ reason_code }) => reason_code.endsWith(".operator_retry"));
  const isTaken = history
    .slice(again + 1)
    .some(({ reason_code }) => reason_code === "dispatch.delivered.transport_ok");
  if (isTaken) return "reached";
  return isOver ? "over" : "waits";
}
