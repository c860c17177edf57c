/** How a database is opened, whatever its engine is. */
import type { Naming } from "../core/ref.ts";
import type { PostgresDriver } from "./postgres/driver.ts";
import type { SqliteOpenOptions } from "./sqlite/open.ts";

export interface CommonOptions {
  /** The absolute path of a file, or the URL of a server without its password. */
  readonly path: string;
  /** What to do if there is no database: create it (`enqueue`, `revive`, `run`), or throw `no`. */
  readonly missing: "make" | "refuse";
  /** How long to wait for a lock, in milliseconds. With SQLite, the wait blocks the thread. */
  readonly lockTimeoutMs: number;
}

/** What a server needs for a login, beside the URL. */
export interface Credentials {
  /** The password that was removed from the connection URL. */
  readonly password?: string | null | undefined;
  /** For HOME, USER, and libpq's password and TLS variables. */
  readonly env?: Readonly<Record<string, string | undefined>>;
}

export interface ServerOptions extends Credentials {
  /** The PostgreSQL client library. The default is the one built into Bun. */
  readonly postgresDriver?: PostgresDriver;
  /** Overrides the timeouts for a login and for a lock. */
  readonly limits?: { readonly connectMs?: number; readonly lockMs?: number };
  /** While this returns true, a server has only a few seconds for each answer. */
  readonly isInterrupted?: (() => boolean) | undefined;
  /** How a command that an error suggests selects this database. */
  readonly naming?: Naming | undefined;
}

/** Each engine ignores the options of the other. */
export type OpenOptions = SqliteOpenOptions & ServerOptions;
