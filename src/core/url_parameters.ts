/** The query parameters of a connection URL: libpq's, and those that providers and ORMs add. */
import { OutboxError } from "./errors.ts";
import { nearest, percentDecoded } from "./text.ts";

/** Values by libpq's parameter name. */
export type UrlParameters = Readonly<Record<string, string | undefined>>;

// The lists are strings, split only when needed, because every command loads this module and few
// commands read a URL.
const LIBPQ = `host hostaddr port dbname user passfile options application_name connect_timeout
  fallback_application_name sslmode sslrootcert sslcert sslkey sslcertmode sslcrl sslcrldir
  sslnegotiation ssl_min_protocol_version ssl_max_protocol_version channel_binding require_auth
  requirepeer gssencmode target_session_attrs replication`;
const LIBPQ_IGNORED = `client_encoding keepalives keepalives_idle keepalives_interval sslsni
  keepalives_count tcp_user_timeout sslcompression krbsrvname gsslib gssdelegation
  load_balance_hosts min_protocol_version max_protocol_version`;
const OTHERS = "schema pgbouncer ssl requiressl sslaccept";
/** Pool sizes, caches, labels, and session settings that outbox sets itself or does not use. */
const OTHERS_IGNORED = `connection_limit pool pool_size pool_timeout pool_mode pool_max_conns
  pool_min_conns pool_max_conn_lifetime pool_max_conn_idle_time pool_health_check_period max
  max_connection_lifetime max_idle_connection_lifetime max_lifetime idle_timeout socket_timeout
  checkout_timeout reaping_frequency conn_max_age timeout login_timeout query_timeout reconnect
  statement_timeout lock_timeout idle_in_transaction_session_timeout statement_cache_size
  statement_cache_capacity prepared_statement_cache_size prepared_statements prepare
  prepare_threshold default_query_exec_mode binary_parameters advisory_locks async_fallback
  search_path schema_search_path current_schema timezone encoding charset server_version
  tcp_keep_alive rewrite_batched_inserts uselibpqcompat supa workaround x_migrations_table`;
const UNSUPPORTED = `service servicefile sslpassword sslidentity sslkeylogfile scram_client_key
  scram_server_key oauth_issuer oauth_client_id oauth_client_secret oauth_scope unix_sock
  unix_socket socket`;

/**
 * @param mayBePassword whether an unknown name could be the rest of an unescaped password
 * @throws OutboxError `usage`, which names the parameter but never quotes a value
 */
export function parseParameters(
  query: string,
  mayBePassword: (name: string) => boolean,
): UrlParameters {
  const known = words(LIBPQ, LIBPQ_IGNORED, OTHERS, OTHERS_IGNORED, UNSUPPORTED);
  const parameters: Record<string, string> = {};
  for (const pair of query.split("&").filter(Boolean)) {
    const [, written = "", encoded = ""] = /^([\w.-]{1,50})=(.*)$/.exec(pair) ?? [];
    const name = known.find((each) => folded(each) === folded(written));
    if (name === undefined) throw unknown(mayBePassword(written) ? "" : written, known);
    if (words(UNSUPPORTED).includes(name))
      throw invalidUrl(`has the unsupported parameter ${name}`, alternativeTo(name));

    const value = percentDecoded(encoded);
    const earlier = parameters[name] ?? value;
    // SQLAlchemy repeats `host` to list several.
    if (name === "host" && earlier !== value) parameters[name] = `${earlier},${value}`;
    else if (/^(?:schema|host|sslmode)$/.test(name) && (earlier !== value || value === ""))
      throw invalidUrl(`requires exactly one value for ${name}`, "");
    else if (value !== "") parameters[name] = value;
  }

  const translated = { ...parameters, sslmode: sslModeIn(parameters) };
  for (const [name, value] of Object.entries(translated)) {
    const hint = value === undefined ? null : valueProblem(name, value);
    if (hint !== null) throw invalidUrl(`has an unsupported value for ${name}`, hint);
  }
  return translated;
}

/** Translates the TLS switches of node-postgres, asyncpg, Prisma and old versions of libpq. */
export function sslModeIn({
  sslmode,
  ssl,
  requiressl,
  sslaccept,
}: UrlParameters): string | undefined {
  if (sslaccept === "strict" && sslmode !== "disable") return "verify-full";
  const other = ssl?.replace(/^(?:true|1)$/i, "require").replace(/^(?:false|0)$/i, "disable");
  const mode = sslmode ?? other ?? (requiressl === "1" ? "require" : undefined);
  return mode === "no-verify" ? "require" : mode;
}

const CHOICES: UrlParameters = {
  sslmode: "disable allow prefer require verify-ca verify-full",
  channel_binding: "disable prefer require",
  gssencmode: "disable prefer",
  sslcertmode: "disable allow",
  sslnegotiation: "postgres direct",
  sslaccept: "strict accept_invalid_certs",
  ssl_min_protocol_version: "TLSv1 TLSv1.1 TLSv1.2 TLSv1.3",
  ssl_max_protocol_version: "TLSv1.2 TLSv1.3",
  target_session_attrs: "any read-write primary prefer-standby",
  replication: "false off no 0",
};

/** Returns a hint if outbox cannot honor this value, or else null. */
export function valueProblem(name: string, value: string): string | null {
  if (name === "connect_timeout")
    return /^-?\d{1,6}$/.test(value) ? null : "use a whole number of seconds";
  if (name === "require_auth")
    return value.includes("scram-sha-256") === value.includes("!") ? "allow scram-sha-256" : null;
  const choices = CHOICES[name]?.split(" ");
  return choices === undefined || choices.includes(value)
    ? null
    : `use one of ${choices.join(", ")}`;
}

/** Returns libpq's TLS and password-file variables that are set, with their paths resolved. */
export function securityVariables(
  env: UrlParameters,
  resolve: (path: string) => string,
): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const [name, value] of Object.entries(env))
    if (value && /^PG(?:PASSFILE|SSL(?!PASSWORD)|CHANNELBINDING|REQUIRE|GSSENCMODE)/.test(name))
      variables[name] = isRelativeFile(name.slice(2).toLowerCase(), value) ? resolve(value) : value;
  return variables;
}

export function isRelativeFile(name: string, value: string): boolean {
  return isFile(name) && value !== "system" && !value.startsWith("/");
}

export function isFile(parameter: string): boolean {
  return /^(?:passfile|ssl(?:rootcert|cert|key|crl|crldir))$/.test(parameter);
}

/** Whether psql accepts the parameter. */
export function isLibpqParameter(name: string): boolean {
  return words(LIBPQ, LIBPQ_IGNORED).includes(name);
}

export function invalidUrl(
  what: string,
  hint = "use postgres://USER@HOST:PORT/DATABASE?NAME=VALUE&NAME=VALUE",
): OutboxError {
  return new OutboxError("usage", `the connection URL ${what}`, hint);
}

function unknown(name: string, known: readonly string[]): OutboxError {
  if (name === "")
    return invalidUrl(
      "has an unknown parameter",
      "use NAME=VALUE, and write & in a password as %26",
    );
  const meant = nearest(name, [...known, "password"]);
  const hint = meant === null ? "remove it" : `did you mean ${meant}?`;
  return invalidUrl(`has the unknown parameter ${name}`, hint);
}

function alternativeTo(name: string): string {
  if (name === "sslpassword") return "set PGSSLPASSWORD instead";
  if (name === "sslidentity") return "use sslcert and sslkey with PEM files";
  if (name.includes("sock"))
    return "use host= with the socket's directory, as in host=/run/postgresql";
  return name.startsWith("service") ? "copy the service's values into the URL" : "remove it";
}

function words(...lists: readonly string[]): string[] {
  return lists.join(" ").split(/\s+/);
}

/** Clients spell one name as `application_name`, `application-name` or `ApplicationName`. */
function folded(name: string): string {
  return name.toLowerCase().replace(/[_-]/g, "");
}
