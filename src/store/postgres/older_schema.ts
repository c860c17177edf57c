/** The error for a schema that its owner has yet to migrate. It is loaded only in that case. */
import { OutboxError } from "../../core/errors.ts";
import { commandIn, type Naming } from "../../core/ref.ts";
import { quoted } from "../../core/text.ts";
import type { Client } from "./connection/client.ts";

interface Revisions {
  readonly found: number;
  readonly needed: number;
}

/** @param naming how a command selects this database; without it, the hint has the URL */
export async function olderSchema(
  client: Client,
  { found, needed }: Revisions,
  naming?: Naming,
): Promise<OutboxError> {
  const login = await ownerLogin(client);
  // The settings may have a password for the current role, but have none for another.
  const command =
    login === null && naming !== undefined
      ? commandIn("migrate", naming)
      : `outbox migrate --db ${quoted(withUser(client.address, login))}`;

  return new OutboxError(
    "settings",
    `database ${client.address} needs a migration from schema revision ${found} to ${needed}`,
    `${login === null ? "run" : "as the schema owner, run"}: ${command}`,
    {
      about: { is: "older" },
      fix: { label: login === null ? "Migrate" : "Migrate as the owner", command },
      libraryHint: "call outbox.install() as the schema owner",
    },
  );
}

/** Returns a login with the privileges of the schema's owner; null if the current role has them. */
async function ownerLogin(client: Client): Promise<string | null> {
  // The owner may be a group, which cannot log in.
  const other = await client.get<{ login: string }>(
    `SELECT rolname::text AS login FROM pg_class c, pg_roles r
     WHERE c.oid = 'outbox.dispatch_schema'::regclass AND NOT pg_has_role(relowner, 'USAGE')
       AND pg_has_role(r.oid, relowner, 'USAGE')
     ORDER BY NOT rolcanlogin, r.oid <> relowner, rolsuper, rolname LIMIT 1`,
  );
  return other?.login ?? null;
}

function withUser(url: string, login: string | null): string {
  if (login === null) return url;
  const user = encodeURIComponent(login);
  return url.replace(/\/\/(?:[^/?]*@)?/, `//${user}@`).replace(/(?<=[?&]user=)[^&]*/g, user);
}
