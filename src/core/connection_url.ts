/** Reads the URL of an outbox on PostgreSQL: `postgres://USER@HOST:PORT,HOST/DATABASE?...`. */
import { hideSecretParameters, percentDecoded, splitPassword } from "./text.ts";
import {
  invalidUrl,
  isFile,
  isLibpqParameter,
  isRelativeFile,
  parseParameters,
  type UrlParameters,
} from "./url_parameters.ts";

export interface ConnectionUrl {
  /** In the order in which they are tried. */
  readonly hosts: readonly ServerAddress[];
  /** Null means the name of the user who runs this process. */
  readonly user: string | null;
  readonly database: string;
  readonly schema: string;
  readonly parameters: UrlParameters;
  /** The variables from which psql would take a host or database that the URL omits. */
  readonly omitted: readonly ("PGHOST" | "PGDATABASE")[];
}

export interface ServerAddress {
  /** A host name, an IP address without brackets, or the directory of a socket. */
  readonly name: string;
  readonly port: number;
  /** The IP address to connect to, if `name` serves only to verify the certificate. */
  readonly ip?: string;
}

const PARTS = /^postgres(?:ql)?:\/\/(?:([^/?]*)@)?([^/?]*)(?:\/([^/?]*))?(?:\?(.*))?$/i;
const DEFAULT_PORT = "5432";
const DEFAULT_SOCKET = "/var/run/postgresql";

/**
 * Reads a connection URL, and ignores its password.
 * @throws OutboxError `usage`. It quotes no value, because any part of a malformed URL may be a
 *   password.
 */
export function parseConnectionUrl(text: string): ConnectionUrl {
  const { address } = splitPassword(text);
  const parts = PARTS.exec(address);
  if (parts === null || /[\p{Cc}#]|%[01]/u.test(address)) throw invalidUrl("is malformed");
  const [, login = "", authority = "", path = "", query = ""] = parts;
  if (/[&; ]\w+=/.test(path)) throw invalidUrl("has a parameter without a ? before it");

  const afterPassword = /[?&]password=(.*)/is.exec(text)?.[1] ?? "";
  const parameters = parseParameters(query, (name) => afterPassword.includes(`&${name}=`));
  // Logs and screens show a valid URL as it is, so no secret may be left in it.
  const decoded = percentDecoded(address);
  if (hideSecretParameters(decoded) !== decoded) throw invalidUrl("has a misplaced password");

  const user = parameters["user"] ?? (login === "" ? null : percentDecoded(login));
  const namedDatabase = parameters["dbname"] ?? (path === "" ? null : percentDecoded(path));
  const database = namedDatabase ?? user;
  if (database === null) throw invalidUrl("has no database name");

  const { hosts, port } = hostListOf(authority, parameters);
  const ports = parameters["port"] ?? port ?? DEFAULT_PORT;

  const omitted: ("PGHOST" | "PGDATABASE")[] = [];
  if (hosts === undefined) omitted.push("PGHOST");
  if (namedDatabase === null) omitted.push("PGDATABASE");

  return {
    hosts: hostsOf(hosts ?? DEFAULT_SOCKET, ports.split(","), parameters["hostaddr"]?.split(",")),
    user,
    database,
    schema: schemaOf(parameters),
    parameters: checkFiles(parameters),
    omitted,
  };
}

/**
 * Returns the comma-separated hosts of a URL. If they do not come from the authority, its port is
 * returned too, because it still applies: `postgres://:6432/app?host=db` means `db:6432`.
 */
function hostListOf(
  authority: string,
  parameters: UrlParameters,
): { readonly hosts: string | undefined; readonly port?: string | undefined } {
  const [, names = "", port] = /^(.*?)(?::(\d{1,9}))?$/.exec(authority) ?? [];
  if (parameters["host"] !== undefined) return { hosts: parameters["host"], port };
  if (names === "") return { hosts: parameters["hostaddr"], port };
  return { hosts: percentDecoded(authority) };
}

/** Returns the same text for URLs that differ only in spelling, user or encryption. */
export function connectionIdentity(text: string): string {
  const { hosts, database, schema } = parseConnectionUrl(text);
  const servers = hosts.map(({ name, port, ip = name }) => {
    return `${["127.0.0.1", "::1"].includes(ip) ? "localhost" : ip}:${port}`;
  });
  return `postgres://${servers.toSorted().join(",")}/${database}?schema=${schema}`;
}

/** Returns the URL for psql and pg_dump, which reject `schema` and the parameters of ORMs. */
export function withoutSchema(address: string): string {
  const pairs = Object.entries(parseConnectionUrl(address).parameters).flatMap(([name, value]) =>
    value !== undefined && isLibpqParameter(name)
      ? [`${name}=${encodeURIComponent(value).replaceAll("%2F", "/")}`]
      : [],
  );
  const [base = ""] = address.split("?");
  return pairs.length === 0 ? base : `${base}?${pairs.join("&")}`;
}

/** Rewrites the relative file paths in a URL. */
export function resolveFiles(address: string, resolve: (path: string) => string): string {
  return address.replace(/(?<=[?&])(\w+)=([^&]+)/g, (pair, name: string, value: string) => {
    const path = percentDecoded(value);
    if (!isRelativeFile(name, path)) return pair;
    return `${name}=${encodeURIComponent(resolve(path)).replaceAll("%2F", "/")}`;
  });
}

/** Drops the file paths of a URL, so that it compares equal before and after `resolveFiles`. */
export function withoutFiles(address: string): string {
  return address.replace(/(?<=[?&])(\w+)=[^&]+/g, (pair, name: string) =>
    isFile(name) ? name : pair,
  );
}

export function isSocket({ name }: Pick<ServerAddress, "name">): boolean {
  return name.startsWith("/");
}

/** Whether the host is a socket or a loopback address, and so differs on each machine. */
export function isLocal({ name, ip = name }: Pick<ServerAddress, "name" | "ip">): boolean {
  return isSocket({ name: ip }) || /^(?:localhost|::1|127(?:\.\d+){3})$/.test(ip);
}

function hostsOf(list: string, ports: readonly string[], ips?: readonly string[]): ServerAddress[] {
  const names = list.split(",");
  if (ports.length > 1 && ports.length !== names.length)
    throw invalidUrl("has different numbers of hosts and ports");
  if (ips !== undefined && ips.length !== names.length)
    throw invalidUrl("requires one hostaddr for each host");

  return names.map((name, at) => {
    const port = (ports[at] ?? ports[0]) || DEFAULT_PORT;
    const host = hostOf(name, port);
    if (!ips?.[at]) return host;
    const ip = hostOf(ips[at], port).name;
    return isSocket(host) ? { ...host, name: ip } : { ...host, ip };
  });
}

function hostOf(text: string, defaultPort: string): ServerAddress {
  // The forms are a socket directory, IPv6 with and without brackets, and a name or IPv4 address. A
  // socket directory may contain colons, as those of Cloud SQL do.
  const [, name, written = ""] =
    /^(\/.*?)(?::(\d{1,9}))?$/.exec(text) ??
    /^\[([\da-f:.]+)\](?::(.*))?$/i.exec(text) ??
    /^((?:[\da-f]{0,4}:){2,7}[\da-f.]*)$/i.exec(text) ??
    /^([\w.-]+)(?::(.*))?$/.exec(text) ??
    [];
  if (name === undefined) throw invalidUrl("has no valid host");

  const port = written === "" ? defaultPort : written;
  if (!/^[1-9]\d*$/.test(port) || Number(port) > 65_535)
    throw invalidUrl("has an invalid port (must be 1 to 65535)");
  return { name: isSocket({ name }) ? name : name.toLowerCase(), port: Number(port) };
}

/** The schema name is inserted into SQL text, so it must contain nothing that needs escaping. */
function schemaOf({ schema = "public" }: UrlParameters): string {
  if (schema === "public") return "outbox"; // Prisma writes this into every URL
  if (/^(?!pg_)[a-z_][a-z\d_]{0,62}$/.test(schema)) return schema;
  throw invalidUrl(
    "has an invalid schema name",
    "use a dedicated schema, named with up to 63 lowercase letters, digits and underscores",
  );
}

/** Paths must be absolute, because commands get the URL and run in other directories. */
function checkFiles(parameters: UrlParameters): UrlParameters {
  for (const [name, value = ""] of Object.entries(parameters))
    if (isRelativeFile(name, value))
      throw invalidUrl(`has a relative path in ${name}`, "use an absolute path");
  return parameters;
}
