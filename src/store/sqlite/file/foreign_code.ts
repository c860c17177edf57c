/**
 * Finds triggers, views, constraints and indexes that differ from those that outbox creates. They
 * run with our statements.
 */
import { install, MIGRATIONS } from "../migrate.ts";
import type { DriverOption } from "../driver.ts";
import type { OpenOptions } from "../open.ts";
import { refuseImpostor } from "./ownership.ts";
import { type Handle, onProgress, openAside, statement } from "../sqlite.ts";
import { SCHEMA_REVISION, schemaOf, TABLES } from "../version.ts";

/**
 * The sum of a database that release 05bde28 created, after migration. That release formatted its
 * triggers differently. A new migration changes the sum; test/store/releases.test.ts reports it.
 */
const RELEASED_SUM = "3437076914485093621";

let sums: readonly string[] | undefined;

/**
 * Returns the sums of new and of migrated databases. A database with another sum
 * may be sound too, but gets a slower check.
 */
export function schemaSums(source: DriverOption = {}): readonly string[] {
  sums ??= [undefined, MIGRATIONS].map((steps) => {
    using model = openAside(source);
    install(model, steps);
    return String(schemaOf(model)?.sum);
  });
  return [...sums, RELEASED_SUM];
}

/**
 * Examines a schema that is not exactly as outbox creates it. If others added code, calls `found`,
 * and then calls the function that `found` returns before each statement.
 * @throws OutboxError if a view or virtual table has the name of a table of ours
 */
export async function watchForeignCode(
  db: Handle,
  revision: number,
  found: OpenOptions["onForeignCode"],
): Promise<void> {
  refuseImpostor(db);
  if (found === undefined || revision === 0) return;
  const name = foreignPart(db, revision);
  if (name !== null) onProgress(await found(name, longestS(db)));
}

/**
 * Returns the processor time in seconds that no statement of ours exceeds in this database. Most
 * take milliseconds. Some change every message, for a hold or a migration, and take half a minute
 * for a gigabyte.
 */
function longestS(db: Handle): number {
  return Math.min(10 + Math.floor(sizeOf(db) / 10_000_000), 600);
}

/** The size of the database in bytes, including commits that are still in the log. */
export function sizeOf(db: Handle): number {
  const size = statement<{ bytes: number }>(
    db,
    `SELECT page_count * page_size AS bytes
     FROM pragma_page_count('main'), pragma_page_size('main')`,
  ).get({});
  return size?.bytes ?? 0;
}

/**
 * Returns the name of something that others wrote and that runs when our tables are read or
 * written; null if there is nothing.
 * @param revision that of the database; what a later release added counts as foreign
 */
export function foreignPart(db: Handle, revision: number = SCHEMA_REVISION): string | null {
  const ours = modelOf(db, revision).parts;
  const codes = new Set(ours.map(({ code }) => code));
  const owners = new Set(ours.map(({ owner }) => owner));
  const found = partsOf(db).find(
    ({ owner, code }) => owners.has(owner.toLowerCase()) && !codes.has(code),
  );
  return found?.name ?? behindReference(db);
}

/**
 * Returns a trigger on a table that refers to one of ours, directly or through other tables. When a
 * row of ours is deleted, SQLite may change rows there, and the trigger runs.
 */
function behindReference(db: Handle): string | null {
  const found = statement<{ name: string }>(
    db,
    `WITH RECURSIVE
       refers (child, parent) AS (
         SELECT lower(t.name), lower(f."table")
         FROM main.sqlite_schema t JOIN pragma_foreign_key_list(t.name, 'main') f
         WHERE t.type = 'table'),
       reached (name) AS (
         SELECT child FROM refers WHERE parent IN (SELECT value FROM json_each($tables))
         UNION
         SELECT child FROM refers JOIN reached ON refers.parent = reached.name)
     SELECT name FROM main.sqlite_schema
     WHERE type = 'trigger' AND lower(tbl_name) IN (SELECT name FROM reached)`,
  );
  return found.get({ tables: JSON.stringify(TABLES) })?.name ?? null;
}

/**
 * Returns the name of a trigger, view or index of ours that was changed or removed. Also checks the
 * rows of the table of lawful moves. Other tables are not checked, because a program may add
 * columns. Null if nothing was changed.
 */
export function changedPart(db: Handle, revision: number): string | null {
  const model = modelOf(db, revision);
  const there = new Set(partsOf(db).map(({ code }) => code));
  const changed = model.parts.find(({ type, code }) => type !== "table" && !there.has(code));
  return changed?.name ?? (movesOf(db) === model.moves ? null : "dispatch_edges");
}

/** What an unmodified database of one revision contains. */
interface Model {
  readonly parts: readonly Part[];
  readonly moves: string;
}

/** Cached by revision, because building a model runs every migration. */
const models = new Map<number, Model>();

function modelOf(source: DriverOption, revision: number): Model {
  const cached = models.get(revision);
  if (cached !== undefined) return cached;
  using db = openAside(source);
  install(db, MIGRATIONS.slice(0, revision));
  const model = { parts: partsOf(db), moves: movesOf(db) };
  models.set(revision, model);
  return model;
}

interface Part {
  readonly name: string;
  /** The table that it belongs to; for a table, its own name. */
  readonly owner: string;
  readonly type: string;
  /** Its SQL, without what may differ between databases that outbox created. */
  readonly code: string;
}

function partsOf(db: Handle): readonly Part[] {
  return statement<Omit<Part, "code"> & { readonly text: string }>(
    db,
    `SELECT name, tbl_name AS owner, type, sql AS text
     FROM main.sqlite_schema WHERE sql IS NOT NULL`,
  )
    .all({})
    .map(({ text, ...part }) => ({ ...part, code: codeOf(part.type, text) }));
}

/**
 * Removes what differs between a new database and a migrated one: layout, comments, and the order
 * of columns and constraints. In a table that order has no effect, because a table contains no
 * query.
 */
function codeOf(type: string, text: string): string {
  const words = (text.match(WORDS) ?? []).filter((word) => !/^(?:--|\/\*)/.test(word));
  return (type === "table" ? words.filter((word) => word !== ",").toSorted() : words).join(" ");
}
/**
 * The words of SQL. Only SQLite's own white space separates them, not all of Unicode's: any other
 * character may be part of a name.
 */
const WORDS = /'(?:[^']|'')*'|--[^\n]*|\/\*[^]*?(?:\*\/|$)|\w+|[^ \t\n\f\r]/g;

function movesOf(db: Handle): string {
  return JSON.stringify(
    statement(
      db,
      `SELECT * FROM main.dispatch_edges ORDER BY from_status, to_status, reason_code`,
    ).all({}),
  );
}
