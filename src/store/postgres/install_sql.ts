/** Generates the install or upgrade SQL for PostgreSQL. */
import { OutboxError } from "../../core/errors.ts";
import { upgradeSql } from "../upgrade_sql.ts";
import { migrationScript } from "./migration_script.ts";
import { MIGRATIONS } from "./schema.ts";

export function postgresInstallSql(from: number, schema: string): string {
  if (!/^(?!pg_|public$)[a-z_][a-z\d_]{0,62}$/.test(schema))
    throw new OutboxError(
      "usage",
      `invalid schema name "${schema}"`,
      "use a dedicated schema, named with up to 63 lowercase letters, digits and underscores",
    );
  return upgradeSql(from, MIGRATIONS.length, () => migrationScript(schema, from));
}
