/**
 * Explains one message: its state and the reason, what happens next, and the commands that help.
 * Pure.
 */
import { isMissed } from "../core/alert.ts";
import type { Standing } from "../core/clock.ts";
import type { Dispatch } from "../core/dispatch.ts";
import { errorLine } from "../core/error_line.ts";
import { death, shortReason } from "../core/lifecycle.ts";
import { refOf } from "../core/ref.ts";
import { causeOf, expiresFirst } from "./cause_of.ts";
import {
  ahead,
  type Cause,
  type FailingDestination,
  type Held,
  lasting,
  type Tone,
  type View,
} from "./causes.ts";
import type { Deliverer } from "./deliverer.ts";
import { onMessage, type Remedy, sendAgain } from "./fixes.ts";

/**
 * The obstacles that keep a row from being claimed, apart from its due time. Null: no such
 * obstacle.
 */
export interface Situation {
  /** `seq` of the earlier row with the same ordering key that has to finish first. */
  readonly waits_for: number | null;
  /** Number of the hold that stops the row. */
  readonly held_by: number | null;
  /**
   * When the circuit of its destination ends its cooldown, in epoch seconds. After that, one row at
   * a time may try.
   */
  readonly open_until: number | null;
  /**
   * When `dispatch.pace` allows the next start for its destination, in epoch seconds. Null if there
   * is no pace.
   */
  readonly paced_until: number | null;
}

/** No obstacle. */
export const FREE: Situation = {
  waits_for: null,
  held_by: null,
  open_until: null,
  paced_until: null,
};

export type Explainable = Situation &
  Pick<
    Dispatch,
    | "seq"
    | "kind"
    | "deliver_to"
    | "status"
    | "attempt"
    | "max_attempts"
    | "next_attempt_at"
    | "ack_required"
    | "expires_at"
    | "reason_code"
    | "last_error"
    | "updated_at"
    | "actor"
    | "holder"
  > &
  // Not every list selects these.
  Partial<Pick<Dispatch, "ack_token" | "unresolved">>;

/** What the explanation depends on, besides the message. */
export interface Around extends View {
  readonly deliverer: Deliverer;
  /** Whether a command can start for at least one kind. */
  readonly canSend: boolean;
  /** Whether commands are running. Then a due message only waits for its turn. */
  readonly isBusy: boolean;
  /** Of the kinds that are left to other runners, those that are being sent now. */
  readonly claimedKinds?: ReadonlySet<string>;
  /** Whether the process that claimed a message is still alive. */
  readonly standingOf: (holder: string) => Standing;
  /** Returns why no command can start for a kind; null if one can. */
  readonly faultOf: (kind: string) => Cause | null;
  readonly holds: ReadonlyMap<number, Held>;
  /** The first message of each ordering key, by `seq`. */
  readonly firsts: ReadonlyMap<number, Explainable>;
  readonly destinations: ReadonlyMap<string, FailingDestination>;
}

/** The explanation of one message. */
export interface Explained {
  /** What delays it, or that it is running. Null if the message has ended. */
  readonly is: Cause["is"] | null;
  readonly tone: Tone;
  /** Its status, or `cancelled` or `replaced` if that is why it ended. */
  readonly status: string;
  /** For a table: `failed 6 of 8 times; again in 9m23s`. */
  readonly brief: string;
  /** The last error. Null if there is none, or if `then` has it. */
  readonly said: string | null;
  /** `Message 2871 waits: nothing gets through to its destination`. */
  readonly why: string;
  /** What happens next, as lines. */
  readonly then: readonly string[];
  readonly remedies: readonly Remedy[];
}

export function explain(row: Explainable, around: Around): Explained {
  if (row.status !== "pending" && row.status !== "delivering") return ended(row, around);
  const found = causeOf(row, around);
  const how = found.is === "running" ? "is being sent" : "waits";
  // The page shows a note nowhere else.
  const then = [hasNote(found) && found.said !== null ? errorLine(found.said) : "", found.then];
  return {
    ...summaryOf(row, found),
    is: found.is,
    why: `Message ${refOf(row.seq, around.naming)} ${how}: ${found.why}`,
    then: [...then, outlook(row, found, around)].filter((line) => line !== ""),
    remedies: withCancel(row, found, around),
  };
}

/** The part of an explanation that a table shows. */
export type Summary = Pick<Explained, "tone" | "status" | "brief" | "said">;

export function summarize(row: Explainable, around: Around): Summary {
  if (row.status !== "pending" && row.status !== "delivering") return ended(row, around);
  return summaryOf(row, causeOf(row, around));
}

function summaryOf({ status }: Explainable, found: Cause): Summary {
  return { tone: found.tone, status, brief: found.brief, said: hasNote(found) ? null : found.said };
}

/** Whether `said` is the note of a hold or the error of another message, not its own error. */
function hasNote({ is }: Cause): boolean {
  return is === "held" || is === "key";
}

/** Says how many failures or how much time the message has left. */
function outlook(row: Explainable, { is }: Cause, around: Around): string {
  // If the message is not sent again before it expires, the cause already says so.
  if (expiresFirst(row) && ["failing", "unacknowledged"].includes(is)) return "";
  const left = row.max_attempts - row.attempt;
  const isFree = ["no command", "held", "moving", "key", "destination"].includes(is);
  // With `on_config_error: fail`, a message of a kind without a command is tried only once more.
  const isUnresolved = left > 1 && (row.unresolved ?? 0) > 0;
  const dies = isUnresolved
    ? "It dies then if its kind still has no command."
    : `It dies after ${left} more ${left === 1 ? "failure" : "failures"}.`;
  const expires = row.expires_at !== null && row.expires_at > around.now && is !== "running";
  return [
    isFree ? "Waiting costs no attempt." : "",
    is === "failing" ? dies : "",
    expires ? `It expires in ${ahead(row.expires_at, around)}.` : "",
  ]
    .filter((sentence) => sentence !== "")
    .join(" ");
}

/** Adds `cancel`, unless it is impossible now or the other commands concern another message. */
function withCancel(
  row: Explainable,
  { is, remedies }: Cause,
  { naming, now }: View,
): Cause["remedies"] {
  // The command of a vanished runner may still be running, until its lease is over.
  const isClaimed = row.status === "delivering" && row.next_attempt_at > now;
  const cannot = isClaimed || ["ended", "no runner", "key", "moving"].includes(is);
  return cannot ? remedies : [...remedies, onMessage("Cancel it", "cancel", row.seq, naming)];
}

function ended(row: Explainable, around: Around): Explained {
  const name = `Message ${refOf(row.seq, around.naming)}`;
  const ago = `${lasting(row.updated_at, around)} ago`;
  const over = {
    is: null,
    tone: "over",
    status: row.status,
    brief: ago,
    said: null,
    remedies: [],
  } as const;
  const again = {
    then: ["It is not sent again unless you say so."],
    remedies: [sendAgain(row, around)],
  };
  const reason = shortReason(row.reason_code);
  if (row.status === "delivered")
    return {
      ...over,
      why: `${name} was delivered ${ago}`,
      then: [`Your command took it at attempt ${row.attempt}.`],
    };
  if (row.status === "acked")
    return {
      ...over,
      why: `${name} was acknowledged ${ago}`,
      then: ["Its receiver says that it has arrived."],
    };
  if (row.status === "dead_letter") {
    const why = death(reason);
    const brief = `${why}, ${ago}`;
    const said = row.last_error;
    return { ...over, ...again, tone: "lost", brief, said, why: `${name} died ${ago}: ${why}` };
  }
  if (reason === "replaced") {
    const by = `by a newer message, ${ago}`;
    return { ...over, status: "replaced", brief: by, why: `${name} was replaced ${by}`, then: [] };
  }
  if (reason === "cancelled") {
    const by = `by ${around.personOf(row.actor)}`;
    const why = `${name} was cancelled ${by}, ${ago}`;
    return { ...over, ...again, status: "cancelled", brief: `${by}, ${ago}`, why };
  }
  const why = "not delivered in time";
  const missed = isMissed(row) ? ({ tone: "lost", said: row.last_error } as const) : {};
  return {
    ...over,
    ...again,
    ...missed,
    brief: `${why}, ${ago}`,
    why: `${name} expired ${ago}: ${why}`,
  };
}
