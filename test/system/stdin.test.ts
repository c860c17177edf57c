/**
 * What `send` and `enqueue` do with their stdin under real shells, cron and sshd.
 * `scripts/suites/system.ts` runs this as root.
 */
import { expect, test } from "bun:test";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { faketime } from "../../scripts/suites/faketime.ts";
import { ALARM, NOT_READ } from "../cli/enqueue/stdin.ts";
import { RECORDING } from "../support/engine_home.ts";
import { BINARY } from "../support/home.ts";
import { until, Workstation } from "../support/workstation.ts";

/** The shells of cron and sshd have neither the test's PATH nor its home. */
function station(script: string): Workstation {
  const home = new Workstation().settings({ dispatch: RECORDING });
  const setUp = `export HOME=${home.home} PATH=${dirname(BINARY)}:/usr/bin:/bin; cd`;
  writeFileSync(home.file("in"), "a\nb\n");
  writeFileSync(home.file("script"), `${setUp}\n${script}\n`);
  return home;
}

const textsOf = (home: Workstation): string[] =>
  home.rows().map(({ payload }) => JSON.parse(payload).body.text);

test.each(["bash", "dash", "zsh", "busybox sh"])("under %s, no line is lost", async (shell) => {
  using home = station(`cat in | while read -r line; do false || outbox send "$line"; done
while read -r line; do ${ALARM}; done < in
(sleep 0.2; echo slow) | outbox send
outbox send <<E
here
E
seq 500000 | (false || ${ALARM} 2> /dev/null)`);
  const { code, stderr } = await home.sh(`${shell} script`);
  expect([code, stderr]).toEqual([0, expect.stringMatching(NOT_READ)]);
  expect(textsOf(home)).toEqual(["a", "b", "", "", "slow\n", "here\n", ""]);
});

test("a git hook's alarms leave its input alone", async () => {
  using home = station(`git init -q --bare far && git init -q near && cd near || exit
git -c user.name=a -c user.email=a@mail.example commit -q --allow-empty -m first
cp ../hook .git/hooks/pre-push && git push -q ../far HEAD:refs/heads/main`);
  const hook = `#!/bin/sh\noutbox send pushing && ${ALARM} 2> /dev/null && outbox send\n`;
  writeFileSync(home.file("hook"), hook, { mode: 0o700 });
  expect(await home.sh("sh script")).toEqual({ code: 0, stdout: "", stderr: "" });
  expect(textsOf(home)).toEqual(["pushing", "", expect.stringContaining("refs/heads/main")]);
});

/** Starts a daemon that sees crontabs and a /run of its own, a moment before a minute begins. */
const CRON = `mount --make-rprivate / && mkdir tables run
mount --bind tables /var/spool/cron/crontabs && mount --bind run /run && crontab table || exit 1
LD_PRELOAD=$1 FAKETIME="@2026-01-01 00:00:58" exec /usr/sbin/cron -f`;

test.each([
  ["an empty stdin", "", ["alarm", "", "piped\n"]],
  ["input after %", "%from cron", ["alarm", "", expect.stringContaining("from cron"), "piped\n"]],
])("under cron with %s, every message is stored without mail", async (_, input, texts) => {
  using home = station(`outbox send alarm && ${ALARM} --text '' && outbox send &&
true | outbox send && echo piped | outbox send; touch ended`);
  const job = `exec sh ${home.file("script")} > ${home.file("said")} 2>&1${input}`;
  writeFileSync(home.file("table"), `MAILTO=""\n* * * * * ${job}\n`);
  const isolated = "unshare --mount --pid --fork --kill-child --mount-proc".split(" ");
  const daemon = Bun.spawn([...isolated, "sh", "-c", CRON, "sh", faketime() ?? ""], {
    cwd: home.home,
    env: home.env(),
  });
  try {
    await until(() => existsSync(home.file("ended")));
    expect([textsOf(home), home.lines("said")]).toEqual([texts, []]);
  } finally {
    daemon.kill("SIGKILL");
    await daemon.exited;
  }
});

test.each([
  ["alarms with an open stdin", "<> open", `outbox send alarm && ${ALARM}`, ["alarm", ""]],
  ["a title with no stdin", "-n", "outbox send --title T", [""]],
  ["a local file", "< in", "outbox send", ["a\nb\n"]],
  ["a remote slow pipeline", "-n", "(sleep 0.2; echo slow) | outbox send", ["slow\n"]],
])("over ssh as root, %s", async (_, stdin, script, texts) => {
  using home = station(script);
  // The sshd talks through a pipe and knows only this key. As root, it needs an empty directory.
  mkdirSync("/run/sshd", { recursive: true, mode: 0o755 });
  const key = home.file("key");
  const sshd = `/usr/sbin/sshd -i -f /dev/null -h ${key} -o StrictModes=no`;
  writeFileSync(
    home.file("ssh.conf"),
    `ProxyCommand ${sshd} -o AuthorizedKeysFile=${key}.pub\nIdentityFile ${key}\nLogLevel ERROR
     IdentitiesOnly yes\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n`,
  );
  await home.sh("mkfifo open; ssh-keygen -q -t ed25519 -N '' -f key");
  const remote = `exec sh ${home.file("script")} 2> ${home.file("said")}`;
  const { code } = await home.sh(`ssh -F ssh.conf ${stdin} far '${remote}'`);
  expect([code, textsOf(home), home.lines("said")]).toEqual([0, texts, []]);
});
