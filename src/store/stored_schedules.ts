/**
 * What applications and runners write about stored schedules (core/stored_schedule.ts). Each engine
 * has its own statements for that. `stored_schedule_queries.ts` has those that both share.
 */
import type { Reservation } from "../core/reservation.ts";
import type { Advanced, ScheduleDefinition } from "../core/stored_schedule.ts";

/** A schedule as an application writes it. Its ID and first occurrence apply only if it is new. */
export interface ScheduleWrite extends ScheduleDefinition {
  /** Set if `user_id` was omitted, so that an edit leaves the stored one. */
  readonly keeps_user: boolean;
  readonly id: string;
  /** Its first occurrence after `first_after`, by the application's clock. */
  readonly first_at: number;
  readonly first_after: number;
  readonly reserves: Reservation | null;
}

/** The last two are refusals. The tenant is compared first, so that its kind stays unknown. */
export type WriteOutcome = "created" | "changed" | "unchanged" | "other tenant" | "other kind";

/** A kind that has stored schedules, and when a runner must next look at one of them. */
export interface StoredKind {
  readonly kind: string;
  readonly next_at: number;
  /** The seconds until then. */
  readonly in_s: number;
  /** Null unless the kind is reserved for a handler. */
  readonly is_assumed: boolean | number | null;
  /** False if the role lacks a privilege that firing needs. */
  readonly may_fire: boolean;
}

/** What a runner has read of a schedule, and what it stores if it cannot act on that. */
export interface Look {
  readonly id: string;
  /** The revision and the `moves` of its first position. */
  readonly first_revision: number;
  readonly moves: number;
  /** The revision of the schedule. */
  readonly revision: number;
  readonly kind: string;
  readonly retry_at: number;
  readonly error: string | null;
}

/** `remove` clears up after a schedule that is gone. */
export type StoredChange = Look &
  ({ readonly action: "postpone" | "remove" } | ({ readonly action: "advance" } & Advanced));

export interface AppliedChange {
  readonly id: string;
  readonly is_postponed: boolean;
  /** The message that it has enqueued, if any. */
  readonly seq: number | null;
}

export interface ForStoredSchedules {
  /** Returns none to a role that may not read the stored schedules. */
  storedKinds(): Promise<readonly StoredKind[]>;
  /**
   * Applies the changes and enqueues their messages, in one commit. It leaves out a change if
   * another runner came first, and postpones one whose schedule, key or message is locked.
   * @param dueBy as in `SettleAndClaimOptions`
   */
  advanceStoredSchedules(
    changes: readonly StoredChange[],
    dueBy: number | null,
  ): Promise<readonly AppliedChange[]>;
}
