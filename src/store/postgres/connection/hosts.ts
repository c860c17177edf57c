/** Connects to the host of an address that takes writes. */
import type { SQL } from "bun";
import { type Address, type Host, isSocket, parseAddress } from "../../../core/address.ts";
import { isLasting, OutboxError, refusedWords } from "../../../core/errors.ts";
import type { CommonTerms, Credentials, Patience } from "../../terms.ts";
import { Connection } from "./connection.ts";
import { asTrouble } from "../errors.ts";
import { type Limits, limitsFor, within } from "./timeouts.ts";
import { passwordFor } from "./password.ts";

export interface ServerTerms
  extends Credentials, Pick<CommonTerms, "path" | "busyMs">, Pick<Patience, "isInterrupted"> {
  /** Replaces limits that follow from `busyMs`. */
  readonly limits?: Partial<Limits>;
}

/** If a host is silent for this long, the next one is tried beside it. */
const HEAD_START_MS = 500;

/**
 * Tries the hosts in turn. If none takes writes, returns one that can be read. The first write
 * closes that connection, so the search begins again.
 * @param stop ends the search
 * @throws OutboxError
 */
export async function connect(terms: ServerTerms, stop: AbortSignal): Promise<Connection> {
  const address = parseAddress(terms.path);
  const limits = {
    ...limitsFor(terms.busyMs),
    ...terms.limits,
    isInterrupted: terms.isInterrupted,
  };
  const tried: Connection[] = [];
  const errors: OutboxError[] = [];
  const found = Promise.withResolvers<void>();
  const writable = (): Connection | undefined =>
    tried.find(({ isOpen, takesWrites }) => isOpen && takesWrites);
  const all = address.hosts.map((host) => ({ host, to: new Connection(terms.path, limits) }));
  const attempt = async ({ host, to }: (typeof all)[number]): Promise<void> => {
    try {
      await to.open(await optionsFor(host, address, terms));
      tried.push(to);
      if (to.takesWrites) found.resolve();
    } catch (error) {
      errors.push(asTrouble(error, terms.path));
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
  throw errors.find(isLasting) ?? errors[0] ?? asTrouble("the client was closed", terms.path);
}

/** Names every option, because Bun takes a missing one from PGHOST, DATABASE_URL and the like. */
async function optionsFor(
  host: Host,
  { user: named, database, rootCertificate }: Address,
  credentials: Credentials,
): Promise<SQL.PostgresOrMySQLOptions> {
  const user = named ?? credentials.env?.["USER"] ?? (await import("node:os")).userInfo().username;
  const password = await passwordFor({ host, database, user }, credentials);
  return {
    adapter: "postgres",
    url: `postgres://localhost?sslmode=${host.sslMode}`,
    hostname: host.name,
    port: host.port,
    username: user,
    password: () => password, // Bun would take an empty text for a missing option
    database,
    tls: await tlsFor(host, rootCertificate),
    channelBinding: "disable",
    connection: { application_name: "outbox" },
  };
}

async function tlsFor(
  host: Host,
  rootCertificate: string | null,
): Promise<SQL.PostgresOrMySQLOptions["tls"]> {
  if (isSocket(host)) return "disable";
  if (!host.sslMode.startsWith("verify")) return host.sslMode;
  if (rootCertificate === null) return { rejectUnauthorized: true };
  try {
    return { rejectUnauthorized: true, ca: await Bun.file(rootCertificate).text() };
  } catch (error) {
    const message = `cannot read the certificate ${rootCertificate}: ${refusedWords(error)}`;
    throw new OutboxError("settings", message, "check sslrootcert in the address");
  }
}
