/** Decides what the watcher does about a pane. It reads neither tmux, the clock nor a database. */
import type { Dispatch } from "../../core/dispatch.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { WAKE_ACTOR } from "../../core/revival.ts";
import { isWithdrawn } from "../../store/operations.ts";
import type { Seen } from "../../transport/tmux/pane.ts";
import {
  hasSpokenSince,
  namesSameTime,
  nextPing,
  noticeIn,
  progressSince,
  type Timing,
} from "./limits.ts";
import { isOpen, isWantedAnyway, type Latest } from "./pane_record.ts";
import { bodyOf, type Unneeded } from "./pings.ts";

/** How long after its due time the ping in another database keeps this one from making its own. */
const OTHER_DATABASE_S = 600;

export interface PaneFacts {
  readonly latest: Latest | null;
  /** Null if the pane shows no watched agent. */
  readonly seen: Seen | null;
  /** Whether it shows none because the process of the latest ping has ended. */
  readonly isGone: boolean;
}

/** What to do about a pane. */
export interface Step {
  readonly withdraws?: Unneeded;
  readonly ends?: NonNullable<Latest["ended"]>;
  readonly ping?: Pick<Latest, "limit" | "dueAt">;
  /** Whether that ping is for the same limit as the last one. */
  readonly isFollowUp?: boolean;
  /** Whether that ping is to be cancelled at once, so that the user's choice is on record. */
  readonly isDeclined?: true;
  /** When the ping is due that another database has for this limit. */
  readonly elsewhereAt?: number;
}

/**
 * @param row the latest ping, if this database has it
 * @param database the checksum of this database
 * @param watchesErrors whether a transient error gets a first ping
 */
export function stepFor(
  timing: Timing,
  { latest, seen, isGone }: PaneFacts,
  row: Dispatch | undefined,
  database: string,
  watchesErrors = false,
): Step {
  const { now } = timing;
  const { notice, failure, activity, isDeclined } = seen?.conversation ?? {};
  const isLimited = seen !== null && noticeIn(seen.conversation) !== undefined;
  const declined = isDeclined ? ({ isDeclined } as const) : {};
  const first = (): Step =>
    seen && (isLimited || (failure === "transient" && watchesErrors))
      ? { ping: nextPing(timing, seen, null, 0), ...declined }
      : {};
  if (!isOpen(latest)) return first();
  if (row?.status === "delivering") return {};
  const { limit } = latest;
  const progress = seen ? progressSince(limit, seen, now) : isGone ? "replaced" : "unclear";
  if (progress === "answered" || progress === "replaced")
    return { withdraws: progress, ends: "over", ...first() };
  const isElsewhere = row === undefined && latest.database !== database;
  if (isElsewhere && now < latest.dueAt + OTHER_DATABASE_S) return { elsewhereAt: latest.dueAt };

  const hasMoved = seen && notice?.time != null && !namesSameTime(limit, seen.conversation);
  // An error ends the wait for a limit, and a further message is further work.
  const isNewError =
    seen !== null &&
    failure === "transient" &&
    (!limit.isError || hasSpokenSince(limit, seen.conversation));
  const isDropped = row === undefined || isWithdrawn(shortReason(row.reason_code));
  if (isDropped && (latest.ended === "cancelled" || (row && row.actor !== WAKE_ACTOR))) {
    // Unlike a limit, an error is over once the agent has left it.
    if (limit.isError && (activity === "working" || activity === "idle")) return { ends: "over" };
    return hasMoved || isNewError ? first() : { ends: "cancelled" };
  }
  if (row?.status === "pending" && isDeclined && !isWantedAnyway(limit, latest))
    return { withdraws: "declined", ends: "cancelled" };
  // The work may yet end in a refusal, so the limit is not over.
  if (progress === "working" && (row?.next_attempt_at ?? 0) <= now) return { withdraws: progress };
  if (seen === null || !(isLimited || failure === "transient")) return {};
  const refusedAt = row?.status === "delivered" ? row.updated_at : undefined;
  const again = (refusals: number): Step => ({
    ping: nextPing(timing, seen, limit, refusals, refusedAt),
    isFollowUp: true,
    ...(row?.status !== "pending" && declined),
  });
  if (row?.status !== "pending") return again(limit.refusals + Math.min(row?.attempt ?? 0, 1));
  const hasOverslept = row.attempt === 0 && (row.expires_at ?? Infinity) <= now;
  // The ping belongs to the latest error, so that cancelling it covers that error.
  const isOutdated = isNewError && watchesErrors;
  const isStale = (hasMoved || hasOverslept || isOutdated) && bodyOf(row).limit !== undefined;
  return isStale ? { withdraws: "renewed", ...again(limit.refusals) } : {};
}
