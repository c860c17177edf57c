/**
 * Finds the one reason why an unfinished message has not been delivered. Pure.
 *
 * Several reasons may apply at once, so `findCause` checks them in order and returns the first. The
 * message may be claimed, by a runner that is sending it or has vanished. It may be out of time or
 * attempts. It may have a blocker: a route that cannot send, a hold, an earlier message of its
 * ordering key, an open circuit, another suspect of a crash, or an older attempt of its dedup key.
 * It may be due while no runner claims it, or wait for a rate limit pause. Otherwise its latest
 * transition tells what it is waiting for: an acknowledgement, a retry, its due time or its turn.
 * Every message gets exactly one cause, and `ls`, `show` and `status` all take it from here. The
 * facts come only from the row and the `ExplainContext`.
 */
import { circuitName } from "../core/circuit_key.ts";
import { errorLine } from "../core/error_line.ts";
import { shortReason } from "../core/lifecycle.ts";
import { rankOf } from "../core/priority.ts";
import { refOf } from "../core/ref.ts";
import {
  awaitingAck,
  awaitingRetry,
  ending,
  lastSent,
  sendNow,
  underWay,
} from "./attempt_causes.ts";
import {
  ahead,
  behind,
  type Cause,
  cause,
  cutOff,
  heldBy,
  lasting,
  noRunner,
  noWorker,
  runOnce,
  undrained,
  whenText,
} from "./causes.ts";
import { CRON_TICK_S, LATE_S, pickupTimeoutS } from "./deliverer.ts";
import {
  circuitOf,
  delivererFor,
  type Explainable,
  type ExplainContext,
  isDrained,
  isHandled,
  lastErrorOf,
  type Need,
} from "./explain_context.ts";
import { hasExpired } from "./fixes.ts";
import { pauseCause, pauseEndOf, wasRefused, withPause } from "./pauses.ts";

/** Returns why the message waits, or that its command is running. */
export function causeOf(row: Explainable, explainContext: ExplainContext): Cause {
  return withPause(mainCauseOf(row, explainContext), row, explainContext);
}

/** Like `causeOf`, for a caller that changes the fixes first, and then calls `withPause` itself. */
export function mainCauseOf(row: Explainable, explainContext: ExplainContext): Cause {
  const found = findCause(row, explainContext);
  if (!isHandled(row, explainContext) || found.is === "key") return found;
  // A library handler delivers this kind, so starting or configuring a runner would not help.
  const fixes = found.fixes.filter(({ purpose }) => purpose !== "runner");
  return { ...found, fixes };
}

function findCause(row: Explainable, explainContext: ExplainContext): Cause {
  if (row.status === "delivering" && !waitsLikePending(row, explainContext))
    return keptApart(row, explainContext) ?? underWay(row, explainContext);

  if (hasExpired(row, explainContext.now))
    return ending(row, "not delivered in time", explainContext);
  // Blockers only delay attempts. A message without an attempt left ends in spite of them.
  if (row.attempt >= row.max_attempts) return lastSent(row, explainContext);

  const block =
    blocked(row, explainContext) ??
    keptApart(row, explainContext) ??
    behindOlder(row, explainContext);
  if (block !== null) return block;

  // If no runner is claiming a due message, that matters more than how its last attempt ended.
  const dueCause = row.next_attempt_at > explainContext.now ? null : due(row, explainContext);
  if (dueCause?.tone === "blocked") return { ...dueCause, errorOrNote: row.last_error };

  const pause = pauseCause(row, explainContext);
  if (pause !== null) return pause;

  const reason = shortReason(row.reason_code);
  if (reason === "transport_ok") return awaitingAck(row, explainContext);
  if (reason === "retry_backoff") return awaitingRetry(row, explainContext);
  return dueCause ?? notYetDue(row, explainContext);
}

/** For a message that was scheduled for later, or postponed without a failed attempt. */
function notYetDue(row: Explainable, explainContext: ExplainContext): Cause {
  // `blocked` has ruled out a real fault, so a cause here means that the kind is delegated.
  const delegated = explainContext.faultOf(row.kind, row.deliver_to);
  if (delegated !== null) return delegated;

  const { last_error: error } = row;
  const reason = shortReason(row.reason_code);
  const fixes = [sendNow(row, explainContext)];
  // A refused message keeps its due time even if somebody has ended the pause.
  if (wasRefused(row, explainContext))
    return { ...rateLimited(row, row.next_attempt_at, explainContext), fixes };

  const couldNotStart = reason === "config_fault" && error !== null;
  if (couldNotStart) return cause({ is: "later", tone: "blocked", why: errorLine(error), fixes });

  const why = `due in ${ahead(row.next_attempt_at, explainContext)}`;
  return cause({ is: "later", tone: "waits", why, fixes });
}

/** Whether a claim has lapsed, and a blocker keeps every runner from taking the message over. */
function waitsLikePending(row: Explainable, explainContext: ExplainContext): boolean {
  const { now } = explainContext;
  if (row.next_attempt_at > now || hasExpired(row, now) || row.attempt >= row.max_attempts)
    return false;
  return isPaced(row, now) || blocked({ ...row, waits_for: null }, explainContext) !== null;
}

/** Returns what delays the message, apart from its due time. Null if nothing does. */
function blocked(row: Explainable, explainContext: ExplainContext): Cause | null {
  const fault = explainContext.faultOf(row.kind, row.deliver_to);
  if (fault?.tone === "blocked") return fault;

  if (row.held_by !== null) {
    const hold = explainContext.holds.get(row.held_by);
    return hold === undefined
      ? cause({ is: "held", tone: "waits", why: "on hold" })
      : heldBy(hold, explainContext);
  }

  if (row.waits_for !== null) {
    const first = explainContext.firsts.get(row.waits_for);
    // The first message of a key waits for no other message.
    const its = first === undefined ? null : causeOf({ ...first, waits_for: null }, explainContext);
    const found = behind(row.waits_for, its, explainContext);
    // The key causes no delay if this message is not due, or the earlier one waits as intended.
    const isDelayed = row.next_attempt_at <= explainContext.now && its?.tone !== "waits";
    return isDelayed ? found : { ...found, tone: "waits" };
  }

  return row.open_until === null ? null : behindCircuit(row, row.open_until, explainContext);
}

function behindCircuit(
  row: Explainable,
  openUntil: number,
  explainContext: ExplainContext,
): Cause | null {
  // After the cooldown the circuit lets a probe through, but somebody has to send it. For messages
  // that are not due yet, `unattended.ts` reports a missing runner, but no missing worker.
  const isDue = row.next_attempt_at <= explainContext.now;
  const awaitsWorkersRetry =
    isHandled(row, explainContext) && shortReason(row.reason_code) === "retry_backoff";
  const awaitsProbe = openUntil <= explainContext.now && (isDue || awaitsWorkersRetry);
  const missing = awaitsProbe ? missingRunner(row, explainContext) : null;
  if (missing !== null) return { ...missing, errorOrNote: lastErrorOf(row, explainContext) };

  // An open circuit delays only messages that are due before it lets one through.
  if (!isDue && row.next_attempt_at > openUntil) return null;
  const probeAt = Math.max(openUntil, row.paused_until ?? 0);
  return cutOff(row.seq, probeAt, circuitOf(row, explainContext), explainContext);
}

/**
 * For this many seconds after the end of a pause (`paced_until`), a message still counts as rate
 * limited. A pause of `dispatch.pace` is listed as a problem only if more than this remains.
 */
export const PACED_S = 60;

/** After being due for this many seconds, a message is no longer just waiting for its turn. */
export const OVERDUE_S = 60;

/** Whether a message has been due for long, although it has no blocker now. */
export function isOverdue(row: Explainable, now: number): boolean {
  const isFree = (row.held_by ?? row.waits_for ?? row.open_until) === null;
  const since = Math.max(row.next_attempt_at, row.paced_until ?? 0);
  return row.status === "pending" && isFree && now - since >= OVERDUE_S;
}

/** Returns for how many seconds a runner could have claimed a message that has no blocker. */
export function claimableS(row: Explainable, explainContext: ExplainContext): number {
  const runner = delivererFor(row, explainContext);
  // If the last cron run reported a fault for this route, it could not have claimed the message.
  // `unreadyProblems` judges whether the fault has been repaired since.
  const { faults = [] } = runner.evidence?.report ?? {};
  if (runner.is === "cron" && faults.some(({ route }) => (route ?? row.kind) === row.kind))
    return 0;

  const unblockedAt = explainContext.unblockedAt?.get(row.seq) ?? 0;
  const limitsEndAt = Math.max(row.paced_until ?? 0, row.open_until ?? 0);
  return explainContext.now - Math.max(row.next_attempt_at, limitsEndAt, unblockedAt);
}

/** For a due message without a blocker. */
function due(row: Explainable, explainContext: ExplainContext): Cause {
  const { isBusy, now } = explainContext;
  const deliverer = delivererFor(row, explainContext);
  // `blocked` has ruled out a real fault, so `faultOf` can only say that the kind is delegated.
  const notSentHere =
    missingRunner(row, explainContext) ?? explainContext.faultOf(row.kind, row.deliver_to);
  if (notSentHere !== null) return notSentHere;

  const higher =
    pauseEndOf(row, explainContext) === null ? goesFirst(row, explainContext) : undefined;
  if (higher !== undefined)
    return cause({
      is: "priority",
      tone: now - row.next_attempt_at > pickupTimeoutS(deliverer) ? "blocked" : "waits",
      why: `kind ${higher.kind} has a higher priority than kind ${row.kind}`,
      whatNext: `Due for ${lasting(row.next_attempt_at, explainContext)}. Messages of a higher priority go first.`,
    });

  if (isPaced(row, now)) return rateLimited(row, row.paced_until ?? 0, explainContext);
  const lateS = now - row.next_attempt_at;
  const why = lateS < 1 ? "due now" : `due for ${lasting(row.next_attempt_at, explainContext)}`;
  const isInTime =
    awaitsDrain(row, explainContext) ||
    claimableS(row, explainContext) <= pickupTimeoutS(deliverer);
  if (isBusy || isInTime) return cause({ is: "due", tone: "waits", why });
  return cause({
    is: "due",
    tone: "blocked",
    brief: why,
    why: `${why}, but no runner has claimed it`,
    fixes: [runOnce(explainContext)],
  });
}

/** Whether the application drains this kind, and its next drain may still take the message in time. */
function awaitsDrain(row: Explainable, explainContext: ExplainContext): boolean {
  return isDrained(row, explainContext) && claimableS(row, explainContext) <= LATE_S;
}

/** Whether a message of the same kind is being sent, by the same sort of runner. */
export function hasClaim(need: Need, explainContext: ExplainContext): boolean {
  const isAlike = (each: Need): boolean =>
    each.kind === need.kind && isHandled(each, explainContext) === isHandled(need, explainContext);
  return explainContext.claimed?.some(isAlike) === true;
}

/**
 * Returns a waiting message of a higher priority that goes before this one, if such messages are
 * taking all slots, or all turns at this message's destination.
 */
function goesFirst(row: Explainable, explainContext: ExplainContext): Explainable | undefined {
  const { priorities } = delivererFor(row, explainContext);
  if (priorities === undefined || row.attempt > 0 || row.last_error !== null) return undefined;

  const own = new Map(Object.entries(priorities));
  const isRival = (each: Explainable): boolean =>
    delivererFor(each, explainContext).priorities === priorities &&
    explainContext.faultOf(each.kind) === null;
  const isHigher = ({ kind }: Explainable): boolean => rankOf(own, kind) < rankOf(own, row.kind);
  const areHigher = (all: Explainable[]): boolean => all.length > 0 && all.every(isHigher);
  const isHere = ({ deliver_to }: Explainable): boolean => deliver_to === row.deliver_to;

  const { claimed = [], waiting = [], now } = explainContext;
  const ready = waiting
    .filter((each) => each.next_attempt_at <= now && isRival(each) && isHigher(each))
    .filter((each) => blocked(each, explainContext) === null);

  // If higher kinds have all claims and this message has no pause, any of them goes first. Else
  // they go first only at this destination, if it is rate limited or they have all of its claims.
  if (areHigher(claimed.filter(isRival)) && (row.paced_until ?? 0) <= now) return ready[0];
  if (!isPaced(row, now) && !areHigher(claimed.filter(isHere))) return undefined;
  // Routes that share a rate limit have the same `paced_until`.
  return ready.find((each) => isHere(each) && each.paced_until === row.paced_until);
}

function rateLimited(row: Explainable, until: number, view: ExplainContext): Cause {
  const { deliver_to, last_error, kind } = row;
  const why = `rate limited${until > view.now ? ` until ${whenText(until, view)}` : ""}`;
  const route = last_error !== null && view.hasOwnCircuit?.(kind) === true ? kind : null;
  const whyForSeveral = `${circuitName(view.shown(deliver_to), route)} is ${why}`;
  return cause({ is: "due", tone: "waits", why, whyForSeveral, errorOrNote: last_error });
}

function isPaced({ paced_until }: Explainable, now: number): boolean {
  return paced_until !== null && paced_until > now - PACED_S;
}

/** Returns the cause of a due message if nobody is there to send it, and else null. */
function missingRunner(row: Explainable, explainContext: ExplainContext): Cause | null {
  const delegated = explainContext.faultOf(row.kind, row.deliver_to);
  if (delegated !== null) return missingElsewhere(row, delegated, explainContext);

  if (delivererFor(row, explainContext).is !== "none") return null;
  if (!isHandled(row, explainContext))
    return noRunner(
      `It has been due for ${lasting(row.next_attempt_at, explainContext)}.`,
      explainContext,
    );

  // A drain of the library does not register itself, but its claims show that it is running.
  if (hasClaim(row, explainContext) || awaitsDrain(row, explainContext)) return null;
  const drainedAt = explainContext.drainedAt?.get(row.kind);
  return drainedAt === undefined
    ? noWorker(row.kind)
    : undrained(row.kind, drainedAt, explainContext);
}

/**
 * For a due message whose route is null, which leaves its kind to another runner. That runner may
 * be a cron job, so it gets at least two cron ticks to claim the message, unless none is active.
 */
function missingElsewhere(
  row: Explainable,
  delegated: Cause,
  explainContext: ExplainContext,
): Cause | null {
  const { deliverer, now, claimed = [] } = explainContext;
  const graceS = deliverer.is === "none" ? 0 : Math.max(pickupTimeoutS(deliverer), 2 * CRON_TICK_S);
  const awaitsProbe =
    row.open_until !== null && claimed.some(({ deliver_to }) => deliver_to === row.deliver_to);
  const isTaken = hasClaim(row, explainContext) || isPaced(row, now) || awaitsProbe;
  if (isTaken || claimableS(row, explainContext) < graceS) return null;

  return cause({
    is: "no command",
    tone: "blocked",
    why: `no runner is handling kind ${row.kind}`,
    whatNext: `Due for ${lasting(row.next_attempt_at, explainContext)}. Its route is null or empty, so another runner must deliver it.`,
    fixes: delegated.fixes,
  });
}

function keptApart(row: Explainable, explainContext: ExplainContext): Cause | null {
  const found = explainContext.apart?.get(row.seq);
  if (found === undefined || explainContext.standingOf(found.holder) === "gone") return null;
  const other = refOf(found.running, explainContext.naming);
  return cause({
    is: "apart",
    // A lost claim needs attention until a runner has taken it again.
    tone: row.status === "delivering" ? "blocked" : "waits",
    brief: `kept apart from message ${other} after a crash`,
    why: "kept apart from other interrupted messages after a crash",
    whatNext: `Message ${other} is running. An interrupted message with few attempts left, or with many crashes in a row, runs beside no other interrupted one, in case one of them causes the crashes.`,
  });
}

function behindOlder(row: Explainable, explainContext: ExplainContext): Cause | null {
  const running = explainContext.behindOlder?.get(row.seq);
  if (running === undefined || row.next_attempt_at > explainContext.now) return null;
  const older = refOf(running, explainContext.naming);
  return cause({
    is: "older attempt",
    tone: "waits",
    brief: `waiting for the attempt of message ${older}, which had its dedup key`,
    why: "an older attempt with the same dedup key has not ended",
    whatNext: `Message ${older} was replaced or cancelled during its attempt. That attempt has to end first, so that it cannot overwrite newer data.`,
  });
}
