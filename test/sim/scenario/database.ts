/**
 * The database of the scenarios. It is in memory, and is emptied after each scenario instead of
 * made anew, so that its statements stay prepared.
 */
import { Database } from "bun:sqlite";
import type { Production } from "../production.ts";
import { watch } from "./journal.ts";

export function newDatabase({ install }: Production): Database {
  const db = new Database(":memory:", { strict: true });
  install(db);
  for (const name of tables(db))
    db.run(`CREATE TEMP TABLE sim_first_${name} AS SELECT * FROM main.${name}`);
  watch(db);
  db.run(`CREATE TEMP TRIGGER sim_refuses BEFORE INSERT ON main.dispatch_outbox WHEN NEW.deliver_to = 'nobody'
    BEGIN SELECT RAISE(ABORT, 'nobody gets anything'); END`);
  return db;
}

/** Empties a database to the state before the first scenario. */
export function empty(db: Database): void {
  // Deletes twice, because the triggers of one table write to others.
  for (const name of [...tables(db), ...tables(db)])
    if (hasRows(db, `main.${name}`)) db.run(`DELETE FROM main.${name}`);
  for (const name of tables(db))
    if (hasRows(db, `sim_first_${name}`))
      db.run(`INSERT INTO main.${name} SELECT * FROM sim_first_${name}`);
  db.run("DELETE FROM sqlite_sequence");
  db.run("DELETE FROM sim_seen");
}

/** Deleting from an empty table costs as much as deleting rows, so this is asked first. */
function hasRows(db: Database, table: string): boolean {
  return db.query(`SELECT 1 FROM ${table} LIMIT 1`).get() !== null;
}

/** Returns all tables but the one that nobody can change. */
function tables(db: Database): string[] {
  return db
    .query<{ name: string }, []>(
      "SELECT name FROM main.sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite_%' AND name <> 'dispatch_edges'",
    )
    .all()
    .map(({ name }) => name);
}
