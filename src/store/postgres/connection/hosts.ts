/** Connects to the host of a connection URL that takes writes. */
import {
  type ConnectionUrl,
  type ServerAddress,
  parseConnectionUrl,
} from "../../../core/connection_url.ts";
import { isLasting, OutboxError } from "../../../core/errors.ts";
import type { Credentials, ServerOptions } from "../../options.ts";
import type { PostgresDriver } from "../driver.ts";
import { Connection, type LoginConfig } from "./connection.ts";
import { asOutboxError } from "../errors.ts";
import { type ConnectionTimeouts, limitsFor, within } from "./timeouts.ts";
import { passwordFor } from "./password.ts";
import { tlsChoices } from "./tls.ts";

export interface ClientOptions extends Omit<ServerOptions, "postgresDriver"> {
  readonly driver: PostgresDriver;
  readonly url: string;
  /** How long to wait for a lock, in milliseconds. */
  readonly lockTimeoutMs: number;
  /** Replaces limits that follow from `lockTimeoutMs`. */
  readonly limits?: Partial<ConnectionTimeouts>;
}

/** If a host is silent for this long, the next one is tried beside it. */
const HEAD_START_MS = 500;

/**
 * Tries the hosts in turn, and returns a connection to one that accepts writes, or else to a
 * read-only one. The first write closes a read-only connection, so the search then begins again.
 * @param stop ends the search
 * @throws OutboxError
 */
export async function connect(options: ClientOptions, stop: AbortSignal): Promise<Connection> {
  const address = parseConnectionUrl(options.url);
  const timeoutS = Number(
    address.parameters["connect_timeout"] ?? options.env?.["PGCONNECT_TIMEOUT"],
  );
  const limits = {
    ...limitsFor(options.lockTimeoutMs),
    ...(timeoutS > 0 && { connectMs: Math.min(timeoutS, 3_600) * 1_000 }),
    ...options.limits,
    isInterrupted: options.isInterrupted,
  };

  const tried: Connection[] = [];
  const errors: OutboxError[] = [];
  const found = Promise.withResolvers<void>();
  const writable = (): Connection | undefined =>
    tried.find(({ isOpen, takesWrites }) => isOpen && takesWrites);
  const all = address.hosts.map((host) => ({
    host,
    to: new Connection(options.driver, options.url, limits),
  }));
  const attempt = async ({ host, to }: (typeof all)[number]): Promise<void> => {
    try {
      await to.open(loginFor(host, address, options));
      tried.push(to);
      if (to.takesWrites) found.resolve();
    } catch (error) {
      errors.push(asOutboxError(error, options.url));
    }
  };

  const giveUp = (): void => found.resolve();
  stop.addEventListener("abort", giveUp);
  const attempts: Promise<void>[] = [];
  for (const each of all) {
    if (stop.aborted || writable() !== undefined) break;
    attempts.push(attempt(each));
    await within(HEAD_START_MS, Promise.race([found.promise, attempts.at(-1)])).catch(() => {});
  }
  await Promise.race([found.promise, Promise.all(attempts)]);
  stop.removeEventListener("abort", giveUp);

  const chosen = stop.aborted ? undefined : (writable() ?? tried[0]);
  for (const { to } of all) if (to !== chosen) to.close();
  if (chosen !== undefined) return chosen;
  throw errors.find(isLasting) ?? errors[0] ?? asOutboxError("the client was closed", options.url);
}

function loginFor(
  listed: ServerAddress,
  address: ConnectionUrl,
  { password, env = {} }: Credentials,
): LoginConfig {
  const { database, parameters, omitted } = address;

  // A URL must mean the same database in every shell, in cron and in psql.
  const variable = omitted.find(
    (name) => env[name] && ![listed.name, database].includes(env[name]),
  );
  if (variable !== undefined) {
    const message = `the connection URL relies on ${variable}, which outbox does not use`;
    throw new OutboxError("usage", message, "write its value into the URL");
  }

  const isMacSocket = omitted.includes("PGHOST") && process.platform === "darwin";
  const host = isMacSocket ? { ...listed, name: "/tmp" } : listed;
  const user = address.user ?? env["USER"] ?? systemUser();
  const { passfile = env["PGPASSFILE"], options, pgbouncer } = parameters;
  const [tls, secondChoiceTls] = tlsChoices(host, parameters, env);

  return {
    host,
    database,
    user,
    password: passwordFor(
      { host, database, user },
      { password, env: { ...env, PGPASSFILE: passfile } },
    ),
    tls,
    secondChoiceTls,
    // Form encoding writes the spaces around -c as +.
    parameters: options === undefined ? {} : { options: options.replace(/\+?-c\+/g, " -c ") },
    applicationName:
      parameters["application_name"] ??
      env["PGAPPNAME"] ??
      // libpq's name for a default, unrelated to fallbacks.
      parameters["fallback_application_name"] ??
      "outbox",
    isPooled: pgbouncer === "true",
  };
}

function systemUser(): string {
  try {
    return process.getBuiltinModule("node:os").userInfo().username;
  } catch {
    const message = "the connection URL has no user, and the current uid has no name";
    throw new OutboxError("usage", message, "use postgres://USER@HOST/DATABASE");
  }
}
