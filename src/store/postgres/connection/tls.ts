/** Decides how to secure a connection, from the URL, libpq's variables and its default files. */
import { type ServerAddress, isLocal, isSocket } from "../../../core/connection_url.ts";
import { OutboxError, refusedWords } from "../../../core/errors.ts";
import { quoted } from "../../../core/text.ts";
import { sslModeIn, type UrlParameters, valueProblem } from "../../../core/url_parameters.ts";
import type { Credentials } from "../../options.ts";
import { SSL_MODES, type TlsConfig } from "../driver.ts";
import { orNull } from "../../../platform/system.ts";

type Env = NonNullable<Credentials["env"]>;

/** The URL parameters that default to a PG* environment variable. `sslmode` has its own rule. */
const FROM_ENV = `sslrootcert sslcert sslkey sslpassword sslcertmode sslcrl sslcrldir sslnegotiation
  ssl_min_protocol_version ssl_max_protocol_version channel_binding require_auth requirepeer
  gssencmode`.split(/\s+/);

const { existsSync, readdirSync, readFileSync, statSync } = process.getBuiltinModule("node:fs");

/**
 * Returns the configuration to try first, and the one to try if the server's rules reject that.
 * Files are read for each connection, so that a runner picks up renewed certificates.
 * @throws OutboxError `settings` or `permission`
 */
export function tlsChoices(
  host: ServerAddress,
  url: UrlParameters,
  env: Env,
): [TlsConfig, (() => TlsConfig)?] {
  const given = Object.fromEntries(
    FROM_ENV.map((name) => [name, url[name] ?? variable(name, env)]),
  );

  // Only SCRAM can be bound to a channel, so a required binding also enforces require_auth.
  const binding = given["require_auth"] === undefined ? given["channel_binding"] : "require";
  const wantsBinding = binding === "require" || binding === "prefer";
  const channelBinding = wantsBinding ? binding : "disable";
  const plain: TlsConfig = { mode: "disable", channelBinding };

  if (isSocket(host)) {
    if (given["requirepeer"] === undefined) return [plain];
    const hint = "remove it from the connection URL, or unset PGREQUIREPEER";
    throw new OutboxError("settings", "requirepeer is not supported", hint);
  }

  const asked =
    url["sslmode"] ?? variable("sslmode", env) ?? sslModeIn({ requiressl: env["PGREQUIRESSL"] });
  if (url["sslmode"] === "disable") return [plain];

  const files = filesOf(given, env, asked);
  const usesSystemRoots = files.ca === "system";
  const hasOwnRoot = files.ca !== undefined && !usesSystemRoots;
  const hasRootInUrl =
    files.ca !== undefined && [url["sslrootcert"], url["sslcert"]].includes(files.ca);

  // The strongest mode that any setting asks for wins.
  const byDefault = hasRootInUrl ? "verify-full" : isLocal(host) ? "allow" : "require";
  const needsTls = hasRootInUrl || binding === "require" || given["sslnegotiation"] === "direct";
  const namesCertificate = given["sslcert"] !== undefined;
  const wanted = [
    asked,
    url["sslmode"] ?? byDefault,
    namesCertificate && "prefer",
    needsTls && "require",
    usesSystemRoots && "verify-full",
  ];
  let mode = SSL_MODES.findLast((each) => wanted.includes(each)) ?? "disable";
  if (mode === "require" && hasOwnRoot) mode = "verify-ca";
  // Anyone can get a certificate from a public CA, so the host name must be verified too.
  if (mode === "verify-ca" && !hasOwnRoot) mode = "verify-full";

  const secure = (chosen: TlsConfig["mode"]): TlsConfig => ({
    mode: chosen,
    channelBinding,
    minVersion: given["ssl_min_protocol_version"],
    maxVersion: given["ssl_max_protocol_version"],
    certificates: {
      ...(chosen.startsWith("verify") && trusted(files, given["sslcrldir"])),
      ...identity(files, given["sslpassword"]),
    },
  });

  // Only the URL can rule TLS out, so `disable` here acts as libpq's `allow`: plain, then TLS.
  if (mode === "disable") return [plain, () => secure("require")];
  return mode === "prefer" ? [secure(mode), () => plain] : [secure(mode)];
}

type Files = Record<"ca" | "crl" | "cert" | "key", string | undefined>;

function filesOf(given: UrlParameters, env: Env, sslMode = ""): Files {
  const inHome = (name: string): string | undefined => {
    const path = `${env["HOME"]}/.postgresql/${name}`;
    return env["HOME"] !== undefined && existsSync(path) ? path : undefined;
  };

  const { sslrootcert, sslcert, sslcertmode, sslkey: key = inHome("postgresql.key") } = given;
  const crl = given["sslcrl"] ?? inHome("root.crl");
  // Prisma names the CA in sslcert.
  if (sslcert !== undefined && key === undefined && sslrootcert === undefined)
    return { ca: sslcert, crl, cert: undefined, key };
  return {
    ca: sslrootcert ?? (/^(?:require|verify)/.test(sslMode) ? inHome("root.crt") : undefined),
    crl,
    cert: sslcertmode === "disable" ? undefined : (sslcert ?? inHome("postgresql.crt")),
    key,
  };
}

function trusted({ ca, crl }: Files, crlDirectory: string | undefined): TlsConfig["certificates"] {
  const lists = crl === undefined ? [] : [readPem("sslcrl", crl)];
  if (crlDirectory !== undefined) {
    const names = existsSync(`${crlDirectory}/`) ? readdirSync(crlDirectory) : [];
    const hashed = names.filter((name) => /\.r\d+$/.test(name));
    if (hashed.length === 0) throw unreadable("sslcrldir", crlDirectory, "no hashed CRL files");
    lists.push(...hashed.map((name) => readPem("sslcrldir", `${crlDirectory}/${name}`)));
  }
  return {
    ...(ca !== undefined && ca !== "system" && { ca: readPem("sslrootcert", ca) }),
    ...(lists.length > 0 && { crl: lists }),
  };
}

function identity(files: Files, passphrase = ""): TlsConfig["certificates"] {
  if (files.cert === undefined) return {};
  if (files.key === undefined)
    throw new OutboxError("settings", `client certificate ${files.cert} has no key`, "set sslkey");

  const cert = readPem("sslcert", files.cert);
  const key = readPem("sslkey", files.key);
  // As in libpq, a key that belongs to root may be readable by its group.
  const { mode, uid } = statSync(files.key);
  if ((mode & (uid === 0 ? 0o037 : 0o077)) !== 0) {
    const message = `private key ${files.key} is accessible to other users`;
    const fix = { label: "Fix permissions", command: `chmod 600 ${quoted(files.key)}` };
    throw new OutboxError("permission", message, `run: ${fix.command}`, { fix });
  }

  const pair = { cert, key, passphrase };
  if (orNull(() => process.getBuiltinModule("node:tls").createSecureContext(pair))) return pair;
  throw new OutboxError(
    "settings",
    `cannot use client certificate ${files.cert} with key ${files.key}`,
    "use matching PEM files, and set PGSSLPASSWORD if the key is encrypted",
  );
}

function readPem(parameter: string, path: string): string {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    throw unreadable(parameter, path, refusedWords(error));
  }
  // A driver would take an empty CA for none, and trust the public ones.
  if (text.trim() === "") throw unreadable(parameter, path, "the file is empty");
  return text;
}

function unreadable(parameter: string, path: string, why: string): OutboxError {
  const hint = `check ${parameter} in the connection URL, or ${variableName(parameter)}`;
  return new OutboxError("settings", `cannot read ${path}: ${why}`, hint);
}

function variable(parameter: string, env: Env): string | undefined {
  const name = variableName(parameter);
  const value = parameter === "sslmode" ? sslModeIn({ sslmode: env[name] }) : env[name];
  if (value === undefined || value === "") return undefined;
  const hint = valueProblem(parameter, value);
  if (hint !== null) throw new OutboxError("settings", `${name} has an unsupported value`, hint);
  return value;
}

function variableName(parameter: string): string {
  return `PG${parameter.replaceAll("_", "").toUpperCase()}`;
}
