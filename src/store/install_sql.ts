/** Generates the install or upgrade SQL for an application's own migration tool. */
import { OutboxError } from "../core/errors.ts";
import { migrationScript } from "./postgres/migration_script.ts";
import { MIGRATIONS as POSTGRES } from "./postgres/schema.ts";
import { MIGRATIONS as SQLITE, SCHEMA } from "./sqlite/migrate.ts";
import { SCHEMA_VERSION } from "./sqlite/version.ts";

export interface InstallSqlOptions {
  /** The revision to upgrade from. The default, 0, installs. */
  readonly from?: number;
  /** The PostgreSQL schema. The default is `outbox`. */
  readonly schema?: string;
}

/**
 * Returns the SQL that leads to the latest revision, without BEGIN and COMMIT.
 * @throws OutboxError `usage` for an invalid argument
 */
export function installSql(
  engine: "postgres" | "sqlite",
  { from = 0, schema = "outbox" }: InstallSqlOptions = {},
): string {
  if (!["postgres", "sqlite"].includes(engine))
    throw new OutboxError("usage", `unknown engine "${engine}"`, "use postgres or sqlite");
  const latest = (engine === "postgres" ? POSTGRES : SQLITE).length;
  if (!Number.isInteger(from) || from < 0 || from > latest)
    throw new OutboxError("usage", `unknown revision ${from}`, `use a number from 0 to ${latest}`);
  if (!/^(?!pg_|public$)[a-z_][a-z\d_]{0,62}$/.test(schema))
    throw new OutboxError(
      "usage",
      `invalid schema name "${schema}"`,
      "use a dedicated schema, named with up to 63 lowercase letters, digits and underscores",
    );
  if (from === latest) return `-- The outbox schema is up to date at revision ${latest}.\n`;
  const script = engine === "postgres" ? migrationScript(schema, from) : sqliteScript(from);
  return `-- Migrates the outbox schema from revision ${from} to ${latest}.\n${script}`;
}

/** A savepoint is atomic with or without the transaction of a migration tool. */
function sqliteScript(from: number): string {
  return [
    "SAVEPOINT outbox_migration;",
    ...(from === 0 ? [SCHEMA] : [sqliteGuard(from), ...SQLITE.slice(from)]),
    `UPDATE main.dispatch_schema SET version = ${SCHEMA_VERSION}, revision = ${SQLITE.length};`,
    "RELEASE outbox_migration;\n",
  ].join("\n");
}

/** Fails at any other revision. Without the column `revision`, the name resolves to the alias. */
function sqliteGuard(from: number): string {
  return `CREATE TEMP TABLE outbox_migration (
  revision CONSTRAINT "this script upgrades outbox revision ${from}" CHECK (revision = ${from}));
INSERT INTO temp.outbox_migration SELECT (SELECT revision FROM main.dispatch_schema)
FROM (SELECT version AS revision FROM main.dispatch_schema);
DROP TABLE temp.outbox_migration;`;
}
