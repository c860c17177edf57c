/** Settings that could send messages to another database than the user meant. */
import { expect } from "bun:test";
import { existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { TestHome } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";

const DIRECTORY = ".config/outbox";
const ENQUEUE = ["enqueue", "--kind", "k", "--to", "me"];
const STORED = { stdout: /^[0-9a-f]{32}\n$/ };
const COMMAND = "dispatch: { notify_template: [cat] }\n";

function write(place: TestHome, text: string, name = `${DIRECTORY}/settings.yaml`): string {
  const file = join(place.home, name);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  writeFileSync(file, text, { mode: 0o600 });
  return file;
}

async function warnings(place: TestHome): Promise<string> {
  const json = await place.runInProcess(["config", "check", "--json"], { stdout: /"ok":true/ });
  return (JSON.parse(json) as { warnings: string[] }).warnings.join("\n");
}

test.each([
  ["${DB}", "a.db"],
  ["$DB", "a.db"],
  ["$HOME/b.db", "b.db"],
  ["${HOME}/${NAME}.db", "${DB}.db"],
  ["${UNSET:-~/c.db}", "c.db"],
  ["${EMPTY:-~/c.db}", "c.db"],
  ["~/$${DB}", "${DB}"],
  ["~/a$DB.db", "a$DB.db"],
])("%s is the file %s, as database and as a source", async (value, file) => {
  for (const [key, source] of [
    ["database", "default"],
    ["sources:\n  shop", "shop"],
  ] as const) {
    using place = new TestHome();
    write(place, `${key}: ${value}\n`);
    const env = { DB: join(place.home, "a.db"), NAME: "${DB}", EMPTY: "" };
    await place.runInProcess([...ENQUEUE, "--source", source], STORED, { env });
    expect(existsSync(join(place.home, file))).toBeTrue();
  }
});

test.each(["${URL}", "postgres://me:${PASSWORD}@SERVER/app"])(
  "config show expands %s and hides the password",
  async (value) => {
    using place = new TestHome();
    // The command asks the database for its retention periods. This server hangs up.
    const socket = { data: (client) => void client.end() };
    using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
    const host = `127.0.0.1:${server.port}`;
    write(place, `database: ${value.replace("SERVER", host)}\n`);

    const env = { URL: `postgres://me:secret@${host}/app`, PASSWORD: "secret@/?" };
    const stdout = new RegExp(`postgres://me@${host}/app`);
    const stderr = /^outbox: source default is unavailable, [a-z ]+\n$/;
    const shown = await place.runInProcess(["config", "show"], { stdout, stderr }, { env });
    expect(shown).not.toContain("secret");
  },
);

rareTest.each([
  ["database: ${UNSET}", /UNSET/],
  ["database: $UNSET", /UNSET/],
  ["database: ${EMPTY}/a.db", /EMPTY/],
  ["database: ${constructor}", /constructor/],
  ["database: ${HOME", /substitution/],
  ["database: ${env:HOME}", /substitution/],
  ["database: ${A:-${B}}", /substitution/],
  ["database: $(pwd)", /substitution/],
  ["database: '{{ url }}'", /substitution/],
  ["database: ${MYSQL}", /postgres:/],
  ["database: ${PRISMA}", /postgres:/],
  ["database: ${CONNINFO}", /postgres:/],
  ["dispatch:\n  database: a.db", /top level/],
  ["dispatch:\n  routes:\n    k:\n      database: a.db", /top level/],
  ["run:\n  databse: a.db", /databse/],
  ["dispatch:\n  database_url: a.db", /database_url/],
  ["sources:\n  default: a.db", /sources\.default/],
])("%j exits 78 and stores nothing, unless --db is given", async (text, stderr) => {
  using place = new TestHome();
  write(place, text);
  const env = { EMPTY: "", MYSQL: "mysql://h/d", PRISMA: "file:a.db", CONNINFO: "dbname=app" };
  await place.runInProcess(ENQUEUE, { code: 78, stderr }, { env });
  expect(readdirSync(join(place.home, DIRECTORY))).toEqual(["settings.yaml"]);
  expect(existsSync(join(place.home, ".local/state/outbox/outbox.db"))).toBeFalse();
  await place.runInProcess([...ENQUEUE, "--db", "b.db"], { ...STORED, stderr }, { env });
});

test("a database with the unexpanded name is reported, whether or not the variable is set", async () => {
  using place = new TestHome();
  const old = join(dirname(write(place, COMMAND)), "${DB}");
  await place.runInProcess([...ENQUEUE, "--db", old], STORED);
  write(place, `${COMMAND}database: \${DB}`);
  const stderr = /--db '\S+\/\$\{DB\}'/;
  await place.runInProcess(ENQUEUE, { code: 78, stderr });
  await place.runInProcess(ENQUEUE, { ...STORED, stderr }, { env: { DB: "a.db" } });
  await place.runInProcess(["config", "check"], { code: 78, stderr });
});

test("a file with the unexpanded name is not reported if it has nothing to deliver", async () => {
  using place = new TestHome();
  const old = join(dirname(write(place, "database: ${DB}")), "${DB}");
  const env = { DB: "a.db" };
  await place.runInProcess([...ENQUEUE, "--db", old], STORED, { env });
  await place.runInProcess(["cancel", "1", "--db", old], { stdout: /./ }, { env });
  await place.runInProcess(ENQUEUE, STORED, { env });
  for (const content of ["", "not a database"]) {
    writeFileSync(old, content);
    await place.runInProcess(ENQUEUE, STORED, { env });
    expect(await Bun.file(old).text()).toBe(content);
  }
});

test.each([
  ["database: ${DB}", {}, / DB, .*fail/],
  ["sources:\n  shop: $DB", { DB: "" }, / DB, .*fail/],
  ["database: ${DB}", { DB: "postgres://me:secret@127.0.0.1/app" }, /^(?!.*secret).* DB, .*fail/],
  ["database: ${DB:-a.db}", { DB: "b.db" }, / DB, .*default/],
  ["database: ${DB:-a.db}", {}, ""],
  ["database: $HOME/a.db", {}, ""],
])("service says what happens to %j without the shell's %j", async (text, env, stderr) => {
  using place = new TestHome();
  write(place, text);
  const line = await place.runInProcess(["service", "cron"], { stdout: /--once/, stderr }, { env });
  expect(line).not.toContain("secret");
});

test("service names the variables that it does not pass on", async () => {
  using place = new TestHome();
  write(place, "database: ${DB}");
  await place.run(
    ["service", "cron"],
    { stdout: /--once/, stderr: / DB, / },
    { env: { DB: "a.db" } },
  );
});

test.each(["settings.yml", "config.yaml"])("an ignored %s is named", async (name) => {
  using place = new TestHome();
  const file = write(place, "database: a.db", `${DIRECTORY}/${name}`);
  const stderr = new RegExp(name);
  await place.runInProcess(ENQUEUE, { ...STORED, stderr });
  await place.runInProcess(["status"], { code: 1, stdout: /./, stderr });
  await place.runInProcess(["config", "path"], { code: 1, stderr });
  await place.runInProcess([...ENQUEUE, "--config", file], STORED);
  await place.runInProcess(["init"], { stdout: /settings\.yaml/, stderr });
  expect(await warnings(place)).toContain(file);
});

test("config check warns about a relative database in a symlinked file", async () => {
  using place = new TestHome();
  const target = write(
    place,
    `${COMMAND}database: a.db\nsources: { b: ~/b.db }`,
    "dotfiles/o.yaml",
  );
  mkdirSync(join(place.home, DIRECTORY), { recursive: true, mode: 0o700 });
  symlinkSync(target, join(place.home, DIRECTORY, "settings.yaml"));
  expect(await warnings(place)).toMatch(/^\S+:2: database .*dotfiles.*$/);
});

test.each([
  ["[sh, handler.sh]", /handler\.sh.*home directory/],
  ["[sh, -e, bin/handler.sh]", /home directory/],
  ["[env, node, --no-warnings, handler.mjs]", /handler\.mjs/],
  ["[sh, ~/present.sh]", /not expanded/],
  ["[sh, present.sh]", /^$/],
  ["[sh, -c, 'cat > a.sh']", /^$/],
  ["[cat]\n  env: { TOKEN: 'Bearer ${SECRET}' }", /env\.TOKEN/],
  ["[cat]\n  routes: { k: { env: { DIRS: '/opt:$DIRS' } } }", /k\.env\.DIRS/],
  ["[cat]\n  env: { PASSWORD: pa$word }", /^$/],
  ["[cat]\nsources:\n  database: a.db", /sources\.database/],
])("config check of notify_template: %j", async (rest, expected) => {
  using place = new TestHome();
  write(place, "", "present.sh");
  write(place, `dispatch:\n  notify_template: ${rest}\n`);
  expect(await warnings(place)).toMatch(expected);
});
