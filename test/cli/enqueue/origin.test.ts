/**
 * The origin of a message, with the built program: where it comes from, who gets it, and that a
 * command passes it on.
 */
import { expect } from "bun:test";
import { join } from "node:path";
import { BINARY, ID } from "../../support/home.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";

const TO = ["enqueue", "--kind", "k", "--to", "d"];
const FLAGS = [
  "--tenant-id",
  "acme",
  "--user-id",
  "u-1",
  "--user-roles",
  "reader,writer",
  "--correlation-id",
  "c-1",
];
const FROM_FLAGS = {
  tenant_id: "acme",
  user_id: "u-1",
  user_roles: "reader,writer",
  correlation_id: "c-1",
};
const ENV = {
  OUTBOX_TENANT_ID: "env-t",
  OUTBOX_USER_ID: "env-u",
  OUTBOX_USER_ROLES: "env-r",
  OUTBOX_CORRELATION_ID: "env-c",
};
const FROM_ENV = {
  tenant_id: "env-t",
  user_id: "env-u",
  user_roles: "env-r",
  correlation_id: "env-c",
};
const NONE = { tenant_id: null, user_id: null, user_roles: null, correlation_id: null };

test("a flag overrides the environment, and an empty variable counts as unset", async () => {
  using place = new Workstation();
  await place.run([...TO, ...FLAGS], { stdout: ID }, { env: ENV });
  await place.run([...TO, "--user-id", "u-1"], { stdout: ID }, { env: ENV });
  await place.run(TO, { stdout: ID }, { env: { OUTBOX_TENANT_ID: "", OUTBOX_USER_ROLES: "" } });
  await place.run(["revive", "seat-1", "--reset-epoch", "0"], { stdout: ID }, { env: ENV });
  const wanted = [FROM_FLAGS, { ...FROM_ENV, user_id: "u-1" }, NONE, FROM_ENV];
  expect(place.rows()).toMatchObject(wanted);
  expect(await place.json(["ls", "--oldest"])).toMatchObject(wanted);
});

test("in a batch the line beats the flag, and the flag the environment", async () => {
  using place = new Workstation();
  const stdin =
    '{"kind":"k","deliver_to":"d","tenant_id":"line","user_id":null}\n{"kind":"k","deliver_to":"d"}\n';
  await place.run(
    ["enqueue", "--batch", "-", "--tenant-id", "flag", "--user-id", "flag"],
    { stdout: /./ },
    { stdin, env: ENV },
  );
  expect(place.rows()).toMatchObject([
    { ...FROM_ENV, tenant_id: "line", user_id: "flag", user_roles: null },
    { ...FROM_ENV, tenant_id: "flag", user_id: "flag", user_roles: null },
  ]);
});

const OUTBOX = `"${BINARY}"`;
const SECOND = `${OUTBOX} enqueue --kind second --to d`;
const AS_GLOBEX = "OUTBOX_TENANT_ID=globex";
const GLOBEX = { ...FROM_FLAGS, tenant_id: "globex", user_id: null, user_roles: null };
const PROGRAM = `import { Database } from "bun:sqlite";
  import { OutboxClient } from "${join(import.meta.dir, "../../../src/index.ts")}";
  const db = new Database(process.env.OUTBOX_DB);
  new OutboxClient(db).enqueue(db, "second", {}, { deliver_to: "d" });`;

testMatrix(2, [
  [`${SECOND} --tenant-id globex`, GLOBEX],
  [`${SECOND} --tenant-id acme`, FROM_FLAGS],
  [`${SECOND} --tenant-id globex --user-id u-1`, { ...GLOBEX, user_id: "u-1" }],
  [`echo '{"tenant_id":"globex"}' | ${SECOND} --batch -`, GLOBEX],
  [`${AS_GLOBEX} ${SECOND}`, GLOBEX],
  [`${AS_GLOBEX} ${SECOND} --tenant-id acme`, FROM_FLAGS],
  [`${AS_GLOBEX} OUTBOX_USER_ID=u-2 ${SECOND}`, { ...GLOBEX, user_id: "u-2" }],
  [`${AS_GLOBEX} ${OUTBOX} revive seat --reset-in 1h`, GLOBEX],
  [`${AS_GLOBEX} ${OUTBOX} exec --kind second --to d -- false`, GLOBEX],
  [`${AS_GLOBEX} "${process.execPath}" -e '${PROGRAM}'`, GLOBEX],
])("a user and roles are inherited only within their tenant: %#", async (script, origin) => {
  const routes = { first: { notify_template: sh(`${script}; exit 0`) } };
  using place = new Workstation().settings({ dispatch: { notify_template: ["true"], routes } });
  await place.runLine(`enqueue --kind first --to d --now ${FLAGS.join(" ")}`);
  expect(place.rows()).toMatchObject([FROM_FLAGS, origin]);
});

rareTest("a user without a tenant is inherited by any tenant's message", async () => {
  using place = new Workstation();
  await place.runLine(`${TO.join(" ")} --tenant-id acme`, { env: { OUTBOX_USER_ID: "me" } });
  expect(place.rows()).toMatchObject([{ tenant_id: "acme", user_id: "me" }]);
});

test("show prints the origin as text and as JSON", async () => {
  using place = new Workstation();
  const id = await place.run([...TO, ...FLAGS], { stdout: ID });
  expect(await place.json(["show", id])).toMatchObject([FROM_FLAGS]);
  const page = await place.run(["show", id], { stdout: /./ });
  for (const line of [
    "tenant       acme",
    "user         u-1",
    "roles        reader,writer",
    "correlation  c-1",
  ])
    expect(page).toContain(`\n  ${line}\n`);
});

test("a duplicate reports that its origin differs, without a warning", async () => {
  using place = new Workstation();
  await place.run([...TO, "--dedup-key", "x", ...FLAGS], { stdout: ID });
  const [answer] = await place.json(
    [...TO, "--dedup-key", "x", "--user-id", "other"],
    {},
    { env: { OUTBOX_USER_ROLES: "reader" } },
  );
  expect(answer).toMatchObject({ outcome: "duplicate", differs: ["user_id", "user_roles"] });
});

rareTest(
  "roles are cut at a comma, and the error for an invalid value names its flag or variable",
  async () => {
    using place = new Workstation();
    await place.run([...TO, "--user-roles", `reader,${"x".repeat(510)}`], { stdout: ID });
    expect(place.row(1).user_roles).toBe("reader");
    const long = "x".repeat(65);
    for (const [args, env, stderr] of [
      [["--tenant-id", long], {}, /tenant_id .*65.*64/],
      [[], { OUTBOX_USER_ID: long }, /OUTBOX_USER_ID .*65.*64.*unset/],
      [[], { OUTBOX_USER_ROLES: "x".repeat(513) }, /OUTBOX_USER_ROLES .*512.*unset/],
      [[], { OUTBOX_CORRELATION_ID: "a\ufffd" }, /OUTBOX_CORRELATION_ID .*UTF-8.*unset/],
      [["--correlation-id", "a\ufffd"], {}, /--correlation-id .*UTF-8/],
    ] as const)
      await place.run([...TO, ...args], { code: 65, stderr }, { env });
    await place.run(
      ["revive", "s", "--reset-epoch", "0"],
      { code: 65, stderr: /^outbox: OUTBOX_TENANT_ID / },
      { env: { OUTBOX_TENANT_ID: long } },
    );
    await place.run(
      ["enqueue", "--batch", "-"],
      {
        code: 65,
        stderr: /line 1: user_id .*65.*64/,
      },
      { stdin: `{"kind":"k","deliver_to":"d","user_id":"${long}"}` },
    );
    // The flags replace this variable, so its wrong value does no harm.
    await place.run([...TO, ...FLAGS], { stdout: ID }, { env: { OUTBOX_TENANT_ID: long } });
    expect(place.rows()).toHaveLength(2);
  },
);

rareTest(
  "a command that enqueues passes on its message's origin, and never that of its runner",
  async () => {
    using place = new Workstation();
    const path = `${join(BINARY, "..")}:/usr/bin:/bin`;
    place.settings({
      dispatch: {
        env: { PATH: path },
        routes: {
          first: {
            notify_template: [
              "sh",
              "-c",
              'echo "$0" >> "$HOME/log"; outbox enqueue --kind second --to "$OUTBOX_DELIVER_TO"',
              "{correlation_id}",
            ],
          },
          second: {
            notify_template: [
              "sh",
              "-c",
              'env | grep -E "^OUTBOX_(TENANT|USER|CORRELATION)" | sort >> "$HOME/log" || true',
            ],
          },
        },
      },
    });
    await place.run(["enqueue", "--kind", "first", "--to", "with", ...FLAGS], { stdout: ID });
    await place.run(["enqueue", "--kind", "first", "--to", "without"], { stdout: ID });
    await place.run(["run", "--once"], {}, { env: ENV });
    await place.run(["run", "--once"], {}, { env: ENV });
    const second = place.rows().filter(({ kind }) => kind === "second");
    expect(second.map(({ status }) => status)).toEqual(["delivered", "delivered"]);
    expect(second.find(({ deliver_to }) => deliver_to === "with")).toMatchObject(FROM_FLAGS);
    expect(second.find(({ deliver_to }) => deliver_to === "without")).toMatchObject(NONE);
    expect(place.lines("log").toSorted()).toEqual([
      "OUTBOX_CORRELATION_ID=c-1",
      "OUTBOX_TENANT_ID=acme",
      "OUTBOX_USER_ID=u-1",
      "OUTBOX_USER_ROLES=reader,writer",
      "c-1",
    ]);
  },
);
