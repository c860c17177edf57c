/** Makes the alerts that report stopped agents. `core/alert.ts` makes those for lost messages. */
import { ALERT_KIND, type AlertOptions, type AlertSubject, ownerOf } from "../core/alert.ts";
import { commandIn, type Naming, refOf } from "../core/ref.ts";
import { type CheckedRequest, checkRequest, DEFAULT_LIMITS } from "../core/request.ts";
import { type AgentStop, REVIVAL_KIND, stillLimitedText } from "../core/revival.ts";
import { firstLine } from "../core/text.ts";

/**
 * Makes the alert for an agent that is still at its limit after several pings. Its body has the
 * same fields as that of every other alert.
 */
export function limitAlertOf(
  ping: AlertSubject,
  limit: AgentStop,
  options: AlertOptions,
): CheckedRequest {
  const { seq, id, kind, deliver_to } = ping;
  const { to, maxAttempts, retryLimit, naming } = options;
  const title = `An agent ${limit.isError ? "still stops on an error" : "is still at its limit"}`;
  const text = `${stillLimitedText(deliver_to, limit)}. Details: ${commandIn("status", naming)}`;
  const about = { ref: refOf(seq, naming), id, kind, deliver_to };
  return checkRequest(
    {
      kind: ALERT_KIND,
      deliver_to: to,
      body: {
        title,
        text,
        ...about,
        reason: "still_limited",
        error: null,
        attempts: limit.refusals,
      },
      dedup_key: `${ALERT_KIND}:limit:${id}`,
      ...ownerOf(ping),
    },
    { ...DEFAULT_LIMITS, maxAttempts, retryLimit },
  );
}

/** An agent that needs its user, because outbox cannot resume it. */
export interface StrandedAgent {
  /** Such as `work:0.1`. */
  readonly pane: string;
  /** The pane as sentences name it, such as `work:0.1 (billing)`. */
  readonly label: string;
  readonly agent: string;
  readonly reason: string;
  /** Set if the agent is only stalled: it has not stopped on an error, but makes no progress. */
  readonly stall?: { readonly id: string };
  /** The ping that cannot be delivered to the agent, if there is one. */
  readonly ping?: AlertSubject | undefined;
  /** How to name that ping, which may be in another database than the alert. */
  readonly naming?: Naming | undefined;
}

export function strandedText({ agent, label, reason, stall }: StrandedAgent): string {
  return `${agent} in ${label} ${stall ? reason : `is stranded: ${reason}`}`;
}

/**
 * Makes one alert for all these agents. The tenant, the user and body fields such as `ref` come
 * from the first agent.
 */
export function strandedAlertOf(
  all: readonly [StrandedAgent, ...StrandedAgent[]],
  key: string,
  options: AlertOptions,
): CheckedRequest {
  const [{ ping, naming = options.naming, pane, reason, stall }] = all;
  const state = all.some((each) => each.stall) ? "waiting for you" : "stranded";
  const title = all.length === 1 ? `An agent is ${state}` : `${all.length} agents are ${state}`;
  const ref = ping ? refOf(ping.seq, naming) : "";
  const about = { title, lines: all.map(strandedText), ping, ref, pane, error: reason };
  return watcherAlertOf(stall ? "stalled" : "stranded", about, `stranded:${key}`, options);
}

/** Makes the alert for a watcher that has been unable to check the agents for `forS` seconds. */
export function unwatchedAlertOf(
  { host, forS, error }: { readonly host: string; readonly forS: number; readonly error: string },
  key: string,
  options: AlertOptions,
): CheckedRequest {
  const what = `The agents on ${host} have not been watched for ${forS / 60} minutes`;
  const lines = [`${what}, so none is being resumed: ${firstLine(error)}`];
  const about = { title: "Agents are not being watched", lines, ref: "", pane: "", error };
  return watcherAlertOf("unwatched", about, `unwatched:${key}`, options);
}

interface WatcherNews {
  readonly title: string;
  readonly lines: readonly string[];
  readonly ping?: AlertSubject | undefined;
  readonly ref: string;
  readonly pane: string;
  readonly error: string;
}

function watcherAlertOf(
  reason: "stranded" | "stalled" | "unwatched",
  { title, lines, ping, ref, pane, error }: WatcherNews,
  key: string,
  { to, maxAttempts, retryLimit, naming }: AlertOptions,
): CheckedRequest {
  const body = {
    title,
    text: [...lines, `Details: ${commandIn("status", naming)}`].join("\n"),
    ref,
    id: ping?.id ?? "",
    kind: REVIVAL_KIND,
    deliver_to: ping?.deliver_to ?? pane,
    reason,
    error,
    attempts: ping?.attempt ?? 0,
  };

  const dedup_key = `${ALERT_KIND}:${key}`;
  return checkRequest(
    { kind: ALERT_KIND, deliver_to: to, body, dedup_key, ...(ping && ownerOf(ping)) },
    { ...DEFAULT_LIMITS, maxAttempts, retryLimit },
  );
}
