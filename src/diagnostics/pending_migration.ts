/** The advice for a PostgreSQL schema that its owner has yet to migrate. Pure. */
import { commandIn, type Naming } from "../core/ref.ts";
import { quoted } from "../core/text.ts";
import { inShell } from "./fixes.ts";
import { type Problem, problem } from "./problems.ts";

export interface PendingMigration {
  /** The revision of the database. */
  readonly from: number;
  /** The revision of this program. */
  readonly to: number;
  /** A login with the rights of the schema's owner; null if the current role has them. */
  readonly login: string | null;
}

interface Database {
  readonly path: string;
  readonly naming: Naming;
}

/** @param source the name of the source; null if there is only one */
export function migrationProblem(
  pending: PendingMigration,
  database: Database,
  source: string | null,
): Problem {
  const { from, to, login } = pending;
  const schema = source === null ? "the schema" : `the schema of ${source}`;
  const label = login === null ? "Migrate" : "Migrate as the owner";
  return problem({
    weight: "kept",
    tone: "waits",
    why: `A migration is pending: ${schema} is at revision ${from} of ${to}`,
    whatNext: "Newer features and fixes are off until it is migrated.",
    fixes: [inShell(label, migrateCommand(pending, database))],
  });
}

/** Returns the line for a log, without the fix. */
export function migrationLine({ from, to }: PendingMigration, path: string): string {
  return (
    `a migration is pending in database ${path} (revision ${from} of ${to}), ` +
    "so newer features and fixes are off"
  );
}

export function migrateCommand({ login }: PendingMigration, { path, naming }: Database): string {
  if (login === null) return commandIn("migrate", naming);
  const user = encodeURIComponent(login);
  const url = path.replace(/\/\/(?:[^/?]*@)?/, `//${user}@`).replace(/(?<=[?&]user=)[^&]*/g, user);
  return `outbox migrate --db ${quoted(url)}`;
}
