/** Restores the parts of the schema that a tool such as drizzle-kit or Prisma has dropped. */
import { OutboxError } from "../../core/errors.ts";
import { notWhole } from "../schema_errors.ts";
import { installCommand } from "./file/ownership.ts";
import { install, MIGRATIONS, namesIn, SCHEMA } from "./migrate.ts";
import { type Handle, openAside, statement } from "./sqlite.ts";
import { BASELINE_REVISION, readSchemaState, SCHEMA_REVISION, TABLES } from "./version.ts";

interface Part {
  readonly type: "table" | "index" | "view" | "trigger";
  readonly name: string;
  readonly owner: string;
  readonly sql: string;
}

/** Lists the schema in the order of creation. */
function partsOf(db: Handle): Map<string, Part> {
  const rows = statement<Part>(
    db,
    `SELECT type, name, tbl_name AS owner, sql FROM main.sqlite_schema
     WHERE name NOT LIKE 'sqlite^_%' ESCAPE '^' ORDER BY rowid`,
  ).all({});
  return new Map(rows.map((part) => [part.name, part]));
}

function expectedParts(db: Handle, revision: number): Part[] {
  using model = openAside(db);
  install(model, MIGRATIONS.slice(0, revision));
  return [...partsOf(model).values()];
}

/** An application may use one of our names by chance, but not three. */
function wasInstalled(found: ReadonlyMap<string, Part>): boolean {
  const names = namesIn([SCHEMA]).filter((name) => name.startsWith("dispatch_") && found.has(name));
  return names.length >= 3;
}

/** Whether anything is missing from a schema that is up to date. This only reads. */
export function needsRepair(db: Handle): boolean {
  const found = partsOf(db);
  return namesIn([SCHEMA]).some((name) => !found.has(name));
}

/**
 * Recreates missing views, triggers and indexes in the caller's transaction, at the database's own
 * revision. If no table is left, installs an empty outbox in place of the leftover views.
 * @returns a warning if data was lost, otherwise null
 * @throws OutboxError `io` if only some tables are lost, because the rest may be worth recovering
 */
export function repair(db: Handle): string | null {
  const found = partsOf(db);
  if (!wasInstalled(found)) return null;
  if (!TABLES.some((name) => found.has(name))) {
    for (const { type, name } of expectedParts(db, SCHEMA_REVISION))
      if (type === "view") db.run(`DROP VIEW IF EXISTS main.${name}`);
    install(db);
    return (
      `the outbox tables in ${db.filename} had been dropped, and their messages are lost; ` +
      "empty tables were created. Exclude them from your schema tool (docs/orms.md)"
    );
  }

  const revision = readSchemaState(db)?.revision;
  const expected = expectedParts(db, revision || BASELINE_REVISION);
  const missing = expected.filter(({ name }) => !found.has(name));
  const lost = missing.filter(({ type }) => type === "table").map(({ name }) => name);
  if (lost.length > 0)
    throw new OutboxError(
      "io",
      `database ${db.filename} has lost outbox tables: ${lost.join(", ")}`,
      "restore a backup, or remove the remaining tables (docs/sql.md) and install again",
    );
  if (!revision || revision > SCHEMA_REVISION) return null;

  // The order of creation decides the order of firing, so a table's triggers are replaced together.
  const owners = missing.filter(({ type }) => type === "trigger").map(({ owner }) => owner);
  for (const { type, name, owner, sql } of expected) {
    if (type === "trigger" && owners.includes(owner)) db.run(`DROP TRIGGER IF EXISTS main.${name}`);
    else if (found.has(name)) continue;
    db.run(sql.replace(name, `main.${name}`));
  }
  return null;
}

/** The error for a schema that `repair` can restore. */
export function repairable(path: string, why: string, cause?: unknown): OutboxError {
  const hint = `restore it with install() or \`${installCommand(path)}\``;
  return new OutboxError("io", notWhole(path, why).message, hint, { cause });
}
