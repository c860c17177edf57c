/** The driver for `bun:sqlite`. It loads that module on first use, so Node can import this file. */
import type * as BunSqlite from "bun:sqlite";
import type { Driver } from "../driver.js";
export type Database = BunSqlite.Database;
export declare const bunDriver: Driver;
