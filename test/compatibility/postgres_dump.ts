/** Records and restores a PostgreSQL database of a release, with its messages and its grants. */
import { $ } from "bun";
import { readFileSync, writeFileSync } from "node:fs";
import { Workstation } from "../cli/running.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { admin, type Fresh, freshDatabase, freshRole } from "../fixtures/postgres/database.ts";
import { findPrograms } from "../fixtures/postgres/programs.ts";
import { fixtureOf, runWith, succeed } from "./releases.ts";
import { fill, SETTINGS } from "./scenario.ts";

export type Roles = Readonly<Record<"owner" | "enqueue" | "look" | "run", string>>;

/** Roles belong to the whole server, so a dump has placeholders such as `role_owner`. */
const PLACEHOLDER = /\brole_(owner|enqueue|look|run)\b/g;

export async function freshRoles(): Promise<Roles> {
  return {
    owner: await freshRole(),
    enqueue: await freshRole(),
    look: await freshRole(),
    run: await freshRole(),
  };
}

/** Installs the schema as the owner, and gives each other role its access level. */
export async function installWithGrants(
  run: (line: string) => Promise<unknown>,
  database: Fresh,
  roles: Roles,
): Promise<void> {
  await admin.run(`GRANT CREATE ON DATABASE ${database.name} TO ${roles.owner}`);
  const db = `--db ${asUser(roles.owner, database.address)}`;
  await run(`migrate --install ${db}`);
  for (const level of ["enqueue", "look", "run"] as const)
    await run(`migrate --grant ${roles[level]} ${level} ${db}`);
}

export async function recordPostgres(release: string, binary: string): Promise<void> {
  await using database = await freshDatabase();
  const roles = await freshRoles();
  const address = asUser(roles.run, database.address);
  using place = new Workstation().settings({ ...SETTINGS, database: address });
  const run = runWith(binary, place);
  await installWithGrants((line) => succeed(run, line), database, roles);
  await fill(run);
  writeFileSync(place.file("crash"), "");
  await run(["run", "--once"]); // is killed, and leaves a claim behind

  const { bin } = await findPrograms();
  let dump = await $`${bin}/pg_dump --inserts --schema=outbox ${database.address}`.text();
  for (const [role, name] of Object.entries(roles)) dump = dump.replaceAll(name, `role_${role}`);
  // Only psql understands the lines that begin with a backslash.
  const sql = dump.replace(/^(?:\\.*|--.*)\n/gm, "").replace(/;\n{3,}/g, ";\n");
  await Bun.write(fixtureOf(release, "postgres.sql"), sql.trimStart());
}

export async function restorePostgres(release: string, roles: Roles): Promise<Fresh> {
  const database = await freshDatabase();
  const dump = readFileSync(fixtureOf(release, "postgres.sql"), "utf8");
  const sql = dump.replace(PLACEHOLDER, (_, role: keyof Roles) => roles[role]);
  await database.db.run(`${sql}; RESET ALL`);
  return database;
}
