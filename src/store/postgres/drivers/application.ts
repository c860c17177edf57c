/**
 * Opens connections with the settings of an application's client. Borrowing its connections would
 * starve a small pool and leak our session settings into the application's queries.
 */
import { parseConnectionUrl } from "../../../core/connection_url.ts";
import type { PostgresDriver } from "../driver.ts";
import { bunDriverLike, isBunPostgres } from "./bun.ts";
import { type PgClient, pgDriver } from "./pg.ts";

export interface OwnConnections {
  /** A connection URL without a password. It names the database; the driver holds the login. */
  readonly path: string;
  readonly postgresDriver: PostgresDriver;
}

type PgClientClass = new (options: object) => PgClient;

interface PgPool {
  readonly Client: PgClientClass;
  readonly options: { readonly password?: unknown; onConnect?: (client: PgClient) => unknown };
}

/**
 * Returns the options for `openStore` and `watchDatabase`, without connecting.
 * @returns null unless `handle` is a `pg` Pool or Client, or a Bun.SQL for PostgreSQL
 * @throws OutboxError `usage` if the schema name is invalid
 */
export function ownConnections(handle: unknown, schema?: string): OwnConnections | null {
  if (isBunPostgres(handle)) {
    const { hostname: host, port, username: user, database } = handle.options;
    const path = urlOf({ host, port, user, database }, schema);
    return { path, postgresDriver: bunDriverLike(handle.options) };
  }

  const pool = isPgClient(handle) ? asPool(handle) : handle;
  if (!isPgPool(pool)) return null;
  const { Client, options } = pool;
  // pg makes the password non-enumerable. Our parsers need results as text, not binary.
  const create = () => new Client({ ...options, password: options.password, binary: false });
  return {
    path: urlOf(create().connectionParameters, schema),
    postgresDriver: pgDriver(create, options.onConnect),
  };
}

function isPgPool(handle: unknown): handle is PgPool {
  return typeof handle === "object" && handle !== null && "Client" in handle && "options" in handle;
}

function isPgClient(handle: unknown): handle is PgClient & { constructor: PgClientClass } {
  return typeof handle === "object" && handle !== null && "connectionParameters" in handle;
}

/**
 * Describes a single client as a pool. If its password was a function and it has already connected,
 * it holds only that function's result.
 */
function asPool(client: PgClient & { constructor: PgClientClass }): PgPool {
  const { connectionParameters: given, enableChannelBinding } = client;
  const options = { ...given, password: given.password, enableChannelBinding };
  return { Client: client.constructor, options };
}

function urlOf(
  login: Partial<Record<"host" | "port" | "user" | "database", string | number | undefined>>,
  schema: string | undefined,
): string {
  const { host = "localhost", port = 5432, user = "postgres", database = user } = login;
  const encode = encodeURIComponent;
  const isIpv6 = /^[\da-f]*:/i.test(String(host));
  const server = isIpv6 ? `[${host}]` : encode(host);
  const query = schema === undefined ? "" : `?schema=${encode(schema)}`;
  const url = `postgres://${encode(user)}@${server}:${port}/${encode(database)}${query}`;
  parseConnectionUrl(url); // throws if the schema name is invalid
  return url;
}
