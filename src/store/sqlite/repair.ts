/** Restores the parts of the schema that a tool such as drizzle-kit or Prisma has dropped. */
import { invariant, OutboxError } from "../../core/errors.ts";
import { invalidSchema, restoreHint } from "../schema_errors.ts";
import { installCommand } from "./file/ownership.ts";
import { install, namesIn, replaceDefinitions } from "./migrate.ts";
import { entriesAt, storedParts } from "./revisions.ts";
import { DEFINITIONS, dropSql, partsIn, SCHEMA, toReplace } from "./schema.ts";
import type { Handle } from "./sqlite.ts";
import { BASELINE_REVISION, readSchemaState, SCHEMA_REVISION, TABLES } from "./version.ts";

function storedNames(db: Handle): Set<string> {
  return new Set(storedParts(db).map(({ name }) => name));
}

/** An application may use one of our names by chance, but not three. */
function wasInstalled(found: ReadonlySet<string>): boolean {
  const names = namesIn([SCHEMA]).filter((name) => name.startsWith("dispatch_") && found.has(name));
  return names.length >= 3;
}

/** Such a schema may lack any of our parts. Only the release that made it knows what it needs. */
export function hasLaterRevision(db: Handle): boolean {
  return (readSchemaState(db)?.revision ?? 0) > SCHEMA_REVISION;
}

/** Whether anything is missing from a schema that is up to date. This only reads. */
export function needsRepair(db: Handle): boolean {
  if (hasLaterRevision(db)) return false;
  const found = storedNames(db);
  return namesIn([SCHEMA]).some((name) => !found.has(name));
}

/**
 * Recreates missing views, triggers and indexes in the caller's transaction. An older schema gets
 * them with its upgrade. If no table is left, an empty outbox replaces the leftover views.
 * @returns a warning if data was lost, otherwise null
 * @throws OutboxError `io` if some of the other tables are lost, because the rest may be worth
 *   recovering
 */
export function repair(db: Handle): string | null {
  const found = storedNames(db);
  if (!wasInstalled(found)) return null;

  if (!TABLES.some((name) => found.has(name))) {
    for (const part of DEFINITIONS) if (part.type === "view") db.run(dropSql(part));
    install(db);
    return (
      `the outbox tables in ${db.filename} had been dropped, and their messages are lost; ` +
      "empty tables were created. Exclude them from your schema tool (docs/orms.md)"
    );
  }

  const revision = readSchemaState(db)?.revision;
  const lost = lostTables(db, revision || BASELINE_REVISION);
  // No message depends on the progress, so its table may begin anew.
  const isOnlyProgressLost = lost.length === 1 && lost[0] === "dispatch_progress";
  if (isOnlyProgressLost) db.run(definitionOf("dispatch_progress"));
  else if (lost.length > 0)
    throw new OutboxError(
      "io",
      `database ${db.filename} has lost outbox tables: ${lost.join(", ")}`,
      `${restoreHint(db.filename)}, or remove the other tables (docs/reference/sqlite.md) and install again`,
    );

  const missing = toReplace(({ name }) => !found.has(name));
  // The list of lanes that are set aside may have missed changes while triggers were missing.
  const changes = missing.length > 0 ? ["DELETE FROM main.dispatch_aside_lanes"] : [];
  if (revision === SCHEMA_REVISION) replaceDefinitions(db, missing, changes);
  return null;
}

function definitionOf(name: string): string {
  const part = partsIn(SCHEMA).find((each) => each.name === name);
  invariant(part !== undefined, "the schema defines its own tables");
  return part.sql;
}

/** The tables of this revision that the database lacks. Those of a later one are unknown. */
export function lostTables(db: Handle, revision: number): string[] {
  if (revision > SCHEMA_REVISION) return [];
  const found = storedNames(db);
  return entriesAt(revision)
    .filter(({ type, name }) => type === "table" && !found.has(name))
    .map(({ name }) => name);
}

/** The error for a schema that `repair` can restore. */
export function repairable(path: string, why: string, cause?: unknown): OutboxError {
  const fix = { label: "Restore it", command: installCommand(path) };
  const hint = `restore it with install() or \`${fix.command}\``;
  return new OutboxError("io", invalidSchema(path, why).message, hint, { cause, fix });
}
