/**
 * What each revision contains, by name and checksum. `npm run revision` appends to the list. An
 * entry is a part that its revision added or changed, or the rows of dispatch_edges.
 */
import { sha256 } from "../../platform/hash.ts";
import recorded from "./schema/revisions.json" with { type: "json" };
import type { SchemaObject } from "./schema.ts";
import { type Handle, statement } from "./sqlite.ts";

export interface SchemaChecksum {
  /** That of a `SchemaObject`, or `rows`. */
  readonly type: string;
  readonly name: string;
  readonly checksum: string;
}

/** The entry at index n belongs to revision n + 1. Its keys are `TYPE NAME`. */
const REVISIONS: readonly object[] = recorded;

/** Returns the parts of an unmodified database. With `since`, only those changed after that. */
export function entriesAt(revision: number, since = 0): SchemaChecksum[] {
  const merged: Record<string, string> = Object.assign({}, ...REVISIONS.slice(since, revision));
  return Object.entries(merged).map(([key, checksum]) => {
    const [type = "", name = ""] = key.split(" ");
    return { type, name, checksum };
  });
}

/** Whether outbox has a table, view, index or trigger of this name. A prefix does not show that. */
export function isOurName(name: string): boolean {
  return entriesAt(REVISIONS.length).some((entry) => entry.name === name);
}

/** Lists the schema of a database in the order of creation, including an application's parts. */
export function storedParts(db: Handle): SchemaObject[] {
  return statement<SchemaObject>(
    db,
    `SELECT type, name, tbl_name AS owner, sql FROM main.sqlite_schema
     WHERE sql IS NOT NULL ORDER BY rowid`,
  ).all({});
}

export function checksumOf(part: SchemaObject): string {
  return sha256(codeOf(part)).slice(0, 16);
}

export function checksumOfEdges(db: Handle): string {
  const sql = `SELECT * FROM main.dispatch_edges ORDER BY from_status, to_status, reason_code`;
  return sha256(JSON.stringify(statement(db, sql).all({}))).slice(0, 16);
}

/**
 * Removes what differs between a new database and a migrated one: layout, comments, and the order
 * of columns and constraints. In a table that order has no effect, because a table contains no
 * query.
 */
export function codeOf({ type, sql }: SchemaObject): string {
  const words = (sql.match(WORDS) ?? []).filter((word) => !/^(?:--|\/\*)/.test(word));
  return (type === "table" ? words.filter((word) => word !== ",").toSorted() : words).join(" ");
}

/**
 * The words of SQL. Only SQLite's own white space separates them, not all of Unicode's: any other
 * character may be part of a name.
 */
const WORDS = /'(?:[^']|'')*'|--[^\n]*|\/\*[^]*?(?:\*\/|$)|\w+|[^ \t\n\f\r]/g;
