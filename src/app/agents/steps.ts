/** Decides what the watcher does about a pane. It reads neither tmux, the clock nor a database. */
import type { Dispatch } from "../../core/dispatch.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { WAKE_ACTOR } from "../../core/revival.ts";
import { isWithdrawn } from "../../store/operations.ts";
import type { Seen } from "../../transport/tmux/pane.ts";
import { namesSameTime, nextPing, progressSince, type Timing } from "./limits.ts";
import { isOpen, type Latest } from "./pane_record.ts";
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
  /** When the ping is due that another database has for this limit. */
  readonly elsewhereAt?: number;
}

/**
 * @param row the latest ping, if this database has it
 * @param database the checksum of this database
 */
export function stepFor(
  timing: Timing,
  { latest, seen, isGone }: PaneFacts,
  row: Dispatch | undefined,
  database: string,
): Step {
  const { now } = timing;
  const notice = seen?.conversation.notice;
  const first = (): Step => (seen && notice ? { ping: nextPing(timing, seen, null, 0) } : {});
  if (!isOpen(latest)) return first();
  if (row?.status === "delivering") return {};
  const { limit } = latest;
  const progress = seen ? progressSince(limit, seen, now) : isGone ? "replaced" : "unclear";
  if (progress === "answered" || progress === "replaced")
    return { withdraws: progress, ends: "over", ...first() };
  const isElsewhere = row === undefined && latest.database !== database;
  if (isElsewhere && now < latest.dueAt + OTHER_DATABASE_S) return { elsewhereAt: latest.dueAt };

  const hasMoved = seen && notice?.time != null && !namesSameTime(limit, seen.conversation);
  const isByUser = row && isWithdrawn(shortReason(row.reason_code)) && row.actor !== WAKE_ACTOR;
  if (isByUser || (row === undefined && latest.ended === "cancelled"))
    return hasMoved ? first() : { ends: "cancelled" };
  // The work may yet end in a refusal, so the limit is not over.
  if (progress === "working" && (row?.next_attempt_at ?? 0) <= now) return { withdraws: progress };
  if (seen === null || notice === undefined) return {};
  const again = (refusals: number): Step => ({
    ping: nextPing(timing, seen, limit, refusals),
    isFollowUp: true,
  });
  if (row?.status !== "pending") return again(limit.refusals + Math.min(row?.attempt ?? 0, 1));
  const hasOverslept = row.attempt === 0 && (row.expires_at ?? Infinity) <= now;
  const isStale = (hasMoved || hasOverslept) && bodyOf(row).limit !== undefined;
  return isStale ? { withdraws: "renewed", ...again(limit.refusals) } : {};
}
