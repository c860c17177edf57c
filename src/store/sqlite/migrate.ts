/**
 * Creates the schema in a new database, and upgrades an older one. There are no downgrades, and no
 * migration removes a table or a column.
 */
import { invariant, OutboxError } from "../../core/errors.ts";
import { invalidSchema } from "../schema_errors.ts";
import { ownership } from "./file/ownership.ts";
import { codeOf, entriesAt, storedParts } from "./revisions.ts";
import { dropSql, MIGRATIONS, type SchemaObject, partsIn, SCHEMA, upgradePlan } from "./schema.ts";
import { column, type Handle, statement } from "./sqlite.ts";
import { SCHEMA_VERSION } from "./version.ts";

/**
 * Adds what a database lacks of the outbox schema, in the caller's transaction: all of it, or the
 * migrations from an older version. A complete or newer schema stays as it is. Nothing else in the
 * file changes.
 * @param migrations today's migrations, or those and more, as a later release has them
 * @throws OutboxError `no` if a name is taken by another program, or if the encoding is not UTF-8
 */
export function install(db: Handle, migrations: readonly string[] = MIGRATIONS): void {
  if (isInstalled(db)) {
    upgradeSchema(db, migrations);
    return;
  }

  const texts = [SCHEMA, ...migrations.slice(MIGRATIONS.length)];
  const taken = has(db, namesIn(texts));
  if (taken.length > 0) throw new OutboxError("no", takenText(taken), "use another database file");

  // Our CHECKs count bytes of UTF-8. In UTF-16, the 32 digits of an ID have 64 bytes.
  const [encoding = ""] = column<string>(db, `PRAGMA encoding`);
  if (encoding !== "UTF-8")
    throw new OutboxError(
      "no",
      `the database encoding is ${encoding}, but outbox requires UTF-8`,
      "use another database file",
    );

  for (const text of texts) db.run(text);
  setRevision(db, migrations.length);
}

/**
 * Whether the database has outbox tables. A program may have a table called dispatch_schema, but
 * hardly both of these.
 */
export function isInstalled(db: Handle): boolean {
  return has(db, ["dispatch_schema", "dispatch_outbox"]).length === 2;
}

function takenText(names: readonly string[]): string {
  return `name conflict: the database already contains ${names.join(" and ")}`;
}

/**
 * Runs the migrations that an older schema lacks, in the caller's transaction. Then every index,
 * view and trigger is the current one, even if it was missing.
 * @throws OutboxError `io` if the program has a table with the name of a new one of ours
 */
export function upgradeSchema(db: Handle, migrations: readonly string[] = MIGRATIONS): void {
  const owner = ownership(db);
  invariant(owner.whose === "ours", "upgradeSchema on a file that is not ours");
  if (owner.revision >= migrations.length) return;

  const missing = migrations.slice(owner.revision);
  const before = new Set(entriesAt(owner.revision).map(({ name }) => name));
  const added = namesIn([SCHEMA, ...missing]).filter((name) => !before.has(name));
  const taken = has(db, added);
  // If all of them exist, they are ours, and the number of the schema is wrong.
  const isNumberWrong = taken.length > 0 && taken.length === added.length;
  if (isNumberWrong || taken.includes("dispatch_schema"))
    throw invalidSchema(db.filename, "dispatch_schema does not match the installed schema");
  if (taken.length > 0) throw new OutboxError("io", takenText(taken), "rename it, then try again");

  const stored = new Map(storedParts(db).map((part) => [part.name, part]));
  const plan = upgradePlan(missing, (part) => differs(stored.get(part.name), part));
  replaceDefinitions(db, plan.replaced, plan.changes);
  setRevision(db, migrations.length);
}

/**
 * Even different white space counts, because the schema's checksum would no longer be a known one.
 * An index is the exception: white space is no reason to rebuild it.
 */
function differs(stored: SchemaObject | undefined, current: SchemaObject): boolean {
  // SQLite stores a statement without the name of the database, and without the semicolon.
  const sql = current.sql.replace("main.", "").slice(0, -1);
  if (stored?.type !== "index") return stored?.sql !== sql;
  return codeOf(stored) !== codeOf({ ...current, sql });
}

/**
 * Drops definitions, runs `changes`, and creates the definitions again. An application's triggers
 * on the same tables and views are created again after ours, where they were before.
 */
export function replaceDefinitions(
  db: Handle,
  definitions: readonly SchemaObject[],
  changes: readonly string[] = [],
): void {
  const ours = namesIn([SCHEMA]);
  const owners = definitions.filter(({ type }) => type !== "index").map(({ owner }) => owner);
  const theirs = storedParts(db).filter(
    ({ type, name, owner }) =>
      type === "trigger" && !ours.includes(name) && owners.includes(owner.toLowerCase()),
  );

  const drops = [...theirs, ...definitions].map(dropSql);
  for (const sql of drops) db.run(sql);
  runChanges(db, changes);
  for (const { sql } of definitions) db.run(sql);
  // A prepared statement ignores whatever follows the trigger in the stored text.
  for (const { sql } of theirs) statement(db, sql.replace(/^CREATE TRIGGER /, "$&main.")).run({});
}

/** A statement on lines of its own that adds a column without a CHECK. */
const PLAIN_COLUMN = /^(ALTER TABLE \S+\s+ADD COLUMN (?![^;]*\bCHECK\b)[^;]*;)$/im;

/**
 * When a STRICT table gets a column, SQLite tests every row against all CHECKs of the table again.
 * A plain column cannot break them, so they are off for those statements, and on for all others.
 */
function runChanges(db: Handle, changes: readonly string[]): void {
  const pragma = "PRAGMA ignore_check_constraints";
  const [before] = column<number>(db, pragma);
  try {
    for (const sql of changes.flatMap((change) => change.split(PLAIN_COLUMN)))
      db.run(`${pragma} = ${PLAIN_COLUMN.test(sql)};\n${sql}`);
  } finally {
    db.run(`${pragma} = ${before}`);
  }
}

function setRevision(db: Handle, revision: number): void {
  db.run(`UPDATE main.dispatch_schema SET version = ${SCHEMA_VERSION}, revision = ${revision}`);
}

/**
 * The names of all tables, indexes, triggers and views that these texts create. The database of a
 * program may use one of them already.
 */
export function namesIn(texts: readonly string[]): string[] {
  return [...new Set(texts.flatMap(partsIn).map(({ name }) => name))];
}

/** Returns those of the names that exist in the database, in upper or lower case. */
function has(db: Handle, names: readonly string[]): string[] {
  return column(
    db,
    `SELECT name FROM main.sqlite_schema
     WHERE name COLLATE NOCASE IN (SELECT value FROM json_each($names))
     ORDER BY name`,
    { names: JSON.stringify(names) },
  );
}

/** The names of all tables, indexes, triggers and views, and each column as `table.column`. */
export function parts(db: Handle): string[] {
  return column(
    db,
    `SELECT name AS part FROM main.sqlite_schema WHERE name NOT LIKE 'sqlite^_%' ESCAPE '^'
     UNION ALL
     SELECT owner.name || '.' || member.name
     FROM main.sqlite_schema AS owner JOIN pragma_table_xinfo(owner.name, 'main') AS member
     WHERE owner.type = 'table' AND owner.rootpage > 0
     ORDER BY part`,
  );
}
