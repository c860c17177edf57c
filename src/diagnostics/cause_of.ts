/** Finds the reason why a message has not been sent yet. Pure. */
import { errorLine } from "../core/error_line.ts";
import { shortReason } from "../core/lifecycle.ts";
import { refOf } from "../core/ref.ts";
import { isTimeout } from "../core/transition.ts";
import {
  ahead,
  behind,
  type Cause,
  cause,
  cutOff,
  heldBy,
  lasting,
  noRunner,
  runOnce,
  type View,
  whenText,
} from "./causes.ts";
import { CRON_TICK_S, patienceS } from "./deliverer.ts";
import type { Around, Explainable } from "./explain.ts";
import { inShell, NEW_EXPIRY, onMessage, type Remedy, runnerFlags, sendAgain } from "./fixes.ts";

/** Returns why the message waits, or that its command is running. */
export function causeOf(row: Explainable, around: Around): Cause {
  if (row.status === "delivering") return underWay(row, around);
  const { now, naming } = around;
  if (row.expires_at !== null && row.expires_at <= now)
    return ending(row, "not delivered in time", around);
  // Obstacles only delay attempts. A message without an attempt left ends in spite of them.
  if (row.attempt >= row.max_attempts) return lastSent(row, around);
  const block = blocked(row, around);
  if (block !== null) return block;
  const dueIn = ahead(row.next_attempt_at, around);
  const sendNow = onMessage("Send it now", "retry", row.seq, naming);
  const isAhead = row.next_attempt_at > now;
  const reason = shortReason(row.reason_code);
  const ifDue = isAhead ? null : due(row, around);
  if (ifDue?.tone === "blocked") return { ...ifDue, said: row.last_error };
  if (reason === "transport_ok") {
    if (expiresFirst(row)) return unacknowledged(row, `expires in ${dueIn}`, around);
    const left = row.max_attempts - row.attempt;
    const again = isAhead ? `in ${dueIn}` : "now";
    return cause({
      is: "unacknowledged",
      tone: "waits",
      brief: `sent, not acknowledged; again ${again}`,
      why: "sent, not acknowledged",
      then: `It is sent again ${again}, at most ${left} more ${left === 1 ? "time" : "times"}, until it is acknowledged.`,
      remedies: [...acknowledge(row, around), sendNow],
    });
  }
  if (reason !== "retry_backoff") {
    const usual = ifDue ?? around.faultOf(row.kind);
    if (usual !== null) return usual;
    const isFault = reason === "config_fault" && row.last_error !== null;
    const why = isFault ? errorLine(row.last_error) : `due in ${dueIn}`;
    return cause({ is: "later", tone: isFault ? "blocked" : "waits", why, remedies: [sendNow] });
  }
  const failed = `failed ${row.attempt} of ${row.max_attempts} times`;
  const when = isAhead ? `in ${dueIn}` : around.deliverer.is === "cron" ? "at the next run" : "now";
  // `retry` does not start a message that is due already.
  const send = isAhead ? [sendNow] : runUnlessRunning(around);
  return cause({
    is: "failing",
    tone: "blocked",
    brief: `${failed}; ${expiresFirst(row) ? "expires" : "again"} ${when}`,
    why: failed,
    named: `${failed}, to ${around.shown(row.deliver_to)}`,
    said: row.last_error,
    then: `${expiresFirst(row) ? "It expires" : "Again"} ${when}.`,
    remedies: [...changeCommand(row.last_error, around), ...send],
  });
}

function runUnlessRunning(around: Around): readonly Remedy[] {
  return around.deliverer.is === "running" ? [] : [runOnce(around)];
}

/** Offers the settings if the error says that the command in them cannot succeed. */
function changeCommand(error: string | null, { configFlag }: View): readonly Remedy[] {
  const edit = `outbox config edit${configFlag}`;
  if (isTimeout(error)) return [inShell("Allow more than dispatch.timeout", edit)];
  // As shells and `env` say it: `sh: 1: /opt/notify: not found`.
  const isMissing =
    /^\S*(?:sh|env): .*: (?:command not found|not found|No such file or directory)$/;
  return isMissing.test(errorLine(error ?? "")) ? [inShell("Correct the command", edit)] : [];
}

/** Whether a message expires before it can be sent again. Its due time is then its expiry. */
export function expiresFirst(row: Pick<Explainable, "expires_at" | "next_attempt_at">): boolean {
  return row.expires_at !== null && row.next_attempt_at >= row.expires_at;
}

/** Returns what delays the message, apart from its due time. Null if nothing does. */
function blocked(row: Explainable, around: Around): Cause | null {
  const fault = around.faultOf(row.kind);
  if (fault?.tone === "blocked") return fault;
  if (row.held_by !== null) {
    const hold = around.holds.get(row.held_by);
    return hold === undefined
      ? cause({ is: "held", tone: "waits", why: "held" })
      : heldBy(hold, around);
  }
  if (row.waits_for !== null) {
    const first = around.firsts.get(row.waits_for);
    // The first message of a key waits for no other message.
    const its = first === undefined ? null : causeOf({ ...first, waits_for: null }, around);
    return behind(row.waits_for, its, around);
  }
  // An open circuit delays only messages that are due before it lets one through.
  if (row.open_until === null || row.next_attempt_at > Math.max(row.open_until, around.now))
    return null;
  const unknown = { deliver_to: row.deliver_to, failing_since: null, last_error: row.last_error };
  const destination = around.destinations.get(row.deliver_to) ?? unknown;
  return cutOff(row.seq, row.open_until, destination, around);
}

/** For how many seconds after a pause that `dispatch.pace` asks for the next start counts as near. */
export const PACED_S = 60;

/** For a due message without an obstacle. */
function due(row: Explainable, around: Around): Cause {
  const { deliverer, isBusy, now } = around;
  const delegated = around.faultOf(row.kind);
  if (delegated !== null) return dueElsewhere(row, delegated, around);
  if (deliverer.is === "none")
    return noRunner(`It has been due for ${lasting(row.next_attempt_at, around)}.`, around);
  if (isPaced(row, now))
    return cause({
      is: "due",
      tone: "waits",
      why: "sent one after the other, as dispatch.pace says",
    });
  const lateS = now - row.next_attempt_at;
  const why = lateS < 1 ? "due now" : `due for ${lasting(row.next_attempt_at, around)}`;
  if (isBusy || lateS <= patienceS(deliverer)) return cause({ is: "due", tone: "waits", why });
  const run = inShell("Send it now", `outbox run --once${runnerFlags(around)}`);
  return cause({
    is: "due",
    tone: "blocked",
    brief: why,
    why: `${why}, and the runner has not taken it`,
    remedies: [run],
  });
}

function isPaced({ paced_until }: Explainable, now: number): boolean {
  return paced_until !== null && paced_until > now - PACED_S;
}

/** For a due message whose route is null. The runner that takes its kind may be a cron job. */
function dueElsewhere(row: Explainable, delegated: Cause, around: Around): Cause {
  const { deliverer, claimedKinds, now } = around;
  const graceS = deliverer.is === "none" ? 0 : Math.max(patienceS(deliverer), 2 * CRON_TICK_S);
  const isTaken = claimedKinds?.has(row.kind) === true || isPaced(row, now);
  if (isTaken || now - row.next_attempt_at < graceS) return delegated;
  return cause({
    is: "no command",
    tone: "blocked",
    why: `no runner is taking kind ${row.kind}`,
    then: `Due for ${lasting(row.next_attempt_at, around)}. Its route is null or empty, which leaves it to other runners.`,
    remedies: delegated.remedies,
  });
}

function underWay(row: Explainable, around: Around): Cause {
  const hasVanished = row.holder !== null && around.standingOf(row.holder) === "gone";
  if (row.next_attempt_at > around.now && !hasVanished)
    return cause({
      is: "running",
      tone: "waits",
      why: `running for ${lasting(row.updated_at, around)}`,
    });
  const isLate = row.expires_at !== null && row.expires_at <= around.now;
  const isNobodyThere = around.deliverer.is === "none";
  const isAhead = row.next_attempt_at > around.now;
  const leaseEnd = `lease ends in ${ahead(row.next_attempt_at, around)}`;
  const lease = isAhead ? `Its ${leaseEnd}, at ${whenText(row.next_attempt_at, around)}. ` : "";
  const when = isAhead ? " then" : "";
  const retryFlags = { ...(isAhead && FORCE), ...(isLate && NEW_EXPIRY) };
  const retry = onMessage("Send it again", "retry", row.seq, around.naming, retryFlags);
  const cancel = onMessage("Cancel it", "cancel", row.seq, around.naming, FORCE);
  const afterLease = isLate || row.attempt >= row.max_attempts ? [retry] : runUnlessRunning(around);
  const next = isLate
    ? "It is not sent again, since its time is over."
    : row.attempt >= row.max_attempts
      ? "It is not sent again, since it has no attempt left."
      : `The next runner sends it again${when}${isNobodyThere ? ", and none is at work" : ""}.`;
  const silence = `for ${lasting(row.next_attempt_at, around)}`;
  return cause({
    is: "vanished",
    tone: "blocked",
    // A runner that lives without renewing its lease is stopped, or cannot reach the database.
    why: hasVanished ? `its runner ${VANISHED}` : `no sign of its runner ${silence}`,
    named: hasVanished ? `a runner ${VANISHED}` : `no sign of a runner ${silence}`,
    ...(isAhead && { brief: `runner vanished; ${leaseEnd}` }),
    then: `It may have arrived. ${lease}${next}`,
    remedies: isAhead ? [retry, cancel] : afterLease,
  });
}

const FORCE = { force: "" };
const VANISHED = "vanished while the command ran";

/** For a message without an attempt left. */
function lastSent(row: Explainable, around: Around): Cause {
  const isSent = shortReason(row.reason_code) === "transport_ok";
  if (!isSent || row.next_attempt_at <= around.now)
    return ending(row, isSent ? "never acknowledged" : "no attempt is left", around);
  const ends = expiresFirst(row) ? "expires" : "dies";
  return unacknowledged(row, `${ends} in ${ahead(row.next_attempt_at, around)}`, around);
}

/**
 * For a message that was sent and is not sent again.
 * @param end how it ends without an acknowledgement, such as `dies in 5m`
 */
function unacknowledged(row: Explainable, end: string, around: Around): Cause {
  return cause({
    is: "unacknowledged",
    tone: "blocked",
    brief: `sent, not acknowledged; ${end}`,
    why: "sent, not acknowledged",
    then: `It ${end}, unless it is acknowledged.`,
    remedies: acknowledge(row, around),
  });
}

/** For a message that the next runner ends instead of sending it. */
function ending(row: Explainable, why: string, around: Around): Cause {
  const then = "It is not sent again unless you say so.";
  const remedies = [sendAgain(row, around)];
  return cause({ is: "ended", tone: "blocked", why, said: row.last_error, then, remedies });
}

function acknowledge({ seq, ack_token }: Explainable, { naming }: View): readonly Remedy[] {
  if (ack_token == null) return [];
  const command = `outbox ack ${refOf(seq, naming)} ${ack_token}${naming.flags}`;
  return [inShell("Acknowledge it", command)];
}
