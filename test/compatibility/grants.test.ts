/** A migration keeps what a role could do, and shows it no messages that it could not read. */
import { describe, expect, test } from "bun:test";
import { installSql } from "../../src/store/install_sql.ts";
import { install, prepare } from "../../src/store/postgres/migrate.ts";
import { MIGRATIONS } from "../../src/store/postgres/schema.ts";
import { readSchemaState } from "../../src/store/postgres/version.ts";
import { inProcess } from "../support/in_process.ts";
import { Workstation } from "../support/workstation.ts";
import { asUser, clientAt } from "../fixtures/postgres/connecting.ts";
import { type Fresh, freshRole, uniqueName } from "../fixtures/postgres/database.ts";
import { resultOf } from "../fixtures/postgres/program.ts";
import { freshRoles, restorePostgres } from "./postgres_dump.ts";
import { COMPATIBLE, PREVIOUS } from "./releases.ts";
import { SETTINGS } from "./scenario.ts";
import { orLong, sample } from "../support/long.ts";

const DML = "SELECT, INSERT, UPDATE, DELETE";
const onAll = (privileges: string, objects: string): string =>
  `GRANT ${privileges} ON ALL ${objects} IN SCHEMA outbox TO $role;`;
const FUNCTIONS = onAll("EXECUTE", "FUNCTIONS");
const EVERYTHING = onAll("ALL", "TABLES") + onAll("ALL", "SEQUENCES") + FUNCTIONS;

/** What the triggers of release 0.2.0 need from a role that writes messages with its own SQL. */
const FOR_TRIGGERS = `GRANT SELECT ON outbox.dispatch_sleepers TO $role;
  GRANT INSERT ON outbox.status_transitions, outbox.dispatch_uncounted, outbox.dispatch_marks TO $role;
  GRANT EXECUTE ON FUNCTION outbox.clock, outbox.short_key TO $role;`;

/** Grants the columns that the messages have now, except those that match. */
const onColumns = (privilege: string, except: string): string => `DO $$ BEGIN EXECUTE (
  SELECT format('GRANT ${privilege} (%s) ON outbox.dispatch_outbox TO $role', string_agg(attname, ','))
  FROM pg_attribute WHERE attrelid = 'outbox.dispatch_outbox'::regclass AND attnum > 0
    AND attname !~ '${except}'); END $$;`;

const RUNS = [
  "enqueue --kind k --to d",
  "enqueue --kind k --to failing --max-attempts 1",
  "run --once",
  "retry --status dead_letter",
  "purge --status delivered",
];
const READS = ["ls", "show 4", "status --prometheus", "status"];
const SELECT = "SELECT * FROM outbox.dispatch_outbox";
const ENQUEUE = "SELECT outbox.enqueue('k', 'd')";

interface Role {
  readonly grants: string;
  /** Command lines, and statements if they begin with a capital. */
  readonly does: readonly string[];
  readonly readsMessages: boolean;
}

const ROLES: Readonly<Record<string, Role>> = {
  everything: { grants: EVERYTHING, does: [...RUNS, ...READS], readsMessages: true },
  "reads and writes": {
    grants: onAll(DML, "TABLES") + FUNCTIONS,
    does: [...RUNS, ...READS],
    readsMessages: true,
  },
  "updates all columns but the body": {
    grants: `${onAll(DML, "TABLES") + FUNCTIONS} REVOKE UPDATE ON outbox.dispatch_outbox FROM $role;
      ${onColumns("UPDATE", "^payload")}`,
    does: RUNS,
    readsMessages: true,
  },
  reader: { grants: onAll("SELECT", "TABLES") + FUNCTIONS, does: READS, readsMessages: true },
  "reads all columns": { grants: onColumns("SELECT", "^-"), does: [SELECT], readsMessages: true },
  "reads no bodies": {
    grants: `${onAll("SELECT", "TABLES") + FUNCTIONS}
      REVOKE SELECT ON outbox.dispatch_outbox, outbox.dispatch_whole FROM $role;
      ${onColumns("SELECT", "^payload")}`,
    does: ["status --prometheus"],
    readsMessages: false,
  },
  "has all functions": { grants: FUNCTIONS, does: [ENQUEUE], readsMessages: false },
  "has one function": {
    grants: `GRANT EXECUTE ON FUNCTION outbox.enqueue TO $role`,
    does: [ENQUEUE],
    readsMessages: false,
  },
  "has one table": {
    grants: `GRANT ALL ON outbox.dispatch_destinations TO $role`,
    does: ["DELETE FROM outbox.dispatch_destinations"],
    readsMessages: false,
  },
  inserts: {
    grants: `${FOR_TRIGGERS} GRANT INSERT ON outbox.dispatch_outbox TO $role`,
    does: [
      `INSERT INTO outbox.dispatch_outbox (id, kind, deliver_to, payload, next_attempt_at, created_at, updated_at)
       VALUES (md5(random()::text), 'k', 'raw', '{}', 4e9, 1, 1)`,
    ],
    readsMessages: false,
  },
  updates: {
    grants: `${FOR_TRIGGERS}
      GRANT SELECT (deliver_to), UPDATE (reason_code, source) ON outbox.dispatch_outbox TO $role`,
    does: [
      `UPDATE outbox.dispatch_outbox SET reason_code = 'dispatch.pending.operator_retry', source = 'operator'
       WHERE deliver_to = 'raw'`,
    ],
    readsMessages: false,
  },
  deletes: {
    grants: `${FOR_TRIGGERS} GRANT SELECT (deliver_to), DELETE ON outbox.dispatch_outbox TO $role`,
    does: [`DELETE FROM outbox.dispatch_outbox WHERE deliver_to = 'raw'`],
    readsMessages: false,
  },
};

/** A revision that adds every sort of object, and shows messages in new places. */
const FUTURE = `CREATE TABLE outbox.bodies (n serial, body text);
  CREATE VIEW outbox.texts AS SELECT payload FROM outbox.dispatch_outbox;
  ALTER TABLE outbox.dispatch_outbox ADD COLUMN attachment text;
  CREATE FUNCTION outbox.any_text() RETURNS text STABLE SECURITY DEFINER
    RETURN (SELECT max(payload) FROM outbox.dispatch_outbox);
  CREATE FUNCTION outbox.touch() RETURNS int RETURN 1;`;

const NEW_READS = [
  "SELECT body FROM outbox.bodies",
  "SELECT payload FROM outbox.texts",
  "SELECT attachment FROM outbox.dispatch_outbox",
  "SELECT outbox.any_text()",
];

const UPGRADES: Readonly<Record<string, (database: Fresh) => Promise<unknown>>> = {
  migrate: async (database) => expect(await failuresOf(database.address, ["migrate"])).toEqual([]),
  "migrate --sql": async ({ db }) => {
    const from = (await readSchemaState(db))?.revision ?? 0;
    await db.run(`${installSql("postgres", { from })} SELECT`);
  },
  "install()": async ({ address }) => {
    await using client = clientAt(address);
    await install(client);
  },
};

async function grantTo({ db }: Fresh, role: string, grants: string): Promise<void> {
  await db.run(`GRANT USAGE ON SCHEMA outbox TO $role; ${grants}`.replaceAll("$role", role));
}

async function roleWith(database: Fresh, grants: string): Promise<string> {
  const role = await freshRole();
  await grantTo(database, role, grants);
  return asUser(role, database.address);
}

const isSql = (step: string): boolean => /^[A-Z]/.test(step);

/** Returns the steps that fail, each with its error. `status` may exit 1 for a problem. */
async function failuresOf(address: string, steps: readonly string[]): Promise<string[]> {
  using place = new Workstation().settings({ ...SETTINGS, database: address });
  await using client = clientAt(address);
  const failures: string[] = [];
  for (const step of steps) {
    if (isSql(step)) {
      await client.run(step).catch((error: Error) => failures.push(`${step}: ${error.message}`));
      continue;
    }
    const result = await inProcess(step.split(" "), { cwd: place.home, env: place.env() });
    const output = result.stdout + result.stderr;
    if (result.code > Number(step === "status") || output.includes("denied"))
      failures.push(`${step}: ${output}`);
  }
  return failures;
}

/** Makes the triggers take the path of a fallback, which uses the most tables. */
const FALL_BACK = `INSERT INTO outbox.dispatch_routes VALUES ('k', false, 3600)`;

/** The first release has every migration ahead of it, and the last one is what most users have. */
const FROM = orLong([COMPATIBLE[0], PREVIOUS], [...COMPATIBLE]);

describe.each(FROM)("from release %s", (release) => {
  test("hand-made roles keep working, also through a future revision, and read nothing more", async () => {
    await using database = await restorePostgres(release, await freshRoles());
    const roles: (Role & { name: string; address: string })[] = [];
    for (const [name, role] of Object.entries(ROLES))
      roles.push({ ...role, name, address: await roleWith(database, role.grants) });
    // Since 0.3.0, the triggers need more than `FOR_TRIGGERS`.
    const working = roles.filter(
      ({ grants }) => ["05bde28", "a25a2cf"].includes(release) || !grants.includes(FOR_TRIGGERS),
    );
    // Commands refuse a schema that needs a migration.
    for (const { name, address, does } of working)
      expect([name, await failuresOf(address, does.filter(isSql))]).toEqual([name, []]);

    await using owner = clientAt(database.address);
    await prepare(owner, "refuse", [...MIGRATIONS, FUTURE]);

    for (const { name, address, does, readsMessages } of working) {
      await database.db.run(`${FALL_BACK} ON CONFLICT DO NOTHING`);
      expect([name, await failuresOf(address, does)]).toEqual([name, []]);
      if (readsMessages) continue;
      const reads = [...NEW_READS, SELECT];
      if (name !== "reads no bodies") reads.push("SELECT copy_id FROM outbox.dispatch_fallbacks");
      expect([name, (await failuresOf(address, reads)).length]).toEqual([name, reads.length]);
    }
    const writes = ["INSERT INTO outbox.bodies (body) VALUES ('')", "DELETE FROM outbox.bodies"];
    for (const { name, address, does } of working) {
      const isRunner = does.includes("run --once");
      const steps = isRunner ? [...writes, ...NEW_READS, "SELECT outbox.touch()"] : writes;
      const failed = (await failuresOf(address, steps)).length;
      expect([name, failed]).toEqual([name, isRunner ? 0 : writes.length]);
    }
  });
});

describe.each(sample(1, ["05bde28", "a25a2cf"]))("from release %s", (release) => {
  test.each(Object.entries(UPGRADES))("%s keeps the grants of a group", async (_, upgrade) => {
    await using database = await restorePostgres(release, await freshRoles());
    const [group, member] = [`"${uniqueName()} ""%s"" 'é', =/"`, await freshRole()];
    await database.db.run(`CREATE ROLE ${group} ROLE ${member}`);
    await grantTo(database, group, EVERYTHING);
    await upgrade(database);
    const address = asUser(member, database.address);
    expect(await failuresOf(address, [...RUNS, ...READS])).toEqual([]);
    await database.db.run(`REVOKE ${group} FROM ${member}`);
    expect(await resultOf(database.db.run(`DROP ROLE ${member}`))).toBe("ok");
  });

  test("grants to PUBLIC are kept", async () => {
    await using database = await restorePostgres(release, await freshRoles());
    await grantTo(database, "PUBLIC", EVERYTHING);
    await UPGRADES["migrate"]?.(database);
    const address = asUser(await freshRole(), database.address);
    expect(await failuresOf(address, [...RUNS, ...READS])).toEqual([]);
  });

  test("roles keep the functions that they used through PUBLIC, and a reader cannot enqueue", async () => {
    await using database = await restorePostgres(release, await freshRoles());
    await database.db.run(FUNCTIONS.replace("$role", "PUBLIC"));
    const runner = await roleWith(database, onAll(DML, "TABLES"));
    const reader = await roleWith(database, onAll("SELECT", "TABLES"));
    await UPGRADES["migrate"]?.(database);
    const handled = `SELECT outbox.handled(repeat('a', 32))`;
    expect(await failuresOf(runner, [...RUNS, ENQUEUE, handled])).toEqual([]);
    expect(await failuresOf(reader, READS)).toEqual([]);
    expect(await failuresOf(reader, [ENQUEUE, handled])).toHaveLength(2);
  });
});

test("a migration keeps a REVOKE, a grant option and the limits of row security", async () => {
  const roles = await freshRoles();
  await using database = await restorePostgres("a25a2cf", roles);
  const delegate = await roleWith(
    database,
    onAll("SELECT", "TABLES").replace(";", " WITH GRANT OPTION"),
  );
  const tenant = await roleWith(database, `GRANT SELECT ON outbox.dispatch_outbox TO $role`);
  await database.db.run(`ALTER TABLE outbox.dispatch_outbox ENABLE ROW LEVEL SECURITY;
    REVOKE EXECUTE ON FUNCTION outbox.handled FROM ${roles.enqueue}`);
  await using owner = clientAt(database.address);
  await prepare(owner, "refuse", [...MIGRATIONS, FUTURE]);

  const handled = `SELECT outbox.handled(repeat('a', 32))`;
  expect(await failuresOf(asUser(roles.enqueue, database.address), [handled])).toHaveLength(1);
  expect(await failuresOf(tenant, NEW_READS.slice(0, 2))).toHaveLength(2);
  const friend = await freshRole();
  await grantTo(database, friend, "");
  await failuresOf(delegate, [`GRANT SELECT ON outbox.bodies TO ${friend}`]);
  expect(await failuresOf(asUser(friend, database.address), NEW_READS.slice(0, 1))).toEqual([]);
});
