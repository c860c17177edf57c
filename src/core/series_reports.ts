/** Words the reports of a series that has failed for too long. `series.ts` has the rule. */
import { ALERT_KIND, type AlertOptions } from "./alert.ts";
import { shownDestination } from "./destination.ts";
import { shortDuration } from "./duration.ts";
import { causeLine } from "./format.ts";
import { commandIn, refOf } from "./ref.ts";
import { type CheckedRequest, checkRequest, DEFAULT_LIMITS } from "./request.ts";
import { dayOf, type FailingSeries, seriesName } from "./series.ts";
import { firstLine } from "./text.ts";

export const NO_DEAD_LETTER = "They replace each other, so there may never be a dead letter.";

/** @example "messages of schedule sync have been failing for at least 1h31m" */
export function failingText({ message, failing_s }: FailingSeries): string {
  return `${seriesName(message)} have been failing for ${lastedText(failing_s)}`;
}

/** The time leaves out long gaps between failures, so it is a lower bound. */
function lastedText(failingS: number): string {
  return `at least ${shortDuration(failingS * 1_000)}`;
}

/**
 * The alert stands for every series of its kind, so it has no owner, and quotes nothing that an
 * erasure would have to delete. Runners that raise it at the same time choose the same dedup key.
 * @param now epoch seconds
 */
export function seriesAlertOf(
  { message, failing_s }: FailingSeries,
  now: number,
  { to, maxAttempts, retryLimit, naming }: AlertOptions,
): CheckedRequest {
  const isPrivate = (message.tenant_id ?? message.user_id) !== null;
  const destination = isPrivate ? "" : shownDestination(message.deliver_to);
  const error = isPrivate || message.last_error === null ? null : causeLine(message.last_error);

  const name = isPrivate ? "messages of a schedule or job" : seriesName(message);
  const lane = `${firstLine(message.kind)}${destination && ` to ${firstLine(destination)}`}`;
  const lasted = lastedText(failing_s);
  const text =
    `The ${name} (${lane}) have been failing for ${lasted}${error === null ? "." : `: ${error}`}\n` +
    `${NO_DEAD_LETTER} Details: ${commandIn("status", naming)}`;

  const body = {
    title: "Messages keep failing",
    text: text.toWellFormed(),
    ref: refOf(message.seq, naming),
    id: message.id,
    kind: message.kind.toWellFormed(),
    deliver_to: destination.toWellFormed(),
    reason: "failing_series",
    error,
    attempts: message.attempt,
  };
  const dedup_key = `${ALERT_KIND}:series:${dayOf(now)}:${message.kind}`;
  return checkRequest(
    { kind: ALERT_KIND, deliver_to: to, body, dedup_key },
    { ...DEFAULT_LIMITS, maxAttempts, retryLimit },
  );
}
