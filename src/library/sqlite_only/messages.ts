/** Installs the tables in the program's database, and enqueues, acknowledges and reads messages. */
import { matchOf, splitSearch } from "../../app/messages/search.ts";
import type { Answer } from "../../core/dispatch.ts";
import { withBody } from "../../core/envelope.ts";
import { hasTextFilter } from "../../core/filters.ts";
import type { EnqueueRequest } from "../../core/request.ts";
import { hostClock, hostEntropy } from "../../platform/host.ts";
import type { AckOutcome } from "../../store/operations.ts";
import { enqueue as enqueueOne } from "../../store/sqlite/enqueue.ts";
import { byRef, list as listRows } from "../../store/sqlite/read.ts";
import type { Handle } from "../../store/sqlite/sqlite.ts";
import { countPending as depth } from "../../store/sqlite/stats.ts";
import { acknowledge } from "../../store/sqlite/sync.ts";
import { listMatching } from "../../store/sqlite/text_search.ts";
import type { Listed, PageQuery } from "../../store/view.ts";
import type { Delays, StoredMessage } from "../api.ts";
import { boolean, checkOptions, checkToken, type Id, number, refOf } from "../arguments.ts";
import type { Database } from "../database.ts";
import { type ListFilter, pageOf } from "../filter.ts";
import { installOn, reading, withSchema } from "../handle.ts";
import { warnOfMistakes } from "../mistakes.ts";
import { requestOf } from "../request.ts";
import { pingsOf, type RevivalOptions } from "../revive.ts";
import { type ClaimedAnswer, type ClaimOptions, enqueueWithClaim } from "./claim.ts";

/**
 * SQLite only. Adds the outbox tables to a database that does not have them, and brings older ones
 * up to date. Restores views, triggers and indexes that a schema tool dropped. If every table was
 * dropped, it recreates them and emits the process warning OUTBOX_TABLES_LOST. Call it at every
 * start.
 * @throws OutboxError `no` if another table has the name of one of ours, `io` if only some of our
 *   tables are left
 * @example install(new Database("shop.db"))
 */
export function install(db: Database): void {
  installOn(db);
}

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

/**
 * SQLite only. Records that the consumer has received the message
 * (docs/internals/decisions.md#acknowledgement). A second call with the right token returns
 * `already_acked`.
 * @throws OutboxError `data` if the token is not a string, `no` if the tables are missing, `busy`
 *   if the database is locked
 * @example ack(db, id, token) === "acked"
 */
export function ack(db: Database, id: Id, token: string): AckOutcome {
  const ref = refOf(id);
  checkToken(token);
  return withSchema(db, (db) =>
    ref === null ? "not_found" : acknowledge(db, hostClock, ref, token),
  );
}

/**
 * SQLite only. Returns one message with its envelope (`payload`, JSON text), its parsed `body` and
 * its tokens; null if there is none.
 * @throws OutboxError `no` if the tables are missing
 * @example get(db, 417)?.status
 */
export function get(db: Database, id: Id): StoredMessage | null {
  const ref = refOf(id);
  const row = reading(db, (db) => (ref === null ? null : byRef(db, ref)));
  return row && withBody(row);
}

/**
 * SQLite only. Lists messages in the order of their commits, newest first by default. Rows have no
 * payload and no tokens.
 * @throws OutboxError `data` if a filter is unknown, invalid or an empty list, `no` if the tables
 *   are missing
 * @example list(db, { status: "dead_letter", limit: 10 })
 */
export function list(db: Database, filter: ListFilter = {}): Listed[] {
  const wanted = pageOf(filter);
  return reading(db, (handle) => listBy(handle, wanted));
}

/**
 * SQLite only. Counts the messages that are pending or claimed
 * (docs/internals/decisions.md#counters). It reads a counter, so it takes microseconds for any
 * number of rows. Inside a transaction, it includes that transaction's changes.
 * @throws OutboxError `no` if the tables are missing
 * @example if (countPending(db) > 1_000) throw new Error("nobody drains the outbox");
 */
export function countPending(db: Database): number {
  return reading(db, (db) => depth(db));
}

/** @internal Lists a page in the caller's transaction, with or without text filters. */
export function listBy(db: Handle, page: PageQuery): Listed[] {
  if (!hasTextFilter(page.selection)) return listRows(db, page, hostClock.now());
  const search = splitSearch(page.selection);
  return listMatching(
    db,
    { ...page, ...search },
    hostClock.now(),
    (content) => matchOf(content, search) !== null,
  );
}
