/** The tables that outbox creates in SQLite. Exclude them from your schema tool (docs/orms.md). */
export declare const SQLITE_TABLES: readonly string[];
type Methods<Name extends string> = {
    readonly [Key in Name]: (...args: never) => unknown;
};
/** A database of `bun:sqlite`, `node:sqlite` or better-sqlite3. */
export type Database = Methods<"query" | "run"> | Methods<"prepare" | "exec">;
/** A SQLite database, or a Drizzle database or transaction on top of one. */
export type SyncTransaction = Database | Methods<"run" | "values" | "transaction">;
/** A client or transaction whose queries return promises. */
export type AsyncTransaction = Methods<"query" | "connect"> | Methods<"unsafe"> | Methods<"execute" | "selectDistinctOn"> | Methods<"executeQuery" | "withoutPlugins"> | Methods<"raw" | "queryBuilder"> | Methods<"query" | "getRepository"> | Methods<"afterCommit" | "rollback"> | Methods<"query" | "authenticate"> | Methods<"$queryRawUnsafe"> | (Methods<"query" | "execute"> & {
    readonly raw: Methods<"sql">;
});
export {};
