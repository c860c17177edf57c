/** outbox in private mount namespaces that resemble macOS, which needs root. */
import { describe, expect, test } from "bun:test";
import { chmodSync, chownSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { ADMIN, MACOS_PASSWD, STAFF } from "../fixtures/macos.ts";
import { BINARY } from "../support/home.ts";
import { until, Workstation } from "../support/workstation.ts";

/** Bun on Linux cannot start without its own memory map, so only that stays visible. */
const HIDE_PROC = `mkdir real && mount --rbind /proc real && mount -t tmpfs none /proc &&
  mkdir /proc/self && ln -s "$PWD/real/self/maps" "$PWD/real/self/exe" /proc/self/`;

/** Runs a line of bash on a terminal. `$0` is outbox. */
function withoutProc(home: Workstation, line: string) {
  const shell = Bun.spawn(["unshare", "--mount", "bash", "-c", `${HIDE_PROC} && ${line}`, BINARY], {
    cwd: home.home,
    env: home.env(),
    terminal: { data: () => undefined },
  });
  return {
    exited: shell.exited,
    pressCtrlC: () => shell.terminal?.write("\u0003"),
    [Symbol.dispose]: () => shell.terminal?.close(),
  };
}

async function withMessage(): Promise<Workstation> {
  const home = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  await home.enqueue({});
  return home;
}

/** A job that gets no signal ends by itself, so that a failing test leaves no process behind. */
const JOB = `sh -c 'echo $PPID > parent; exec sleep 20'`;

describe.each(["exec", "inbox run 1"])("%s without /proc", (command) => {
  test("Ctrl-C reaches a job in a process group of its own", async () => {
    using home = await withMessage();
    using shell = withoutProc(home, `exec "$0" ${command} -- timeout 600 ${JOB}`);
    await until(() => home.lines("parent").length === 1);
    shell.pressCtrlC();
    expect(await shell.exited).toBe(130);
  });

  test("kill -INT stops a background job", async () => {
    using home = await withMessage();
    using shell = withoutProc(home, `set -m; "$0" ${command} -- ${JOB} & wait $!`);
    await until(() => home.lines("parent").length === 1);
    process.kill(Number(home.lines("parent")[0]), "SIGINT");
    expect(await shell.exited).toBe(130);
  });

  test("Ctrl-C ends a shell's loop", async () => {
    using home = await withMessage();
    using shell = withoutProc(home, `for n in 1 2; do "$0" ${command} -- ${JOB}; exit 1; done`);
    await until(() => home.lines("parent").length === 1);
    shell.pressCtrlC();
    expect(await shell.exited).toBe(130);
  });

  test("an ignored SIGCHLD does not lose the exit code", async () => {
    using home = await withMessage();
    using shell = withoutProc(home, `trap '' CHLD; exec "$0" ${command} -- sh -c 'exit 3'`);
    expect(await shell.exited).toBe(3);
  });
});

describe("with the accounts of macOS", () => {
  /** Makes a command as Homebrew installs it, and a directory `bin` of this group and mode. */
  function homebrew(gid: number, mode: number): Workstation {
    const home = new Workstation();
    writeFileSync(home.file("passwd"), MACOS_PASSWD);
    mkdirSync(home.file("bin"));
    chownSync(home.file("bin"), 0, gid);
    chmodSync(home.file("bin"), mode);
    symlinkSync("/usr/bin/true", home.file("bin/notify"));
    return home.settings({ dispatch: { notify_template: [home.file("bin/notify")] } });
  }
  const run = (home: Workstation, line: string) =>
    home.sh(`unshare --mount sh -ec 'mount --bind passwd /etc/passwd; ${line}'`);

  test.each([
    ["accepts a command that the group admin can replace", ADMIN, 0o775, false],
    ["warns of a command that another group can replace", STAFF, 0o775, true],
    ["warns of a command that everybody can replace", ADMIN, 0o777, true],
  ])("config check %s", async (_, gid, mode, warns) => {
    using home = homebrew(gid, mode);
    const { code, stdout, stderr } = await run(home, "outbox config check");
    expect([code, (stdout + stderr).includes("other users can modify")]).toEqual([0, warns]);
  });

  test.each([
    "cp .config/outbox/settings.yaml bin; outbox run --once --config bin/settings.yaml",
    "outbox enqueue --kind a --to b --db bin/outbox.db",
  ])("the group admin is refused for %s", async (line) => {
    using home = homebrew(ADMIN, 0o775);
    expect(await run(home, line)).toMatchObject({ code: 77 });
  });
});
