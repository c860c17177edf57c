/**
 * The inbox of a consumer: which messages it has handled, so that it handles each only once. A
 * process begins work on a message and gets a token; only with that token can it complete or
 * abandon the work.
 *
 * The functions open no transaction. The caller's transaction also holds the consumer's own
 * changes, so a rollback undoes both.
 */
import type { Begun, Inbox, InboxClaim } from "../inbox.ts";
import { RAISED } from "../raised_errors.ts";
import type { StoreDeps } from "../entry.ts";
import type { Standing } from "../../core/clock.ts";
import type { MessageRef } from "../../core/dispatch.ts";
import { invariant } from "../../core/errors.ts";
import { machineParams, type LeaseMoment, momentOf } from "./lease_clock.ts";
import { openDatabase, type SqliteOpenOptions } from "./open.ts";
import { column, type Handle, type Params, statement } from "./sqlite.ts";
import { writerOf } from "./connection.ts";

export interface BeginOptions extends LeaseMoment {
  /** Host, process ID and start time of this process. */
  readonly holder: string;
  /** A fresh token. */
  readonly token: string;
  /** The holder that the first try found, and whether its process lives. Null on the first try. */
  readonly other: { readonly holder: string; readonly standing: Standing } | null;
}

/**
 * An entry may be taken over after this many seconds if we cannot check whether its process is
 * alive. Such a process runs on another host, in another PID namespace, or on this machine before
 * both a reboot and a rename.
 */
export const TAKE_OVER_UNKNOWN_S = 86_400;

interface Key {
  readonly consumer: string;
  /** 32 hex digits. The message may belong to another database. */
  readonly id: string;
}

interface Entry {
  readonly begun_at: number;
  readonly holder: string | null;
  readonly token: string | null;
  readonly done_at: number | null;
  readonly begun_boot: string | null;
  readonly begun_s: number | null;
}

/**
 * Whether an entry is old enough to be taken from a process that we cannot check. Within one boot,
 * the monotonic clock measures the age: it stops while the machine sleeps, as the work does.
 */
function isForsaken(
  entry: Pick<Entry, "begun_at" | "begun_boot" | "begun_s">,
  { now, machine }: LeaseMoment,
): boolean {
  const isOfThisBoot =
    machine !== null && entry.begun_boot === machine.boot && entry.begun_s !== null;
  const goneS = isOfThisBoot ? machine.s - entry.begun_s : now - entry.begun_at;
  return goneS >= TAKE_OVER_UNKNOWN_S;
}

/**
 * Begins work on a message, or takes it over from `other` if that process has ended. The first
 * statement takes the write lock, so what is read after it cannot change.
 */
export function begin(
  db: Handle,
  { consumer, id }: Key,
  { now, machine, holder, token, other }: BeginOptions,
): Begun {
  const begun: Begun = { outcome: "begun", claim: { consumer, dispatch_id: id, token } };
  const entered = statement(
    db,
    `INSERT INTO main.dispatch_inbox (
       consumer, dispatch_id, begun_at, begun_boot, begun_s, holder, token)
     VALUES ($consumer, $id, $now, $boot, $machine_s, $holder, $token)
     ON CONFLICT (consumer, dispatch_id) DO NOTHING`,
  ).run({ consumer, id, now, ...machineParams({ machine }), holder, token });
  if (entered.changes === 1) return begun;

  const entry = statement<Entry>(
    db,
    `SELECT begun_at, begun_boot, begun_s, holder, token, done_at
     FROM main.dispatch_inbox
     WHERE consumer = $consumer AND dispatch_id = $id`,
  ).get({ consumer, id });
  invariant(entry !== null, "a conflicting inbox entry exists");
  if (entry.done_at !== null) return { outcome: "duplicate", done_at: entry.done_at };

  invariant(entry.holder !== null, "an entry that is not done has a holder");
  const standing = other?.holder === entry.holder ? other.standing : "alive";
  const isAbandoned =
    standing === "gone" || (standing === "unknown" && isForsaken(entry, { now, machine }));
  if (!isAbandoned) return { outcome: "held", holder: entry.holder, begun_at: entry.begun_at };

  const taken = statement(
    db,
    `UPDATE main.dispatch_inbox
     SET begun_at = $now, begun_boot = $boot, begun_s = $machine_s, holder = $holder, token = $token
     WHERE consumer = $consumer AND dispatch_id = $id AND token = $old AND done_at IS NULL`,
  ).run({ consumer, id, now, ...machineParams({ machine }), holder, token, old: entry.token });
  invariant(taken.changes === 1, "an inbox entry cannot change under the write lock");
  return begun;
}

/** Returns the boot in which the work on a message began, if the entry has it. */
export function begunBoot(db: Handle, { consumer, id }: Key): string | undefined {
  const sql = `SELECT begun_boot FROM main.dispatch_inbox
    WHERE consumer = $consumer AND dispatch_id = $id`;
  const entry = statement<Pick<Entry, "begun_boot">>(db, sql).get({ consumer, id });
  return entry?.begun_boot ?? undefined;
}

/**
 * Records the success. `lost`: another process took the work over, or its beginning was rolled
 * back. Then nothing changes.
 */
export function complete(db: Handle, claim: InboxClaim, now: number): "completed" | "lost" {
  const finish = `UPDATE main.dispatch_inbox SET done_at = $now, holder = NULL, token = NULL`;
  return changeClaimed(db, finish, claim, { now }) ? "completed" : "lost";
}

/**
 * Deletes the entry, so that the next process can begin. `lost`: another process took the work
 * over, or its beginning was rolled back. Then nothing changes.
 */
export function abandon(db: Handle, claim: InboxClaim): "abandoned" | "lost" {
  return changeClaimed(db, `DELETE FROM main.dispatch_inbox`, claim) ? "abandoned" : "lost";
}

/** Applies a change to the entry of a claim. Returns false if the claim is no longer valid. */
function changeClaimed(db: Handle, change: string, claim: InboxClaim, params?: Params): boolean {
  // The caller's object may have more fields.
  const { consumer, dispatch_id, token } = claim;
  const sql = `${change} WHERE consumer = $consumer AND dispatch_id = $dispatch_id
    AND token = $token AND done_at IS NULL`;
  return statement(db, sql).run({ ...params, consumer, dispatch_id, token }).changes === 1;
}

/**
 * The ID of a message. A number is looked up in this database; null if there is no such message.
 */
export function idOf(db: Handle, ref: MessageRef): string | null {
  if ("id" in ref) return ref.id;
  return (
    statement<{ id: string }>(db, `SELECT id FROM main.dispatch_outbox WHERE seq = $seq`).get({
      seq: ref.seq,
    })?.id ?? null
  );
}

/** Selects some of the oldest entries. */
export interface OldEntries {
  /** Only entries that were completed, or else begun, by this time, in epoch seconds. */
  readonly before: number;
  /** How many of the oldest entries to skip, because this sweep has decided to keep them. */
  readonly skip: number;
  readonly limit: number;
}

// OFFSET reads only the index, so skipping the kept entries is cheap.
const OLD = `(
  SELECT consumer, dispatch_id FROM main.dispatch_inbox INDEXED BY dispatch_inbox_age
  WHERE coalesce(done_at, begun_at) <= $before
  ORDER BY coalesce(done_at, begun_at)
  LIMIT $limit + 0 OFFSET $skip + 0)`;

/** The processes that hold these entries. Completed entries have no holder. */
export function holdersOf(db: Handle, { before, skip, limit }: OldEntries): string[] {
  return column(
    db,
    `SELECT DISTINCT i.holder
     FROM ${OLD} AS old CROSS JOIN main.dispatch_inbox i
       ON i.consumer = old.consumer AND i.dispatch_id = old.dispatch_id
     WHERE i.holder IS NOT NULL`,
    { before, limit, skip },
  );
}

export interface ForgetOptions extends OldEntries, LeaseMoment {
  /** Holders whose process does not run on this host. */
  readonly unseen: ReadonlySet<string>;
}

/**
 * Deletes old entries. It keeps an entry while its message is unfinished in this database, because
 * that message may come again. It also keeps an entry that is in progress: its process is running
 * on this host, or the work began less than a day ago.
 * @returns how many entries were kept, and how many were deleted
 */
export function forget(
  db: Handle,
  { now, machine, before, skip, limit, unseen }: ForgetOptions,
): { readonly kept: number; readonly removed: number } {
  const old = statement<
    Entry & { readonly consumer: string; readonly dispatch_id: string; readonly may_come: number }
  >(
    db,
    `SELECT i.consumer, i.dispatch_id, i.begun_at, i.begun_boot, i.begun_s, i.holder, i.token,
       i.done_at,
       EXISTS (
         SELECT 1 FROM main.dispatch_outbox o
         WHERE o.id = i.dispatch_id AND o.status IN ('pending', 'delivering')) AS may_come
     FROM ${OLD} AS old CROSS JOIN main.dispatch_inbox i
       ON i.consumer = old.consumer AND i.dispatch_id = old.dispatch_id`,
  ).all({ before, limit, skip });

  const isFree = (entry: Entry): boolean =>
    entry.holder === null || (isForsaken(entry, { now, machine }) && unseen.has(entry.holder));
  const free = old.filter((entry) => entry.may_come === 0 && isFree(entry));

  const remove = statement(
    db,
    `DELETE FROM main.dispatch_inbox
     WHERE consumer = $consumer AND dispatch_id = $dispatch_id
       AND coalesce(done_at, begun_at) <= $before AND token IS $token`,
  );
  const removed = free.reduce(
    (sum, { consumer, dispatch_id, token }) =>
      sum + remove.run({ consumer, dispatch_id, token, before }).changes,
    0,
  );
  return { kept: old.length - removed, removed };
}

/** Each method is one transaction. @throws OutboxError */
export async function openSqliteInbox(
  options: SqliteOpenOptions,
  { clock, entropy }: StoreDeps,
): Promise<Inbox> {
  const db = await openDatabase(options);
  const transact = writerOf(db, options.path);
  return {
    begin: async (consumer, ref, { holder, standing }) => {
      const attempt = (other: BeginOptions["other"]): Promise<Begun | null> =>
        transact(() => {
          const id = idOf(db, ref);
          const own = { holder, token: entropy.token(), ...momentOf(clock), other };
          return id === null ? null : begin(db, { consumer, id }, own);
        });

      const first = await attempt(null);
      if (first?.outcome !== "held") return first;

      const boot = await transact(() => {
        const id = idOf(db, ref);
        return id === null ? undefined : begunBoot(db, { consumer, id });
      });
      return attempt({ holder: first.holder, standing: standing(first.holder, boot) });
    },
    complete: (claim) => transact(() => complete(db, claim, clock.now())),
    abandon: (claim) => transact(() => abandon(db, claim)),
    now: async () => clock.now(),
    close: () => db.close(),
  };
}

/** Runs a statement in the transaction of an asynchronous client. */
type Query = (sql: string, values: readonly string[]) => Promise<unknown>;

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
