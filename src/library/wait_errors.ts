/** The errors of `outbox.wait`. A tenant may see them, so they say nothing of other messages. */
import type { MessageRef } from "../core/dispatch.ts";
import { formatDuration, shortDuration } from "../core/duration.ts";
import { errorLine } from "../core/error_line.ts";
import { OutboxError } from "../core/errors.ts";
import { shortReason } from "../core/lifecycle.ts";
import { refText, type Unfinished } from "../store/awaited.ts";
import { sqlState } from "../store/postgres/errors.ts";

interface Wait {
  readonly ref: MessageRef;
  readonly timeoutMs: number;
}

const INSUFFICIENT_PRIVILEGE = "42501";
const GOES_ON = "the message is not cancelled";
const WAIT_LONGER = "wait again, or raise timeout";

/** The usual hint advises `run` access, which is more than a wait needs. */
export function withHintForRole(error: unknown): unknown {
  if (!(error instanceof OutboxError) || sqlState(error) !== INSUFFICIENT_PRIVILEGE) return error;
  const hint =
    "wait() reads messages, so run as the schema owner: outbox migrate --grant ROLE look";
  return Object.assign(error, { hint });
}

export function notFound(name: string): OutboxError {
  return new OutboxError(
    "no",
    `message ${name} not found: it is not committed, or it was deleted or moved`,
    "call wait() after the transaction of the enqueue has committed",
  );
}

/** The time is up, and the last poll has failed with this error, or has had no answer. */
export function unanswered(wait: Wait, cause?: OutboxError): OutboxError {
  const text = `${timeoutText(wait)}: ${cause?.message ?? "the database is not responding"}`;
  const hint = cause?.hint ?? "check the database server";
  return new OutboxError("busy", text, hint, cause === undefined ? {} : { cause });
}

/** The time is up, and it is unknown why the message has not finished. */
export function timedOut(wait: Wait): OutboxError {
  return new OutboxError("busy", timeoutText(wait), `${GOES_ON}; ${WAIT_LONGER}`);
}

/** The time is up, and this is the state of the message. */
export function stillUnfinished(wait: Wait, message: Unfinished): OutboxError {
  const { status, attempt, max_attempts, last_error } = message;
  const { why, fix } = delayOf(message);
  const state = `${status}, attempt ${attempt}/${max_attempts}`;
  const error = last_error === null ? "" : `; last error: ${errorLine(last_error)}`;
  const text = `${timeoutText(wait)} (${state}): ${why}${error}`;
  return new OutboxError("busy", text, `${GOES_ON}; ${fix ?? WAIT_LONGER}`);
}

function timeoutText({ ref, timeoutMs }: Wait): string {
  return `timed out after ${formatDuration(timeoutMs)} waiting for message ${refText(ref)}`;
}

/** Why a message has not finished. Without a `fix`, it only needs more time. */
interface Delay {
  readonly why: string;
  readonly fix?: string;
}

function delayOf(message: Unfinished): Delay {
  const { status, next_attempt_at: dueAt, now } = message;
  const isDue = dueAt <= now;
  if (status === "delivering" && !isDue) return { why: "a worker has claimed it" };

  const blocker = blockerOf(message);
  if (blocker !== null) return blocker;

  if (isDue) {
    const since = status === "delivering" ? "its lease ended" : "it came due";
    return {
      why: `${since} ${shortDuration((now - dueAt) * 1_000)} ago, and no worker has claimed it`,
      fix: "check that a worker handles its kind, and has a free slot",
    };
  }

  const left = shortDuration((dueAt - now) * 1_000);
  const reason = shortReason(message.reason_code);
  if (reason === "transport_ok") return { why: "it was sent, and is not acknowledged yet" };
  if (message.expires_at !== null && dueAt >= message.expires_at)
    return { why: `it expires in ${left}, before its next attempt` };
  if (reason !== "retry_backoff") return { why: `it is due in ${left}` };
  return {
    why: `the attempt failed; retrying in ${left}`,
    fix: "raise timeout, or shorten the kind's backoff",
  };
}

function blockerOf(message: Unfinished): Delay | null {
  const { held_by, waits_for, open_until, paced_until, isBehindOlder, now } = message;
  if (held_by !== null) return { why: "it is on hold", fix: "outbox.holds() lists the holds" };
  if (waits_for !== null) return { why: "an earlier message of its ordering key is unfinished" };
  if (isBehindOlder) return { why: "a message that it replaces is still running" };

  // These delay only a message that is due before they end.
  const freeAt = Math.max(now, message.next_attempt_at);
  if (open_until !== null && open_until > freeAt)
    return { why: "the circuit breaker of its destination is open" };
  if (paced_until !== null && paced_until >= freeAt)
    return { why: "its destination is rate limited" };
  return null;
}
