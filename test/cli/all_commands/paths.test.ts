/**
 * Unusual places: impossible paths, missing homes, links that others could have made, and locks
 * that others hold.
 */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { chmodSync, existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { hostClock } from "../../../src/platform/host.ts";
import { BINARY, ID } from "../../support/home.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

const TO = ["--kind", "k", "--to", "d"];
const REPLACED = /path .* invalid UTF-8/;

test.each([
  ["--db", ["enqueue", ...TO, "--db", "a\ufffd.db"], {}],
  ["OUTBOX_DB", ["enqueue", ...TO], { OUTBOX_DB: "a\ufffd.db" }],
  ["--body-file", ["enqueue", ...TO, "--body-file", "a\ufffd"], {}],
  ["--batch", ["enqueue", ...TO, "--batch", "a\ufffd"], {}],
  ["FILE", ["init", "a\ufffd"], {}],
  ["--db of a command that looks", ["ls", "--db", "a\ufffd"], {}],
] as const)("a path in %s whose bytes were replaced is refused", async (_, args, env) => {
  using place = new Workstation();
  writeFileSync(place.file("a\ufffd"), "{}");
  await place.run(args, { code: 65, stderr: REPLACED }, { env });
  expect(existsSync(place.file("a\ufffd.db"))).toBeFalse();
});

test("a path with invalid UTF-8 counts as one whose bytes were replaced", async () => {
  using place = new Workstation();
  const { code, stderr } = await place.sh(
    `outbox enqueue ${TO.join(" ")} --db "$(printf 'a\\377.db')"`,
  );
  expect([code, REPLACED.test(stderr)]).toEqual([65, true]);
});

test("~/ is the same home for flags as for settings, also without HOME", async () => {
  using place = new Workstation();
  const child = Bun.spawnSync([BINARY, "ls", "--db", "~/no-such-outbox/a.db"], {
    cwd: place.home,
    env: { PATH: "/usr/bin:/bin" },
  });
  expect([child.exitCode, child.stderr.toString()]).toEqual([
    1,
    expect.stringContaining(`no database at ${homedirOfUser()}/no-such-outbox/a.db; `),
  ]);
});

/** Returns the home directory that the system knows, without HOME. */
function homedirOfUser(): string {
  const child = Bun.spawnSync(
    [process.execPath, "-e", "console.log(require('node:os').homedir())"],
    { env: {} },
  );
  return child.stdout.toString().trim() || homedir();
}

test("commands run in / where the home is below a file", async () => {
  using place = new Workstation();
  place.settings({ dispatch: { notify_template: sh(`pwd > ${place.file("where")}`) } });
  await place.run(["enqueue", ...TO], { stdout: ID });
  const named = ["--config", place.settingsFile, "--db", place.database];
  await place.run(["run", "--once", ...named], {}, { env: { HOME: "/etc/passwd/x" } });
  expect(place.lines("where")).toEqual(["/"]);
});

test("run refuses an existing database behind a symlink that other users could have made", async () => {
  using place = new Workstation();
  place.settings({ dispatch: { notify_template: ["true"] } });
  await place.run(["enqueue", ...TO], { stdout: ID });
  mkdirSync(place.file("wide"));
  symlinkSync(place.database, place.file("wide/a.db"));
  await place.run(["run", "--once", "--db", "wide/a.db"]);
  chmodSync(place.file("wide"), 0o777);
  await place.run(["run", "--once", "--db", "wide/a.db"], {
    code: 77,
    stderr: /symlink .*other users/,
  });
});

test("a runner that is waiting for a lock does its other work within a fraction of a second", async () => {
  using place = new Workstation();
  place.settings({
    sources: { other: "./other.db" },
    dispatch: { notify_template: sh('echo "$1" >> "$HOME/log"') },
  });
  await place.run(["enqueue", ...TO], { stdout: ID });
  await place.run(["enqueue", ...TO, "--source", "other"], { stdout: ID });
  using locked = new Database(place.database);
  locked.run("BEGIN IMMEDIATE");
  const runner = place.background("run");
  await until(() => place.lines("log").length === 1);
  for (let sent = 2; sent <= 4; sent++) {
    const began = hostClock.monotonicMs();
    await place.run(["enqueue", ...TO, "--source", "other"], { stdout: ID });
    await until(() => place.lines("log").length === sent);
    expect(hostClock.monotonicMs() - began).toBeLessThan(3_000);
  }
  locked.run("ROLLBACK");
  await until(() => place.lines("log").length === 5);
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
});

test("the error names the largest number that a flag accepts", async () => {
  using place = new Workstation();
  const stderr = /--limit "10000000000".* 0 to 999999999/;
  await place.run(["ls", "--limit", "10000000000"], { code: 2, stderr });
});

test("a runner keeps its settings if their file vanishes, and reports that once", async () => {
  using place = new Workstation();
  place.settings({
    dispatch: { notify_template: sh('echo "$1" >> "$HOME/log"') },
    run: { interval: "200ms" },
  });
  await place.enqueue({});
  const runner = place.background("run");
  await until(() => place.lines("log").length === 1);
  rmSync(place.settingsFile);
  await until(() => runner.readStderr().includes(`${place.settingsFile} no longer exists`));
  runner.kill("SIGHUP");
  await place.enqueue({});
  await until(() => place.lines("log").length === 2);
  expect(runner.readStderr().split("no longer exists").length - 1).toBe(1);
  place.settings({ dispatch: { notify_template: sh('echo "new $1" >> "$HOME/log"') } });
  await until(() => runner.readStderr().includes("reloaded"));
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
});
