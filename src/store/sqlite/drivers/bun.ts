/** The driver for `bun:sqlite`. It loads that module on first use, so Node can import this file. */
import type * as BunSqlite from "bun:sqlite";
import type { Driver } from "../driver.ts";

/**
 * Bun caches 20 statements by default, and a busy runner needs nearly as many. With one statement
 * too many, Bun would prepare each of them again every time.
 */
const CACHED_STATEMENTS = 100;

function load(): typeof BunSqlite {
  return process.getBuiltinModule("bun:sqlite") as typeof BunSqlite;
}

export const bunDriver: Driver = {
  open(path, mode) {
    const { Database, constants } = load();
    Database.MAX_QUERY_CACHE_SIZE = Math.max(Database.MAX_QUERY_CACHE_SIZE, CACHED_STATEMENTS);
    if (mode === "readonly") return new Database(path, { readonly: true, strict: true });
    if (mode === "readwrite")
      return new Database(path, { readwrite: true, create: false, strict: true });
    const uri = `file:${path.split("/").map(encodeURIComponent).join("/")}?immutable=1`;
    return new Database(uri, constants.SQLITE_OPEN_READONLY | constants.SQLITE_OPEN_URI);
  },
  deserialize: (bytes) => load().Database.deserialize(bytes, { strict: true }),
};
