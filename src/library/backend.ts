/** What `createOutbox` needs from an engine. */
import type { Answer } from "../core/dispatch.ts";
import { OutboxError } from "../core/errors.ts";
import type { CheckedRequest } from "../core/request.ts";
import type { Store } from "../store/store.ts";
import type { Watcher } from "../store/watcher.ts";
import type { OutboxInbox } from "./api.ts";

export interface Backend {
  /** A file path, or a connection URL without its password. */
  readonly path: string;
  /** Installs the schema and reserves these kinds. */
  install(kinds: readonly string[]): Promise<void>;
  /** Opens a connection that the application does not share. */
  open(purpose: "worker" | "admin"): Promise<Store>;
  watch(onChange: () => void): Watcher;
  join(tx: unknown): Joined;
  readonly inbox: Omit<OutboxInbox, "record">;
}

/** The operations that run in the application's transaction. */
export interface Joined {
  readonly isSync: boolean;
  /** @param reserve whether to record that the kind belongs to a handler */
  enqueue(request: CheckedRequest, reserve: boolean): Answer | Promise<Answer>;
  record(consumer: string, id: string): boolean | Promise<boolean>;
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

/** Lets overlapping calls share one connection, which is closed when the last of them ends. */
export function onDemand<C extends { close(): unknown }>(open: () => Promise<C>): Use<C> {
  let shared: Promise<C> | null = null;
  let users = 0;
  return async (work) => {
    const opening = (shared ??= open());
    let connection: C | undefined;
    users += 1;
    try {
      connection = await opening;
      return await work(connection);
    } finally {
      users -= 1;
      if (users === 0) {
        shared = null;
        await connection?.close();
      }
    }
  };
}

export function inProgress(): OutboxError {
  return new OutboxError(
    "busy",
    "the consumer is already handling this message",
    "try again later",
  );
}
