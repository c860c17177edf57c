/** Words the alert for a route whose fault, such as a missing secret, keeps messages waiting. */
import { ALERT_KIND, type AlertOptions } from "./alert.ts";
import { shownDestination } from "./destination.ts";
import type { Dispatch } from "./dispatch.ts";
import { causeLine } from "./format.ts";
import { commandIn, refOf } from "./ref.ts";
import { type CheckedRequest, checkRequest, DEFAULT_LIMITS } from "./request.ts";
import { firstLine } from "./text.ts";

export type BlockedMessage = Pick<
  Dispatch,
  "seq" | "id" | "kind" | "deliver_to" | "attempt" | "tenant_id" | "user_id"
>;

export interface FaultFacts {
  /** Null for the default route. */
  readonly route: string | null;
  /** Whether the route is only the name of a kind that the settings lack. */
  readonly isUnrouted: boolean;
  /** Whether the fault affects only the destination of `message`. */
  readonly isOfDestination: boolean;
  /** Without secrets. */
  readonly error: string;
  /** One of the waiting messages. */
  readonly message: BlockedMessage;
  /** Epoch seconds. */
  readonly now: number;
}

const DAY_S = 86_400;

/**
 * The alert stands for the messages of every owner, so it has none, and quotes nothing that an
 * erasure would have to delete. Runners that raise it at the same time choose the same dedup key.
 */
export function faultAlertOf(
  { route, isUnrouted, isOfDestination, error, message, now }: FaultFacts,
  { to, maxAttempts, retryLimit, naming }: AlertOptions,
): CheckedRequest {
  // The error of a destination names it.
  const hasOwner = (message.tenant_id ?? message.user_id) !== null;
  const isPrivate = isOfDestination && hasOwner;
  const destination = isOfDestination && !isPrivate ? shownDestination(message.deliver_to) : "";
  const cause = isPrivate ? "it lacks a destination's URL or secret" : causeLine(error);

  const kind = firstLine(message.kind);
  const who = `Messages of kind ${kind}${destination && ` to ${firstLine(destination)}`}`;
  const whose = route === null ? "the default route" : "their route";
  const setting = route === null ? "dispatch" : `dispatch.routes.${kind}`;
  const fix = isUnrouted ? `Add ${setting} to the settings` : `Fix ${setting} or what it needs`;
  const text =
    `${who} have been waiting for over an hour, because ${whose} cannot send: ${cause}.\n` +
    `${fix}, and they are sent. Details: ${commandIn("status", naming)}`;

  const body = {
    title: "Messages cannot be sent",
    text: text.toWellFormed(),
    ref: refOf(message.seq, naming),
    id: message.id,
    kind: message.kind.toWellFormed(),
    deliver_to: destination.toWellFormed(),
    reason: "config_fault",
    error: cause,
    attempts: message.attempt,
  };
  const dedup_key = `${ALERT_KIND}:fault:${Math.floor(now / DAY_S)}:${route ?? ""}`;
  return checkRequest(
    { kind: ALERT_KIND, deliver_to: to, body, dedup_key },
    { ...DEFAULT_LIMITS, maxAttempts, retryLimit },
  );
}
