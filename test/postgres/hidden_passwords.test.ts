/** A password opens the database from each place where it may stand, and shows nowhere. */
import { describe, expect, test } from "bun:test";
import { chmodSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { inProcess } from "../support/in_process.ts";
import { BINARY } from "../support/home.ts";
import { DISPATCH, sh, TERMINAL, until, Workstation } from "../support/workstation.ts";
import { freshRole, freshSchema } from "../fixtures/postgres/database.ts";
import { scratch } from "../support/basics.ts";
import { printArguments } from "../fixtures/processes.ts";

/** Both ends of the password have this, so that half of it is noticed too. */
const SECRET = "xyzzy";
const PASSWORD = `${SECRET}@/?${SECRET}`;
const ROLE = await freshRole({ password: PASSWORD, isSuperuser: true });

function withLogin(address: string, login: string): string {
  return address.replace("//postgres@", `//${login}@`);
}

/** Returns all that a command prints, into a pipe and on a terminal, whatever its exit code. */
async function outputOf(host: Workstation, args: readonly string[], env = {}): Promise<string> {
  let text = "";
  for (const terminal of [{}, TERMINAL]) {
    const result = await inProcess(args, { cwd: host.home, env: host.env(env), terminal });
    expect(result.stderr).not.toContain("internal error");
    text += result.stdout + result.stderr;
  }
  return text;
}

/** Notes what it and its runner show, and uses the outbox in all three ways. */
const COMMAND = sh(`set -e; cat > /dev/null; env > env
  { ${printArguments("$PPID")}; ${printArguments("$$")}; } > ps
  '${BINARY}' inbox run -- '${BINARY}' enqueue --kind next --to me --delay 1h; '${BINARY}' ack`);

test.each(["settings", "OUTBOX_DB", "PGPASSWORD", "PGPASSFILE", "~/.pgpass"])(
  "an outbox within a command finds a password from %s",
  async (place) => {
    await using server = await freshSchema();
    const plain = withLogin(server.address, ROLE);
    const whole = withLogin(server.address, `${ROLE}:${PASSWORD}`);
    using host = new Workstation().settings({ database: plain });
    await host.runLine("ls", { code: 77 });
    const database = place === "settings" ? whole : plain;
    host.settings({ database, dispatch: { notify_template: COMMAND, timeout: "1m" } });
    mkdirSync(host.file("work"));
    const file = host.file(place === "~/.pgpass" ? ".pgpass" : "work/logins");
    writeFileSync(file, `*:*:*:${ROLE}:${PASSWORD}\n`, { mode: 0o600 });
    const variables: Record<string, string> = {
      OUTBOX_DB: whole,
      PGPASSWORD: PASSWORD,
      PGPASSFILE: "logins",
    };
    const value = variables[place];
    writeFileSync(
      host.file("work/variable"),
      value === undefined ? "" : `export ${place}='${value}'`,
    );

    await host.runLine(`enqueue --kind a --to me --ack --db ${server.address}`);
    expect(await host.sh("cd work; . ./variable; outbox run --once")).toEqual({
      code: 0,
      stdout: "",
      stderr: "",
    });
    expect(await host.listField("status", `--db ${server.address}`)).toEqual(["acked", "pending"]);
    const isInherited = place === "OUTBOX_DB" || place === "PGPASSWORD";
    expect(host.lines("env").filter((line) => line.includes(SECRET))).toEqual(
      isInherited ? [`PGPASSWORD=${PASSWORD}`] : [],
    );
    expect(host.lines("env")).toContain(`OUTBOX_DB=${plain}`);
    expect(host.lines("ps")).toContain("outbox run --once");
    expect(host.lines("ps").join()).not.toContain(SECRET);
  },
);

const LINES = [
  "enqueue --kind a --to bad --dedup-key k",
  "enqueue --kind a --to me --now",
  "revive seat-1 --reset-epoch 0",
  "run --dry-run",
  "run --once",
  "ls",
  "show 1",
  "status",
  "status --json",
  "status --prometheus -",
  "hold --all",
  "resume --all",
  "retry 1",
  "move --all --into own",
  "move --all --source own --into default",
  "cancel --all",
  "purge 2",
  "ack 1 token",
  "inbox run 99 -- true",
  "test me",
  "migrate",
  "backup copy",
  "restore copy",
  "config check",
  "config show",
  "service cron",
  "service systemd",
  "service launchd",
];

test.each([
  ["right", PASSWORD],
  ["wrong", SECRET],
])("no output and no row has a password that is %s", async (_, password) => {
  await using server = await freshSchema();
  const database = withLogin(server.address, `${ROLE}:${password}`);
  using host = new Workstation().settings({
    database,
    sources: { own: "~/own.db" },
    dispatch: DISPATCH,
  });
  let text = "";
  for (const line of LINES) text += await outputOf(host, line.split(" "), { OUTBOX_DB: database });
  expect(text).toContain(withLogin(server.address, ROLE));
  expect(text.includes("moved to default")).toBe(password === PASSWORD);
  expect(text).not.toContain(SECRET);
  const rows = await server.db.value<string>(
    `SELECT schema_to_xml('${server.name}', false, false, '')::text`,
  );
  expect(rows + readFileSync(host.file("own.db"), "latin1")).not.toContain(SECRET);
});

test("the log of a runner has no password, of a source that works or one that does not", async () => {
  await using server = await freshSchema();
  using host = new Workstation().settings({
    database: withLogin(server.address, `${ROLE}:${PASSWORD}`),
    sources: { away: `postgres://me@127.0.0.1:1/app?password=${SECRET}` },
    dispatch: DISPATCH,
    log: { level: "debug", format: "json" },
  });
  const runner = host.background("run");
  await host.enqueue({});
  await until(() =>
    ["delivered", "127.0.0.1:1/app"].every((text) => runner.readStderr().includes(text)),
  );
  expect(runner.readStderr()).not.toContain(SECRET);
});

test("the command of inbox run gets the password of OUTBOX_DB as PGPASSWORD alone", async () => {
  await using server = await freshSchema();
  using host = new Workstation();
  const env = { OUTBOX_DB: withLogin(server.address, `${ROLE}:${PASSWORD}`) };
  const { stdout } = await host.runUnchecked(["inbox", "run", "0a".repeat(16), "--", "env"], {
    env,
  });
  expect(stdout.split("\n").filter((line) => line.includes(SECRET))).toEqual([
    `PGPASSWORD=${PASSWORD}`,
  ]);
});

test("a service keeps the shell's TLS variables, but not the key's password", async () => {
  using host = new Workstation();
  const env = { PGSSLMODE: "verify-full", PGSSLROOTCERT: "ca.pem", PGSSLPASSWORD: PASSWORD };
  const text = await host.runLine("service systemd", { env });
  expect(text).toContain("PGSSLMODE=verify-full");
  expect(text).toContain(`PGSSLROOTCERT=${host.file("ca.pem")}`);
  expect(text).not.toContain(PASSWORD);
});

describe("a misplaced password", () => {
  const ADDRESS = `postgres://me:${PASSWORD}@127.0.0.1:1/app`;
  const WRITTEN = [
    ADDRESS,
    `${ADDRESS}?shema=x`,
    `postgres://me:${SECRET.repeat(20)} ${SECRET}@127.0.0.1:1`,
    `postgres://127.0.0.1:1/app?password=${SECRET}`,
    ADDRESS.replace("//", "/"),
    ADDRESS.replace("postgres", "postgers"),
    `jdbc:postgresql://127.0.0.1:1/app?user=me&password=${SECRET}`,
    `postgres://127.0.0.1:1/app&pwd=${SECRET}`,
    `postgresql+psycopg://127.0.0.1:1/app?sslpassword=${SECRET}`,
    `host=127.0.0.1 password=${SECRET}`,
  ];

  test("is refused in --db, and the error says where it belongs", async () => {
    using host = new Workstation();
    expect(await host.runLine(`ls --db ${ADDRESS}`, { code: 2 })).toMatch(
      /^outbox: --db [^:]*password[^:]*pgpass[^:]*PGPASSWORD[^:]*OUTBOX_DB$/,
    );
  });

  test.each(WRITTEN)("is not repeated by an error about the command line: %s", async (text) => {
    using host = new Workstation();
    const before = [
      "",
      "ls",
      "ls --db",
      "ls --source",
      "ls --config",
      "status --db",
      "service cron --db",
      "migrate",
      "move --all --into",
    ];
    const lines = [
      ...before.map((words) => [words.match(/\S+/g) ?? [], text].flat()),
      ["ls", `--database=${text}`],
    ];
    for (const args of lines) expect(await outputOf(host, args)).not.toContain(SECRET);
    for (const args of [["status"], ["config", "show"], ["service", "cron"]])
      expect(await outputOf(host, args, { OUTBOX_DB: text })).not.toContain(SECRET);
  });

  test.each(WRITTEN)("is not repeated by an error about the settings: %s", async (text) => {
    using host = new Workstation();
    const files = [
      "%",
      "database: %",
      "database:%",
      "databse: %",
      'database: "%',
      "sources: %",
      "sources: { % }",
      "sources: [%]",
      "sources: { a: %, a: % }",
      "run: { interval: % }",
      "database: | %",
    ];
    for (const file of files) {
      host.settingsText(file.replaceAll("%", text));
      for (const args of [["config", "check"], ["status"]])
        expect(await outputOf(host, args)).not.toContain(SECRET);
    }
  });

  test("gets a warning in a settings file that others can read", async () => {
    using host = new Workstation().settings({ database: ADDRESS, dispatch: DISPATCH });
    expect(await host.runLine("config check")).toEndWith(": ok");
    // Others may be unable to enter this user's directory for temporary files.
    using open = scratch(realpathSync("/tmp"));
    const file = open.file("settings.yaml");
    writeFileSync(file, readFileSync(host.settingsFile));
    chmodSync(open.path, 0o755);
    chmodSync(file, 0o644);
    expect(await host.runLine(`config check --config ${file}`)).toMatch(
      new RegExp(`:1: .*password.* postgres://me@127.0.0.1:1/app;.*chmod go-r ${file}$`),
    );
  });

  test("gets a warning in a variable that a service will not have", async () => {
    using host = new Workstation();
    const text = await host.runLine("service systemd", { env: { OUTBOX_DB: ADDRESS } });
    expect(text).toContain("OUTBOX_DB=postgres://me@127.0.0.1:1/app");
    expect(text).toMatch(/password.*~\/\.pgpass$/);
  });
});
