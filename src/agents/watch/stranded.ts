/** Decides whether an agent is stranded: it has stopped, and outbox cannot resume it. Pure. */
import type { StrandedAgent } from "../alerts.ts";
import type { Transition } from "../../core/dispatch.ts";
import { parseOrText } from "../../core/json.ts";
import { firstLine } from "../../core/text.ts";
import type { MessageWithHistory } from "../../store/view.ts";
import { agentNamed } from "../screen/agents.ts";
import { sumOf } from "../screen/reading.ts";
import { progressSince } from "./limits.ts";
import { isOpen, type Sighting } from "./pane_record.ts";
import type { WatcherStep } from "./steps.ts";
import type { Watched } from "./watch.ts";

/**
 * How long a ping may keep failing for the same reason, or the watcher's looks for any reason,
 * before that is reported (docs/reference/agents.md).
 */
export const STRANDED_S = 15 * 60;

type Facts = Pick<Watched, "name" | "label" | "seen" | "latest" | "sighting">;

export interface Finding {
  readonly stranded: StrandedAgent | null;
  /** What the next look needs to know. */
  readonly sighting: Sighting | null;
}

/**
 * An agent is stranded if it has stopped on an error that gets no ping, or if its ping has been
 * stuck for `STRANDED_S`. A transient error whose ping the user has cancelled does not count.
 * @param found the pane's latest ping, as it was before this step
 */
export function findingFor(
  pane: Facts,
  found: MessageWithHistory | null,
  step: WatcherStep,
  now: number,
): Finding {
  const { name, label, seen, latest } = pane;
  const agent = agentNamed(seen?.agent.program)?.name ?? "The agent";
  const who = { pane: name, label, agent };

  const isUnfinished = found?.row.status === "pending" || found?.row.status === "delivering";
  const ping = isUnfinished && isOpen(latest) && step.withdraws === undefined ? found : null;

  const { failure, error = "" } = seen?.conversation ?? {};
  const isHandled = ping !== null || step.ping || step.elsewhereAt || step.ends === "cancelled";
  if (failure === "lasting" || (failure === "transient" && !isHandled)) {
    const reason = `it has stopped on an error: ${firstLine(error)}`;
    return { stranded: { ...who, reason }, sighting: null };
  }

  const sighting = ping && sightingOf(pane, ping, now);
  const reason = ping && sighting && !isWithUser(pane, now) && blockerOf(ping, sighting, now);
  return { stranded: reason ? { ...who, reason, ping: ping.row } : null, sighting };
}

/**
 * Tracks two facts that the ping's history lacks: when the user last typed, and since when the
 * watcher has seen the ping due without an attempt. Returns null until the ping has been due.
 */
function sightingOf(
  { seen, sighting }: Facts,
  { row }: MessageWithHistory,
  now: number,
): Sighting | null {
  const before = sighting?.ping === row.id ? sighting : null;

  // A ping is not due while an open circuit breaker or a rate limit (`pace`) is delaying it.
  const dueAt = Math.max(row.next_attempt_at, row.open_until ?? 0, row.paced_until ?? 0);
  const isDue = row.status === "pending" && row.held_by === null && dueAt <= now;
  if (before === null && row.attempt === 0 && !isDue) return null;

  const input = sumOf(`${seen?.conversation.said} ${seen?.conversation.draft ?? ""}`);
  const overdue = before?.overdue?.dueAt === dueAt ? before.overdue : { dueAt, seenAt: now };
  return {
    ping: row.id,
    input,
    typedAt: before === null || before.input === input ? before?.typedAt : now,
    overdue: isDue ? overdue : undefined,
  };
}

/** Whether the agent works, asks a question, or has been interrupted by its user. */
function isWithUser({ seen, latest }: Facts, now: number): boolean {
  if (seen === null || latest === null) return false;
  const { activity } = seen.conversation;
  if (activity === "idle") return progressSince(latest.limit, seen, now) !== "waiting";
  return activity === "asking" || activity === "working";
}

/** Says what has kept a ping from its agent for too long; null if nothing has. */
function blockerOf(
  { row, history }: MessageWithHistory,
  { typedAt = 0, overdue }: Sighting,
  now: number,
): string | null {
  if (row.held_by !== null) return null;
  if (overdue && now - overdue.seenAt >= STRANDED_S) return "its ping is due, but is not attempted";

  const failures = history.filter(({ previous_status }) => previous_status === "delivering");
  const last = failures.at(-1);
  if (last === undefined) return null;

  // Find where the latest run of failures with the same cause began. The time counts from there, or
  // from the user's last typing if that is later.
  const first = failures[failures.findLastIndex((it) => causeOf(it) !== causeOf(last)) + 1] ?? last;

  // While an attempt is due or running, count only up to the last failure. The machine may have
  // slept since, and only that attempt will show whether the ping still fails.
  const until = overdue || row.status === "delivering" ? last.created_at : now;
  if (until - Math.max(first.created_at, typedAt) < STRANDED_S) return null;
  return `its ping fails: ${withoutQuote(row.last_error ?? last.reason_summary)}`;
}

/** Two attempts have the same cause if their exit code, signal and start of output are equal. */
function causeOf({ metadata }: Transition): string {
  const { exit, signal, head }: Record<string, unknown> = Object(parseOrText(metadata));
  return JSON.stringify([exit, signal, head]);
}

/**
 * Drops the screen text that `wake` quotes after a colon or in brackets, because it may be the
 * user's draft. Of "tmux SEAT: REASON: QUOTE", only REASON remains.
 */
function withoutQuote(error: string): string {
  return /\btmux \S+: ([^:(\n]*[^:(\s])/.exec(error)?.[1] ?? firstLine(error);
}
