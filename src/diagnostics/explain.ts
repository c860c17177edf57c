/**
 * Explains one message: its state and the reason, what happens next, and the commands that help.
 * Pure.
 */
import { isMissed } from "../core/alert.ts";
import { errorLine } from "../core/error_line.ts";
import { PENDING_FILTERS } from "../core/filters.ts";
import { deadLetterReason, shortReason } from "../core/lifecycle.ts";
import { alertStateOf } from "../core/overdue_alert.ts";
import { refOf } from "../core/ref.ts";
import { WAKE_ACTOR } from "../core/revival.ts";
import {
  ahead,
  type Cause,
  followsFailure,
  lasting,
  type Tone,
  type View,
  whenText,
} from "./causes.ts";
import { fixForMessage, type Fix, sendAgain } from "./fixes.ts";
import { count } from "../core/format.ts";
import {
  type ExplainContext,
  type Explainable,
  expiresFirst,
  lastErrorOf,
} from "./explain_context.ts";
import { expiresInPause } from "./pauses.ts";
import { causeOf } from "./waiting_cause.ts";

/** The explanation of one message. */
export interface MessageExplanation {
  /** What delays it, or that it is running. Null if the message has ended. */
  readonly is: Cause["is"] | null;
  readonly tone: Tone;
  /** Its status, or `cancelled` or `replaced` if that is why it ended. */
  readonly status: string;
  /** For a table: `attempt 6/8 failed; retrying in 9m23s`. */
  readonly brief: string;
  /** `brief` without the time since the message ended, for a table with a column for that. */
  readonly undated: string;
  /** The last error. Null if there is none, or if `whatNext` has it. */
  readonly errorOrNote: string | null;
  /** `Message 2871 is waiting: circuit breaker is open for its destination`. */
  readonly why: string;
  /** What happens next, as lines. */
  readonly whatNext: readonly string[];
  readonly fixes: readonly Fix[];
}

export function explain(row: Explainable, explainContext: ExplainContext): MessageExplanation {
  if (row.status !== "pending" && row.status !== "delivering") return ended(row, explainContext);

  const found = causeOf(row, explainContext);
  const isArmed = alertStateOf(row, explainContext.now) === "armed";
  const waits = isArmed ? "is the armed overdue alert of a job" : "is waiting";
  const how = found.is === "running" ? "is being delivered" : waits;
  // Include the note of a hold, or the error that opened a circuit: no other line shows them.
  const isOthers = hasNote(found) || found.errorOrNote !== row.last_error;
  const whatNext = [
    isOthers && found.errorOrNote !== null ? errorLine(found.errorOrNote) : "",
    found.whatNext,
  ];

  return {
    ...summaryOf(row, found, explainContext),
    is: found.is,
    why: `Message ${refOf(row.seq, explainContext.naming)} ${how}: ${found.why}`,
    whatNext: [...whatNext, outlook(row, found, explainContext)].filter((line) => line !== ""),
    fixes: withCancel(row, found, explainContext),
  };
}

/** The part of an explanation that a table shows. */
export type Summary = Pick<
  MessageExplanation,
  "tone" | "status" | "brief" | "undated" | "errorOrNote"
>;

export function summarize(row: Explainable, explainContext: ExplainContext): Summary {
  if (row.status !== "pending" && row.status !== "delivering") return ended(row, explainContext);
  return summaryOf(row, causeOf(row, explainContext), explainContext);
}

function summaryOf(row: Explainable, found: Cause, view: View): Summary {
  const { status, next_attempt_at: dueAt } = row;
  const { tone, errorOrNote } = found;
  const isUntried = PENDING_FILTERS.scheduled.some((it) => it === shortReason(row.reason_code));
  let { brief } = found;
  if (isUntried && dueAt > view.now) {
    const time = whenText(dueAt, view);
    brief += found.is === "later" ? ` (${time})` : `; scheduled for ${time}`;
  }
  if (alertStateOf(row, view.now) === "armed") brief = `armed; ${brief}`;
  return { tone, status, brief, undated: brief, errorOrNote: hasNote(found) ? null : errorOrNote };
}

/**
 * Whether `errorOrNote` is the note of a hold or the error of another message, not its own error.
 */
function hasNote({ is }: Cause): boolean {
  return is === "held" || is === "key";
}

/** Says how many failures or how much time the message has left. */
function outlook(row: Explainable, found: Cause, explainContext: ExplainContext): string {
  const { is } = found;
  // If the message is not sent again before it expires, the cause already says so.
  if (expiresFirst(row) && ["failing", "unacknowledged"].includes(is)) return "";
  if (is === "paused" && expiresInPause(row)) return "";

  const left = row.max_attempts - row.attempt;
  const isFree = ["no command", "held", "moving", "key", "destination"].includes(is);
  // With `on_config_error: fail`, a message of a kind without a command is tried only once more.
  const isUnresolved = left > 1 && (row.unresolved ?? 0) > 0;
  const ending = isUnresolved
    ? "It will be dead-lettered if its kind still has no command."
    : `It will be dead-lettered after ${count(left, "more failure")}.`;

  const expires =
    row.expires_at !== null && row.expires_at > explainContext.now && is !== "running";
  return [
    row.status === "delivering" && !["running", "vanished"].includes(is)
      ? "Its last attempt was interrupted, so it may have been delivered."
      : "",
    isFree ? "No attempts are used while it waits." : "",
    followsFailure(found) ? ending : "",
    expires ? `It expires in ${ahead(row.expires_at, explainContext)}.` : "",
  ]
    .filter((sentence) => sentence !== "")
    .join(" ");
}

/** Adds `cancel`, unless it is impossible now or the other commands concern another message. */
function withCancel(row: Explainable, { is, fixes }: Cause, { naming, now }: View): Cause["fixes"] {
  // The command of a vanished runner may still be running, until its lease is over.
  const isClaimed = row.status === "delivering" && row.next_attempt_at > now;
  const cannot = isClaimed || ["ended", "no runner", "key", "moving"].includes(is);
  return cannot ? fixes : [...fixes, fixForMessage("Cancel", "cancel", row.seq, naming)];
}

function ended(row: Explainable, explainContext: ExplainContext): MessageExplanation {
  const name = `Message ${refOf(row.seq, explainContext.naming)}`;
  const reason = shortReason(row.reason_code);
  // An expiry is dated by its deadline, because a runner may end the message much later.
  const endedAt = Math.min((reason === "deadline" && row.expires_at) || Infinity, row.updated_at);
  const ago = `${lasting(endedAt, explainContext)} ago`;

  const over = (what: string, ...whatNext: string[]): MessageExplanation => ({
    is: null,
    tone: "over",
    status: row.status,
    brief: ago,
    undated: "",
    errorOrNote: null,
    fixes: [],
    why: `${name} ${what}`,
    whatNext,
  });
  const briefly = (undated: string) => ({ brief: `${undated}, ${ago}`, undated });
  const unsent = (what: string, undated: string, ...errors: string[]): MessageExplanation => ({
    ...over(what, ...errors, "It will not be retried automatically."),
    ...briefly(undated),
    fixes: [sendAgain(row, explainContext)],
  });

  if (row.status === "delivered")
    return over(`was delivered ${ago}`, `Attempt ${row.attempt} succeeded.`);
  if (row.status === "acked")
    return over(`was acknowledged ${ago}`, "The consumer confirmed receipt.");
  if (row.status === "dead_letter") {
    const why = deadLetterReason(reason);
    const errorOrNote = row.last_error;
    return { ...unsent(`was dead-lettered ${ago}: ${why}`, why), tone: "lost", errorOrNote };
  }

  if (reason === "replaced") {
    const by = briefly("by a newer message");
    return { ...over(`was replaced ${by.brief}`), ...by, status: "replaced" };
  }
  if (reason === "cancelled" && row.actor === WAKE_ACTOR) {
    const why = row.reason_summary ?? "it was not needed";
    return { ...over(`was cancelled ${ago}: ${why}`), ...briefly(why), status: "cancelled" };
  }
  if (reason === "cancelled") {
    const by = `by ${explainContext.personOf(row.actor)}`;
    return { ...unsent(`was cancelled ${by}, ${ago}`, by), status: "cancelled" };
  }

  const isCutOff = row.open_until !== null;
  const why = isCutOff ? "circuit breaker open" : "not delivered in time";
  const errorOrNote = lastErrorOf(row, explainContext);
  const errors =
    errorOrNote === null || errorOrNote === row.last_error ? [] : [errorLine(errorOrNote)];
  const expired = unsent(`expired ${ago}: ${why}`, why, ...errors);
  return isMissed(row) || isCutOff ? { ...expired, tone: "lost", errorOrNote } : expired;
}
