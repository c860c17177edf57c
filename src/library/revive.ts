/** Checks the arguments of `revive`, and turns them into pings for either engine. */
import type { CheckedRequest } from "../core/request.ts";
import { DEFAULT_REVIVAL_TTL_S, revivalRequests } from "../core/revival.ts";
import { hostClock } from "../platform/host.ts";
import { bad, boolean, checkOptions, content, nameOf, number, refOf, time } from "./arguments.ts";
import { checkDueTime, requestOf } from "./request.ts";

const REVIVAL_OPTIONS = {
  reset_epoch: number,
  ttl_seconds: number,
  margin_seconds: number,
  text: content,
  ack_required: boolean,
  max_attempts: number,
  not_before: time,
  replace: boolean,
};

export interface RevivalOptions {
  /**
   * When the seats' rate limit resets, in epoch seconds. 0 means unknown: the heartbeats then never
   * expire.
   */
  readonly reset_epoch: number;
  /** How many seconds after the reset a heartbeat expires; 3600 by default. */
  readonly ttl_seconds?: number | undefined;
  /** Delays the heartbeats and their expiry. With `reset_epoch` 0 it counts from now. */
  readonly margin_seconds?: number | undefined;
  /** A text to send to each seat, along with the time of the reset. */
  readonly text?: string | undefined;
  readonly ack_required?: boolean | undefined;
  readonly max_attempts?: number | undefined;
  /**
   * When the heartbeats are first sent, epoch seconds; at the reset by default. 0 means at once.
   */
  readonly not_before?: number | undefined;
  /** Withdraws each seat's other waiting pings. Use it when the reset time has moved. */
  readonly replace?: boolean | undefined;
}

/**
 * Refuses a call that seems meant to revive a dead letter: one with an ID in place of the
 * transaction or the seats.
 * @internal
 */
export function refuseMessageId(tx: unknown, seats: unknown): void {
  const isId = (value: unknown): boolean =>
    (typeof value === "string" || typeof value === "number") && refOf(value) !== null;
  if ([tx, seats].some(isId) || (Array.isArray(tx) && tx.some(isId)))
    throw bad(
      "revive() wakes agents after a rate limit, and takes no message ID",
      "to send a dead letter again, call outbox.retry(id)",
    );
}

/** @internal */
export function pingsOf(seats: readonly string[], options: RevivalOptions): CheckedRequest[] {
  if (!Array.isArray(seats)) throw bad(`seats must be an array, not ${nameOf(seats)}`);
  checkOptions("revive() options", options, REVIVAL_OPTIONS);
  for (const name of ["reset_epoch", "not_before"] as const)
    checkDueTime(options[name], name, "the current time plus that many seconds");

  const checked = revivalRequests(seats, {
    resetEpoch: options.reset_epoch,
    ttlS: options.ttl_seconds ?? DEFAULT_REVIVAL_TTL_S,
    text: options.text,
    ackRequired: options.ack_required,
    maxAttempts: options.max_attempts,
    notBefore: options.not_before,
    marginS: options.margin_seconds,
    now: hostClock.now(),
  }).map(requestOf);

  const replaces = options.replace === true ? "seat" : undefined;
  return checked.map((request) => ({ ...request, replaces }));
}
