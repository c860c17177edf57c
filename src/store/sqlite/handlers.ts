/** The statements behind `createOutbox` on SQLite. */
import type { Clock } from "../../core/clock.ts";
import type { ForHandlers } from "../handler_kinds.ts";
import { RAISED } from "../raised_errors.ts";
import { type Handle, statement } from "./sqlite.ts";
import type { Transactions } from "./transactions.ts";

export function handlerKinds(db: Handle): string[] {
  return statement<{ kind: string }>(db, `SELECT kind FROM main.dispatch_handler_kinds`)
    .all({})
    .map(({ kind }) => kind);
}

const RESERVE = `INSERT OR IGNORE INTO main.dispatch_handler_kinds (kind) VALUES`;

export function reserveKind(db: Handle, kind: string): void {
  statement(db, `${RESERVE} ($kind)`).run({ kind });
}

export function releaseKind(db: Handle, kind: string): boolean {
  const sql = `DELETE FROM main.dispatch_handler_kinds WHERE kind = $kind`;
  return statement(db, sql).run({ kind }).changes > 0;
}

export function forHandlers(db: Handle, clock: Clock, { read, write }: Transactions): ForHandlers {
  return {
    handlerKinds: () => read(() => handlerKinds(db)),
    reserveKinds: (kinds) => write(() => kinds.forEach((kind) => reserveKind(db, kind))),
    releaseKind: (kind) => write(() => releaseKind(db, kind)),
    skipWaits: (kinds, which) =>
      write(() => {
        statement(
          db,
          `UPDATE main.dispatch_outbox SET next_attempt_at = $now
           WHERE status IN ('pending', 'delivering') AND status = 'pending'
             AND next_attempt_at > $now AND kind IN (SELECT value FROM json_each($kinds))
             AND ($which = 'all' OR reason_code = 'dispatch.pending.retry_backoff')`,
        ).run({ now: clock.now(), kinds: JSON.stringify(kinds), which });
      }),
  };
}

/** Runs a statement in the transaction of an asynchronous client. */
type Query = (sql: string, values: readonly string[]) => Promise<unknown>;

export async function reserveKindThrough(query: Query, kind: string): Promise<void> {
  await query(`${RESERVE} (?)`, [kind]);
}

/** Returns false if the consumer has already handled the message. */
export async function recordThrough(query: Query, consumer: string, id: string): Promise<boolean> {
  try {
    await query(`INSERT INTO main.dispatch_handled (id, consumer) VALUES (?, ?)`, [id, consumer]);
    return true;
  } catch (error) {
    if (String(error).includes(RAISED.alreadyHandled)) return false;
    throw error;
  }
}

/** Without a timeout, the application's writes would fail whenever a runner holds the lock. */
export function ensureBusyTimeout(db: Handle): void {
  const current = statement<{ timeout: number }>(db, `PRAGMA busy_timeout`).get({});
  if (current?.timeout === 0) db.run(`PRAGMA busy_timeout = 5000`);
}
