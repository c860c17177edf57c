/** Generates the install or upgrade SQL for SQLite. */
import { upgradeSql } from "../upgrade_sql.ts";
import { MIGRATIONS, SCHEMA } from "./migrate.ts";
import { SCHEMA_VERSION } from "./version.ts";

export function sqliteInstallSql(from: number): string {
  return upgradeSql(from, MIGRATIONS.length, () => sqliteScript(from));
}

/** A savepoint is atomic with or without the transaction of a migration tool. */
function sqliteScript(from: number): string {
  return [
    "SAVEPOINT outbox_migration;",
    ...(from === 0 ? [SCHEMA] : [sqliteGuard(from), ...MIGRATIONS.slice(from)]),
    `UPDATE main.dispatch_schema SET version = ${SCHEMA_VERSION}, revision = ${MIGRATIONS.length};`,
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
