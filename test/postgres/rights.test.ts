/** What a role can do with each right, and that it can do no more. The owner is no superuser. */
import { afterAll, expect, test } from "bun:test";
import { inProcess } from "../support/in_process.ts";
import { Workstation } from "../support/workstation.ts";
import { asUser, clientAt, failureOf } from "../fixtures/postgres/connecting.ts";
import { admin, freshRole, freshSchema, uniqueName } from "../fixtures/postgres/database.ts";

const schema = await freshSchema("");
const place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
afterAll(async () => {
  place[Symbol.dispose]();
  await schema[Symbol.asyncDispose]();
});

const as = (role: string): string[] => ["--db", asUser(encodeURIComponent(role), schema.address)];
const owner = await freshRole();
await admin.run(`ALTER SCHEMA ${schema.name} OWNER TO ${owner}`);
const roles = { enqueue: await freshRole(), look: await freshRole(), run: await freshRole() };
for (const [right, role] of Object.entries(roles))
  await place.runInProcess(["migrate", "--install", "--grant", role, right, ...as(owner)], {
    stdout: new RegExp(`granted ${right} to ${role}\n$`),
  });
const stranger = await freshRole();
await place.enqueue({}); // makes the file into which `move` moves

const BATCH = `{"kind":"k","deliver_to":"d","ordering_key":"a"}\n`.repeat(2);

// Each line works on what the lines before have left.
test.each([
  ["enqueue --kind k --to d --dedup-key a --ordering-key a", "enqueue run"],
  ["enqueue --batch -", "enqueue run"],
  ["revive s --reset-epoch 2000000000", "enqueue run"],
  ["hold --kind k", "run"],
  ["ls", "look run"],
  ["show 1", "look run"],
  ["status --json", "look run"],
  ["status", "look run"],
  ["resume --kind k", "run"],
  ["cancel 1", "run"],
  ["retry 1", "run"],
  ["run --once --dry-run", "run"],
  ["run --once", "run"],
  ["enqueue --kind k --to d --now", "run"],
  ["send --in 1h hi", "enqueue run"],
  ["inbox run 1 -- true", "run"],
  ["purge 1", "run"],
  ["purge --status delivered", "run"],
  ["enqueue --kind k --to e", "enqueue run"],
  ["move --all --into default", "run"],
  [`migrate --grant ${stranger} look`, ""],
])("%s is for: %s", async (line, allowed) => {
  for (const [right, role] of Object.entries({ nothing: stranger, ...roles })) {
    // The variable would also be the target of the move.
    const isMove = line.startsWith("move");
    const env = place.env(isMove ? {} : { OUTBOX_DB: asUser(role, schema.address) });
    const args = [...line.split(" "), ...(isMove ? as(role) : [])];
    const { code, stdout, stderr } = await inProcess(args, {
      cwd: place.home,
      env,
      stdin: BATCH,
    });
    const isDenied = /permission\s+denied|only the schema owner/.test(stdout + stderr);
    const said = `${right}: ${stdout}${stderr}`;
    expect(isDenied, said).toBe(!allowed.includes(right));
    // The exit code of `status` is its verdict.
    if (line !== "status") expect(code, said).toBe(isDenied ? 77 : 0);
  }
});

test("the functions for applications are granted to the enqueue right, and not to look", async () => {
  await using program = clientAt(asUser(roles.enqueue, schema.address));
  await using viewer = clientAt(asUser(roles.look, schema.address));
  for (const call of [`enqueue('k', 'd')`, `handled(repeat('a', 32))`, `lock_keys('{a}')`]) {
    await program.run(`SELECT outbox.${call}::text`);
    expect((await failureOf(viewer.run(`SELECT outbox.${call}`))).kind).toBe("permission");
  }
});

test.each([
  [{ body: "[1]" }, "body is not a JSON object"],
  [{ delay_s: 9e14 }, "not_before is not a time"],
  [{ expires_in_s: -9e14 }, "expires_at is not a time"],
])("a role that calls the function of the command line cannot enqueue %j", async (wrong, text) => {
  await using program = clientAt(asUser(roles.enqueue, schema.address));
  const fine = { id: "a".repeat(32), signal_id: "s", kind: "k", deliver_to: "d", max_attempts: 1 };
  const all = JSON.stringify([{ ...fine, body: "{}", ...wrong }]);
  const entering = program.run(`SELECT outbox.enter_all($all::jsonb)`, { all });
  expect((await failureOf(entering)).message).toContain(text);
});

test("a grant accepts any role name, and refuses a role that does not exist", async () => {
  const role = `${uniqueName()} "Ü"; --`;
  await admin.run(`CREATE ROLE "${role.replaceAll('"', '""')}" LOGIN`);
  const answer = await place.jsonInProcess(["migrate", "--grant", role, "look", ...as(owner)]);
  expect(answer).toMatchObject([{ schema: 1, granted: { role, right: "look" } }]);
  await place.jsonInProcess(["status", ...as(role)]);
  const grant = ["migrate", "--grant", "public"];
  await place.runInProcess([...grant, "run", ...as(owner)], {
    code: 1,
    stderr: /role public does not exist/,
  });
  await place.runInProcess([...grant, ...as(owner)], {
    code: 2,
    stderr: /--grant requires a role/,
  });
  await place.runInProcess([...grant, "run"], { code: 2, stderr: /requires PostgreSQL/ });
});
