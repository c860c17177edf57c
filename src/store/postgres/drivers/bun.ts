/** The PostgreSQL driver for Bun's built-in client. */
import type { SQL } from "bun";
import { isSocket, SSL_MODES } from "../../../core/address.ts";
import {
  type PostgresDriver,
  type Query,
  ServerError,
  type Session,
  type SessionConfig,
} from "../driver.ts";

type Options = SQL.PostgresOrMySQLOptions;

export const bunDriver: PostgresDriver = {
  // Bun takes a missing option from PGHOST, DATABASE_URL and the like, so each one is set.
  connect: (config) =>
    openSession(config, config.host.sslMode, {
      hostname: config.host.name,
      port: config.host.port,
      username: config.user,
      password: () => config.password, // an empty string would count as missing
      database: config.database,
      tls: tlsFor(config),
      channelBinding: "disable",
    }),
};

/** `sql.options`, after Bun has merged the URL and the environment into them. */
interface ResolvedOptions extends Options {
  /** An index into `SSL_MODES`. */
  readonly sslMode: number;
  /** Names and values of startup parameters, each followed by a NUL. */
  readonly query?: string;
}

export function isBunPostgres(handle: unknown): handle is { readonly options: ResolvedOptions } {
  if (typeof handle !== "function" || !("options" in handle)) return false;
  return Reflect.get(Object(handle.options), "adapter") === "postgres";
}

/** Returns a driver that logs in like an existing client, without its hooks and row transforms. */
export function bunDriverLike(options: ResolvedOptions): PostgresDriver {
  const { hostname, port, path, username, database, tls, channelBinding, query = "" } = options;
  const password = options.password === "" ? () => "" : options.password;
  const words = query.split("\0").slice(0, -1);
  const connection = Object.fromEntries(
    words.flatMap((name, at) => (at % 2 === 0 ? [[name, words[at + 1] ?? ""]] : [])),
  );
  const login = { hostname, port, path, username, password, database, tls, channelBinding };
  const sslMode = SSL_MODES[options.sslMode] ?? "verify-full";
  return { connect: (config) => openSession(config, sslMode, { ...login, connection }) };
}

function openSession(config: SessionConfig, sslMode: string, login: Options): Session {
  const pool = new Bun.SQL({
    ...login,
    adapter: "postgres",
    url: `postgres://localhost?sslmode=${sslMode}`,
    // An empty `options` overrides PGOPTIONS, but an older PgBouncer refuses even that.
    connection: {
      ...("PGOPTIONS" in process.env && { options: "" }),
      ...login.connection,
      ...config.parameters,
    },
    prepare: config.prepare,
    max: 1,
    bigint: true,
    onclose: config.onClose,
  });
  const ready = pool.reserve().then(queryOver, rethrow);
  return {
    ready,
    query: async (sql, values) => (await ready)(sql, values),
    // Bun listens on a second connection, which closes with the pool.
    listen: (channel, onNotify) => pool.listen(channel, onNotify).catch(rethrow),
    close: () => void pool.close({ timeout: 0 }).catch(() => {}),
  };
}

type Row = Record<string, unknown>;

/** Adapts a connection that was opened with `bigint: true`. */
export function queryOver(connection: SQL): Query {
  return (sql, values) =>
    connection
      .unsafe<Row[] & { count: number }>(sql, [...values])
      .then((rows) => ({ rows: Array.from(rows, withNumbers), rowCount: rows.count }), rethrow);
}

function withNumbers(row: Row): Row {
  for (const name in row) if (typeof row[name] === "bigint") row[name] = Number(row[name]);
  return row;
}

function rethrow(error: unknown): never {
  throw error instanceof Error && "errno" in error && typeof error.errno === "string"
    ? new ServerError(error.errno, error)
    : error;
}

function tlsFor({ host, ca }: SessionConfig): SQL.PostgresOrMySQLOptions["tls"] {
  if (isSocket(host)) return "disable";
  if (!host.sslMode.startsWith("verify")) return host.sslMode;
  return { rejectUnauthorized: true, ...(ca !== null && { ca }) };
}
