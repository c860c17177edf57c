/** The PostgreSQL driver for Bun's built-in client. */
import type { SQL } from "bun";
import {
  type PostgresDriver,
  type Query,
  ServerError,
  type Session,
  type SessionConfig,
  SSL_MODES,
} from "../driver.ts";

type Options = SQL.PostgresOrMySQLOptions;

export const bunDriver: PostgresDriver = {
  // Bun takes a missing option from PGHOST, DATABASE_URL and the like, so each one is set.
  connect: (config) =>
    openSession(config, config.tls.mode, {
      hostname: config.host.ip ?? config.host.name,
      port: config.host.port,
      username: config.user,
      password: () => config.password, // an empty string would count as missing
      database: config.database,
      tls: tlsFor(config),
      channelBinding: config.tls.channelBinding,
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
  const { hostname, port, path, username, database, channelBinding, query = "" } = options;
  // Bun would treat an empty string as missing, and take the password from the environment.
  const password = options.password === "" ? () => "" : options.password;

  const words = query.split("\0").slice(0, -1);
  const connection = Object.fromEntries(
    words.flatMap((name, at) => (at % 2 === 0 ? [[name, words[at + 1] ?? ""]] : [])),
  );

  const sslMode = SSL_MODES[options.sslMode] ?? "verify-full";
  // An object as `tls` would make TLS mandatory.
  const isOptional = sslMode === "prefer" || sslMode === "disable";
  const tls = isOptional ? sslMode : options.tls;

  const login = { hostname, port, path, username, password, database, tls, channelBinding };
  return { connect: (config) => openSession(config, sslMode, { ...login, connection }) };
}

function openSession(config: SessionConfig, sslMode: string, login: Options): Session {
  const pool = createPool({
    ...login,
    adapter: "postgres",
    // The URL only carries the TLS mode. The host in `login` overrides `localhost`.
    url: `postgres://localhost?sslmode=${sslMode}`,
    connection: { ...login.connection, ...config.parameters },
    connectionTimeout: 0, // the store applies `connect_timeout` itself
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

/** Hides PGOPTIONS from Bun. An empty `options` would override it too, but PgBouncer refuses that. */
function createPool(options: Options): SQL {
  const inherited = process.env["PGOPTIONS"];
  delete process.env["PGOPTIONS"];
  try {
    return new Bun.SQL(options);
  } finally {
    if (inherited !== undefined) process.env["PGOPTIONS"] = inherited;
  }
}

type Row = Record<string, unknown>;
type Rows = Row[] & { count: number };

/** Adapts a connection that was opened with `bigint: true`. */
export function queryOver(connection: SQL): Query {
  return (sql, values) =>
    connection.unsafe<Rows | Rows[]>(sql, [...values]).then((result) => {
      // For several statements, Bun returns a list of results instead of a list of rows.
      const last = result.at(-1);
      const rows = (Array.isArray(last) ? last : result) as Rows;
      return { rows: Array.from(rows, withNumbers), rowCount: rows.count };
    }, rethrow);
}

function withNumbers(row: Row): Row {
  for (const name in row) if (typeof row[name] === "bigint") row[name] = Number(row[name]);
  return row;
}

/** Wraps an error from the server, whose SQLSTATE Bun puts in `errno`. Others pass unchanged. */
function rethrow(error: unknown): never {
  throw error instanceof Error && "errno" in error && typeof error.errno === "string"
    ? new ServerError(error.errno, error)
    : error;
}

const SSL_OP_NO_TLS_1_2 = 0x08000000;
const SSL_OP_NO_TLS_1_3 = 0x20000000;

function tlsFor({ host, tls }: SessionConfig): Options["tls"] {
  const secureOptions =
    (tls.minVersion === "TLSv1.3" ? SSL_OP_NO_TLS_1_2 : 0) |
    (tls.maxVersion === "TLSv1.2" ? SSL_OP_NO_TLS_1_3 : 0);
  const options = {
    ...tls.certificates,
    ...(secureOptions !== 0 && { secureOptions }),
    ...(host.ip !== undefined && { serverName: host.name }),
  };
  const rejectUnauthorized = tls.mode.startsWith("verify");
  const isModeEnough = !rejectUnauthorized && Object.keys(options).length === 0;
  return tls.mode === "disable" || isModeEnough ? tls.mode : { ...options, rejectUnauthorized };
}
