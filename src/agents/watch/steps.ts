/** Decides what the watcher does about a pane. It reads neither tmux, the clock nor a database. */
import type { Dispatch } from "../../core/dispatch.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { type AgentStop, WAKE_ACTOR } from "../../core/revival.ts";
import { isWithdrawn } from "../../store/operations.ts";
import type { AgentScreen } from "../tmux/pane.ts";
import {
  hasSpokenSince,
  namesSameTime,
  nextPing,
  noticeIn,
  progressSince,
  type ResetClock,
} from "./limits.ts";
import { isOpen, isWantedAnyway, type LatestPing } from "./pane_record.ts";
import { bodyOf, type Unneeded } from "./pings.ts";

/**
 * A pane's ping may be in another database, as after a change of the setting `database`. The
 * watcher waits this long after that ping's due time before it enqueues its own.
 */
const OTHER_DATABASE_S = 600;

export interface PaneFacts {
  readonly latest: LatestPing | null;
  /** Null if the pane shows no watched agent. */
  readonly seen: AgentScreen | null;
  /** Whether `seen` is null because the process that the latest ping was for has ended. */
  readonly isGone: boolean;
}

/** What to do about a pane. */
export interface WatcherStep {
  /** Cancel the latest ping for this reason, if it is still pending. */
  readonly withdraws?: Unneeded;
  /** Mark the pane's record of that ping as ended. With `ping`, the record is replaced instead. */
  readonly ends?: NonNullable<LatestPing["ended"]>;
  /** The new ping to enqueue. */
  readonly ping?: Pick<LatestPing, "limit" | "dueAt">;
  /** Whether that ping is for the same limit as the last one. */
  readonly isFollowUp?: boolean;
  /** Whether that ping is to be cancelled at once, so that the user's choice is on record. */
  readonly isDeclined?: true;
  /** Set if another database has the ping for this limit: the due time of that ping. */
  readonly elsewhereAt?: number;
}

const NO_CHANGE: WatcherStep = {};

interface PaneLook {
  readonly timing: ResetClock;
  readonly seen: AgentScreen | null;
  readonly watchesErrors: boolean;
}

/**
 * The watcher keeps one ping pending for each stopped agent. It compares what the screen shows now
 * (`seen`), what the pane remembers of its latest ping (`latest`), and that ping's message (`row`).
 * The first case that applies decides.
 *
 * @param row the latest ping, if this database has it
 * @param database the checksum of this database
 * @param watchesErrors whether a transient error gets a first ping
 */
export function stepFor(
  timing: ResetClock,
  { latest, seen, isGone }: PaneFacts,
  row: Dispatch | undefined,
  database: string,
  watchesErrors = false,
): WatcherStep {
  const look = { timing, seen, watchesErrors };
  if (!isOpen(latest)) return firstPing(look);

  // `wake` is typing the ping, and records the result itself.
  if (row?.status === "delivering") return NO_CHANGE;

  // The agent has gone on, although it may have stopped again since.
  const progressIfUnseen = isGone ? "replaced" : "unclear";
  const progress = seen ? progressSince(latest.limit, seen, timing.now) : progressIfUnseen;
  if (progress === "answered" || progress === "replaced" || progress === "cleared")
    return { withdraws: progress, ends: "over", ...firstPing(look) };

  const isInOtherDatabase = row === undefined && latest.database !== database;
  if (isInOtherDatabase && timing.now < latest.dueAt + OTHER_DATABASE_S)
    return { elsewhereAt: latest.dueAt };

  if (userCancelledPing(latest, row)) return afterUserCancelled(look, latest.limit);
  if (row?.status === "pending" && userDeclinedToContinue(seen, latest))
    return { withdraws: "declined", ends: "cancelled" };

  // A working agent gets no ping. Its request may still be refused, so the limit stays open.
  const isDue = (row?.next_attempt_at ?? 0) <= timing.now;
  if (progress === "working" && isDue) return { withdraws: "working" };

  if (!isAtLimitOrTransientError(seen)) return NO_CHANGE;
  if (row?.status === "pending") return renewIfStale({ ...look, seen }, latest.limit, row);
  return followUpPing(timing, seen, latest.limit, row);
}

function firstPing({ timing, seen, watchesErrors }: PaneLook): WatcherStep {
  if (!isAtLimitOrTransientError(seen)) return NO_CHANGE;
  if (noticeIn(seen.conversation) === undefined && !watchesErrors) return NO_CHANGE;
  return cancelledIfDeclined(seen, { ping: nextPing(timing, seen, null, 0) });
}

/** The last ping has ended and the agent is still stopped. An attempted ping counts as refused. */
function followUpPing(
  timing: ResetClock,
  seen: AgentScreen,
  limit: AgentStop,
  row?: Dispatch,
): WatcherStep {
  const wasAttempted = row !== undefined && row.attempt > 0;
  const refusals = limit.refusals + (wasAttempted ? 1 : 0);
  const refusedAt = row?.status === "delivered" ? row.updated_at : undefined;
  const ping = nextPing(timing, seen, limit, refusals, refusedAt);
  return cancelledIfDeclined(seen, { ping, isFollowUp: true });
}

/** Replaces a pending ping that no longer fits the screen, or expired while the machine slept. */
function renewIfStale(
  look: PaneLook & { seen: AgentScreen },
  limit: AgentStop,
  row: Dispatch,
): WatcherStep {
  const { timing, seen, watchesErrors } = look;
  const hasExpiredUnsent = row.attempt === 0 && (row.expires_at ?? Infinity) <= timing.now;
  // A ping belongs to the latest error, so that cancelling the ping covers that error.
  const isForOlderError = watchesErrors && hasNewError(seen, limit);
  if (!hasNewResetTime(seen, limit) && !hasExpiredUnsent && !isForOlderError) return NO_CHANGE;

  const wasScheduledByHand = bodyOf(row).limit === undefined;
  if (wasScheduledByHand) return NO_CHANGE;

  const ping = nextPing(timing, seen, limit, limit.refusals);
  return { withdraws: "renewed", ping, isFollowUp: true };
}

/** A cancellation covers one stop, so only a new reset time or a new error gets a ping. */
function afterUserCancelled(look: PaneLook, limit: AgentStop): WatcherStep {
  const { seen } = look;
  if (seen === null) return { ends: "cancelled" };

  // Unlike a limit, an error is over once the agent has left it.
  const { activity } = seen.conversation;
  if (limit.isError && (activity === "working" || activity === "idle")) return { ends: "over" };

  const isNewStop = hasNewResetTime(seen, limit) || hasNewError(seen, limit);
  return isNewStop ? firstPing(look) : { ends: "cancelled" };
}

/**
 * Whether the user has cancelled or replaced the ping. Outbox cancels pings too, as `WAKE_ACTOR`,
 * which counts only if the pane records it as the user's choice. The pane remembers a cancellation
 * even after the message has been purged.
 */
function userCancelledPing(latest: LatestPing, row?: Dispatch): boolean {
  const isRecorded = latest.ended === "cancelled";
  if (row === undefined) return isRecorded;
  return isWithdrawn(shortReason(row.reason_code)) && (isRecorded || row.actor !== WAKE_ACTOR);
}

/** For example, the user has pressed Escape to cancel Claude Code's automatic continue. */
function userDeclinedToContinue(seen: AgentScreen | null, latest: LatestPing): boolean {
  return seen?.conversation.isDeclined === true && !isWantedAnyway(latest.limit, latest);
}

function cancelledIfDeclined({ conversation }: AgentScreen, step: WatcherStep): WatcherStep {
  return conversation.isDeclined ? { ...step, isDeclined: true } : step;
}

function isAtLimitOrTransientError(seen: AgentScreen | null): seen is AgentScreen {
  if (seen === null) return false;
  return noticeIn(seen.conversation) !== undefined || seen.conversation.failure === "transient";
}

function hasNewResetTime({ conversation }: AgentScreen, limit: AgentStop): boolean {
  return conversation.notice?.time != null && !namesSameTime(limit, conversation);
}

/** An error is new if the ping was for a rate limit, or if the user has sent a message since. */
function hasNewError({ conversation }: AgentScreen, limit: AgentStop): boolean {
  if (conversation.failure !== "transient") return false;
  return !limit.isError || hasSpokenSince(limit, conversation);
}
