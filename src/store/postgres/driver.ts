/**
 * What the engine needs from a PostgreSQL client library. Host selection, timeouts, transactions
 * and reconnection belong to the engine, so a driver only connects and sends statements.
 */
import type { ServerAddress } from "../../core/connection_url.ts";

export interface PostgresDriver {
  /** Starts to connect. Returns at once, so that the engine can abandon a slow login. */
  connect(config: SessionConfig): Session;
}

/** From the weakest to the strongest. */
export const SSL_MODES = ["disable", "prefer", "require", "verify-ca", "verify-full"] as const;

export interface TlsConfig {
  readonly mode: (typeof SSL_MODES)[number];
  readonly channelBinding: "disable" | "prefer" | "require";
  /** Such as `TLSv1.3`. */
  readonly minVersion?: string | undefined;
  readonly maxVersion?: string | undefined;
  /** In PEM format. Without `ca`, the well-known authorities are trusted. */
  readonly certificates?: Partial<Record<"ca" | "cert" | "key" | "passphrase", string>> & {
    crl?: string[];
  };
}

/**
 * Describes a login completely, so a driver takes nothing from PGHOST or similar variables. A
 * driver made from an application's client logs in like that client instead.
 */
export interface SessionConfig {
  readonly host: ServerAddress;
  readonly database: string;
  readonly user: string;
  /** Empty if there is none. */
  readonly password: string;
  readonly tls: TlsConfig;
  /** Run-time parameters for the startup message. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Whether named prepared statements may be used. False behind a pooler. */
  readonly prepare: boolean;
  /** Called when the connection ends. */
  readonly onClose: () => void;
}

/**
 * One dedicated connection that never reconnects. Errors that the server sends are `ServerError`s.
 * Any other error means that the connection is broken; errors.ts classifies those by their `code`.
 */
export interface Session {
  /** Resolves when the login has succeeded. */
  readonly ready: Promise<unknown>;
  readonly query: Query;
  listen(channel: string, onNotify: (payload: string) => void): Promise<unknown>;
  /** Disconnects at once, even during the login or a query. Never throws. */
  close(): void;
}

/**
 * Runs SQL with numbered text parameters. Without parameters, it may hold several statements, and
 * returns the result of the last one.
 */
export type Query = (sql: string, values: readonly (string | null)[]) => Promise<QueryResult>;

export interface QueryResult {
  /** `bigint` columns are numbers. Booleans, JSON and arrays are parsed. */
  readonly rows: Record<string, unknown>[];
  /** How many rows the statement returned or changed. */
  readonly rowCount: number;
}

/** An error response from the server or a pooler. */
export class ServerError extends Error {
  readonly sqlState: string;

  constructor(sqlState: string, cause: Error) {
    super(cause.message, { cause });
    this.sqlState = sqlState;
  }
}
