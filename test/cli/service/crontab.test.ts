/** `outbox service cron --install` and `--uninstall`, with a stand-in for `crontab`. */
import { afterAll, expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { CRONTAB } from "../../docs/reader.ts";
import { ODD } from "../odd.ts";
import type { Expected } from "../../support/home.ts";
import { sh, TERMINAL, Workstation } from "../../support/workstation.ts";

const OTHERS =
  'MAILTO=""\r\n# caf\xe9\n\n  0 7 * * *\tbackup  \n#* * * * * PATH=/bin outbox run --once\n';

// Keeps --install from warning on a machine without cron. The system tests use real daemons.
const machine = new Workstation();
writeFileSync(machine.file("crond"), "#!/bin/sh\nread -r line\n", { mode: 0o700 });
const daemon = Bun.spawn([machine.file("crond")], { stdin: "pipe" });
afterAll(async () => {
  using _ = machine;
  await daemon.stdin.end();
  await daemon.exited;
});

class CronUser extends Workstation {
  readonly path = `${this.file("bin")}:/usr/bin:/bin`;

  constructor(table?: string, program = CRONTAB) {
    super();
    mkdirSync(this.file("bin"));
    writeFileSync(this.file("bin/crontab"), program, { mode: 0o700 });
    if (table !== undefined) this.table = table;
  }

  get table(): string {
    return readFileSync(this.file("crontab.txt"), "latin1");
  }

  set table(text: string) {
    writeFileSync(this.file("crontab.txt"), text, "latin1");
  }

  cron(flags: readonly string[], expected: Expected, env = {}): Promise<string> {
    return this.runInProcess(["service", "cron", ...flags], expected, {
      env: { PATH: this.path, ...env },
    });
  }

  async printed(...flags: readonly string[]): Promise<string> {
    return Buffer.from(`${await this.cron(flags, { stdout: /./ })}\n`).toString("latin1");
  }
}

test("the first install creates the crontab, and a second changes nothing", async () => {
  using me = new CronUser();
  await me.cron(["--uninstall"], { stdout: /no outbox entry/ });
  expect(existsSync(me.file("crontab.txt"))).toBe(false);
  await me.cron(["--install"], { stdout: /^Added/ });
  await me.cron(["--install"], { stdout: /up to date/ });
  expect(me.table).toBe(await me.printed());
});

test("each settings file and database has its own entry, and other lines keep their bytes", async () => {
  using me = new CronUser(OTHERS.slice(0, -1));
  const all = [[], ["--db", `${ODD}.db`], ["--config", `${ODD}.yaml`]];
  for (const flags of all) await me.cron(["--install", ...flags], { stdout: /^Added/ });
  for (const flags of all) await me.cron(["--install", ...flags], { stdout: /up to date/ });
  const entries = await Promise.all(all.map((flags) => me.printed(...flags)));
  for (const flags of all) {
    expect(me.table).toBe(OTHERS + entries.join(""));
    await me.cron(["--uninstall", ...flags], { stdout: /^Removed/ });
    entries.shift();
  }
  expect(me.table).toBe(OTHERS);
});

test("entries from earlier output become one, in place and with its schedule", async () => {
  using me = new CronUser();
  const old = `PATH='/old dir:/bin' HOME=${me.home} /opt/outbox run --once\n`;
  const comment = "# Deliver outbox messages every minute.\n";
  me.table = `*/5 * * * * ${old}${OTHERS}${comment}* * * * * ${old}${await me.printed()}`;
  await me.cron(["--install"], { stdout: /^Updated/ });
  expect(me.table).toBe(`*/5${(await me.printed()).split("\n")[1]?.slice(1)}\n${OTHERS}`);
});

test("an entry of 0.3.0 with % and # in a path is updated and removed", async () => {
  using me = new CronUser();
  const flags = ["--db", me.file("a %b#.db")];
  const old = `* * * * * PATH=/bin HOME=${me.home} /opt/outbox run --once --db '${me.home}/a \\%b#.db'\n`;
  me.table = `# Deliver outbox messages every minute.\n${old}`;
  await me.cron(["--install", ...flags], { stdout: /^Updated/ });
  expect(me.table).toBe(await me.printed(...flags));
  me.table += old;
  await me.cron(["--uninstall", ...flags], { stdout: /^Removed/ });
  expect(me.table).toBe("");
});

test("other names for the same files select the same entry", async () => {
  using me = new CronUser();
  me.settings({ database: me.file("a.db") });
  symlinkSync(me.settingsFile, me.file("link.yaml"));
  await me.cron(["--install"], { stdout: /^Added/ });
  for (const flags of [
    ["--config", "link.yaml"],
    ["--db", "a.db"],
    ["--source", "default"],
  ])
    await me.cron(["--install", ...flags], { stdout: /^Updated/ });
  await me.cron(["--install"], { stdout: /^Added/ }, { OUTBOX_DB: "b.db" });
  await me.cron(["--uninstall", "--db", "b.db"], { stdout: /^Removed/ });
  expect(me.table).toBe(await me.printed("--source", "default"));
});

test("the entry of a source that has left the settings can be removed", async () => {
  using me = new CronUser();
  me.settings({ sources: { shop: me.file("shop.db") } });
  await me.cron(["--install", "--source", "shop"], { stdout: /^Added/ });
  me.settings({});
  await me.cron(["--uninstall"], { stdout: /no outbox entry/ });
  await me.cron(["--uninstall", "--source", "shop"], { stdout: /^Removed/ });
});

test("dropping --ping causes a warning with the old line", async () => {
  using me = new CronUser();
  await me.cron(["--install", "--ping", "https://ping.example/a%20b?c&d"], { stdout: /^Added/ });
  await me.cron(["--install"], { stdout: /^Updated/, stderr: /--ping URL.*ping\.example/ });
  expect(me.table).toBe(await me.printed());
});

test.each([" >> log 2>&1", "; backup", " && backup", " --json"])(
  "an entry that was extended with %j is kept and reported",
  async (more) => {
    using me = new CronUser();
    const edited = `* * * * * PATH=/bin HOME=${me.home} /opt/outbox run --once${more}\n`;
    me.table = edited;
    await me.cron(["--uninstall"], { stdout: /no outbox entry/, stderr: /kept .* by hand/ });
    expect(me.table).toBe(edited);
  },
);

test.each([
  ["echo 'crontabs/me: Permission denied' >&2; exit 1", /not changed: .*Permission denied/],
  ["exit 1", /not changed: crontab -l ended with code 1/],
  ["echo '# part'; kill -9 $$", /not changed: .*SIGKILL/],
])("if crontab -l does %j, nothing is written", async (listing, stderr) => {
  using me = new CronUser(
    OTHERS,
    CRONTAB.replace(/^cat .*/m, () => listing),
  );
  for (const flag of ["--install", "--uninstall"]) await me.cron([flag], { code: 74, stderr });
  expect(me.table).toBe(OTHERS);
});

test("a rejected crontab, a missing program and wrong flags are errors", async () => {
  using me = new CronUser("", '#!/bin/sh\n[ "$1" = -l ] || { echo bad minute >&2; exit 1; }\n');
  await me.cron(["--install"], { code: 74, stderr: /cannot update your crontab: bad minute/ });
  await me.cron(["--install"], { code: 74, stderr: /install cron/ }, { PATH: me.home });
  await me.cron(["--install", "--uninstall"], { code: 2, stderr: /--install.*--uninstall/ });
  await me.runInProcess(["service", "systemd", "--install"], {
    code: 2,
    stderr: /only applies to cron/,
  });
});

const FIRST_MINUTE = /cron .* within a minute: +outbox service cron --install$/m;

test("until a runner has run, the hints name cron and its first minute", async () => {
  using me = new CronUser().settings({ dispatch: { notify_template: sh("exit 0") } });
  const options = { env: { PATH: me.path }, terminal: TERMINAL };
  await me.cron(["--install"], { stdout: /^Added/ });

  expect(await me.runLine("enqueue --kind k --to me", options)).toMatch(FIRST_MINUTE);
  expect(await me.runLine("status", { ...options, code: 1 })).toMatch(FIRST_MINUTE);
  for (const line of ["ls", "show 1"])
    expect(await me.runLine(line, options)).toMatch(FIRST_MINUTE);

  await me.runLine("run --once");
  me.aheadS = 3_600;
  expect(await me.runLine("enqueue --kind k --to me", options)).not.toContain("cron");
  expect(await me.runLine("status", { ...options, code: 1 })).not.toMatch(FIRST_MINUTE);
});

test("status names cron's first minute for a schedule, before there is a database", async () => {
  using me = new CronUser().settings({ schedules: { tea: { every: "1h", kind: "k" } } });
  expect(await me.runLine("status", { env: { PATH: me.path }, code: 1 })).toMatch(FIRST_MINUTE);
});

test("enqueue names cron for its own database, and does not read the crontab", async () => {
  using me = new CronUser("", '#!/bin/sh\necho "$*" >> "$HOME/calls"\n');
  me.settings({ dispatch: { notify_template: sh("exit 0") } });
  const options = { env: { PATH: me.path }, terminal: TERMINAL };
  expect(await me.runLine("enqueue --kind k --to me --db other.db", options)).toMatch(
    /outbox service cron --install --db \S*other\.db$/m,
  );
  expect(me.lines("calls")).toEqual([]);
});
