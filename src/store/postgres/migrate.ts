/** Installs the schema, brings it forward, or refuses a database. No step leads back. */
import { OutboxError } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import { newerSchema, notWhole } from "../schema_errors.ts";
import type { CommonOptions } from "../options.ts";
import type { Client } from "./connection/client.ts";
import { keepingGrants, lockSchema, requireOwner } from "./grants.ts";
import type { Queries } from "./queries.ts";
import { MIGRATIONS, migrationSql, SCHEMA } from "./schema.ts";
import { readSchemaState, SCHEMA_VERSION, type SchemaState } from "./version.ts";

/** `make` installs only into a database without tables of others, `install` into any. */
type IfMissing = CommonOptions["missing"] | "install";

/** Adds the schema to a database, whatever other schemas it has, or brings it forward. */
export async function install(client: Client): Promise<void> {
  await prepare(client, "install");
}

/**
 * `outbox migrate`: brings a schema forward, and checks that no part of it is missing.
 */
export async function migrate(client: Client, missing: IfMissing): Promise<SchemaState> {
  const state = await prepare(client, missing);
  const has = new Set(await namesIn(client));
  const lost = SCHEMA.match(PART)?.find((name) => !has.has(name));
  if (lost !== undefined) throw notWhole(client.address, `${lost} is missing`);
  return state;
}

/** Matches the name of each thing that the schema creates. */
const PART =
  /(?<=^CREATE (?:\w+ ){0,2}(?:(?:TABLE|VIEW|FUNCTION) outbox\.|INDEX |TRIGGER ))[a-z]\w+/gm;

/**
 * Runs all missing steps in one transaction.
 * @throws OutboxError
 */
export function prepare(
  client: Client,
  missing: IfMissing,
  steps: readonly string[] = MIGRATIONS,
): Promise<SchemaState> {
  const { address } = client;
  return client.write(async (db) => {
    await lockSchema(db);
    const found = await stateOf(db, address);
    if (found === null) await createSchema(db, address, missing);
    else if (found.version > SCHEMA_VERSION)
      throw newerSchema(address, found.version, SCHEMA_VERSION);
    else if (found.revision >= steps.length) return found;
    else {
      await requireOwner(db, address, "run migrations");
      await db.run(LOCK_TABLES);
    }
    await keepingGrants(db, migrationSql(found?.revision ?? 0, steps));
    return { version: SCHEMA_VERSION, revision: steps.length };
  });
}

/**
 * Locks all tables before anything changes. Each wait is shorter than the deadlock timeout,
 * and a failed attempt frees its locks. So no other transaction is aborted, and nobody queues for
 * long behind a migration that is itself waiting. Gives up after about 30 s.
 */
const LOCK_TABLES = `DO $$
  DECLARE main regclass := 'outbox.dispatch_outbox';
  BEGIN
    SET LOCAL lock_timeout = '200ms';
    FOR attempt IN 1..75 LOOP
      BEGIN
        EXECUTE (
          SELECT 'LOCK ' || string_agg(oid::regclass::text, ', ' ORDER BY oid <> main, oid)
          FROM pg_class WHERE relkind = 'r' AND (relnamespace, relowner) =
            (SELECT relnamespace, relowner FROM pg_class WHERE oid = main));
        RETURN;
      EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
        IF attempt = 75 THEN RAISE; END IF;
        PERFORM pg_sleep(0.2);
      END;
    END LOOP;
  END $$`;

/** Returns null if the schema is missing or empty. */
async function stateOf(db: Queries, address: string): Promise<SchemaState | null> {
  const names = await namesIn(db);
  if (names.length === 0) return null;
  if (names.includes("dispatch_schema") && names.includes("dispatch_marks")) {
    const state = await readSchemaState(db);
    if (state !== null) return state;
  }
  throw new OutboxError(
    "io",
    `database ${address}: schema "${db.schema}" is used by another application (found ${names[0]})`,
    "choose another schema with ?schema=NAME in the connection URL",
  );
}

/** Returns the names of the tables, indexes, functions and triggers of the schema. */
async function namesIn(db: Queries): Promise<readonly string[]> {
  const rows = await db.all<{ name: string }>(
    `WITH ours AS (SELECT oid FROM pg_namespace WHERE nspname = $schema)
     SELECT relname::text AS name FROM pg_class WHERE relnamespace IN (TABLE ours)
     UNION SELECT proname FROM pg_proc WHERE pronamespace IN (TABLE ours)
     UNION SELECT tgname FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
       WHERE relnamespace IN (TABLE ours) AND NOT tgisinternal
     ORDER BY name`,
    { schema: db.schema },
  );
  return rows.map(({ name }) => name);
}

async function createSchema(db: Queries, address: string, missing: IfMissing): Promise<void> {
  const hint = `check the connection URL, or run: outbox migrate --install --db ${quoted(address)}`;
  const why = { about: { is: "not installed" } } as const;
  if (missing !== "install" && (await hasTablesOfOthers(db)))
    throw new OutboxError(
      "io",
      `database ${address} contains other tables but no outbox schema`,
      hint,
      why,
    );
  if (missing === "refuse")
    throw new OutboxError("no", `outbox is not installed in database ${address}`, hint, why);
  // IF NOT EXISTS needs the right to create schemas. An owner who was given one may lack that.
  const sql = `SELECT 1 FROM pg_namespace WHERE nspname = $schema`;
  if ((await db.get(sql, { schema: db.schema })) !== null) return;
  await checkMayCreate(db, address);
  await db.run(`CREATE SCHEMA "${db.schema}"`);
}

async function checkMayCreate(db: Queries, address: string): Promise<void> {
  const refused = await db.get<{ remedy: string }>(
    `SELECT format('CREATE SCHEMA %I AUTHORIZATION %I', $schema, current_user) AS remedy
     WHERE NOT has_database_privilege(current_database(), 'CREATE')`,
    { schema: db.schema },
  );
  if (refused === null) return;
  const message = `database ${address}: permission denied to create a schema`;
  throw new OutboxError(
    "permission",
    message,
    `ask a database administrator to run: ${refused.remedy}`,
  );
}

/** Tables of the system, of extensions and of other outboxes do not count. */
function hasTablesOfOthers(db: Queries): Promise<boolean> {
  return db.value(
    `SELECT EXISTS (
       SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
       WHERE c.relkind IN ('r', 'p') AND n.nspname !~ '^(pg_|information_schema)'
         AND n.oid NOT IN (SELECT relnamespace FROM pg_class WHERE relname = 'dispatch_marks')
         AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = c.oid AND deptype = 'e'))`,
  );
}
