/**
 * Explains a message by its attempts: one is running, has failed or awaits an acknowledgement, or
 * none will follow. `waiting_cause.ts` decides which of these applies. Pure.
 */
import { errorLine } from "../core/error_line.ts";
import { count } from "../core/format.ts";
import { shortReason } from "../core/lifecycle.ts";
import { refOf } from "../core/ref.ts";
import { isTimeout } from "../core/stored_text.ts";
import {
  ahead,
  type Cause,
  cause,
  lasting,
  runOnce,
  START_WORKER,
  type View,
  whenText,
} from "./causes.ts";
import {
  delivererFor,
  expiresFirst,
  type Explainable,
  type ExplainContext,
  isDrained,
  isHandled,
  lastErrorOf,
} from "./explain_context.ts";
import { expiryFor, hasExpired, inShell, fixForMessage, type Fix, sendAgain } from "./fixes.ts";

/** For a message that was sent, is not acknowledged yet, and has attempts left. */
export function awaitingAck(row: Explainable, explainContext: ExplainContext): Cause {
  const dueIn = ahead(row.next_attempt_at, explainContext);
  if (expiresFirst(row)) return unacknowledged(row, `expires in ${dueIn}`, explainContext);

  const left = row.max_attempts - row.attempt;
  const again = row.next_attempt_at > explainContext.now ? `in ${dueIn}` : "now";
  return cause({
    is: "unacknowledged",
    tone: "waits",
    brief: `awaiting ack; resending ${again}`,
    why: "sent but not acknowledged",
    whatNext: `Resending ${again} unless it is acknowledged (${count(left, "attempt")} left).`,
    fixes: [...acknowledge(row, explainContext), sendNow(row, explainContext)],
  });
}

/** For a message whose last attempt failed. */
export function awaitingRetry(row: Explainable, explainContext: ExplainContext): Cause {
  const failed = `attempt ${row.attempt}/${row.max_attempts} failed`;
  const when = retryTimeText(row, explainContext);
  // `retry` does not start a message that is due already.
  const send =
    row.next_attempt_at > explainContext.now
      ? [sendNow(row, explainContext)]
      : runUnlessRunning(explainContext);

  return cause({
    is: "failing",
    tone: "blocked",
    brief: `${failed}; ${expiresFirst(row) ? "expires" : "retrying"} ${when}`,
    why: failed,
    whyForSeveral: `${failed} for ${explainContext.shown(row.deliver_to)}`,
    errorOrNote: row.last_error,
    whatNext: `${expiresFirst(row) ? "It expires" : "Retrying"} ${when}.`,
    fixes: [...changeCommand(row, explainContext), ...send],
  });
}

function retryTimeText(row: Explainable, explainContext: ExplainContext): string {
  if (row.next_attempt_at > explainContext.now)
    return `in ${ahead(row.next_attempt_at, explainContext)}`;
  if (isDrained(row, explainContext)) return "on the next drain";
  return delivererFor(row, explainContext).is === "cron" ? "on the next run" : "now";
}

export function sendNow({ attempt, seq }: Explainable, { naming }: View): Fix {
  const action = attempt === 0 ? "Deliver" : "Retry";
  const labels = [`${action} now`, (message: string) => `${action} ${message} now`] as const;
  return fixForMessage(labels, "retry", seq, naming);
}

function runUnlessRunning(explainContext: ExplainContext): readonly Fix[] {
  return explainContext.deliverer.is === "running" ? [] : [runOnce(explainContext)];
}

/** Suggests editing the settings if the last attempt timed out or could not find its command. */
function changeCommand(
  { kind, last_error: error }: Explainable,
  explainContext: ExplainContext,
): readonly Fix[] {
  const edit = `outbox config edit${explainContext.configFlag}`;
  if (isTimeout(error)) {
    const setting = explainContext.timeoutSettingOf?.(kind) ?? "dispatch.timeout";
    return [inShell(`Increase ${setting}`, edit, "runner")];
  }

  // As shells and `env` say it: `sh: 1: /opt/notify: not found`.
  const isMissing =
    /^\S*(?:sh|env): .*: (?:command not found|not found|No such file or directory)$/;
  return isMissing.test(errorLine(error ?? "")) ? [inShell("Fix the command", edit, "runner")] : [];
}

/** For a claimed message: it is running, or its runner has exited or stopped renewing the lease. */
export function underWay(row: Explainable, explainContext: ExplainContext): Cause {
  const hasVanished = row.holder !== null && explainContext.standingOf(row.holder) === "gone";
  // While a message is claimed, `next_attempt_at` is the end of its lease.
  if (row.next_attempt_at > explainContext.now && !hasVanished)
    return cause({
      is: "running",
      tone: "waits",
      why: `running for ${lasting(row.updated_at, explainContext)}`,
    });

  const isLate = hasExpired(row, explainContext.now);
  const hasDrains = isDrained(row, explainContext);
  const isNobodyThere = !hasDrains && delivererFor(row, explainContext).is === "none";
  const isAhead = row.next_attempt_at > explainContext.now;
  const leaseEnd = `lease ends in ${ahead(row.next_attempt_at, explainContext)}`;
  const lease = isAhead
    ? `Its ${leaseEnd}, at ${whenText(row.next_attempt_at, explainContext)}. `
    : "";
  const when = isAhead ? " then" : "";

  const silence = `for ${lasting(row.next_attempt_at, explainContext)}`;
  // A runner that lives without renewing its lease is stopped, or cannot reach the database.
  const why = hasVanished ? "runner exited during delivery" : `runner unresponsive ${silence}`;
  const vanished = {
    is: "vanished",
    tone: "blocked",
    ...(isAhead && { brief: `runner exited; ${leaseEnd}` }),
  } as const;

  // Withdrawing a claimed message also sets its expiry, so this comes before `isLate`.
  const how = explainContext.withdrawn?.get(row.seq);
  const mayHang = !hasVanished && isHandled(row, explainContext);
  const hang = mayHang ? " Its handler may be ignoring its timeout." : "";
  if (how !== undefined)
    return cause({
      ...vanished,
      why: `${why}${hasVanished ? "" : " during delivery"} of a ${how} message`,
      // The message is named, because its group may include those behind it in its ordering key.
      whatNext: `Message ${refOf(row.seq, explainContext.naming)} may have been delivered. ${lease}It was ${how} and will not be retried.${hang}`,
      fixes: isAhead ? [] : runUnlessRunning(explainContext),
    });

  const retryFlags = { ...(isAhead && FORCE), ...expiryFor([row], explainContext.now) };
  const retry = fixForMessage("Retry", "retry", row.seq, explainContext.naming, retryFlags);
  const cancel = fixForMessage("Cancel", "cancel", row.seq, explainContext.naming, FORCE);
  const afterLease =
    isLate || row.attempt >= row.max_attempts ? [retry] : runUnlessRunning(explainContext);

  const next = isLate
    ? "It has expired and will not be retried."
    : row.attempt >= row.max_attempts
      ? "It has no attempts left and will not be retried."
      : `${hasDrains ? "The next drain" : "A runner"} will${when} retry it${isNobodyThere ? ", but none is active" : ""}.`;
  const lacksWorker = isNobodyThere && isHandled(row, explainContext);

  return cause({
    ...vanished,
    why,
    whatNext: `It may have been delivered. ${lease}${next}${lacksWorker ? ` ${START_WORKER}` : ""}`,
    fixes: isAhead ? [retry, cancel] : afterLease,
  });
}

const FORCE = { force: "" };

/** For a message without an attempt left. */
export function lastSent(row: Explainable, explainContext: ExplainContext): Cause {
  const isSent = shortReason(row.reason_code) === "transport_ok";
  if (!isSent || row.next_attempt_at <= explainContext.now)
    return ending(row, isSent ? "never acknowledged" : "no attempts left", explainContext);
  const ends = expiresFirst(row) ? "expires" : "times out";
  return unacknowledged(
    row,
    `${ends} in ${ahead(row.next_attempt_at, explainContext)}`,
    explainContext,
  );
}

/**
 * For a message that was sent and is not sent again.
 * @param end how it ends without an acknowledgement, such as `times out in 5m`
 */
function unacknowledged(row: Explainable, end: string, explainContext: ExplainContext): Cause {
  return cause({
    is: "unacknowledged",
    tone: "blocked",
    brief: `awaiting ack; ${end}`,
    why: "sent but not acknowledged",
    whatNext: `It ${end} unless it is acknowledged.`,
    fixes: acknowledge(row, explainContext),
  });
}

/** For a message that the next runner ends instead of sending it. */
export function ending(row: Explainable, why: string, explainContext: ExplainContext): Cause {
  const whatNext = "It will not be retried automatically.";
  const fixes = [sendAgain(row, explainContext)];
  return cause({
    is: "ended",
    tone: "blocked",
    why,
    errorOrNote: lastErrorOf(row, explainContext),
    whatNext,
    fixes,
  });
}

function acknowledge({ seq, ack_token }: Explainable, { naming }: View): readonly Fix[] {
  if (ack_token == null) return [];
  const command = `outbox ack ${refOf(seq, naming)} ${ack_token}${naming.flags}`;
  return [inShell("Acknowledge", command)];
}
