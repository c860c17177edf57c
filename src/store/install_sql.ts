/** Generates the install or upgrade SQL for an application's own migration tool. */
import { OutboxError } from "../core/errors.ts";
import { postgresInstallSql } from "./postgres/install_sql.ts";
import { sqliteInstallSql } from "./sqlite/install_sql.ts";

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
  return engine === "postgres" ? postgresInstallSql(from, schema) : sqliteInstallSql(from);
}
