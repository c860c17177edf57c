/** What an outbox needs from an engine. */
import type { Clock } from "../core/clock.ts";
import type { Answer } from "../core/dispatch.ts";
import { OutboxError } from "../core/errors.ts";
import type { CheckedRequest } from "../core/request.ts";
import { real } from "../platform/timers.ts";
import type { CancelledByKey } from "../store/operations.ts";
import type { Store } from "../store/store.ts";
import type { ScheduleWrite, WriteOutcome } from "../store/stored_schedules.ts";
import type { Watcher } from "../store/watcher.ts";
import type { OutboxInbox } from "./api.ts";
import { withLibraryHint } from "./log.ts";

export interface Backend {
  /** A file path, or a connection URL without its password. */
  readonly path: string;
  /** Installs the schema and reserves these kinds. */
  install(kinds: readonly string[]): Promise<void>;
  /** Opens a connection that the application does not share. */
  open(purpose: "worker" | "admin" | "metrics", options?: FileOptions): Promise<Store>;
  /** How long a connection for `admin` or `deliver` stays open after its last use. */
  readonly idleMs: number;
  /** False while the only connection to an in-memory database is in a transaction. */
  showsCommits(): boolean;
  /** Whether the application's connection to a SQLite database is in a transaction. */
  isInTransaction(): boolean;
  watch(onChange: () => void): Watcher;
  join(tx: unknown): Joined;
  readonly inbox: Omit<OutboxInbox, "record">;
}

/** These apply to SQLite only. */
interface FileOptions {
  /** Whether a write has waited long enough for the application's transaction. */
  readonly isLate?: (waitedMs: number) => boolean;
  readonly clock?: Clock;
}

/** The operations that run in the application's transaction. */
export interface Joined {
  readonly isSync: boolean;
  /**
   * Stores all requests or none.
   * @param reserve the kinds to record as belonging to a handler
   */
  enqueue(
    requests: readonly CheckedRequest[],
    reserve: readonly string[],
  ): Answer[] | Promise<Answer[]>;
  cancelByKey(key: string): CancelledByKey | Promise<CancelledByKey>;
  storeSchedule(write: ScheduleWrite): WriteOutcome | Promise<WriteOutcome>;
  /** Returns whether there was such a schedule. A null `tenant` stands for any. */
  removeSchedule(name: string, tenant: string | null): boolean | Promise<boolean>;
  record(consumer: string, id: string): boolean | Promise<boolean>;
  /** Returns a `Joined` that refuses to store anything once the current transaction has ended. */
  pinned?(): Promise<Joined>;
}

/**
 * Runs `call`, and fails in the way that the transaction expects. A synchronous transaction rolls
 * back only on a throw, and any other expects a rejected promise.
 */
export function within<T>(tx: Joined, call: (tx: Joined) => T | Promise<T>): T | Promise<T> {
  return tx.isSync ? call(tx) : (async () => call(tx))();
}

/** The application has already opened this database, so its location is not checked again. */
export const OPEN_EXISTING = {
  missing: "refuse",
  createDirectory: false,
  checkFileSystem: false,
  allowNetworkFs: true,
  allowSharedDir: true,
  uid: process.getuid?.() ?? 0,
} as const;

export type Use<Connection> = <T>(work: (connection: Connection) => Promise<T>) => Promise<T>;

/**
 * Lets calls share one connection, which is closed when the last of them has ended.
 * @param idleMs how long to keep it after a successful call, without keeping the process alive
 */
export function onDemand<C extends { close(): unknown }>(
  open: () => Promise<C>,
  idleMs = 0,
): Use<C> {
  let shared: Promise<C> | null = null;
  let users = 0;
  let idle: ReturnType<typeof setTimeout> | undefined;

  return async (work) => {
    real.clearTimeout(idle);
    const opening = (shared ??= open());
    let connection: C | undefined;
    const close = (): unknown => {
      shared = null;
      return connection?.close();
    };

    let isKept = idleMs > 0;
    users += 1;
    try {
      connection = await opening;
      return await work(connection);
    } catch (error) {
      isKept = false;
      throw withLibraryHint(error);
    } finally {
      users -= 1;
      if (users === 0 && isKept) idle = real.setTimeout(close, idleMs).unref();
      else if (users === 0) await close();
    }
  };
}

/** Whether a call may succeed if it is repeated, as after a lock or an outage. */
export function mayPass(error: unknown): error is OutboxError {
  if (!(error instanceof OutboxError)) return false;
  return error.kind === "busy" || error.limitedTo === "this moment";
}

export function inProgress(): OutboxError {
  return new OutboxError(
    "busy",
    "the consumer is already handling this message",
    "try again later",
  );
}
