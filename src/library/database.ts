/** The supported database clients. The types are structural, so none needs to be installed. */
/** @internal */
// oxlint-disable-next-line import/no-unassigned-import
import "./runtime.ts";
import { TABLES } from "../store/sqlite/version.ts";

/** The tables that outbox creates in SQLite. Exclude them from your schema tool (docs/orms.md). */
export const SQLITE_TABLES: readonly string[] = TABLES;

type Methods<Name extends string> = { readonly [Key in Name]: (...args: never) => unknown };

/** A database of `bun:sqlite`, `node:sqlite` or better-sqlite3. */
export type Database = Methods<"query" | "run"> | Methods<"prepare" | "exec">;

/** A SQLite database, or a Drizzle database or transaction on top of one. */
export type SyncTransaction = Database | Methods<"run" | "values" | "transaction">;

/** A client or transaction whose queries return promises. */
export type AsyncTransaction =
  | Methods<"query" | "connect"> // pg
  | Methods<"unsafe"> // Bun.SQL and postgres.js
  | Methods<"execute" | "selectDistinctOn"> // Drizzle on PostgreSQL
  | Methods<"executeQuery" | "withoutPlugins"> // Kysely
  | Methods<"raw" | "queryBuilder"> // Knex
  | Methods<"query" | "getRepository"> // TypeORM; its QueryRunner has the methods of pg
  | Methods<"afterCommit" | "rollback"> // a transaction of Sequelize
  | Methods<"query" | "authenticate"> // Sequelize itself
  | Methods<"$queryRawUnsafe"> // Prisma 7
  | (Methods<"query" | "execute"> & { readonly raw: Methods<"sql"> }); // Prisma 8
