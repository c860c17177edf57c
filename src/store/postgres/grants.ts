/** Gives roles their rights. A new schema gives none to anybody but its owner. */
import { OutboxError } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import type { Client } from "./connection/client.ts";
import { OWN_CONNECTIONS } from "./errors.ts";
import type { Queries } from "./queries.ts";

export type Right = "enqueue" | "run" | "look";

/** The key of the advisory lock under which a schema changes: "outbox" in ASCII. */
const LOCK = 0x6f_75_74_62_6f_78;

/** Waits for others who change a schema or its rights, until their transactions end. */
export const LOCK_SCHEMA: string = `SET LOCAL lock_timeout = 0; SELECT pg_advisory_xact_lock(${LOCK})`;

/** The functions of the right `enqueue`. */
const FOR_PRODUCERS = `proname IN ('enqueue', 'handled', 'try_handled', 'enter_all', 'lock_keys',
  'endings_of', 'reserve_kinds', 'clock')`;

/** Selects the functions that change nothing, and have only the rights of their caller. */
const ONLY_READS = `provolatile <> 'v' AND NOT prosecdef`;

/** Nobody opens an internal function to PUBLIC on purpose, but `pg_restore --no-acl` does. */
const IS_OPEN = `has_function_privilege('public', to_regproc('outbox.dispatch_enters'), 'EXECUTE')`;

/** Returns whether the functions had lost their access control. */
export async function closeToPublic(db: Queries): Promise<boolean> {
  const isOpen = await db.value<boolean>(`SELECT ${IS_OPEN}`);
  if (isOpen) await db.run(`REVOKE ALL ON ALL FUNCTIONS IN SCHEMA "${db.schema}" FROM PUBLIC`);
  return isOpen;
}

/**
 * Wraps the SQL of a migration. A function that it creates again keeps its grants. A new function
 * is closed to PUBLIC, and open to the roles whose right includes it.
 */
export function keepingGrants(schema: string, migration: string): string {
  const functions = `(SELECT *, ${ONLY_READS} AS only_reads FROM pg_proc
    WHERE pronamespace = '"${schema}"'::regnamespace)`;
  return `
SELECT set_config('outbox_migration.grants', coalesce(json_agg(kept), '[]')::text, true)
FROM (
  SELECT proname AS name, grantee, is_grantable,
    count(*) FILTER (WHERE only_reads) OVER (PARTITION BY grantee)
      >= (SELECT count(*) FROM ${functions} f WHERE only_reads) AS is_reader,
    count(*) OVER (PARTITION BY grantee) >= (SELECT count(*) FROM ${functions} f) AS has_all
  FROM ${functions} f, aclexplode(proacl)
  WHERE grantee <> proowner AND NOT (grantee = 0 AND ${IS_OPEN})) kept;
${migration}
REVOKE ALL ON ALL FUNCTIONS IN SCHEMA "${schema}" FROM PUBLIC;
DO $$
DECLARE statement text;
BEGIN
  FOR statement IN
    SELECT DISTINCT format('GRANT EXECUTE ON FUNCTION %s TO %s %s', f.oid::regprocedure,
      CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
      CASE WHEN is_grantable AND proname = name THEN 'WITH GRANT OPTION' END)
    FROM json_to_recordset(current_setting('outbox_migration.grants')::json)
      AS kept (name text, grantee oid, is_grantable boolean, is_reader boolean, has_all boolean)
    JOIN ${functions} f ON proname = name OR (is_reader AND only_reads)
      OR (name = 'dispatch_enters' AND has_all)
      OR (name = 'enter_all' AND ${FOR_PRODUCERS})
    UNION
    -- Default privileges apply only to the objects of the role that set them.
    SELECT format('GRANT %s ON ALL %s IN SCHEMA "${schema}" TO %s', privilege_type,
      CASE defaclobjtype WHEN 'f' THEN 'FUNCTIONS' ELSE 'TABLES' END, grantee::regrole)
    FROM pg_default_acl, aclexplode(defaclacl)
    WHERE defaclnamespace = '"${schema}"'::regnamespace AND defaclobjtype IN ('f', 'r')
      AND grantee <> 0 AND pg_get_userbyid(defaclrole) <> current_user
      AND CASE defaclobjtype
        WHEN 'f' THEN has_function_privilege(grantee, 'outbox.dispatch_enters()', 'EXECUTE')
        WHEN 'r' THEN has_table_privilege(grantee, 'outbox.dispatch_outbox', privilege_type) END
  LOOP
    EXECUTE statement;
  END LOOP;
END $$`;
}

/**
 * Adds a right to those that a role has.
 * @throws OutboxError `no` if there is no such role, `permission` unless the owner asks
 */
export function grant(client: Client, role: string, right: Right): Promise<void> {
  return client.write(async (db) => {
    await db.run(LOCK_SCHEMA);
    await requireOwner(db, client.address, "grant privileges");
    const hint = `create the role with: createuser --pwprompt ${quoted(role)}`;
    await checkRole(db, client.address, role, hint);
    await addRight(db, role, right);
  });
}

/**
 * Removes one right from a role, or all of them.
 * @returns whether the role still has that access, through another role or as a superuser
 * @throws OutboxError as `grant` does; `no` for the owner, and for a part of the right `run`
 */
export function revoke(client: Client, role: string, right?: Right): Promise<boolean> {
  return client.write(async (db) => {
    await db.run(LOCK_SCHEMA);
    await requireOwner(db, client.address, "revoke privileges");
    await checkRole(db, client.address, role, "check the role name");
    const held = await directRights(db, role);
    if (held.owner)
      throw new OutboxError("no", `role ${quoted(role)} owns the outbox`, "revoke another role");
    if (held.run && right !== undefined && right !== "run")
      throw new OutboxError(
        "no",
        `role ${quoted(role)} has run access, which includes ${right}`,
        "revoke run, then grant the level that the role should keep",
      );
    if (right === undefined || held[right]) {
      await removeRights(db, role);
      if (right === "look" && held.enqueue) await addRight(db, role, "enqueue");
      if (right === "enqueue" && held.look) await addRight(db, role, "look");
    }
    const remaining = right === undefined ? Object.values(HAS).join(" OR ") : HAS[right];
    return db.value<boolean>(`SELECT ${remaining}`, { role });
  });
}

const HAS: Readonly<Record<Right, string>> = {
  enqueue: `has_function_privilege($role, 'outbox.enqueue'::regproc, 'EXECUTE')`,
  look: `has_table_privilege($role, 'outbox.dispatch_outbox', 'SELECT')`,
  run: `has_table_privilege($role, 'outbox.dispatch_outbox', 'UPDATE')`,
};

function directRights(db: Queries, role: string): Promise<Record<Right | "owner", boolean>> {
  const has = (acl: string, privilege: string): string =>
    `(r.oid, '${privilege}') IN (SELECT grantee, privilege_type FROM aclexplode(${acl}))`;
  return db.value(
    `SELECT json_build_object('owner', relowner = r.oid, 'run', ${has("relacl", "UPDATE")},
       'look', ${has("relacl", "SELECT")}, 'enqueue', ${has("proacl", "EXECUTE")})
     FROM pg_roles r, pg_class c, pg_proc p
     WHERE rolname = $role AND c.oid = 'outbox.dispatch_outbox'::regclass
       AND p.oid = 'outbox.enqueue'::regproc`,
    { role },
  );
}

async function removeRights(db: Queries, role: string): Promise<void> {
  const [schema, from] = [`SCHEMA "${db.schema}"`, `FROM ${identifier(role)}`];
  const grantors = await db.all<{ name: string }>(
    `SELECT DISTINCT pg_get_userbyid(defaclrole)::text AS name FROM pg_default_acl
     WHERE defaclnamespace = quote_ident($schema)::regnamespace
       AND pg_has_role(defaclrole, 'USAGE')`,
    { schema: db.schema },
  );
  for (const objects of ["TABLES", "SEQUENCES", "FUNCTIONS"]) {
    await db.run(`REVOKE ALL ON ALL ${objects} IN ${schema} ${from} CASCADE`);
    for (const { name } of grantors)
      await db.run(`ALTER DEFAULT PRIVILEGES FOR ROLE ${identifier(name)} IN ${schema}
        REVOKE ALL ON ${objects} ${from}`);
  }
  await db.run(`REVOKE ALL ON ${schema} ${from} CASCADE`);
}

async function addRight(db: Queries, role: string, right: Right): Promise<void> {
  const [schema, to] = [`SCHEMA "${db.schema}"`, identifier(role)];
  await db.run(`GRANT USAGE ON ${schema} TO ${to}`);
  await db.run(await statementsFor(right, db, schema, to));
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
        GRANT EXECUTE ON FUNCTION ${await functionsWhere(db, FOR_PRODUCERS)} TO ${to}`;
    case "look":
      return `${onAll("SELECT", "TABLES")}
        GRANT EXECUTE ON FUNCTION outbox.clock, ${await functionsWhere(db, ONLY_READS)} TO ${to}`;
    case "run":
      return onAll("SELECT, INSERT, UPDATE, DELETE", "TABLES") + onAll("EXECUTE", "FUNCTIONS");
    default:
      return right satisfies never;
  }
}

function functionsWhere(db: Queries, condition: string): Promise<string> {
  return db.value(
    `SELECT string_agg(pg_proc.oid::regprocedure::text, ', ')
     FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace
     WHERE nspname = $schema AND ${condition}`,
    { schema: db.schema },
  );
}

/** Returns the owner of the outbox, or null if the current role has the owner's privileges. */
export async function otherOwner(db: Queries): Promise<string | null> {
  const other = await db.get<{ owner: string }>(
    `SELECT pg_get_userbyid(relowner)::text AS owner FROM pg_class
     WHERE oid = 'outbox.dispatch_schema'::regclass AND NOT pg_has_role(relowner, 'USAGE')`,
  );
  return other?.owner ?? null;
}

/** A GRANT by somebody who is not the owner only warns, and grants nothing. */
export async function requireOwner(db: Queries, address: string, action: string): Promise<void> {
  const owner = await otherOwner(db);
  if (owner !== null)
    throw new OutboxError(
      "permission",
      `database ${address}: only the schema owner can ${action}`,
      `connect as user ${owner}`,
      { libraryHint: `connect as user ${owner}; ${OWN_CONNECTIONS}` },
    );
}

async function checkRole(db: Queries, address: string, role: string, hint: string): Promise<void> {
  if ((await db.get(`SELECT 1 FROM pg_roles WHERE rolname = $role`, { role })) === null)
    throw new OutboxError("no", `database ${address}: role ${quoted(role)} does not exist`, hint);
}

/** Escapes the special characters of a name, so that none is read as a quote or a parameter. */
function identifier(name: string): string {
  const coded = name.replace(
    /\W/g,
    (char) => `\\${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return `U&"${coded}"`;
}
