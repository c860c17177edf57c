/** Finds the password for a host where psql would: the URL, PGPASSWORD, the password file. */
import { isSocket } from "../../../core/connection_url.ts";
import { OutboxError } from "../../../core/errors.ts";
import { quoted } from "../../../core/text.ts";
import type { Credentials } from "../../options.ts";
import type { SessionConfig } from "../driver.ts";

type Login = Pick<SessionConfig, "host" | "database" | "user">;

/**
 * Reads the file anew for each connection, so that a runner follows a changed password.
 * @returns an empty text if there is no password
 * @throws OutboxError `permission` if the password stands in a file that is open to others
 */
export function passwordFor(login: Login, { password, env = {} }: Credentials): string {
  const given = password ?? env["PGPASSWORD"] ?? "";
  if (given !== "") return given;

  const named = env["PGPASSFILE"] ?? "";
  const path = named === "" ? `${env["HOME"] ?? ""}/.pgpass` : named;
  const { readFileSync, statSync } = process.getBuiltinModule("node:fs");
  try {
    const stats = statSync(path);
    const found = stats.isFile() ? passwordIn(readFileSync(path, "utf8"), login) : "";
    if (found === "" || (stats.mode & 0o077) === 0) return found;
  } catch {
    return "";
  }

  const message = `password file ${path} is accessible to other users`;
  const fix = { label: "Fix permissions", command: `chmod 600 ${quoted(path)}` };
  throw new OutboxError("permission", message, `run: ${fix.command}`, { fix });
}

/** Finds the first line `host:port:database:user:password` that fits. `*` fits everything. */
export function passwordIn(text: string, { host, database, user }: Login): string {
  const names = isSocket(host) ? [host.name, "localhost"] : [host.name];
  const wanted = [names, [String(host.port)], [database], [user]];
  for (const line of text.split(/\r?\n/)) {
    const fields = Array.from(line.matchAll(/((?:\\.?|[^\\:])*)(?::|$)/g), (match) => match[1]);
    const fits = wanted.every((any, at) => fields[at] === "*" || any.includes(plain(fields[at])));
    if (fits) return plain(fields[wanted.length]);
  }
  return "";
}

function plain(field = ""): string {
  return field.replace(/\\(.)/g, "$1");
}
