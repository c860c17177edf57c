/**
 * Explains a rate limit pause, which a receiver has asked for. Pure.
 *
 * During a pause nothing is sent to the destination, not even a message that is retried by ID. So
 * the pause is the cause of a message that is due or has failed. Any other cause stays, but names
 * the pause if it suggests a retry. In both cases, the command that ends the pause comes first.
 */
import { holdOwnerOf } from "../core/hold_owner.ts";
import { circuitName } from "../core/circuit_key.ts";
import { shortReason } from "../core/lifecycle.ts";
import { refOf } from "../core/ref.ts";
import { sendNow } from "./attempt_causes.ts";
import { ahead, type Cause, cause, type View, whenText } from "./causes.ts";
import type { Explainable, ExplainContext } from "./explain_context.ts";
import { byFilter, type Fix } from "./fixes.ts";

/** Returns when the pause of a message's destination ends; null if it is not paused now. */
export function pauseEndOf({ paused_until: until }: Explainable, { now }: View): number | null {
  return until !== null && until > now ? until : null;
}

/** Whether the receiver's rate limit refused the latest attempt, and that was not counted. */
export function wasRefused(row: Explainable, { now }: View): boolean {
  // A claim that never started also keeps its error, but it stays due and causes no pause.
  const hasWait = row.next_attempt_at > now || row.paused_until !== null;
  return shortReason(row.reason_code) === "released" && row.last_error !== null && hasWait;
}

/** Returns the pause as the cause of a message that is due or has failed, and else null. */
export function pauseCause(row: Explainable, explainContext: ExplainContext): Cause | null {
  const until = pauseEndOf(row, explainContext);
  const isDue = row.next_attempt_at <= explainContext.now;
  const hasFailed = shortReason(row.reason_code) === "retry_backoff";
  if (until === null || !(isDue || hasFailed || wasRefused(row, explainContext))) return null;

  const limitedUntil = Math.max(until, row.paced_until ?? 0);
  const why = `rate limited until ${whenText(limitedUntil, explainContext)}`;
  const route = explainContext.hasOwnCircuit?.(row.kind) === true ? row.kind : null;
  const failure = hasFailed ? `attempt ${row.attempt}/${row.max_attempts} failed` : null;
  const deviation = deviationFrom(limitedUntil, row, explainContext);

  const whatNext = [
    `The receiver asked for a pause, which ends in ${ahead(until, explainContext)}.`,
  ];
  if (limitedUntil > until)
    whatNext.push(
      `The pace allows the next attempt only in ${ahead(limitedUntil, explainContext)}.`,
    );
  if (deviation !== null)
    whatNext.push(`Message ${refOf(row.seq, explainContext.naming)} ${deviation}.`);

  return cause({
    is: "paused",
    tone: hasFailed ? "blocked" : "waits",
    brief: [failure, why, deviation].filter((part) => part !== null).join("; "),
    why,
    whyForSeveral: `${circuitName(explainContext.shown(row.deliver_to), route)} is ${why}`,
    errorOrNote: row.last_error,
    whatNext: whatNext.join(" "),
    fixes: [
      ...endPauseSafely(row, explainContext),
      ...(isDue ? [] : [sendNow(row, explainContext)]),
    ],
  });
}

/** Says what happens to a message that will not be sent when the rate limit ends, or null. */
function deviationFrom(limitedUntil: number, row: Explainable, view: View): string | null {
  if (expiresInPause(row)) return `expires in ${ahead(row.expires_at ?? 0, view)}`;
  // A difference of up to a second is not worth mentioning.
  const waitsLonger = row.next_attempt_at > limitedUntil + 1;
  return waitsLonger ? `is due in ${ahead(row.next_attempt_at, view)}` : null;
}

/** Whether a paused message expires before its rate limits and its backoff let it be sent. */
export function expiresInPause(row: Explainable): boolean {
  return (row.expires_at ?? Infinity) <= Math.max(row.paced_until ?? 0, row.next_attempt_at);
}

/** Adds the pause to another cause, if it would keep the suggested retry from sending anything. */
export function withPause(found: Cause, row: Explainable, explainContext: ExplainContext): Cause {
  const until = pauseEndOf(row, explainContext);
  // The fixes of a message behind another one already allow for the pause of that other one.
  if (until === null || found.is === "paused" || found.is === "key") return found;
  const firstRetry = found.fixes.findIndex(({ verb }) => verb === "retry");
  if (firstRetry === -1 && found.is !== "held") return found;

  const limited = `rate limited until ${whenText(until, explainContext)}`;
  const whatNext =
    `${found.whatNext} Delivery to ${explainContext.shown(row.deliver_to)} is ${limited}.`.trim();
  if (found.is === "held") return { ...found, whatNext };

  const resume = endPauseSafely(row, explainContext);
  if (found.is !== "destination")
    return { ...found, whatNext, fixes: found.fixes.toSpliced(firstRetry, 0, ...resume) };

  // `resume` closes the circuit breaker too, so a due message needs no retry after it.
  const isEnough = resume.length > 0 && row.next_attempt_at <= explainContext.now;
  const fixes = [...resume, ...(isEnough ? [] : found.fixes.slice(0, 1))];
  const why = `${found.why}, which is also ${limited}`;
  return { ...found, brief: `circuit breaker open; ${limited}`, why, whatNext, fixes };
}

export function endPause(to: string, { naming }: Pick<View, "naming">): Fix {
  return { ...byFilter("End the pause", "resume", { to }, naming), purpose: "pause" };
}

/** Returns no command if it would also end a hold, or spell out a URL with possible secrets. */
function endPauseSafely({ deliver_to: to }: Explainable, explainContext: ExplainContext): Fix[] {
  const endsHold = [...explainContext.holds.values()].some(
    ({ deliver_to, kind, ordering_key, ends_at, actor }) =>
      holdOwnerOf(actor) === "operator" &&
      deliver_to === to &&
      (kind ?? ordering_key) === null &&
      (ends_at ?? Infinity) > explainContext.now,
  );
  return endsHold || explainContext.shown(to) !== to ? [] : [endPause(to, explainContext)];
}
