/** Words the alert for a runner that cannot work, and the message that it works again. */
import { ALERT_KIND } from "./alert.ts";
import type { Zone } from "./clock.ts";
import { shortDuration } from "./duration.ts";
import { causeLine, count } from "./format.ts";
import { type AttemptLimit, type CheckedRequest, checkRequest, DEFAULT_LIMITS } from "./request.ts";
import { hidePasswords } from "./text.ts";
import { formatTime } from "./time.ts";

export interface OutageFacts extends AttemptLimit {
  /** The destination of alerts. */
  readonly to: string;
  readonly host: string;
  readonly beganAt: number;
  readonly now: number;
  readonly zone: Zone;
  /** One for each database that has failed. */
  readonly causes: readonly string[];
  /** What shows the details on that host. */
  readonly command: string;
}

/** With more causes, the text might not fit the `max_text` of every recipe. */
const MOST_CAUSES = 3;

export function runnerErrorAlertOf(facts: OutageFacts): CheckedRequest {
  const { host, beganAt, zone, causes } = facts;
  const shown = causes.slice(0, MOST_CAUSES).map(causeLine);
  const more = causes.length - shown.length;
  const lines = [
    `The outbox runner on ${host} has been unable to work since ${formatTime(beganAt, zone)}:`,
    ...shown,
    ...(more === 0 ? [] : [`and ${count(more, "more database")}`]),
  ];

  const news = { title: `outbox is not working on ${host}`, lines, error: shown.join("\n") };
  return alertOf("runner_error", news, facts);
}

/** @param outageKey the same for all runs that may report the end of this outage */
export function runnerRecoveryOf(
  facts: Omit<OutageFacts, "causes">,
  outageKey: string,
): CheckedRequest {
  const { host, beganAt, now, zone } = facts;
  const title = `outbox works again on ${host}`;
  const lasted = shortDuration(Math.max(0, now - beganAt) * 1_000);
  const lines = [
    `${title} at ${formatTime(now, zone)}, after an outage of ${lasted}.`,
    "Messages that could not be stored meanwhile are not sent.",
  ];

  const dedupKey = `${ALERT_KIND}:runner:${outageKey}`;
  return alertOf("runner_recovered", { title, lines, error: null, dedupKey }, facts);
}

interface RunnerNews {
  readonly title: string;
  readonly lines: readonly string[];
  readonly error: string | null;
  readonly dedupKey?: string;
}

/** The body has the same fields as that of every other alert, although no message was lost. */
function alertOf(
  reason: "runner_error" | "runner_recovered",
  { title, lines, error, dedupKey }: RunnerNews,
  { to, command, maxAttempts, retryLimit }: Omit<OutageFacts, "causes">,
): CheckedRequest {
  const text = [...lines, `On that host, run: ${hidePasswords(command)}`].join("\n").toWellFormed();
  const noMessage = { ref: "", id: "", kind: "", deliver_to: "" };
  const body = { title, text, ...noMessage, reason, error, attempts: 0 };
  return checkRequest(
    { kind: ALERT_KIND, deliver_to: to, body, dedup_key: dedupKey },
    { ...DEFAULT_LIMITS, maxAttempts, retryLimit },
  );
}
