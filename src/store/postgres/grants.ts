/** Gives roles their rights. A new schema gives none to anybody but its owner. */
import { OutboxError } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import type { Client } from "./connection/client.ts";
import type { Queries } from "./queries.ts";

export type Right = "enqueue" | "run" | "look";

/** The key of the advisory lock under which a schema changes: "outbox" in ASCII. */
const LOCK = 0x6f_75_74_62_6f_78;

/** Waits for others who change a schema or its rights, until their transactions end. */
export async function lockSchema(db: Queries): Promise<void> {
  await db.run(`SET LOCAL lock_timeout = 0; SELECT pg_advisory_xact_lock(${LOCK})`);
}

/**
 * Runs a migration. A function that it drops and creates again keeps its grants. A new function is
 * closed to PUBLIC; if it only reads, the roles that could call all such functions may call it.
 */
export async function keepingGrants(db: Queries, migration: string): Promise<void> {
  const functions = `(SELECT *, ${ONLY_READS} AS only_reads FROM pg_proc
    WHERE pronamespace = '"${db.schema}"'::regnamespace)`;
  await db.run(`
    SELECT set_config('outbox_migration.grants', coalesce(json_agg(kept), '[]')::text, true)
    FROM (
      SELECT proname AS name, grantee, is_grantable,
        count(*) FILTER (WHERE only_reads) OVER (PARTITION BY grantee)
          >= (SELECT count(*) FROM ${functions} f WHERE only_reads) AS is_reader
      FROM ${functions} f, aclexplode(proacl) WHERE grantee <> proowner) kept;
    ${migration}
    REVOKE ALL ON ALL FUNCTIONS IN SCHEMA "${db.schema}" FROM PUBLIC;
    DO $$
    DECLARE statement text;
    BEGIN
      FOR statement IN
        SELECT DISTINCT format('GRANT EXECUTE ON FUNCTION %s TO %s %s', f.oid::regprocedure,
          CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
          CASE WHEN is_grantable AND proname = name THEN 'WITH GRANT OPTION' END)
        FROM json_to_recordset(current_setting('outbox_migration.grants')::json)
          AS kept (name text, grantee oid, is_grantable boolean, is_reader boolean)
        JOIN ${functions} f ON proname = name OR (is_reader AND only_reads)
      LOOP
        EXECUTE statement;
      END LOOP;
    END $$`);
}

/**
 * Adds a right to those that a role has.
 * @throws OutboxError `no` if there is no such role, `permission` unless the owner asks
 */
export function grant(client: Client, role: string, right: Right): Promise<void> {
  return client.write(async (db) => {
    await lockSchema(db);
    await requireOwner(db, client.address, "grant privileges");
    await checkRole(db, client.address, role);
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

/** Selects the functions that change nothing, and have only the rights of their caller. */
const ONLY_READS = `provolatile <> 'v' AND NOT prosecdef`;

function readingFunctions(db: Queries): Promise<string> {
  return db.value(
    `SELECT string_agg(format('%I.%I', nspname, proname), ', ')
     FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace
     WHERE nspname = $schema AND ${ONLY_READS}`,
    { schema: db.schema },
  );
}

/** A GRANT by somebody who is not the owner only warns, and grants nothing. */
export async function requireOwner(db: Queries, address: string, action: string): Promise<void> {
  const other = await db.get<{ owner: string }>(
    `SELECT pg_get_userbyid(relowner)::text AS owner FROM pg_class
     WHERE oid = 'outbox.dispatch_schema'::regclass AND NOT pg_has_role(relowner, 'USAGE')`,
  );
  if (other !== null)
    throw new OutboxError(
      "permission",
      `database ${address}: only the schema owner can ${action}`,
      `connect as user ${other.owner}`,
    );
}

async function checkRole(db: Queries, address: string, role: string): Promise<void> {
  if ((await db.get(`SELECT 1 FROM pg_roles WHERE rolname = $role`, { role })) === null)
    throw new OutboxError(
      "no",
      `database ${address}: role ${quoted(role)} does not exist`,
      `create the role with: createuser --pwprompt ${quoted(role)}`,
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
