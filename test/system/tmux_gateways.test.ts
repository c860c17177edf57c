/** `outbox wake` beside programs that pass keys on: the real ssh, Neovim and a container. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdirSync } from "node:fs";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { quoted } from "../../src/core/text.ts";
import { until } from "../support/workstation.ts";
import { freePort } from "../fixtures/postgres/server.ts";
import { agent, Desk, SOURCES, submitted } from "../fixtures/tmux/desk.ts";
import { sample } from "../support/long.ts";

setDefaultTimeout(180_000);

const SSH = "ssh -F ~/ssh.conf far";
const screenOf = (desk: Desk): string => desk.run("tmux capture-pane -p -t =seat-1:");

/** Starts an sshd that knows only one key, and gives each session a shell with an agent's prompt. */
async function startSshd(desk: Desk): Promise<AsyncDisposable> {
  const [port, key] = [freePort(), desk.path("~/key")];
  desk.run(`ssh-keygen -q -t ed25519 -N '' -f ${key}`);
  desk.write(
    "~/sshd.conf",
    `ListenAddress 127.0.0.1:${port}\nHostKey ${key}\nAuthorizedKeysFile ${key}.pub\nStrictModes no
     PidFile none\nForceCommand cd ${desk.home}; touch connected; PS1='far> ' exec sh -i\n`,
  );
  desk.write(
    "~/ssh.conf",
    `HostName 127.0.0.1\nPort ${port}\nIdentityFile ${key}\nIdentitiesOnly yes\nLogLevel ERROR
     StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n`,
  );
  // As root, it needs an empty directory.
  mkdirSync("/run/sshd", { recursive: true, mode: 0o755 });
  const command = ["/usr/sbin/sshd", "-De", "-f", desk.path("~/sshd.conf")];
  const sshd = Bun.spawn(command, { stderr: Bun.file(desk.path("~/sshd.log")) });
  await until(() => desk.read("sshd.log").includes("listening"));
  return sshd;
}

/** Returns a command that starts the stand-in agent under the name of Claude Code. */
function claude(desk: Desk): string {
  desk.run(`ln -s ${quoted(process.execPath)} ~/bin/claude`);
  return agent("seat-1").replace(quoted(process.execPath), "claude");
}

describe.each(sample(1, SOURCES))("through %s", (source) => {
  test.each([
    ["ssh", SSH, "ssh"],
    ["autossh", SSH.replace("ssh", "autossh -M 0"), "autossh"],
    ["sshpass", `sshpass -p unused ${SSH}`, "sshpass"],
    ["a ProxyCommand", `${SSH} -o 'ProxyCommand busybox nc %h %p'`, "ssh"],
    ["any other wrapper", `timeout --foreground 300 ${SSH}`, "ssh"],
    ["a pipe", `cat | ${SSH} -tt`, "ssh"],
  ])("a remote shell behind %s gets no key", async (_name, command, gateway) => {
    using desk = new Desk(source);
    await using _ = await startSshd(desk);
    await desk.open("seat-1", command);
    await desk.shows("far>");
    expect(desk.attempt()).toMatch(
      new RegExp(`: ${gateway} passes the keys on .*; start the agent without ${gateway}, or run`),
    );
    expect(screenOf(desk)).not.toContain("Automatic");
  });

  test.each([
    ["an ssh that it has started", `sleep 300 | ${SSH} > /dev/null 2>&1 & exec CLAUDE`],
    [
      "a tunnel beside it",
      `${SSH} -N -o PermitLocalCommand=yes -o 'LocalCommand touch ~/connected' & CLAUDE`,
    ],
  ])("an agent is woken despite %s", async (_name, command) => {
    using desk = new Desk(source);
    await using _ = await startSshd(desk);
    await desk.add("new-session -s seat-1 -x 40", command.replace("CLAUDE", claude(desk)));
    await until(() => existsSync(desk.path("~/connected")));
    expect([desk.attempt(), await desk.typed()]).toEqual(["", submitted(TEXT)]);
  });

  test("an agent in a subshell of an interactive shell is woken", async () => {
    using desk = new Desk(source);
    await desk.add("new-session -s seat-1 -x 40", "exec bash --norc");
    desk.run(`tmux send-keys -t =seat-1: ${quoted(`(${claude(desk)}; :)`)} Enter`);
    await desk.shows("shortcuts");
    expect([desk.attempt(), await desk.typed()]).toEqual(["", submitted(TEXT)]);
  });

  test("an agent in Neovim is woken only in terminal mode", async () => {
    using desk = new Desk(source);
    const command = `nvim --clean ${quoted(`+terminal ${claude(desk)}`)}`;
    await desk.add("new-session -s seat-1 -x 40", command);
    await desk.shows("shortcuts");
    expect(desk.attempt()).toMatch(/nvim may keep the keys .*own pane.*-- TERMINAL --/);
    expect(desk.read("seat-1")).toBe("");
    desk.run("tmux send-keys -t =seat-1: i");
    await desk.shows("-- TERMINAL --");
    expect(desk.attempt()).toBe("");
    expect(await desk.typed()).toContain(TEXT);
  });

  test("a shell in Neovim gets no key, also beside an agent", async () => {
    using desk = new Desk(source);
    const terminals = `${quoted(`+terminal ${claude(desk)}`)} '+botright new' '+terminal sh'`;
    await desk.open("seat-1", `PS1='❯ ' nvim --clean ${terminals} +startinsert`);
    for (const text of ["shortcuts", "-- TERMINAL --"]) await desk.shows(text);
    expect(desk.attempt()).toContain("nvim may keep the keys");
    expect(screenOf(desk)).not.toContain("Automatic");
  });
});

// Only Linux has such containers, and its `ps` prints the same name for both terminals.
test.each([
  ["root", ""],
  ["a user who cannot read its descriptors", "setpriv --bounding-set=-sys_ptrace"],
])("a container's shell on a terminal of the same name is ignored by %s", async (_, asUser) => {
  using desk = new Desk();
  await desk.open("seat-1");
  const terminal = desk.run("tmux display -p -t =seat-1: '#{pane_tty}'").trim();
  const shell = `import os, time
while os.ttyname((pair := os.openpty())[1]) != '${terminal}': pass
if os.fork() == 0:
    os.login_tty(pair[1]); os.setuid(65534); os.execlp('sh', 'sh')
os.read(pair[0], 1); print('ready', flush=True); time.sleep(300)`;
  const script = `mount -t devpts -o newinstance none /dev/pts; mount --bind /dev/pts/ptmx /dev/ptmx
    exec python3 -c "$0"`;
  await using container = Bun.spawn(["unshare", "--mount", "sh", "-ec", script, shell]);
  expect((await container.stdout.getReader().read()).done).toBe(false);
  expect(desk.run(`${asUser} outbox wake seat-1`)).toBe("");
  expect(await desk.typed()).toBe(submitted(TEXT));
});
