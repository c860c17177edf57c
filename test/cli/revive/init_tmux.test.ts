/** `outbox init --tmux`. test/system/tmux.test.ts runs the script that it writes. */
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
import { fixtureOf } from "../../compatibility/releases.ts";
import { ODD } from "../odd.ts";
import { BINARY } from "../../support/home.ts";
import { Workstation } from "../../support/workstation.ts";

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
  await desk.run(["init", "--tmux"], { stdout: `${desk.settingsFile}\n${desk.script}\n` });
  expect(readFileSync(desk.script, "utf8").split("\n").length).toBeLessThan(10);
  expect(statSync(desk.script).mode & 0o777).toBe(0o700);
  await desk.runInProcess(["config", "check"], { stdout: /: ok\n$/ });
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
  await desk.runInProcess(["init", "--tmux"], { stdout: /already sends revival pings/ });
});

test("the script goes next to a named file, and cron gets TMUX_TMPDIR", async () => {
  using desk = new Desk();
  const directory = desk.file(ODD);
  mkdirSync(directory, { mode: 0o700 });
  const [config, script] = [`${directory}/s.yaml`, `${directory}/wake-tmux`];
  const env = { TMUX_TMPDIR: directory };
  expect(await desk.json(["init", config, "--tmux"], {}, { env })).toEqual([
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
  const lines = await desk.runInProcess(["init", "--tmux"], { stdout: /left unchanged.*--add/s });
  expect(readFileSync(desk.settingsFile, "utf8")).toBe(before);
  expect(lines).not.toContain("alerts:");
  appendFileSync(desk.settingsFile, lines);
  await desk.runInProcess(["init", "--tmux"], { stdout: /already sends revival pings/ });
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
  await desk.run(["init", "--tmux"], { stdout: /./ }, { env });
  const cron = { HOME: desk.home, PATH: "/nowhere", OUTBOX_DELIVER_TO: "-seat" };
  const error = (): string => Bun.spawnSync([desk.script], { env: cron }).stderr.toString();
  expect(error()).toMatch(/^tmux -seat: not found.*private tmux/);
  renameSync(old, moved);
  expect(error()).toMatch(/^tmux -seat: not found.*private tmux/);
});

test("config check names the script of 0.3.0 and a command that replaces it", async () => {
  using desk = new Desk();
  await desk.run(["init", "--tmux"], { stdout: /./ });
  const old = readFileSync(fixtureOf("197ea76b", "wake-tmux"), "utf8");
  writeFileSync(desk.script, `${old}# mine\n`);
  await desk.runInProcess(["config", "check"], { stdout: /: ok\n$/ });
  writeFileSync(desk.script, old);
  const [{ warnings } = {}] = await desk.jsonInProcess(["config", "check"]);
  const fix = /script of 0\.3\.0.*replace it with: (.*)/.exec(String(warnings))?.[1] ?? "false";
  symlinkSync(BINARY, desk.file("bin/outbox"));
  expect(Bun.spawnSync(["sh", "-c", fix], { env: desk.env() }).exitCode).toBe(0);
  expect(readFileSync(desk.script, "utf8")).toContain(" wake -- ");
  await desk.runInProcess(["config", "check"], { stdout: /: ok\n$/ });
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
  await desk.runInProcess(["init", "--tmux", "--add"], { stdout: /^(?:# )?Added/ });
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
  await desk.runInProcess(["init", "--tmux", "--add"], { stdout: /already sends revival pings/ });
  expect(readFileSync(desk.settingsFile, "utf8")).toBe(after);
});

test("--add creates missing settings, and keeps a symlink and the mode of its target", async () => {
  using desk = new Desk();
  const real = desk.file("real.yaml");
  await desk.runInProcess(["init", real], { stdout: /./ });
  chmodSync(real, 0o640);
  symlinkSync(real, desk.file("link.yaml"));
  const [setup] = await desk.jsonInProcess(["init", "link.yaml", "--tmux", "--add"]);
  expect(setup).toMatchObject({ created: false, added: true });
  expect(lstatSync(desk.file("link.yaml")).isSymbolicLink()).toBe(true);
  expect(statSync(real).mode & 0o777).toBe(0o640);
  expect(readFileSync(real, "utf8")).toContain("  routes:\n    revival_ping:\n      notify_");
  expect(await desk.jsonInProcess(["init", "--tmux", "--add"])).toMatchObject([{ created: true }]);
  await desk.runInProcess(["init", "--add"], { code: 2, stderr: /--add requires --tmux/ });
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
