/**
 * SQLite only. Remembers what a consumer has handled, so that it handles each message once
 * (docs/reference/api.md#inbox). Begin the work, then complete or abandon it. Do all of that in one
 * transaction with the changes of the work, or around asynchronous work.
 *
 * @example
 * // In one transaction: the changes and the mark commit together, and a rollback abandons both.
 * db.transaction(() => {
 *   const begun = inbox.begin(db, "billing", id);
 *   if (begun.outcome !== "begun") return;
 *   db.run("UPDATE accounts SET balance = balance - 5 WHERE id = 7");
 *   inbox.complete(db, begun.claim);
 * }).immediate();
 * @example
 * // Around an await, in no transaction: after a crash before `complete`, the work is done again.
 * const begun = inbox.begin(db, "mail", id);
 * if (begun.outcome === "begun") {
 *   try {
 *     await send(message);
 *   } catch (error) {
 *     inbox.abandon(db, begun.claim);
 *     throw error;
 *   }
 *   inbox.complete(db, begun.claim);
 * }
 * @module
 */
import type { Database } from "../database.ts";
import { OutboxError } from "../../core/errors.ts";
import { hostClock, hostEntropy, ownHolder, standingOf } from "../../platform/host.ts";
import {
  abandon as giveBack,
  begin as beginWork,
  begunBoot,
  complete as record,
  idOf,
} from "../../store/sqlite/inbox.ts";
import { type Begun, type InboxClaim } from "../../store/inbox.ts";
import { momentOf } from "../../store/sqlite/lease_clock.ts";
import { checkClaim, inboxRef } from "../arguments.ts";
import { withSchema } from "../handle.ts";

export type { Begun, InboxClaim } from "../../store/inbox.ts";

/**
 * SQLite only. Begins the work for a message, in the caller's transaction or one of its own. Takes
 * over work that an ended process of this host began. Work of another host or container is taken
 * over after a day.
 * @param consumer names who handles the message, in at most 255 bytes. Each consumer handles each
 *   message once.
 * @param id the 32 hex digits of a message, also of another database; or the `seq` of a message
 *   in this one
 * @returns `begun` with a claim; `duplicate` if the work was completed before; `held` if another
 *   call, in this process or another, has begun it
 * @throws OutboxError `data` if the consumer or id is invalid, `no` if there is no message with
 *   this `seq` or the tables are missing, `busy` if the database is locked
 * @example if (inbox.begin(db, "billing", id).outcome === "duplicate") return;
 */
export function begin(db: Database, consumer: string, id: string | number): Begun {
  const ref = inboxRef(consumer, id);
  return withSchema(db, (db) => {
    const found = idOf(db, ref);
    if (found === null)
      throw new OutboxError(
        "no",
        `message ${id} not found in ${db.filename}`,
        "for a message from another database, pass its 32-digit hex ID",
      );

    const own = { ...momentOf(hostClock), holder: ownHolder(), token: hostEntropy.token() };
    const first = beginWork(db, { consumer, id: found }, { ...own, other: null });
    if (first.outcome !== "held") return first;

    const boot = begunBoot(db, { consumer, id: found });
    const other = { holder: first.holder, standing: standingOf(first.holder, boot) };
    return beginWork(db, { consumer, id: found }, { ...own, other });
  });
}

/**
 * SQLite only. Records that the work succeeded. Later calls of `begin` for this message return
 * `duplicate`.
 * @returns `lost` if the claim is no longer valid: rolled back, taken over, completed or abandoned.
 *   Nothing changes then.
 * @throws OutboxError `data` if the claim is invalid, `no` if the tables are missing, `busy` if the
 *   database is locked
 * @example inbox.complete(db, claim) === "completed"
 */
export function complete(db: Database, claim: InboxClaim): "completed" | "lost" {
  checkClaim(claim);
  return withSchema(db, (db) => record(db, claim, hostClock.now()));
}

/**
 * SQLite only. Gives up the work. The next call of `begin` for this message begins it again.
 * @returns `lost` as `complete`
 * @throws OutboxError as `complete`
 * @example inbox.abandon(db, claim) === "abandoned"
 */
export function abandon(db: Database, claim: InboxClaim): "abandoned" | "lost" {
  checkClaim(claim);
  return withSchema(db, (db) => giveBack(db, claim));
}
