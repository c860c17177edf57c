/**
 * Finds damage to a file or to outbox's tables. SQLite's checks also judge an application's values,
 * indexes and generated columns. Those may depend on functions and collations that only the
 * application has, so here only their storage is checked.
 */
import { firstLine } from "../../../core/text.ts";
import { dropsOfAdditions } from "./additions.ts";
import { isOurOwn, tablesOf } from "./ownership.ts";
import { column, type Handle, statement, unlessSqlFails } from "../sqlite.ts";
import { TABLES } from "../version.ts";

/** Only `integrity_check` compares indexes with their tables. */
type Check = "integrity_check" | "quick_check";

const HEADING = "*** in database main ***\n";

/**
 * Returns the first damage in a database of any revision, or null.
 * @throws a SQLite error, which is how SQLite reports some damage
 */
export function damageInFile(db: Handle, check: Check = "integrity_check"): string | null {
  return (isOurOwn(db) ? null : damageInStorage(db, TABLES)) ?? damageInOurTables(db, check);
}

/** Like `damageInFile`, but need not read an application's tables. */
export function damageInOurTables(db: Handle, check: Check = "integrity_check"): string | null {
  const scopes = isOurOwn(db) ? ["1"] : tablesOf(db).filter((name) => TABLES.includes(name));
  const find = (): string | null =>
    firstOf(scopes, (scope) => describe(firstFinding(db, `${check}(${scope})`)));
  const found = unlessSqlFails(find);
  if (found === null) return null;

  // SQLite checks a table only as a whole, so the check is repeated with the application's added
  // columns and indexes dropped for a moment.
  const drops = dropsOfAdditions(db);
  if (drops.length === 0) return found ?? find();
  return damageInStorage(db) ?? findAfter(db, drops, find);
}

/** Repeats a check after changes that are then rolled back. */
function findAfter(db: Handle, changes: string[], find: () => string | null): string | null {
  db.run("BEGIN IMMEDIATE");
  try {
    for (const sql of changes) unlessSqlFails(() => db.run(sql));
    return find();
  } finally {
    if (db.inTransaction) db.run("ROLLBACK");
  }
}

function damageInStorage(db: Handle, except: readonly string[] = []): string | null {
  const sql = `SELECT name FROM main.sqlite_schema WHERE type = 'table' AND rootpage > 0`;
  // The check of sqlite_schema includes the list of free pages.
  const tables = ["sqlite_schema", ...column<string>(db, sql).filter((it) => !except.includes(it))];
  return firstOf(tables, (table) => damageInTable(db, table)) ?? damageInPages(db);
}

/** Checks how a table and its indexes are stored, whatever their values are. */
export function damageInTable(db: Handle, table: string): string | null {
  const name = identifier(table);
  const found = unlessSqlFails(() => firstFinding(db, `quick_check(${name})`)) ?? "";
  if (found === "ok") return null;
  // SQLite reports these two before it looks at any value.
  if (found.startsWith(HEADING) || found.startsWith("wrong # of entries")) return describe(found);

  // The check has ended early. Reading the last stored column throws if a row is malformed.
  const stored = `SELECT name FROM pragma_table_xinfo($table, 'main') WHERE hidden <> 2`;
  const last = identifier(column<string>(db, stored, { table }).at(-1) ?? "");
  unlessSqlFails(() => column(db, `SELECT max(typeof(${last})) FROM main.${name} NOT INDEXED`));
  return null;
}

/**
 * Walks all pages without the schema. This covers the tables that `quick_check` cannot open, and
 * pages that two tables claim. Some builds of SQLite have no `dbstat`.
 */
function damageInPages(db: Handle): string | null {
  const sql = `SELECT printf('page %d of %s is malformed', pageno, name)
    FROM temp.dbstat('main') GROUP BY pageno
    HAVING count(*) > 1 OR pagetype = 'corrupted'
      OR pageno NOT BETWEEN 1 AND (SELECT page_count FROM pragma_page_count('main'))
    LIMIT 1`;
  return unlessSqlFails(() => column<string>(db, sql)[0]) ?? null;
}

/** Reads only one row, because an error in a later row would discard it. */
function firstFinding(db: Handle, check: string): string {
  return Object.values(statement<object>(db, `PRAGMA main.${check}`).get({}) ?? {}).join();
}

function describe(finding: string): string | null {
  return finding === "ok" ? null : firstLine(finding.replace(HEADING, ""));
}

function firstOf(names: readonly string[], find: (name: string) => string | null): string | null {
  return names.reduce<string | null>((found, name) => found ?? find(name), null);
}

function identifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
