/** Decides whether a dispatch can be retried, cancelled, purged or acknowledged. */
import type { Dispatch } from "../core/dispatch.ts";
import { OutboxError } from "../core/errors.ts";
import type { AckOutcome, Objection, OperatorTerms } from "./operations.ts";

export interface Operation {
  /** Epoch seconds. */
  readonly now: number;
  /** The operator, for history and audit. */
  readonly actor: string;
  /** Whether to change nothing and only return what would happen. */
  readonly dryRun?: boolean;
  /** Also changes a leased dispatch. The outcome of its running attempt is then discarded. */
  readonly force?: boolean;
}

export interface RetryTerms extends Operation {
  /**
   * When it is due again, epoch seconds; at once by default. By default, a dispatch that is due
   * already keeps its due time, and so its place before later ones.
   */
  readonly dueAt?: number;
  /** The new expiry, epoch seconds; null or absent keeps the old one. */
  readonly expiresAt?: number | null;
}

export interface PurgeTerms extends Operation {
  /** Deletes it even if its command is running or it is on its way to another database. */
  readonly force?: boolean;
}

/** The columns that decide whether a change is possible. */
export type Operable = Pick<
  Dispatch,
  "seq" | "id" | "status" | "attempt" | "next_attempt_at" | "expires_at"
>;

/** Turns the durations of a retry into times. */
export function retryAt(
  now: number,
  {
    dueInS,
    expiresInS,
    ...terms
  }: OperatorTerms & { readonly dueInS: number; readonly expiresInS: number | null },
): RetryTerms {
  const due = dueInS === 0 ? {} : { dueAt: now + dueInS };
  return { ...terms, ...due, now, expiresAt: expiresInS === null ? null : now + expiresInS };
}

export function againstRetry(row: Operable, terms: RetryTerms): Objection | null {
  if (isLive(row, terms.now) && terms.force !== true) return "live";
  if (row.status === "delivered" || row.status === "acked") return "wrong_status";
  const expiresAt = terms.expiresAt ?? row.expires_at;
  if (expiresAt === null) return null;
  if (expiresAt <= terms.now) return "past_expiry";
  return expiresAt <= (terms.dueAt ?? terms.now) ? "expires_first" : null;
}

/**
 * @param isMoving whether it is on its way to another database. It may be there already, and would
 *   be sent from there.
 */
export function againstCancel(
  row: Operable,
  { now, force }: Operation,
  isMoving: boolean,
): Objection | null {
  if (isLive(row, now) && force !== true) return "live";
  if (row.status !== "pending" && row.status !== "delivering") return "wrong_status";
  return isMoving ? "moving" : null;
}

export function againstPurge(
  row: Operable,
  { now, force }: PurgeTerms,
  isMoving: boolean,
): Objection | null {
  if (force === true) return null;
  return isLive(row, now) ? "live" : isMoving ? "moving" : null;
}

/** Whether it is claimed and its lease is not over, so that its command may be running. */
export function isLive(row: Operable, now: number): boolean {
  return row.status === "delivering" && row.next_attempt_at > now;
}

export function againstAck(
  row: Pick<Dispatch, "status" | "ack_token">,
  token: string,
): AckOutcome | null {
  if (row.ack_token === null) return "not_requested";
  if (!sameToken(row.ack_token, token)) return "mismatch";
  if (row.status === "acked") return "already_acked";
  if (row.status !== "pending" && row.status !== "delivering") return "wrong_status";
  return null;
}

/** Compares every character, so that the duration does not reveal how many of them match. */
function sameToken(stored: string, given: string): boolean {
  let difference = stored.length ^ given.length;
  for (let at = 0; at < stored.length; at++)
    difference |= stored.charCodeAt(at) ^ (given.charCodeAt(at) || 0);
  return difference === 0;
}

/** The error for a dispatch that a DELETE has left in its place. */
export function keptByTrigger(seq: number): OutboxError {
  return new OutboxError(
    "io",
    `a trigger in the database keeps message ${seq} from being deleted`,
    "look for a trigger of the program that owns it",
    { limitedTo: "this write" },
  );
}
