/** After a typo, producers take the database and `defaults` from the last valid settings. */
import { expect } from "bun:test";
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const REST = `defaults: { kind: memo, to: ops }
dispatch:
  notify_template: [/bin/true]
  env:
    DATABASE_URL: postgres://app:hunter2@db.invalid/app
`;
const OWN = "database: queue.db\n";
const TYPO = "log: [\n";
const WARNING = /invalid YAML.*runners cannot start/;
const STORED = [{ kind: "memo", deliver_to: "ops" }];

/** The settings were valid when the command ran, and now have the second text. */
async function broken(valid: string, text: string, command = "config path"): Promise<Workstation> {
  const home = new Workstation().settingsText(valid);
  await home.runLine(command);
  return home.settingsText(text);
}

function stateFile(home: Workstation): string {
  const directory = home.file(".local/state/outbox/last-valid-defaults");
  return `${directory}/${readdirSync(directory).join()}`;
}

test("exec and enqueue store their messages in the database of the last run", async () => {
  using home = await broken(OWN + REST, OWN + REST + TYPO, "run --once");
  await home.run(["exec", "--name", "backup", "--", "false"], { code: 1, stderr: WARNING });
  expect(await home.runLine("enqueue --text milk")).toMatch(WARNING);

  home.settingsText(OWN + REST);
  expect(await home.jsonInProcess(["ls"])).toMatchObject([...STORED, ...STORED]);
});

rareTest.each(["init", "init --agents", "config route ntfy https://ntfy.example/builds"])(
  "enqueue keeps the defaults that %s wrote",
  async (command) => {
    using home = new Workstation();
    await home.runLine(command);
    home.settingsText(readFileSync(home.settingsFile, "utf8").replace("  retry_for", " $&"));
    expect(await home.runLine("enqueue --text milk")).toMatch(WARNING);
    expect(home.rows()).toMatchObject([{ kind: "note", deliver_to: "me", max_attempts: 149 }]);
  },
);

rareTest.each([
  ["", REST + TYPO],
  ["", REST.replace("defaults", "defualts")],
  [OWN, OWN + REST.replace("kind", "kidn")],
  [OWN, `database: "queue.db" # mine\n${REST}${TYPO}`],
  [OWN, `database: "queue.db\n${REST}`],
  [OWN, `database queue.db\n${REST}`],
  [OWN, `databse: queue.db\n${REST}`],
  [OWN, `database:\n  queue.db\n${REST}${TYPO}`],
  [OWN, `${OWN}${REST}sources:\n  shop: shop.db\n${TYPO}`],
  [OWN, `${OWN}${REST}# \u0007\n`],
  [OWN, '{"database":"queue.db","log":{'],
  ["database: ${HOME}/a, b.db\n", `database: '\${HOME}/a, b.db'\n${REST}${TYPO}`],
  ["database: ${HOME}/app.db\n", `database: \${HOME}/app.db\n${REST}${TYPO}`],
])("after %j, a message is stored with %j", async (database, text) => {
  using home = await broken(database + REST, text);
  expect(await home.runLine("enqueue --text milk")).toContain("runners cannot start");
  home.settingsText(database + REST);
  expect(await home.jsonInProcess(["ls"])).toMatchObject(STORED);
});

rareTest.each([
  ["", OWN],
  [OWN, ""],
  [OWN, `# ${OWN}`],
  [OWN, "database: queue.db2\n"],
  [OWN, "database: old/queue.db\n"],
  [OWN, `database: new.db # ${OWN}`],
  [OWN, `${OWN}database: new.db\n`],
  [OWN, "database: new.db\nsources: { old: queue.db }\n"],
  ["database: ${A:-a.db}\n", "database: ${LOST}\n"],
])("after %j, nothing is stored if a broken file has %j", async (before, after) => {
  using home = await broken(before + REST, after + REST + TYPO);
  await home.runLine("enqueue --kind k --to me", { code: 78 });
});

rareTest("a source and --db work too, and readable defaults win", async () => {
  const valid = `sources: { shop: shop.db }\n${REST}`;
  using home = await broken(valid, valid + TYPO);
  await home.runLine("enqueue --text a --source shop");
  await home.runLine("enqueue --text a --db .config/outbox/shop.db");
  home.settingsText(valid.replace("kind: memo, to: ops", "kidn: memo, to: team"));
  await home.runLine("enqueue --text a --source shop");

  home.settingsText(valid);
  expect(await home.listField("deliver_to", "--source shop")).toEqual(["ops", "ops", "team"]);
});

rareTest("a server gets the message, and no password is copied", async () => {
  await using schema = await reusedSchema();
  const valid = `database: ${schema.address.replace("@", ":hunter2@")}\n${REST}`;
  using home = await broken(valid, valid + TYPO, "run --once");
  expect(await home.runLine("enqueue --text milk")).toMatch(WARNING);
  expect(readFileSync(stateFile(home), "utf8")).not.toContain("hunter2");

  home.settingsText(valid);
  expect(await home.jsonInProcess(["ls"])).toMatchObject(STORED);
});

rareTest(
  "the state file is private, written once, and unused if others can change it",
  async () => {
    using home = await broken(OWN + REST, OWN + REST, "run --once");
    const { ino, mode } = statSync(stateFile(home));
    expect(mode & 0o777).toBe(0o600);
    await home.runLine("run --once");
    expect(statSync(stateFile(home)).ino).toBe(ino);

    home.settingsText(OWN + REST + TYPO);
    chmodSync(stateFile(home), 0o666);
    await home.runLine("enqueue --kind k --to me", { code: 78 });
  },
);

rareTest("a runner without a usable state directory stays silent", async () => {
  using home = new Workstation().settingsText(OWN + REST);
  writeFileSync(home.file("state"), "");
  expect(await home.runLine("run --once", { env: { XDG_STATE_HOME: home.file("state") } })).toBe(
    "",
  );
});

rareTest("if nothing is remembered, the settings are blamed for missing defaults", async () => {
  using home = new Workstation().settingsText(OWN + REST.replace("kind", "kidn"));
  expect(await home.runLine("enqueue --text milk", { code: 78 })).toContain("defaults are unknown");
});
