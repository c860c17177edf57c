/** Records and restores a PostgreSQL database of a release, with its messages and its grants. */
import { $ } from "bun";
import { readFileSync, writeFileSync } from "node:fs";
import { hostClock } from "../../src/platform/host.ts";
import { Workstation } from "../support/workstation.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { admin, type Fresh, freshDatabase, freshRole } from "../fixtures/postgres/database.ts";
import { findPrograms } from "../fixtures/postgres/programs.ts";
import { fixtureOf, runWith, succeed } from "./releases.ts";
import { fill, SETTINGS } from "./scenario.ts";

export type Roles = Readonly<Record<"owner" | "enqueue" | "look" | "run", string>>;

/** Roles belong to the whole server, so a dump has placeholders such as `role_owner`. */
const PLACEHOLDER = /\brole_(owner|enqueue|look|run)\b/g;

const HOUR_S = 3_600;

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

/** Restores the database as if it had just been recorded, so that retention never removes a row. */
export async function restorePostgres(release: string, roles: Roles): Promise<Fresh> {
  const database = await freshDatabase();
  const dump = readFileSync(fixtureOf(release, "postgres.sql"), "utf8");
  const sql = movedTo(hostClock.now(), dump).replace(
    PLACEHOLDER,
    (_, role: keyof Roles) => roles[role],
  );
  await database.db.run(`${sql}; RESET ALL`);
  return database;
}

/** Moves the times in a dump's rows, so that the recording began an hour or two before `now`. */
function movedTo(now: number, dump: string): string {
  const began = Number(/^INSERT INTO outbox\.admin_events .*?\(1, (\d+)/m.exec(dump)?.[1]);
  if (Number.isNaN(began)) throw new Error("the dump does not say when it was recorded");
  // Samples begin at whole minutes and hours.
  const shiftS = (Math.floor((now - began) / HOUR_S) - 1) * HOUR_S;
  const move = (time: string): string =>
    Math.abs(Number(time) - began) < 24 * HOUR_S ? String(Number(time) + shiftS) : time;
  return dump.replace(/^INSERT INTO .*/gm, (row) => row.replace(/(?<![\w.])\d{10}\b/g, move));
}
