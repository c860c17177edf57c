/** Gives roles their rights. A new schema gives none to anybody but its owner. */
import { OutboxError } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import type { Client } from "./client.ts";
import { lockSchema } from "./migrate.ts";
import type { Queries } from "./queries.ts";

export type Right = "enqueue" | "run" | "look";

/**
 * Adds a right to those that a role has.
 * @throws OutboxError `no` if there is no such role, `permission` unless the owner asks
 */
export function grant(client: Client, role: string, right: Right): Promise<void> {
  return client.write(async (db) => {
    await lockSchema(db);
    await checkRoles(db, client.address, role);
    const [schema, to] = [`SCHEMA "${db.schema}"`, identifier(role)];
    await db.run(`GRANT USAGE ON ${schema} TO ${to}`);
    await db.run(await statementsFor(right, db, schema, to));
  });
}

async function statementsFor(
  right: Right,
  db: Queries,
  schema: string,
  to: string,
): Promise<string> {
  // The default privileges cover what later versions of the schema add.
  const onAll = (privileges: string, objects: string): string =>
    `GRANT ${privileges} ON ALL ${objects} IN ${schema} TO ${to};
     ALTER DEFAULT PRIVILEGES IN ${schema} GRANT ${privileges} ON ${objects} TO ${to};`;
  switch (right) {
    case "enqueue":
      return `GRANT SELECT ON outbox.dispatch_schema TO ${to};
        GRANT EXECUTE ON FUNCTION outbox.enqueue, outbox.handled, outbox.enter_all,
          outbox.lock_keys, outbox.endings_of, outbox.clock TO ${to}`;
    case "look":
      return `${onAll("SELECT", "TABLES")}
        GRANT EXECUTE ON FUNCTION outbox.clock, ${await readingFunctions(db)} TO ${to}`;
    case "run":
      return onAll("SELECT, INSERT, UPDATE, DELETE", "TABLES") + onAll("EXECUTE", "FUNCTIONS");
    default:
      return right satisfies never;
  }
}

/** Lists the functions that change nothing, and have only the rights of their caller. */
function readingFunctions(db: Queries): Promise<string> {
  return db.value(
    `SELECT string_agg(format('%I.%I', nspname, proname), ', ')
     FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace
     WHERE nspname = $schema AND provolatile <> 'v' AND NOT prosecdef`,
    { schema: db.schema },
  );
}

/** A GRANT by somebody who is not the owner only warns, and grants nothing. */
async function checkRoles(db: Queries, address: string, role: string): Promise<void> {
  const other = await db.get<{ owner: string }>(
    `SELECT pg_get_userbyid(relowner)::text AS owner FROM pg_class
     WHERE oid = 'outbox.dispatch_schema'::regclass AND NOT pg_has_role(relowner, 'USAGE')`,
  );
  if (other !== null)
    throw new OutboxError(
      "permission",
      `database ${address} lets only the owner of the outbox grant rights`,
      `name the user ${other.owner} in the address`,
    );
  if ((await db.get(`SELECT 1 FROM pg_roles WHERE rolname = $role`, { role })) === null)
    throw new OutboxError(
      "no",
      `database ${address} knows no role ${quoted(role)}`,
      `create it on the server with: createuser --pwprompt ${quoted(role)}`,
    );
}

/** Escapes the special characters of a name, so that none is read as a quote or a parameter. */
function identifier(name: string): string {
  const coded = name.replace(
    /\W/g,
    (char) => `\\${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return `U&"${coded}"`;
}
