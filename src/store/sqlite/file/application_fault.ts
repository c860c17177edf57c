/**
 * Finds the application's trigger or view in which one of our statements has failed.
 *
 * SQLite compiles a trigger as part of the statement that fires it, and its message does not say
 * where a name stands: "no such column: status" may be about our table or the application's. So the
 * schema decides. The fault is the application's if its code runs with our statements and uses that
 * name, and if our own schema is complete.
 */
import { OutboxError } from "../../../core/errors.ts";
import { orNull } from "../../../platform/system.ts";
import type { DriverOption } from "../driver.ts";
import { checksumOf, entriesAt, storedParts } from "../revisions.ts";
import { partsIn, SCHEMA, type SchemaObject } from "../schema.ts";
import { column, type Handle, openAside, statement } from "../sqlite.ts";
import { SCHEMA_REVISION, schemaOf } from "../version.ts";
import { changedPart } from "./foreign_code.ts";

/** SQLite's messages for code that does not fit the schema. A group is a name that the code uses. */
const MISFITS: readonly RegExp[] = [
  /^no such (?:table|column|index|function): (?:.*\.)?(.+)$/,
  /^table .+ has no column named (.+)$/,
  /^table (?:.*\.)?(.+) has \d+ columns but \d+ values/,
  /^\d+ values for \d+ columns$/,
  /^ambiguous column name: (?:.*\.)?(.+)$/,
  /^expected \d+ columns for '(.+)' but got/,
  /^cannot modify (.+) because it is a view$/,
];
/** How many triggers and views an error names. */
const MAX_SUSPECTS = 3;
const BUSY_MS = 1_000;

/** A table, view or trigger that outbox has not created. */
interface ForeignObject extends SchemaObject {
  /** The names and keywords of its SQL, in lower case. */
  readonly words: ReadonlySet<string>;
}

/**
 * @param source the connection on which the statement has failed, or the driver for a new one
 * @returns null unless the schema shows that the fault is the application's
 */
export function applicationFault(
  error: Error,
  path: string,
  source: Handle | DriverOption,
): OutboxError | null {
  const misfit = MISFITS.map((pattern) => pattern.exec(error.message)).find(Boolean);
  if (misfit == null) return null;

  const name = misfit[1]?.toLowerCase();
  const suspects = orNull(() => {
    if ("query" in source) return suspectsIn(source, name);
    using db = openAside(source, path, BUSY_MS);
    return suspectsIn(db, name);
  });
  if (suspects === null || suspects.length === 0) return null;

  const where = suspects.slice(0, MAX_SUSPECTS).join(", or in ");
  const message = `database ${path}: a statement failed in ${where} (${error.message})`;
  return new OutboxError("io", message, "fix or drop that object", {
    cause: error,
    limitedTo: "this write",
  });
}

/** Describes the triggers and views that may have failed. Returns none if our schema is damaged. */
function suspectsIn(db: Handle, name: string | undefined): string[] {
  const revision = schemaOf(db)?.state?.revision;
  if (revision === undefined) return [];

  const ourNames = new Set(entriesAt(revision).map((entry) => entry.name));
  const foreign = [...storedParts(db), ...temporaryParts(db)]
    .filter((part) => part.type !== "index" && !ourNames.has(part.name))
    .map((part) => ({ ...part, words: wordsOf(part.sql) }));
  const suspects = codeReachedFrom(ourNames, foreign).filter(
    ({ words }) => name === undefined || words.has(name),
  );
  if (suspects.length === 0 || !isOurSchemaComplete(db, revision)) return [];

  return suspects.map((suspect) => describe(suspect, foreign));
}

/** @example "trigger log on dispatch_outbox, which was added outside outbox and uses table audit" */
function describe(suspect: ForeignObject, foreign: readonly ForeignObject[]): string {
  const { type, name, owner, words } = suspect;
  const used = foreign
    .filter((each) => each.type !== "trigger" && each.name !== owner)
    .filter((each) => words.has(each.name.toLowerCase()))
    .map((each) => `${each.type} ${each.name}`);

  const subject = type === "trigger" ? `trigger ${name} on ${owner}` : `view ${name}`;
  const uses = used.length === 0 ? "" : ` and uses ${used.join(" and ")}`;
  return `${subject}, which was added outside outbox${uses}`;
}

/** An application may have temporary triggers on the connection that it passes to the library. */
function temporaryParts(db: Handle): SchemaObject[] {
  return statement<SchemaObject>(
    db,
    `SELECT type, name, tbl_name AS owner, sql FROM temp.sqlite_schema WHERE sql IS NOT NULL`,
  ).all({});
}

/** Returns the triggers and views that a statement on these tables can run, the nearest first. */
function codeReachedFrom(
  tables: ReadonlySet<string>,
  foreign: readonly ForeignObject[],
): ForeignObject[] {
  // A change goes on from a table to those whose foreign keys name it.
  const links = foreign.flatMap((part) => {
    const from = part.type === "table" ? parentsOf(part) : [part.owner.toLowerCase()];
    return from.map((name) => ({ name, part }));
  });
  const linksByName = Map.groupBy(links, ({ name }) => name);

  const code: ForeignObject[] = [];
  const reached = new Set(tables);
  for (const name of reached)
    for (const { part } of linksByName.get(name) ?? []) {
      if (part.type === "table") reached.add(part.name.toLowerCase());
      else {
        code.push(part);
        for (const word of part.words) reached.add(word);
      }
    }
  return code;
}

/** Returns the tables that the foreign keys of a table refer to. */
function parentsOf({ sql }: SchemaObject): string[] {
  const clauses = sql.split(/\bREFERENCES\b/i).slice(1);
  return clauses.flatMap((clause) => [...wordsOf(clause)].slice(0, 1));
}

/** A comment or a string, which names nothing, or else a name in quotes or a plain word. */
const TOKEN =
  /--.*|\/\*[^]*?(?:\*\/|$)|'[^']*'|["`[](?<quoted>[^"`[\]]*)["`\]]|(?<plain>[\w$\P{ASCII}]+)/gu;

function wordsOf(sql: string): Set<string> {
  const words = Array.from(
    sql.matchAll(TOKEN),
    ({ groups }) => groups?.["quoted"] ?? groups?.["plain"],
  );
  return new Set(words.flatMap((word) => word?.toLowerCase() ?? []));
}

/** An application may have added columns to our tables, and a later release may have changed code. */
function isOurSchemaComplete(db: Handle, revision: number): boolean {
  if (revision <= SCHEMA_REVISION && changedPart(db, revision) !== null) return false;

  const stored = storedParts(db);
  const checksums = new Set(stored.map(checksumOf));
  const changed = entriesAt(revision).filter(
    ({ type, checksum }) => type === "table" && !checksums.has(checksum),
  );
  return changed.every(({ name }) => {
    const exists = stored.some((part) => part.type === "table" && part.name === name);
    return exists && hasOurColumns(db, name);
  });
}

function hasOurColumns(db: Handle, table: string): boolean {
  const definition = partsIn(SCHEMA).find(({ name }) => name === table);
  if (definition === undefined) return false;

  using model = openAside(db);
  model.query(definition.sql).run({});
  const columnsIn = (each: Handle): string[] =>
    column(each, `SELECT name FROM pragma_table_info($table, 'main')`, { table });
  const found = new Set(columnsIn(db));
  return columnsIn(model).every((name) => found.has(name));
}
