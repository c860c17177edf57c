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
export declare function installSql(engine: "postgres" | "sqlite", { from, schema }?: InstallSqlOptions): string;
