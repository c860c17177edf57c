/** Installs the outbox tables in the program's own database. */
import type { Database } from "../database.js";
/**
 * SQLite only. Adds the outbox tables to a database that does not have them, and brings older ones
 * up to date. Restores views, triggers and indexes that a schema tool dropped. If every table was
 * dropped, it recreates them and emits the process warning OUTBOX_TABLES_LOST. Call it at every
 * start.
 * @throws OutboxError `no` if another table has the name of one of ours, `io` if only some of our
 *   tables are left
 * @example install(new Database("shop.db"))
 */
export declare function install(db: Database): void;
