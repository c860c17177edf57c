/** The errors of `outbox.wait`. A tenant may see them, so they say nothing of other messages. */
import type { MessageRef } from "../core/dispatch.ts";
import { formatDuration, shortDuration } from "../core/duration.ts";
import { errorLine } from "../core/error_line.ts";
import { OutboxError } from "../core/errors.ts";
import { shortReason } from "../core/lifecycle.ts";
import { type Blocking, refText, type Unfinished } from "../store/awaited.ts";
import { sqlState } from "../store/postgres/errors.ts";

interface Wait {
  readonly ref: MessageRef;
  readonly timeoutMs: number;
}

const INSUFFICIENT_PRIVILEGE = "42501";
const GOES_ON = "the message is not cancelled";
const WAIT_LONGER = "wait again, or raise timeout";
const CHECK_WORKER = "check that a worker handles its kind, and has a free slot";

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

/** The time is up, and this is the state of the message. Without `blocking`, no reason is given. */
export function stillUnfinished(wait: Wait, message: Unfinished, blocking?: Blocking): OutboxError {
  const { status, attempt, max_attempts, last_error } = message;
  const delay = blocking && delayOf(message, blocking);
  const text = [
    `${timeoutText(wait)} (${status}, attempt ${attempt}/${max_attempts})`,
    delay === undefined ? "" : `: ${delay.why}`,
    last_error === null ? "" : `; last error: ${errorLine(last_error)}`,
  ];
  return new OutboxError("busy", text.join(""), `${GOES_ON}; ${delay?.fix ?? WAIT_LONGER}`);
}

function timeoutText({ ref, timeoutMs }: Wait): string {
  return `timed out after ${formatDuration(timeoutMs)} waiting for message ${refText(ref)}`;
}

/** Why a message has not finished. Without a `fix`, it only needs more time. */
interface Delay {
  readonly why: string;
  readonly fix?: string;
}

function delayOf(message: Unfinished, blocking: Blocking): Delay {
  const { status, next_attempt_at: dueAt, expires_at: expiresAt } = message;
  const { now } = blocking;
  const reason = shortReason(message.reason_code);
  if (status === "delivering" && dueAt > now) return { why: "a worker has claimed it" };
  if (expiresAt !== null && expiresAt <= now)
    return { why: "it has expired, and no worker has recorded that yet", fix: CHECK_WORKER };
  if (reason === "transport_ok") return { why: "it was sent, and is not acknowledged yet" };

  if (blocking.held_by !== null)
    return { why: "it is on hold", fix: "outbox.holds() lists the holds" };
  if (blocking.waits_for !== null)
    return { why: "an earlier message of its ordering key is unfinished" };
  if (blocking.isBehindOlder) return { why: "a message that it replaces is still running" };
  if (dueAt <= now) return unclaimed(message, blocking);

  const left = shortDuration((dueAt - now) * 1_000);
  if (expiresAt !== null && dueAt >= expiresAt)
    return { why: `it expires in ${left}, before its next attempt` };
  if (reason !== "retry_backoff") return { why: `it is due in ${left}` };
  return {
    why: `the attempt failed; retrying in ${left}`,
    fix: "raise timeout, or shorten the kind's backoff",
  };
}

/** For a due message. Only its worker knows whether a breaker or a pace applies to its kind. */
function unclaimed({ status }: Unfinished, { open_until, paced_until, now }: Blocking): Delay {
  const limitedBy = (limit: string): Delay => ({
    why: `no worker has claimed it, and its destination has ${limit}`,
    fix: `wait again, or ${CHECK_WORKER}`,
  });
  if (open_until !== null && open_until > now) return limitedBy("an open circuit breaker");
  if (paced_until !== null && paced_until > now) return limitedBy("a rate limit");

  const state = status === "delivering" ? "its lease has ended" : "it is due";
  return { why: `${state}, and no worker has claimed it`, fix: CHECK_WORKER };
}
