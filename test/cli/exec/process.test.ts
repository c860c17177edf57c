/** The job of `outbox exec` runs as it would from a shell, whatever is wrong with outbox. */
import { expect, setDefaultTimeout } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { BINARY } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const routed = () => new Workstation().settings({ dispatch: { notify_template: ["true"] } });
const bodies = (home: Workstation) =>
  existsSync(home.database) ? home.rows().map(({ payload }) => JSON.parse(payload).body) : [];

const ALTERNATING = `i=0; while [ $i -lt 2000 ]; do echo $((i+=1)); echo $((i+=1)) >&2; done`;

rareTest.each([
  ["stdin", `printf 'a\\nb\\n' | { $X sh -c 'read x; echo $x'; cat; }`],
  ["binary output", `$X printf '\\377\\0\\033[1m\\r' | od -c`],
  ["the order of merged streams", `$X sh -c '${ALTERNATING}' 2>&1 | cksum`],
  ["/dev/stderr", `$X sh -c 'echo a > /dev/stderr; echo b > /dev/stdout' 2>&1 | cat`],
  ["a slow reader", `$X seq 20000 | { sleep 0.5; cksum; }`],
  ["descriptors", `echo in > f; $X sh -c 'cat <&9; ls /proc/self/fd' 9< f 4> g`],
  ["a script without #!", `echo 'echo ran $1' > s; chmod +x s; $X ./s it`],
  ["an empty entry of PATH", `echo 'echo own' > id; chmod +x id; PATH=:$PATH $X id`],
  ["a Latin-1 argument", `$X printf '%s|' "$(printf 'a\\351')" '' "' \\$(id) é\n" | od -c`],
  ["ignored signals", `trap '' HUP INT; $X grep SigIgn /proc/self/status`],
  [
    "odd variables",
    `trap '' HUP; env a.b=1 'BASH_FUNC_f%%=() { :; }' $X printenv a.b BASH_FUNC_f%%`,
  ],
  ["a file that is not executable", `touch f; $X ./f 2> /dev/null; echo $?`],
  ["a missing program", `$X no-such-program 2> /dev/null; echo $?`],
])("%s: the job behaves as without outbox", async (_, line) => {
  using home = routed();
  const bare = await home.sh(`X=; ${line}`);
  expect(bare.stdout).not.toBe("");
  expect(await home.sh(`X='outbox exec --'; ${line}`)).toEqual(bare);
});

rareTest.each([
  ["a typo in the settings", "echo 'dispach: [' > .config/outbox/settings.yaml;"],
  ["no settings", "rm -rf .config;"],
  [
    "a missing command",
    "echo 'dispatch: {notify_template: [/no]}' > .config/outbox/settings.yaml;",
  ],
  ["an invalid URL", "OUTBOX_DB='postgres://h:port/db'"],
  ["an invalid switch", "OUTBOX_ALLOW_SHARED_DIR=perhaps"],
  ["an invalid tenant", `OUTBOX_TENANT_ID=${"x".repeat(65)}`],
  ["a damaged database", "umask 077; seq 999 > bad.db; OUTBOX_DB=bad.db"],
])("with %s, the job runs, keeps its exit code, and outbox warns", async (name, setUp) => {
  const warning = name === "a damaged database" ? /sent directly/ : /not (?:reported|sent now)/;
  using home = routed();
  const exiting = (code: number) =>
    home.sh(`${setUp} outbox exec -- sh -c 'echo ran; exit ${code}'`);
  const stderr = expect.stringContaining("a failure could not have been reported");
  expect(await exiting(0)).toEqual({ code: 0, stdout: "ran\n", stderr });
  expect(await exiting(3)).toEqual({
    code: 3,
    stdout: "ran\n",
    stderr: expect.stringMatching(warning),
  });
});

test.each([
  ["exec df -h", /requires -- before CMD/],
  ["exec --grace 5m -- true", /--grace requires --name/],
  ["exec --overdue 5m -- true", /--overdue requires --name/],
  ["exec --name a --overdue 0 -- true", /greater than 0/],
  ["exec --name a --grace 5 -- true", /missing a unit/],
  [`exec --name ${"a".repeat(201)} -- true`, /the limit is 200/],
  ["exec --remind 5 -- true", /missing a unit/],
  ["exec --ok 3,x -- true", /as in --ok 3,24/],
  ["exec --ok 256 -- true", /from 0 to 255/],
  ["exec --quote some -- true", /use auto, all or none/],
  ["run -- restic backup", /did you mean exec\?/],
  ["run --overdue 25h", /did you mean exec\?/],
  ["monitor -- restic backup", /did you mean exec\?/],
])("outbox %s is a usage error", async (line, says) => {
  using home = routed();
  expect(await home.runLine(line, { code: 2 })).toMatch(says);
});

test("a failure is sent at once, with stderr's error after a flood, and without arguments", async () => {
  using home = routed();
  const job = `printf '1%%\\r\\033[31mno postgres://me:pw@db/x\\033[0m\\n' >&2; seq 300000; exit 3`;
  await home.run(["exec", "--", "/bin/sh", "-c", job, "SECRET"], {
    code: 3,
    stdout: /^1\n/,
    stderr: /pw@/,
  });
  await home.sh("outbox exec -- 'mysql -pSECRET'");

  expect(home.row(1)).toMatchObject({ kind: "note", deliver_to: "me", status: "delivered" });
  const [failed, missing] = bodies(home);
  expect(failed).toMatchObject({ title: "sh failed", event: "failed", exit_code: 3, signal: null });
  expect(failed.text).toMatch(/^sh failed on \S+ at \d{4}-.*\nExit code 3 after .*\n\n…/);
  expect(failed.text).toEndWith("\n300000\nno postgres://[hidden]@db/x");
  expect(missing).toMatchObject({ title: "mysql failed", exit_code: 127 });
  expect(await home.sh("grep -rl SECRET .local")).toMatchObject({ code: 1, stdout: "" });
});

rareTest(
  "output that cannot be written turns success into 74, after the job has finished",
  async () => {
    using home = routed();
    const result = await home.sh("outbox exec -- sh -ec 'seq 99999; echo > done' > /dev/full");
    expect([result.code, existsSync(home.file("done"))]).toEqual([74, true]);
    expect(bodies(home)).toMatchObject([
      { exit_code: 74, output_error: "no space left on device" },
    ]);
  },
);

test("head ends the job, which reports nothing", async () => {
  using home = routed();
  const result = await home.sh("{ outbox exec --always -- yes; echo $? >&2; } | head -1");
  expect([result, bodies(home)]).toEqual([{ code: 0, stdout: "y\n", stderr: "141\n" }, []]);
});

test.each([
  [
    "--name a",
    { detached: true },
    [{ signal: "SIGPIPE", output: "", output_error: "broken pipe" }],
  ],
  ["", { detached: true }, []],
  ["--name a", { terminal: { data: () => undefined } }, []],
])("a closed pipe after exec %s, with %j", async (flags, session, reports) => {
  using home = routed();
  const line = `{ "$0" exec ${flags} -- yes; echo $? > code; } | gzip > unmounted/f`;
  const shell = Bun.spawn(["sh", "-c", line, BINARY], {
    cwd: home.home,
    env: home.env(),
    stderr: "ignore",
    ...session,
  });
  await shell.exited;
  shell.terminal?.close();
  expect([home.lines("code"), bodies(home)]).toMatchObject([["141"], reports]);
});

test("--ok passes the exit code on, and --remind reaches the rules", async () => {
  using home = routed();
  const line = "outbox exec --name a --ok 3,24 --ok 1 --remind 0 -- sh -c";
  const result = await home.sh(`for n in 24 1 2 2 3; do ${line} "exit $n"; echo $?; done`);
  expect(result).toEqual({ code: 0, stdout: "24\n1\n2\n2\n3\n", stderr: "" });
  expect(bodies(home).map(({ title }) => title)).toEqual([
    "a failed",
    "a is still failing",
    "a recovered",
  ]);
});

rareTest.each([
  ["a daemon", "(read _ < go; echo late) & echo early"],
  [
    "a job whose outbox is killed",
    "echo early; until [ -s out ]; do sleep 0.02; done; kill -9 $PPID; read _ < go; echo late",
  ],
])("%s can still write after outbox has ended", async (_, job) => {
  using home = routed().makeWaitPipe();
  await home.sh(`outbox exec -- sh -c '${job}' > out 2> err`);
  home.release();
  await until(() => home.lines("out").length === 2);
  expect(home.lines("out")).toEqual(["early", "late"]);
});

rareTest.each(["SIGTERM", "SIGHUP", "SIGUSR1"])(
  "%s reaches the job, whose death is sent",
  async (signal) => {
    using home = routed();
    await home.sh(`outbox exec -- sh -c 'kill -${signal.slice(3)} $PPID; exec sleep 600'`);
    expect(bodies(home)).toMatchObject([{ signal, exit_code: null }]);
    expect(home.row(1).status).toBe("delivered");
  },
);

rareTest("SIGTERM ends outbox although nobody reads its output", async () => {
  using home = routed().makeWaitPipe();
  const job = "head -c 100000 /dev/zero; kill $PPID; exec sleep 600";
  expect(await home.sh(`outbox exec -- sh -c '${job}' 1<> go`)).toMatchObject({ code: 143 });
  expect(bodies(home)).toMatchObject([{ signal: "SIGTERM" }]);
});

test("Ctrl-C ends a shell's loop, and reports nothing", async () => {
  using home = routed();
  writeFileSync(home.file("job"), "echo run >> runs; [ $1 = 2 ] || exec sleep 600");
  const shell = Bun.spawn(["bash", "-c", 'for n in 1 2; do "$0" exec -- sh job $n; done', BINARY], {
    cwd: home.home,
    env: home.env(),
    terminal: { data: () => undefined },
  });
  await until(() => home.lines("runs").length === 1);
  shell.terminal?.write("\u0003");
  await shell.exited;
  shell.terminal?.close();
  expect([readFileSync(home.file("runs"), "utf8"), bodies(home)]).toEqual(["run\n", []]);
});

rareTest("a waiting message names the missing runner, until there is one", async () => {
  using home = routed();
  const armed = ["exec", "--name=a", "--overdue=1h", "--", "true"];
  await home.run(armed, {
    stderr: /^outbox: no runner .* overdue alert; run outbox service cron --install\n$/,
  });
  await home.runLine("hold --all");
  await home.run(["exec", "--", "false"], {
    code: 1,
    stderr: /on hold.*\n.*no runner .* the report/,
  });

  home.background("run");
  await until(() => home.sql("SELECT 1 FROM dispatch_runners").length > 0);
  await home.run(armed);
});

test("inbox run passes on inherited descriptors, and none of its own", async () => {
  using home = routed();
  await home.enqueue({});
  const line = `echo in > f; $X sh -c 'cat <&9; ls /proc/self/fd' 9< f`;
  expect(await home.sh(`X='outbox inbox run 1 --'; ${line}`)).toEqual(await home.sh(line));
});

test("inbox run within another process passes on none of that process's files", async () => {
  using home = routed();
  await home.enqueue({});
  await using file = await open(home.file("open"), "w");
  const isClosed = ["test", "!", "-e", `/proc/self/fd/${file.fd}`];
  await home.runInProcess(["inbox", "run", "1", "--", ...isClosed], { code: 0 });
});

test("Ctrl-C reaches a job in a process group of its own", async () => {
  using home = routed();
  const job = ["timeout", "600", "sh", "-c", "echo run > runs; exec sleep 600"];
  const outbox = home.spawn(["exec", "--", ...job], { terminal: { data: () => undefined } });
  await until(() => home.lines("runs").length === 1);
  outbox.terminal?.write("\u0003");
  expect(await outbox.exited).toBe(130);
  outbox.terminal?.close();
});

rareTest("an ignored SIGCHLD loses neither the exit code nor the report", async () => {
  using home = routed();
  const line = `bash -c 'trap "" CHLD; exec outbox exec -- sh -c "exit 3"'`;
  expect(await home.sh(line)).toMatchObject({ code: 3, stderr: "" });
  expect(bodies(home)).toMatchObject([{ exit_code: 3 }]);
});

rareTest.each(["exec", "inbox run 1"])("%s runs with descriptors at the limit", async (command) => {
  using home = routed();
  await home.enqueue({});
  const line = `bash -c 'exec 63> a 251> b; ulimit -n 64; outbox ${command} -- echo ran'`;
  expect(await home.sh(line)).toEqual({ code: 0, stdout: "ran\n", stderr: "" });
});

rareTest.each([
  ["is reported if it then fails", "trap 'exit 3' INT", 3, [{ exit_code: 3 }]],
  ["is interrupted if it exits 130", "trap 'exit 130' INT", 130, []],
  ["is interrupted if it dies", ":", 130, []],
])("a job that gets SIGINT without a terminal %s", async (_, trap, code, reports) => {
  using home = routed();
  const job = `${trap}; kill -INT $PPID; while sleep 0.02; do :; done`;
  const outbox = home.spawn(["exec", "--", "sh", "-c", job], { detached: true });
  expect([await outbox.exited, bodies(home)]).toMatchObject([code, reports]);
});

test("a job that answers Ctrl-C with an exit code of its own reports nothing", async () => {
  using home = routed();
  const job = "trap 'exit 3' INT; echo run > runs; while :; do sleep 0.02; done";
  const outbox = home.spawn(["exec", "--", "sh", "-c", job], {
    terminal: { data: () => undefined },
  });
  await until(() => home.lines("runs").length === 1);
  outbox.terminal?.write("\u0003");
  expect([await outbox.exited, bodies(home)]).toEqual([3, []]);
  outbox.terminal?.close();
});

test("--kind and --to overrule the defaults, for the report and the alert", async () => {
  const defaults = { kind: "job", to: "ops" };
  using home = new Workstation().settings({ defaults, dispatch: { notify_template: ["true"] } });
  await home.sh("outbox exec --name a -- false");
  await home.sh("outbox exec --name b --overdue 1h --kind page --to dba -- false");
  const addresses = home.rows().map(({ kind, deliver_to }) => `${kind} ${deliver_to}`);
  expect(addresses).toEqual(["job ops", "page dba", "page dba"]);
});

rareTest.each([
  ["", 2],
  ["--name a", 1],
])("exec %s in two directories counts as %d jobs", async (flags, jobs) => {
  using home = routed();
  await home.sh(`mkdir a b; for d in a b a; do (cd $d; outbox exec ${flags} -- false); done`);
  expect(bodies(home)).toHaveLength(jobs);
});

rareTest.each(["exec", "inbox run $n"])(
  "%s runs although descriptors fill half the limit",
  async (command) => {
    using home = routed();
    await home.enqueue(...Array.from({ length: 24 }, () => ({})));
    const step = `eval "exec $((n + 44))< /dev/null"; outbox ${command} -- echo ran`;
    const setUp = `ulimit -n 128; for n in {3..44}; do eval "exec $n< /dev/null"; done`;
    const result = await home.sh(`bash -c '${setUp}; for n in {1..24}; do ${step}; done'`);
    expect(result).toEqual({ code: 0, stdout: "ran\n".repeat(24), stderr: "" });
  },
);

rareTest.each(["sh", "bash"])("the trace of %s -x is reported without passwords", async (shell) => {
  using home = routed();
  const job = `export RESTIC_PASSWORD="a SECRET"; BORG_PASSPHRASE=SECRET; false`;
  expect((await home.sh(`outbox exec -- ${shell} -xc '${job}'`)).stderr).toContain("SECRET");
  expect(home.row(1).payload).not.toContain("SECRET");
  expect(bodies(home)[0].output).toEndWith("+ BORG_PASSPHRASE …\n+ false");
});

rareTest.each(["1KiB", "4KiB"])(
  "a report is shortened to fit a payload limit of %s",
  async (payload) => {
    using home = new Workstation().settings({
      limits: { payload },
      dispatch: { notify_template: ["true"] },
    });
    await home.sh(`outbox exec -- sh -c 'echo ${"失".repeat(2_000)} full; exit 1'`);
    expect(bodies(home)).toMatchObject([{ output: expect.stringMatching(/^…失+ full$/) }]);
  },
);
