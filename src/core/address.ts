/** Reads the address of an outbox on PostgreSQL: `postgres://USER@HOST:PORT,HOST/DATABASE?...`. */
import { OutboxError } from "./errors.ts";
import { percentDecoded, splitPassword } from "./text.ts";

export interface Address {
  /** In the order in which they are tried. */
  readonly hosts: readonly Host[];
  /** Null means the name of the user who runs this process. */
  readonly user: string | null;
  readonly database: string;
  readonly schema: string;
  /** A file with the certificates to trust. Null means the well-known authorities. */
  readonly rootCertificate: string | null;
}

export interface Host {
  /** A host name, an IP address without brackets, or the directory of a socket. */
  readonly name: string;
  readonly port: number;
  readonly sslMode: SslMode;
}

export const SSL_MODES = ["disable", "prefer", "require", "verify-ca", "verify-full"] as const;
type SslMode = (typeof SSL_MODES)[number];

const PARAMETERS = ["schema", "sslmode", "sslrootcert", "host", "port", "user"] as const;
type Parameters = Partial<Record<(typeof PARAMETERS)[number], string>>;

const PARTS = /^postgres(?:ql)?:\/\/(?:([^/?]*)@)?([^/?]*)(?:\/([^/?]*))?(?:\?(.*))?$/i;
const DEFAULT_PORT = "5432";

/**
 * Reads an address, and ignores its password.
 * @throws OutboxError `usage`. It quotes nothing, because any part of a malformed address may be a
 *   password.
 */
export function parseAddress(text: string): Address {
  const { address } = splitPassword(text);
  const parts = PARTS.exec(address);
  if (parts === null || /[\p{Cc}#]|%[01]/u.test(address)) throw malformed("is malformed");
  const [, user = "", hosts = "", database = "", query = ""] = parts;
  const parameters = parametersOf(query);
  if (database === "") throw malformed("has no database name");
  if (hosts !== "" && parameters.host !== undefined) throw malformed("specifies the host twice");
  return {
    hosts: (parameters.host ?? percentDecoded(hosts))
      .split(",")
      .map((host) => hostOf(host, parameters)),
    user: parameters.user ?? (user === "" ? null : percentDecoded(user)),
    database: percentDecoded(database),
    schema: schemaOf(parameters),
    rootCertificate: rootCertificateOf(parameters),
  };
}

/** Returns the same text for addresses that differ only in spelling, user or encryption. */
export function addressIdentity(text: string): string {
  const { hosts, database, schema } = parseAddress(text);
  const servers = hosts.map(({ name, port }) => {
    return `${["127.0.0.1", "::1"].includes(name) ? "localhost" : name}:${port}`;
  });
  return `postgres://${servers.toSorted().join(",")}/${database}?schema=${schema}`;
}

/** Returns the address for psql and pg_dump, which do not know the parameter `schema`. */
export function withoutSchema(address: string): string {
  return address.replace(/(?<=[?&])schema=[^&]*&?/, "").replace(/[?&]$/, "");
}

export function isSocket({ name }: Pick<Host, "name">): boolean {
  return name.startsWith("/");
}

/** Whether the name means another server on each machine. */
export function isLocal({ name }: Pick<Host, "name">): boolean {
  return isSocket({ name }) || /^(?:localhost|::1|127(?:\.\d+){3})$/.test(name);
}

function parametersOf(query: string): Parameters {
  const parameters: Parameters = {};
  for (const pair of query === "" ? [] : query.split("&")) {
    const name = PARAMETERS.find((known) => pair.startsWith(`${known}=`));
    if (name === undefined)
      throw malformed("has an unknown parameter", `use only ${PARAMETERS.join(", ")}`);
    if (name in parameters || pair === `${name}=`)
      throw malformed(`requires exactly one value for ${name}`, "");
    parameters[name] = percentDecoded(pair.slice(name.length + 1));
  }
  return parameters;
}

function hostOf(text: string, parameters: Parameters): Host {
  const [, ipv6, plain, socket, port = parameters.port ?? DEFAULT_PORT] =
    /^(?:\[([\da-f:.]+)\]|([\w.-]+)|(\/[^:]*))(?::(.*))?$/i.exec(text) ?? [];
  const name = socket ?? (ipv6 ?? plain)?.toLowerCase();
  if (name === undefined)
    throw malformed(
      "has no valid host",
      `${FORM}, or for a socket postgres:///DATABASE?host=/var/run/postgresql`,
    );
  if (!/^[1-9]\d*$/.test(port) || Number(port) > 65_535)
    throw malformed("has an invalid port (must be 1 to 65535)");
  return { name, port: Number(port), sslMode: sslModeOf(name, parameters) };
}

function sslModeOf(name: string, { sslmode, sslrootcert }: Parameters): SslMode {
  if (sslmode === undefined) {
    if (sslrootcert !== undefined) return "verify-full";
    return isLocal({ name }) ? "disable" : "require";
  }
  const mode = SSL_MODES.find((known) => known === sslmode);
  if (mode === undefined)
    throw malformed("has an unknown sslmode", `use one of ${SSL_MODES.join(", ")}`);
  if (sslrootcert !== undefined && !mode.startsWith("verify"))
    throw malformed(`has sslrootcert, which sslmode=${mode} ignores`, "use sslmode=verify-full");
  return mode;
}

/** The name becomes a part of statements, so it may hold nothing that needs escaping. */
function schemaOf({ schema = "outbox" }: Parameters): string {
  if (/^(?!pg_|public$)[a-z_][a-z\d_]{0,62}$/.test(schema)) return schema;
  throw malformed(
    "has an invalid schema name",
    "use a dedicated schema, named with up to 63 lowercase letters, digits and underscores",
  );
}

/** The path must be absolute, because commands get the address and run in other directories. */
function rootCertificateOf({ sslrootcert = "system" }: Parameters): string | null {
  if (sslrootcert === "system") return null;
  if (sslrootcert.startsWith("/")) return sslrootcert;
  throw malformed("has a relative path in sslrootcert", "use an absolute path");
}

const FORM = "use postgres://USER@HOST:PORT/DATABASE";

function malformed(what: string, hint = FORM): OutboxError {
  return new OutboxError("usage", `the connection URL ${what}`, hint);
}
