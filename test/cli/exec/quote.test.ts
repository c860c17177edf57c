/** Which of a job's output its report quotes, by where that output goes. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { BINARY } from "../../support/home.ts";
import { matrix, rareTest } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const routed = () => new Workstation().settings({ dispatch: { notify_template: ["true"] } });
const lastBody = (home: Workstation) => JSON.parse(home.rows().at(-1)?.payload ?? "").body;

const FAILS = "sh -c 'echo row; echo error >&2; exit 1'";
const LEFT_OUT = "Its stdout was left out, because it may be data; --quote all includes it.";

test.each(
  matrix(3, [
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
    ["--always -- echo row > f", "", false],
    ["--always --ok 3 -- sh -c 'echo row; exit 3' > f", "", false],
    ["--quote none -- sh -c 'echo row; exit 1' > f", "", false],
  ] as const),
)("exec %s quotes %j", async (line, output, saysLeftOut) => {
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

test.each(matrix(1, ["> f", ">> f", "> f 2>&1"]))(
  "binary output is never quoted with %s",
  async (to) => {
    using home = routed();
    await home.sh(`echo row > a; outbox exec --quote all -- sh -c 'tar -c a; exit 1' ${to}`);
    const text = expect.stringMatching(/\nBinary data in its \w+ was left out\.$/);
    expect(lastBody(home)).toMatchObject({ output: "", text });
  },
);

test.each(
  matrix(1, [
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
  ]),
)("in merged streams, `%s` keeps its error", async (job, output) => {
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

test.each(
  matrix(2, [
    ["outbox exec -- no-such-job SECRET", "no-such-job: command not found in PATH ("],
    ["outbox exec -- VAR=SECRET job", "VAR=…: command not found; to set a variable"],
    ["outbox exec -- PGPASSWORD=SECRET job", ": command not found; to set a variable"],
    ["outbox exec -- VAR=a/SECRET job", "VAR=…: command not found"],
    ["outbox exec -- 'mysql -pSECRET'", "mysql …: command not found"],
    ["outbox exec --quote none -- ./no-such-job", "./no-such-job: command not found"],
    [
      `PATH=$PATH:/${"x".repeat(2_000)} outbox exec -- no-such-job`,
      "no-such-job: command not found",
    ],
    [`env -u PATH ${BINARY} exec -- VAR=SECRET job`, "VAR=…: command not found"],
  ]),
)("a missing command is named without its arguments: %#", async (line, error) => {
  using home = routed();
  const { code, stderr } = await home.sh(line);
  expect([code, stderr, lastBody(home).text]).toEqual([
    127,
    expect.stringContaining(error),
    expect.stringContaining(error),
  ]);
  expect(stderr + home.row(1).payload).not.toContain("SECRET");
});
