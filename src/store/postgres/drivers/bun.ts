/** The PostgreSQL driver for Bun's built-in client. */
import type { SQL } from "bun";
import { isSocket } from "../../../core/address.ts";
import { type PostgresDriver, type Query, ServerError, type SessionConfig } from "../driver.ts";

export const bunDriver: PostgresDriver = {
  connect(config) {
    // Bun takes a missing option from PGHOST, DATABASE_URL and the like, so each one is set.
    const pool = new Bun.SQL({
      adapter: "postgres",
      url: `postgres://localhost?sslmode=${config.host.sslMode}`,
      hostname: config.host.name,
      port: config.host.port,
      username: config.user,
      password: () => config.password, // an empty string would count as missing
      database: config.database,
      tls: tlsFor(config),
      channelBinding: "disable",
      connection: config.parameters,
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
  },
};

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
