/**
 * Creates the schema in a new database, and brings an older one forward by numbered steps. There
 * are no steps back, and no step removes a table or a column.
 */
import { invariant, OutboxError } from "../../core/errors.ts";
import outbox from "./migrations/0001_outbox.sql" with { type: "text" };
import turns from "./migrations/0002_turns.sql" with { type: "text" };
import figures from "./migrations/0003_figures.sql" with { type: "text" };
import inbox from "./migrations/0004_inbox.sql" with { type: "text" };
import door from "./migrations/0005_door.sql" with { type: "text" };
import stricter from "./migrations/0006_stricter.sql" with { type: "text" };
import status from "./migrations/0007_status.sql" with { type: "text" };
import revisionColumn from "./migrations/0008_revision.sql" with { type: "text" };
import dedup from "./migrations/0009_dedup.sql" with { type: "text" };
import delivery from "./migrations/0010_delivery.sql" with { type: "text" };
import handlers from "./migrations/0011_handlers.sql" with { type: "text" };
import lag from "./migrations/0013_lag.sql" with { type: "text" };
import { notWhole } from "../schema_errors.ts";
import { ownership } from "./file/ownership.ts";
import schema from "./schema.sql" with { type: "text" };
import { type Handle, statement } from "./sqlite.ts";
import { BASELINE_REVISION, SCHEMA_VERSION } from "./version.ts";

const FIRST_ELEVEN: readonly string[] = [
  outbox,
  turns,
  figures,
  inbox,
  door,
  stricter,
  status,
  revisionColumn,
  dedup,
  delivery,
  handlers,
];

/** The step at index n brings a database from revision n to n + 1. Released steps are frozen. */
export const MIGRATIONS: readonly string[] = [...FIRST_ELEVEN, oneLineViews(FIRST_ELEVEN), lag];

/** Extracts the last definition of each view and trigger, in the order of creation. */
function viewsAndTriggers(migrations: readonly string[]): string[] {
  const definitions = new Map<string | undefined, string>();
  const pattern = /^CREATE (?:VIEW (\S+).*?|TRIGGER (\S+).*?^END);$/gms;
  for (const [sql, view, trigger] of migrations.join("\n").matchAll(pattern)) {
    definitions.delete(view ?? trigger);
    definitions.set(view ?? trigger, sql);
  }
  return [...definitions.values()];
}

/**
 * Migration 12 puts each view on one line, because drizzle-kit rejects a database with any other
 * view. It is generated, since dropping a view also drops hundreds of lines of triggers.
 */
function oneLineViews(earlier: readonly string[]): string {
  const definitions = viewsAndTriggers(earlier);
  return definitions
    .flatMap((sql) => {
      const view = /^CREATE VIEW main\.(\w+)/.exec(sql)?.[1];
      if (view === undefined || !sql.includes("\n")) return [];
      const onView = new RegExp(`INSTEAD OF INSERT ON ${view}\\b`);
      return [
        `DROP VIEW main.${view};`,
        sql.replace(/--.*/g, "").replace(/\n\s*/g, " "),
        ...definitions.filter((trigger) => onView.test(trigger)),
      ];
    })
    .join("\n");
}

/** What a new database gets: the frozen baseline, and the migrations that came after it. */
export const SCHEMA: string = [
  schema,
  ...viewsAndTriggers(MIGRATIONS.slice(0, BASELINE_REVISION)),
  ...MIGRATIONS.slice(BASELINE_REVISION),
].join("\n");

/**
 * Adds what a database lacks of the outbox schema, in the caller's transaction: all of it, or the
 * steps from an older version. A complete or newer schema stays as it is. Nothing else in the file
 * changes.
 * @param steps the migrations to run instead of today's schema, to make an older or newer version
 * @throws OutboxError `no` if a name is taken by another program, or if the encoding is not UTF-8
 */
export function install(db: Handle, steps?: readonly string[]): void {
  if (isInstalled(db)) {
    bringForward(db, steps);
    return;
  }
  const texts = steps ?? [SCHEMA];
  const taken = has(db, namesIn(texts));
  if (taken.length > 0) throw new OutboxError("no", takenText(taken), "use another database file");
  // Our CHECKs count bytes of UTF-8. In UTF-16, the 32 digits of an ID have 64 bytes.
  const encoding = statement<{ encoding: string }>(db, `PRAGMA encoding`).get({})?.encoding ?? "";
  if (encoding !== "UTF-8")
    throw new OutboxError(
      "no",
      `the database encoding is ${encoding}, but outbox requires UTF-8`,
      "use another database file",
    );
  for (const text of texts) db.run(text);
  setRevision(db, (steps ?? MIGRATIONS).length);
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
 * Runs the steps that an older schema lacks, in the caller's transaction.
 * @throws OutboxError `io` if the program has a table with the name of a new one of ours
 */
export function bringForward(db: Handle, steps: readonly string[] = MIGRATIONS): void {
  const owner = ownership(db);
  invariant(owner.whose === "ours", "bringForward on a file that is not ours");
  const before = new Set(namesIn(steps.slice(0, owner.revision)));
  const added = namesIn(steps.slice(owner.revision)).filter((name) => !before.has(name));
  const taken = has(db, added);
  // If all of them exist, they are ours, and the number of the schema is wrong.
  const isNumberWrong = taken.length > 0 && taken.length === added.length;
  if (isNumberWrong || taken.includes("dispatch_schema"))
    throw notWhole(db.filename, "dispatch_schema does not match the installed schema");
  if (taken.length > 0) throw new OutboxError("io", takenText(taken), "rename it, then try again");
  const triggers = statement<{ name: string; sql: string }>(
    db,
    `SELECT name, sql FROM main.sqlite_schema WHERE type = 'trigger' ORDER BY rowid`,
  ).all({});
  for (const [index, step] of steps.entries()) {
    if (index < owner.revision) continue;
    db.run(step);
    setRevision(db, index + 1);
  }
  // Replacing a view also drops the application's triggers on it.
  for (const { name, sql } of triggers)
    if (!before.has(name) && has(db, [name]).length === 0) statement(db, sql).run({});
}

function setRevision(db: Handle, revision: number): void {
  db.run(`UPDATE main.dispatch_schema SET version = ${Math.min(revision, SCHEMA_VERSION)}`);
  if (revision > BASELINE_REVISION)
    db.run(`UPDATE main.dispatch_schema SET revision = ${revision}`);
}

/**
 * The names of all tables, indexes, triggers and views that these texts create. The database of a
 * program may use one of them already.
 */
export function namesIn(texts: readonly string[]): string[] {
  const creates = /^CREATE (?:UNIQUE )?(?:TABLE|INDEX|TRIGGER|VIEW) main\.(\w+)/gm;
  return [...new Set(Array.from(texts.join("\n").matchAll(creates), (match) => match[1] ?? ""))];
}

/** Returns those of the names that exist in the database, in upper or lower case. */
function has(db: Handle, names: readonly string[]): string[] {
  return statement<{ name: string }>(
    db,
    `SELECT name FROM main.sqlite_schema
     WHERE name COLLATE NOCASE IN (SELECT value FROM json_each($names))
     ORDER BY name`,
  )
    .all({ names: JSON.stringify(names) })
    .map((row) => row.name);
}

/** The names of all tables, indexes, triggers and views, and each column as `table.column`. */
export function parts(db: Handle): string[] {
  return statement<{ part: string }>(
    db,
    `SELECT name AS part FROM main.sqlite_schema WHERE name NOT LIKE 'sqlite^_%' ESCAPE '^'
     UNION ALL
     SELECT owner.name || '.' || member.name
     FROM main.sqlite_schema AS owner JOIN pragma_table_info(owner.name, 'main') AS member
     WHERE owner.type = 'table'
     ORDER BY part`,
  )
    .all({})
    .map(({ part }) => part);
}
