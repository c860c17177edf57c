/** `outbox init --tmux` and `--agents`. test/system/tmux.test.ts runs the script. */
import { expect, test } from "bun:test";
import {
  appendFileSync,
  chmodSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { readSettings } from "../../../src/settings/load.ts";
import { ODD } from "../odd.ts";
import { BINARY } from "../../support/home.ts";
import { Workstation } from "../../support/workstation.ts";

const ADVICE = /^.* can type into other programs .* outbox init --agents --add.*\n$/;

class Desk extends Workstation {
  readonly script = this.file(".config/outbox/wake-tmux");

  constructor() {
    super();
    mkdirSync(this.file("bin"));
    for (const name of ["tmux", "ps"])
      writeFileSync(this.file(`bin/${name}`), "#!/bin/sh\n", { mode: 0o700 });
  }

  override env(more = {}): Record<string, string> {
    return super.env({ PATH: `${this.file("bin")}:/usr/bin:/bin`, ...more });
  }
}

test("the executable writes the script, and settings that retry a ping and alert", async () => {
  using desk = new Desk();
  await desk.run(["init", "--tmux"], {
    stdout: `${desk.settingsFile}\n${desk.script}\n`,
    stderr: ADVICE,
  });
  expect(readFileSync(desk.script, "utf8").split("\n").length).toBeLessThan(10);
  expect(statSync(desk.script).mode & 0o777).toBe(0o700);
  await desk.runInProcess(["config", "check"], { stdout: /: ok\n$/, stderr: ADVICE });
  const shown = await desk.jsonInProcess(["config", "show"]);
  expect(Object.fromEntries(shown.map(({ name, value }) => [name, value]))).toMatchObject({
    "dispatch.catch_up": true,
    "alerts.to": "me",
    "alerts.on": ["dead_letter", "expired"],
  });
  await desk.runInProcess(["revive", "seat-1", "--reset-epoch", "0"], { stdout: /./ });
  await desk.runUnchecked(["run", "--once"]);
  const [ping] = desk.rows();
  expect(ping?.last_error).toStartWith("tmux seat-1: not found");
  // Three days at five minutes each.
  expect(ping?.max_attempts).toBeGreaterThan(800);
  await desk.runInProcess(["init", "--tmux"], {
    stdout: /already sends revival pings/,
    stderr: ADVICE,
  });
});

test("the script goes next to a named file, and cron gets TMUX_TMPDIR", async () => {
  using desk = new Desk();
  const directory = desk.file(ODD);
  mkdirSync(directory, { mode: 0o700 });
  const [config, script] = [`${directory}/s.yaml`, `${directory}/wake-tmux`];
  const env = { TMUX_TMPDIR: directory };
  expect(await desk.json(["init", config, "--tmux"], { stderr: ADVICE }, { env })).toEqual([
    { file: config, script, created: true, add: "" },
  ]);
  const { settings } = await readSettings({ config, env: desk.env(), uid: statSync(config).uid });
  expect(settings.dispatch.routes.get("revival_ping")).toMatchObject({
    notify_template: [script],
    env,
  });
});

test("existing settings are kept, and the printed lines complete them", async () => {
  using desk = new Desk();
  const before = "alerts: { to: ops, on: [expired] }\n";
  desk.settingsText(before);
  const lines = await desk.runInProcess(["init", "--tmux"], {
    stdout: /left unchanged.*--add/s,
    stderr: ADVICE,
  });
  expect(readFileSync(desk.settingsFile, "utf8")).toBe(before);
  expect(lines).not.toContain("alerts:");
  appendFileSync(desk.settingsFile, lines);
  await desk.runInProcess(["init", "--tmux"], {
    stdout: /already sends revival pings/,
    stderr: ADVICE,
  });
});

test("invalid settings and a changed script are kept and reported", async () => {
  using desk = new Desk();
  desk.settingsText("dispach: {}\n");
  writeFileSync(desk.script, "mine");
  await desk.runInProcess(["init", "--tmux"], {
    stdout: /revival_ping:[^]*alerts:/,
    stderr: /kept .*wake-tmux, which differs.* rm [^]*dispach/,
  });
  expect(readFileSync(desk.script, "utf8")).toBe("mine");
});

test("a missing tmux causes a warning, and writing both files to stdout is refused", async () => {
  using desk = new Desk();
  await desk.runInProcess(["init", "-", "--tmux"], { code: 2, stderr: /two files/ });
  const env = { PATH: desk.home };
  await desk.runInProcess(
    ["init", "--tmux"],
    { stdout: /./, stderr: /tmux is not in your PATH/ },
    { env },
  );
});

test("the script finds outbox and tmux under cron's PATH, also after outbox has moved", async () => {
  using desk = new Desk();
  const [old, moved] = [desk.file(ODD), desk.file(".local/bin")];
  for (const directory of [old, desk.file(".local")]) mkdirSync(directory);
  symlinkSync(BINARY, `${old}/outbox`);
  writeFileSync(desk.file("bin/tmux"), "#!/bin/sh\necho private tmux >&2; exit 1\n");
  const env = { PATH: `${old}:${desk.file("bin")}` };
  await desk.run(["init", "--tmux"], { stdout: /./, stderr: ADVICE }, { env });
  const cron = { HOME: desk.home, PATH: "/nowhere", OUTBOX_DELIVER_TO: "-seat" };
  const error = (): string => Bun.spawnSync([desk.script], { env: cron }).stderr.toString();
  expect(error()).toMatch(/^tmux -seat: not found.*private tmux/);
  renameSync(old, moved);
  expect(error()).toMatch(/^tmux -seat: not found.*private tmux/);
});

test.each([
  "# only a comment",
  "# mine\nlog: { level: warn }   # why",
  "dispatch: # empty\n  # timeout: 5s\nlog:\n  level: warn\n",
  "dispatch:\n    # first\n    notify_template: ['true']\n    max_attempts: 3\n",
  "dispatch:\n  routes:\n\n  timeout: 5s\n",
  "---\ndispatch:\n routes: &all # mine\n      a: { timeout: 1s }\n",
  "\ufeffdispatch:\r\n  timeout: 5s # é😀\r\n",
  "  log:\n    level: warn\n",
  "log:\n  level: warn\n...\n",
  "dispatch: { timeout: 5s } # flow\n",
  "dispatch:\n  routes: {}\n",
  "dispatch: { routes: , timeout: 5s }\n",
  "dispatch: null # nothing\n",
  '{\n  "dispatch": {\n    "routes": { "a": null }\n  }\n}\n',
])("--add inserts only the route into %j", async (before) => {
  using desk = new Desk();
  desk.settingsText(before);
  const read = () => readSettings({ env: desk.env(), uid: statSync(desk.home).uid });
  const { settings } = await read();
  await desk.runInProcess(["init", "--tmux", "--add"], { stdout: /^(?:# )?Added/, stderr: ADVICE });
  const after = readFileSync(desk.settingsFile, "utf8");
  const now = await read();
  const routes = new Map(now.settings.dispatch.routes);
  expect(routes.get("revival_ping")).toMatchObject({
    notify_template: [desk.script],
    stdin: "text",
  });
  routes.delete("revival_ping");
  expect(now.wrong).toBeNull();
  expect({ ...now.settings, dispatch: { ...now.settings.dispatch, routes } }).toEqual(settings);
  const kept = before.replace("dispatch: null", "dispatch: ");
  const isInserted = (at: number): boolean =>
    after.startsWith(kept.slice(0, at)) && after.endsWith(kept.slice(at));
  expect([after, Array.from({ length: kept.length + 1 }).some((_, at) => isInserted(at))]).toEqual([
    after,
    true,
  ]);
  if (before.includes("\r")) expect(after).not.toMatch(/[^\r]\n/);
  if (before.startsWith("{")) expect(JSON.parse(after)).toHaveProperty("dispatch.routes.a");
  await desk.runInProcess(["init", "--tmux", "--add"], {
    stdout: /already sends revival pings/,
    stderr: ADVICE,
  });
  expect(readFileSync(desk.settingsFile, "utf8")).toBe(after);
});

test("--add creates missing settings, and keeps a symlink and the mode of its target", async () => {
  using desk = new Desk();
  const real = desk.file("real.yaml");
  await desk.runInProcess(["init", real], { stdout: /./ });
  chmodSync(real, 0o640);
  symlinkSync(real, desk.file("link.yaml"));
  const [setup] = await desk.jsonInProcess(["init", "link.yaml", "--tmux", "--add"], {
    stderr: ADVICE,
  });
  expect(setup).toMatchObject({ created: false, added: true });
  expect(lstatSync(desk.file("link.yaml")).isSymbolicLink()).toBe(true);
  expect(statSync(real).mode & 0o777).toBe(0o640);
  expect(readFileSync(real, "utf8")).toContain("  routes:\n    revival_ping:\n      notify_");
  expect(await desk.jsonInProcess(["init", "--tmux", "--add"], { stderr: ADVICE })).toMatchObject([
    { created: true },
  ]);
  await desk.runInProcess(["init", "--add"], { code: 2, stderr: /--add requires --agents/ });
});

test.each([
  ["dispatch: { routes: { revival_ping: { notify_template: [mine] } } }", 1, /already has a route/],
  ["dispatch: { routes: { revival_ping: null } }", 1, /already has a route/],
  ["schedules: &none {}\ndispatch: { routes: *none }", 1, /cannot add the route/],
  ["dispatch:\n  <<: { routes: { a: { timeout: 1s } } }\n", 1, /cannot add the route/],
  ["<<: { dispatch: { timeout: 1s } }\n", 1, /cannot add the route/],
  ["", 78, /is empty.*outbox init/],
  ["dispach: {}", 78, /dispach/],
  ["dispatch: [", 78, /settings\.yaml:1/],
])("--add leaves %j unchanged", async (before, code, stderr) => {
  using desk = new Desk();
  desk.settingsText(before);
  await desk.runInProcess(["init", "--tmux", "--add"], { code, stderr });
  expect(readFileSync(desk.settingsFile, "utf8")).toBe(before);
});

/** What `init --tmux` of 0.4.0, 0.5.0 and 0.6.0 wrote. */
const RELEASED = `#!/bin/sh
# Types a revival ping (stdin) into the agent in the seat's tmux pane. See: outbox wake --help
PATH=$PATH:'/opt/mira'\\''s tools':$HOME/.local/bin:/usr/local/bin
outbox=/old/outbox
[ -x "$outbox" ] || outbox=outbox
exec "$outbox" wake -- "$OUTBOX_DELIVER_TO"
`;
const UPGRADE = ["init", "--agents", "--add"];

test.each([
  ["init --tmux", RELEASED],
  ["a machine without tmux", RELEASED.replace(/:'.*'/, "")],
])("only --agents --add upgrades the script of %s, and --tmux keeps the rule", async (_, old) => {
  using desk = new Desk();
  await desk.runInProcess(["init", "--agents"], { stdout: /./ });
  writeFileSync(desk.script, old);
  await desk.runInProcess(["init", "--agents"], { stdout: /./, stderr: /with --add to update/ });
  expect(readFileSync(desk.script, "utf8")).toBe(old);
  const stderr = old.includes("/old/outbox") ? /instead of \/old\/outbox/ : "";
  expect(await desk.jsonInProcess(UPGRADE, { stderr })).toMatchObject([{ updated: true }]);
  await desk.runInProcess(["init", "--tmux", "--add"], {
    stdout: /./,
    stderr: /only into agents; .* rm /,
  });
  expect(readFileSync(desk.script, "utf8")).toMatch(
    /^outbox=(?!\/old)[^]* wake --agents-only -- /m,
  );
  expect(statSync(desk.script).mode & 0o777).toBe(0o700);
  await desk.runInProcess(["config", "check"], { stdout: /: ok\n$/ });
});

test.each([
  `${RELEASED}# wake --agents-only\n`,
  RELEASED.replace('" wake', '" --db x.db wake'),
  RELEASED.replace("/old/outbox", "$HOME/outbox"),
  RELEASED.replace("/usr/local/bin", "/usr/local/bin:/mine"),
])("an edited script is left alone until the user has changed it (%#)", async (edited) => {
  using desk = new Desk();
  await desk.runInProcess(["init", "--agents"], { stdout: /./ });
  writeFileSync(desk.script, edited);
  const stderr = /make it run outbox wake .*--agents-only/;
  await desk.runInProcess(UPGRADE, { code: 1, stderr });
  await desk.runInProcess(["config", "check"], { stdout: /: ok\n$/, stderr });
  expect(readFileSync(desk.script, "utf8")).toBe(edited);
  writeFileSync(desk.script, edited.replace("wake -- ", "wake --agents-only -- "));
  await desk.runInProcess(UPGRADE, { stdout: /already/ });
});

test("names are added to the earlier ones, and reach wake as text", async () => {
  using desk = new Desk();
  const flags = ["aider", `it's "my" $(bot) #1`, "-x", "\\'", "é"].map((name) => `--agent=${name}`);
  for (const flag of [...flags, ...flags])
    await desk.runInProcess([...UPGRADE, flag], { stdout: /./ });
  const script = readFileSync(desk.script, "utf8").replace('exec "$outbox"', "printf '%s\\n'");
  const words = Bun.spawnSync(["sh", "-c", script]).stdout.toString().trim().split("\n");
  expect(words).toEqual(["wake", "--agents-only", ...flags, "--"]);
});

test.each([
  ["", /cannot be empty/],
  ["a,b", /not the name of a program/],
  ["/opt/bot", /without a directory/],
  ["bot --yes", /or arguments/],
  ["a\nb", /not the name of a program/],
  ...["bash", "node", "python3.12", "npx"].map((name): [string, RegExp] => [
    name,
    /anything that it runs/,
  ]),
])("--agent %j is refused before anything is written", async (name, stderr) => {
  using desk = new Desk();
  await desk.runInProcess([...UPGRADE, "--agent", name], { code: 2, stderr });
  await desk.runInProcess(["wake", "a", "--agents-only", "--agent", name], { code: 2, stderr });
  expect(statSync(desk.script, { throwIfNoEntry: false })).toBeUndefined();
});

test.each(["init --tmux", "wake a"])("%s refuses --agent without the rule", async (line) => {
  using desk = new Desk();
  await desk.runInProcess([...line.split(" "), "--agent=bot"], {
    code: 2,
    stderr: /requires --agents/,
  });
});

const RECOMMENDED = {
  watch_agents: true,
  watch_errors: true,
  watch_alerts: { asking: 900_000, unknown: 900_000, working: 3_600_000 },
};

test.each([
  [null, RECOMMENDED],
  ["log: { level: warn }\n", RECOMMENDED],
  ["run:\r\n    watch_agents: false # not yet\r\n", RECOMMENDED],
  ["run: { interval: 5s }\n", RECOMMENDED],
  ["run:\n  watch_errors: false\n  wake_text: hi\n", { watch_errors: false, wake_text: "hi" }],
  ["run:\n  watch_alerts: { idle: 1m }\n", { watch_alerts: { idle: 60_000 } }],
  ["run:\n  watch_alerts: null\n", { watch_alerts: null }],
])("--watch turns watching on in %j with the further settings", async (before, run) => {
  using desk = new Desk();
  if (before !== null) desk.settingsText(before);
  await desk.runLine("init --agents --watch --add");
  const { settings } = await readSettings({ env: desk.env(), uid: statSync(desk.home).uid });
  expect(settings.run).toMatchObject({ watch_agents: true, ...run });
});

test("settings that watch already are only told of the further settings", async () => {
  using desk = new Desk();
  desk.settingsText("run:\n  watch_agents: true\n");
  for (const flags of ["--watch --add", ""]) {
    const stdout = await desk.runLine(`init --agents ${flags}`.trim());
    expect(stdout).toMatch(/recommended too:[^]*run:\n  watch_errors: true\n/);
    expect(stdout).toContain("\n  watch_alerts: { asking: 15m, unknown: 15m, working: 1h }");
  }
  expect(readFileSync(desk.settingsFile, "utf8")).not.toMatch(
    /watch_errors|wake_text|watch_alerts/,
  );
});

test.each([
  ['""', "is empty"],
  ['"go\\eon"', "control character"],
])("the wake text %s is refused", async (text, why) => {
  using desk = new Desk();
  desk.settingsText(`run:\n  wake_text: ${text}\n`);
  const { wrong } = await readSettings({ env: desk.env(), uid: statSync(desk.home).uid });
  expect(wrong?.message).toContain(why);
});

test("--watch names config route only while alerts go to the file", async () => {
  using desk = new Desk();
  const watch = () => desk.runLine("init --agents --watch --add");
  expect(await watch()).toEndWith("run: outbox config route");
  await desk.runLine("config route ntfy https://ntfy.example/builds --kind dead_letter");
  expect(await watch()).not.toContain("config route");
});

async function wakeCommand(desk: Desk): Promise<string | undefined> {
  const { settings } = await readSettings({ env: desk.env(), uid: process.getuid?.() ?? 0 });
  return settings.dispatch.routes.get("revival_ping")?.notify_template?.[0];
}

test.each(["new", "existing", "linked"])(
  "the route of %s settings moves with the home",
  async (sort) => {
    using desk = new Desk();
    if (sort !== "new") await desk.runLine("init");
    if (sort === "linked") {
      renameSync(desk.settingsFile, desk.file("dotfile.yaml"));
      symlinkSync("../../dotfile.yaml", desk.settingsFile);
    }
    await desk.runLine("init --agents --add");
    expect(await wakeCommand(desk)).toBe(desk.script);

    using moved = new Desk();
    await desk.sh(`cp -a . ${moved.home}`);
    expect(await wakeCommand(moved)).toBe(moved.script);
  },
);

test("the route still works after the settings have moved to the dotfiles", async () => {
  using desk = new Desk();
  await desk.runLine("init --agents");
  renameSync(desk.settingsFile, desk.file("dotfile.yaml"));
  symlinkSync("../../dotfile.yaml", desk.settingsFile);
  expect(await wakeCommand(desk)).toBe(desk.script);
});

test("the route of a project's settings moves with the project", async () => {
  using desk = new Desk();
  mkdirSync(desk.file("project"), { mode: 0o700 });
  await desk.runLine(`init --agents ${desk.file("project/outbox.yaml")}`);
  expect(readFileSync(desk.file("project/outbox.yaml"), "utf8")).toContain('["./wake-tmux"]');
});

test("below a linked directory, a repeat finds the route that it has written", async () => {
  using desk = new Desk();
  mkdirSync(desk.file("dotfiles"), { mode: 0o700 });
  symlinkSync("dotfiles", desk.file(".config"));
  await desk.runLine("init --agents");
  expect(await desk.runLine("init --agents --add")).toContain("already sends revival pings");
});

test.each([
  ["gone/wake-tmux", 0],
  ["bin/wake-tmux", 1],
  ["gone/my-script", 1],
])("--add with a route that runs %s exits %d", async (name, code) => {
  using desk = new Desk();
  writeFileSync(desk.file("bin/wake-tmux"), "#!/bin/sh\n", { mode: 0o700 });
  const route = `      notify_template: ["${desk.file(name)}"]\n      timeout: 41s # mine\n`;
  desk.settingsText(`dispatch:\n  routes:\n    revival_ping:\n${route}`);
  await desk.runLine("init --agents --add", { code });
  expect(await wakeCommand(desk)).toBe(code === 0 ? desk.script : desk.file(name));
  expect(readFileSync(desk.settingsFile, "utf8")).toContain("timeout: 41s # mine");
});
