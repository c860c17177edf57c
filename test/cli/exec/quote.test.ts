/** Which of a job's output its report quotes, by where that output goes. */
import { expect } from "bun:test";
import { writeFileSync } from "node:fs";
import { BINARY } from "../../support/home.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const routed = () => new Workstation().settings({ dispatch: { notify_template: ["true"] } });
const lastBody = (home: Workstation) => JSON.parse(home.rows().at(-1)?.payload ?? "").body;

const FAILS = "sh -c 'echo row; echo error >&2; exit 1'";
const LEFT_OUT = "Its stdout was left out, because it may be data; --quote all includes it.";

testMatrix(3, [
  [`-- ${FAILS} | gzip > f`, "error", true],
  [`-- ${FAILS} >> f`, "row\nerror", false],
  [`--quote none -- ${FAILS} > f 2>&1`, "", false],
  [`--quote all -- ${FAILS} > f`, "row\nerror", false],
  [`-- ${FAILS} > f`, "error", true],
  [`-- ${FAILS} > f 2> /dev/null`, "error", true],
  [`-- ${FAILS} > f 2>&1`, "row\nerror", false],
  [`-- ${FAILS} 2>&1 | cat`, "row\nerror", false],
  [`-- ${FAILS} > /dev/null`, "row\nerror", false],
  // The test's own streams are sockets.
  [`-- ${FAILS}`, "row\nerror", false],
  ["-- sh -c 'echo error >&2; exit 1' > f", "error", false],
  ["-- sh -c 'echo row; exit 1' > f", "row", false],
  ["-- sh -c 'echo row; exit 123' > f", "row", false],
  ["-- sh -c 'echo row; exit 124' > f", "", true],
  ["-- sh -c 'echo row; kill $$' > f", "", true],
  ["-- echo row > /dev/full", "", true],
  ["-- sh -c 'echo row; exit 1' > /dev/full", "", true],
  ["-- sh -c 'echo row; exit 254' > f", "", true],
  ["-- sh -c 'echo row; exit 255' > f", "row", false],
  ["--always -- echo row > f", "", true],
  ["--always --ok 3 -- sh -c 'echo row; exit 3' > f", "", true],
  ["--quote none -- sh -c 'echo row; exit 1' > f", "", false],
] as const)("exec %s quotes %j", async (line, output, saysLeftOut) => {
  using home = routed();
  await home.sh(`outbox exec ${line}`);
  const { text, output: stored } = lastBody(home);
  expect([stored, text.includes("\nrow"), text.includes(LEFT_OUT)]).toEqual([
    output,
    output.includes("row"),
    saysLeftOut,
  ]);
});

rareTest("a recovery has no data, and the state file has no output or arguments", async () => {
  using home = routed();
  await home.sh(
    'for n in 1 0; do outbox exec --name a -- sh -c "echo SECRET; ls no; exit $n" > f; done',
  );
  expect(lastBody(home)).toMatchObject({
    event: "recovered",
    output: expect.stringMatching(/^ls: /),
    text: expect.stringContaining(LEFT_OUT),
  });
  expect(await home.sh("grep -rl SECRET .local")).toMatchObject({ code: 1, stdout: "" });
});

rareTest("a job that fails silently at a closed pipe quotes no data", async () => {
  using home = routed();
  writeFileSync(home.file("job"), "trap '' PIPE; yes row 2> /dev/null; exit 1");
  const line = `"$0" exec --name a -- sh job | true`;
  await Bun.spawn(["sh", "-c", line, BINARY], { cwd: home.home, env: home.env(), detached: true })
    .exited;
  expect(lastBody(home)).toMatchObject({ exit_code: 1, output: "" });
});

test("a terminal is a log, even if stderr goes elsewhere", async () => {
  using home = routed();
  const shell = Bun.spawn(["sh", "-c", `"$0" exec -- ${FAILS} 2> f`, BINARY], {
    cwd: home.home,
    env: home.env(),
    terminal: { data: () => undefined },
  });
  await shell.exited;
  shell.terminal?.close();
  expect(lastBody(home).output).toBe("row\nerror");
});

testMatrix(1, ["> f", ">> f", "> f 2>&1"])("binary output is never quoted with %s", async (to) => {
  using home = routed();
  await home.sh(`echo row > a; outbox exec --quote all -- sh -c 'tar -c a; exit 1' ${to}`);
  const text = expect.stringMatching(/\nBinary data in its \w+ was left out\.$/);
  expect(lastBody(home)).toMatchObject({ output: "", text });
});

testMatrix(1, [
  ["echo row | gzip; echo upload failed >&2", "upload failed"],
  [String.raw`printf "cannot parse: bob\0\n" >&2`, "cannot parse: bob"],
  [
    String.raw`printf "M a.txt\0M b.txt\0"; echo fatal: no remote >&2`,
    "M a.txtM b.txtfatal: no remote",
  ],
  [
    "head -c 300 /dev/zero; seq 3000 > /dev/stderr; echo failed >&2",
    expect.stringMatching(/3000\nfailed$/),
  ],
])("in merged streams, `%s` keeps its error", async (job, output) => {
  using home = routed();
  await home.sh(`outbox exec -- sh -c '${job}; exit 1' 2>&1 | cat`);
  expect(lastBody(home)).toMatchObject({ output });
});

test("the values of the job's variables are hidden, also at the cut", async () => {
  using home = routed();
  const job = `sh -c 'for n in $(seq 200); do printf "$B2_KEY$A_TOKEN"; done; exit 1'`;
  await home.sh(`B2_KEY=QQQQ1QQQQ outbox exec -- env A_TOKEN=ZZZZ1ZZZZ ${job}`);
  expect(lastBody(home).output).toMatch(/^…[^QZ]+\[hidden\]$/);
});

testMatrix(2, [
  ["outbox exec -- no-such-job SECRET", "no-such-job: command not found in PATH ("],
  ["outbox exec -- VAR=SECRET job", "VAR=…: command not found; to set a variable"],
  ["outbox exec -- PGPASSWORD=SECRET job", ": command not found; to set a variable"],
  ["outbox exec -- VAR=a/SECRET job", "VAR=…: command not found"],
  ["outbox exec -- 'mysql -pSECRET'", "mysql …: command not found"],
  ["outbox exec --quote none -- ./no-such-job", "./no-such-job: command not found"],
  [`PATH=$PATH:/${"x".repeat(2_000)} outbox exec -- no-such-job`, "no-such-job: command not found"],
  [`env -u PATH ${BINARY} exec -- VAR=SECRET job`, "VAR=…: command not found"],
])("a missing command is named without its arguments: %#", async (line, error) => {
  using home = routed();
  const { code, stderr } = await home.sh(line);
  expect([code, stderr, lastBody(home).text]).toEqual([
    127,
    expect.stringContaining(error),
    expect.stringContaining(error),
  ]);
  expect(stderr + home.row(1).payload).not.toContain("SECRET");
});

/** Returns the report of a job that prints these streams. Its stdout may be data. */
async function reportOf(stdout: string, stderr: string, flags = "", code = 1) {
  using home = routed();
  writeFileSync(home.file("1"), stdout);
  writeFileSync(home.file("2"), stderr);
  await home.sh(`outbox exec ${flags} -- sh -c 'cat 1; cat 2 >&2; exit ${code}' > f`);
  return lastBody(home);
}

const ROWS = "7,a row\n".repeat(200);
const HASH = "14cd66ccb138724d04bfd5f25a3a1f974d826993";

test("a report keeps the error before a long list, and no repeat of a secret", async () => {
  const error = "login with hunter22 failed: Permission denied";
  const { output, text } = await reportOf("", `+ A_PASS=hunter22\n${error}\n${ROWS}${HASH}`);
  expect(output).toMatch(/^…\nlogin with \[hidden\] failed: Permission denied\n…[^]*\n14cd66cc…$/);
  expect(text.length).toBeLessThanOrEqual(1_000);
});

testMatrix(1, [
  ["its last errors", `ERROR: early\n${ROWS}ERROR: late\n7,a row`, "", "ERROR: late"],
  ["nothing without an error", ROWS, "", ""],
  ["a plain explanation", `${ROWS}Not enough disk space`, "", "Not enough disk space"],
  ["a short JSON error", `${ROWS}{"error": "no quota"}`, "", '{"error": "no quota"}'],
  ["a labelled error with fields", `${ROWS}ERROR: 1,2,3`, "", "ERROR: 1,2,3"],
  [
    "the end of an error that begins earlier",
    `fatal: [db]: ${"a line ".repeat(200)}no quota\n${ROWS.slice(0, 1_015)}`,
    "",
    "…no quota",
  ],
  ["no row of CSV", `${ROWS}7,ann@example.com,payment failed`, "", ""],
  ["no row of a dump", `${ROWS}7\tAnn Lee\taccess denied`, "", ""],
  ["no row of a table", `${ROWS}7 | Ann Lee | failed`, "", ""],
  ["no row of JSON", `${ROWS}{"id": 7, "name": "Ann", "state": "failed"}`, "", ""],
  ["nothing of one long line", `{"error": "none", "rows": "${"a row ".repeat(200)}"}`, "", ""],
  ["nothing at 1,025 characters", "x".repeat(1_025), "", ""],
  ["its end at 1,024 characters", "x".repeat(1_024), "", expect.stringMatching(/^…x{800,}$/)],
  ["nothing beside stderr", "ERROR: a row", "no such table", "no such table"],
])("a stdout that may be data gives %s", async (_, stdout, stderr, output) => {
  const body = await reportOf(stdout, stderr);
  expect(body.output).toEqual(output);
  expect(body.text.includes("stdout was left out")).toBe(stdout.length !== 1_024);
});

rareTest("a secret in a stdout that is left out is hidden in stderr", async () => {
  expect((await reportOf("TOKEN=hunter22", "bad hunter22")).output).toBe("bad [hidden]");
});

rareTest.each([
  [0, HASH],
  [1, "14cd66cc…"],
])("under --always, exit code %d quotes a checksum as %s", async (code, shown) => {
  const { output } = await reportOf("", `TOKEN=hunter22\n${HASH}`, "--always", code);
  expect(output).toBe(`TOKEN=[hidden]\n${shown}`);
});

rareTest("a secret whose label is older than the kept output is not quoted", async () => {
  const kept = "hunter22 was denied: no access\n".padEnd(65_536, "7,a row\n");
  const { text } = await reportOf("", `${ROWS}A_PASS=${kept}`);
  expect(text).not.toContain("ter22");
});

const FILES = "photos/holiday_picture.jpg\n".repeat(3_000);

test("a report keeps an error before 64 KiB of files, without a secret labelled earlier", async () => {
  const error = "login with hunter22 failed: Permission denied";
  const { output } = await reportOf("", `+ A_PASS=hunter22\n${FILES}${error}\n${FILES}`);
  expect(output).toStartWith("…\nlogin with [hidden] failed: Permission denied\n…");
});

rareTest.each([
  ["", ""],
  ["--quote all", expect.stringMatching(/^…\nERROR: early\n…/)],
])("an early error in a stdout that may be data, with the flags %j", async (flags, output) => {
  expect((await reportOf(`ERROR: early\n${FILES}`, "", flags)).output).toEqual(output);
});

rareTest("a long early error keeps its ends, without a secret that its cut divides", async () => {
  const start = "fatal: the dump ".padEnd(4_085, ".");
  const end = "ter22 and so on ".padEnd(4_086, ".");
  const line = `${start} hunter22${".".repeat(9_000)} A_PASS=hun${end} disk full`;
  const { output } = await reportOf("", `${line}\n${FILES}`);
  expect(output).toMatch(/^…\nfatal: the dump \.+…\.+ disk full\n/);
});

rareTest("a trace that has lost its beginning is quoted without arguments", async () => {
  const { output } = await reportOf("", `+ zip ${"file ".repeat(9_000)}-P hunter22\nrefused`);
  expect(output).toBe("+ … …\nrefused");
});

rareTest("the reason after a word that has lost its beginning stays", async () => {
  const { output } = await reportOf("", `cannot decode ${"aB3xK9".repeat(5_000)}: it is truncated`);
  expect(output).toEndWith("…: it is truncated");
});

rareTest("a secret that is taken for the program does not name the job", async () => {
  using home = routed();
  await home.sh("export A_TOKEN=hunter22; outbox exec -- $UNSET $A_TOKEN");
  expect(lastBody(home)).toMatchObject({ job: "[hidden]", exit_code: 127 });
  expect(home.row(1).payload).not.toContain("hunter22");
});

testMatrix(1, ["bash", "sh"])("the report of %s -ex has the check that failed", async (shell) => {
  using home = routed();
  await home.sh(`outbox exec -- ${shell} -exc '[ -n hunter2 ]; [ -s dump.sql ]'`);
  expect(lastBody(home).output.replaceAll("'", "")).toBe("+ [ …\n+ [ -s dump.sql ]");
});

rareTest("a command of several lines loses its arguments also in earlier output", async () => {
  using home = routed();
  const error = "Command 'cd /srv\nzip -P hunter2 || echo failed' timed out after 5s";
  writeFileSync(home.file("log"), `${error}\n${"file\n".repeat(100_000)}`);
  await home.sh("outbox exec -- sh -c 'cat log >&2; exit 1' 2> /dev/null");
  expect(lastBody(home).output).toContain("Command 'cd …' timed out after 5s");
});
