/** Enqueues messages and heartbeats in the program's open transaction. */
import type { Answer } from "../../core/dispatch.ts";
import type { EnqueueRequest } from "../../core/request.ts";
import { hostClock, hostEntropy } from "../../platform/host.ts";
import { enqueue as enqueueOne } from "../../store/sqlite/enqueue.ts";
import type { Delays } from "../api.ts";
import { boolean, checkOptions, number } from "../arguments.ts";
import type { Database } from "../database.ts";
import { withSchema } from "../handle.ts";
import { warnOfMistakes } from "../mistakes.ts";
import { requestOf } from "../request.ts";
import { pingsOf, type RevivalOptions } from "../revive.ts";
import { type ClaimedAnswer, type ClaimOptions, enqueueWithClaim } from "./claim.ts";

/**
 * SQLite only. Enqueues one message. If its dedup key is known already, returns the existing
 * message instead (docs/internals/decisions.md#enqueue), unless `on_duplicate` or
 * `dedup_window_seconds` says otherwise. `max_attempts` is 8 by default.
 *
 * A request that names no tenant, user, roles or correlation id takes all four from the variables
 * OUTBOX_TENANT_ID, OUTBOX_USER_ID, OUTBOX_USER_ROLES and OUTBOX_CORRELATION_ID. A command gets
 * these with its message. If it starts a long-lived program, that program should unset them.
 *
 * With `claim`, the program also claims the message, and calls `deliver` after the commit. If the
 * message could not be claimed, `claim` is null and `refusal` says why. A new message then waits
 * for a runner.
 * @throws OutboxError `data` if the request is invalid, `no` if the tables are missing, `busy` if
 *   the database is locked
 * @example enqueue(db, { kind: "order_paid", deliver_to: "billing", body: { order: 7 } }).id
 * @example const { claim, refusal } = enqueue(db, request, { claim: true })
 */
export function enqueue(db: Database, request: EnqueueRequest & Delays): Answer;
export function enqueue(
  db: Database,
  request: EnqueueRequest & Delays,
  options: ClaimOptions,
): ClaimedAnswer;
export function enqueue(
  db: Database,
  request: EnqueueRequest & Delays,
  options?: ClaimOptions,
): Answer | ClaimedAnswer {
  const checked = requestOf(request);
  if (options !== undefined) checkOptions("enqueue() options", options, CLAIM_OPTIONS);

  const answer =
    options?.claim === true
      ? enqueueWithClaim(db, checked, options)
      : withSchema(db, (db) => enqueueOne(db, checked, hostClock.now(), hostEntropy));
  warnOfMistakes([checked], [answer]);
  return answer;
}

const CLAIM_OPTIONS = { claim: boolean, lease_seconds: number, per_destination: number };

/**
 * SQLite only. Enqueues one `revival_ping` for each seat, all or none
 * (docs/internals/decisions.md#heartbeats). A second call with the same seat and reset returns the
 * existing message.
 * @returns one answer for each seat, in the given order
 * @throws OutboxError as `enqueue`
 * @example revive(db, ["seat-1", "seat-2"], { reset_epoch: 1767225600 }).map((answer) => answer.id)
 */
export function revive(db: Database, seats: readonly string[], options: RevivalOptions): Answer[] {
  const pings = pingsOf(seats, options);
  return withSchema(db, (db) =>
    pings.map((ping) => enqueueOne(db, ping, hostClock.now(), hostEntropy)),
  );
}
