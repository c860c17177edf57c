/** `.ci/run` runs and counts every suite, and GitHub runs the same ones. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { scripts } from "../../../package.json" with { type: "json" };
import { REQUIREMENTS } from "../../../scripts/suites/requirements.ts";
import { commandsOf, jobsOf } from "../../fixtures/workflows.ts";
import { scratch } from "../../support/basics.ts";

const ROOT = join(import.meta.dir, "../../..");
const SUITES = [
  "test:slow",
  "test:upgrade",
  "test:system",
  "test:postgres",
  "test:first-use",
  "test:web",
  "torture:quick",
];
const PROVISION = `npm run provision ${SUITES.join(" ")}`;

/** Runs CI with an npm that passes three tests in each suite, but runs `script` for these arguments. */
function ci(args = "none", script = ":"): { code: number; lines: string[]; calls: string[] } {
  using bin = scratch();
  const npm = `#!/bin/sh
    echo "npm $*" >> "$TMPDIR/calls"
    case "$*" in "${args}") ${script};; "run provision"*) ;; *) echo "3 passed, 0 failed";; esac`;
  writeFileSync(bin.file("npm"), npm, { mode: 0o700 });
  // These stand in for the mount namespace, which needs root.
  writeFileSync(bin.file("unshare"), '#!/bin/sh\nshift; exec "$@"', { mode: 0o700 });
  writeFileSync(bin.file("mount"), '#!/bin/sh\necho "hid ${3##*/}"', { mode: 0o700 });
  writeFileSync(bin.file("ps"), "", { mode: 0o700 });
  const run = Bun.spawnSync(["bash", join(ROOT, ".ci/run")], {
    env: { PATH: `${bin.path}:/usr/bin:/bin`, TMPDIR: bin.path },
    timeout: 50_000,
  });
  const linesOf = (text: string): string[] => text.trimEnd().split("\n");
  const calls = linesOf(readFileSync(bin.file("calls"), "utf8"));
  return { code: run.exitCode, lines: linesOf(run.stdout.toString()), calls };
}

test("CI runs npm test before it installs anything, then each suite once, and prints their times", () => {
  const { code, lines, calls } = ci();
  const suites = SUITES.map((name) => `npm run ${name}`);
  expect(calls[0]).toBe("npm test");
  expect(calls.toSorted()).toEqual(["npm test", PROVISION, ...suites].toSorted());
  const timed = lines.flatMap((line) => /^ok +(\S+) +\d+ s +3 passed$/.exec(line)?.[1] ?? []);
  expect(timed).toEqual(["test", ...SUITES]);
  expect([code, lines.at(-1)]).toEqual([0, "24 passed, 0 failed"]);
});

test("the suites that need packages wait for the installation", () => {
  const { calls } = ci(PROVISION.slice(4), 'sleep 0.2; echo installed >> "$TMPDIR/calls"');
  expect(calls.slice(3, 5)).toEqual(["installed", "npm run test:system"]);
});

test("the suites that mostly wait run side by side", () => {
  const untilOtherHasBegun = `until grep -q test:web "$TMPDIR/calls"; do sleep 0.01; done`;
  const { code } = ci("run test:postgres", `${untilOtherHasBegun}; echo "3 passed, 0 failed"`);
  expect(code).toBe(0);
});

test.each([
  ["test", 'echo "2 passed, 1 failed"; echo "npm error"; exit 1', 1, "23 passed, 1 failed"],
  ["run torture:quick", 'echo "1 passed, 2 failed"; exit 1', 1, "22 passed, 2 failed"],
  ["run test:slow", "exit 7", 7, "21 passed, 1 failed"],
  ["run test:system", "exit 100", 100, "21 passed, 1 failed"],
  ["run test:postgres", 'echo "3 passed, 0 failed"; exit 9', 9, "24 passed, 1 failed"],
  ["run test:postgres", 'echo "2 passed, 1 failed"', 1, "23 passed, 1 failed"],
  ["run test:upgrade", 'echo "0 passed, 0 failed"', 1, "21 passed, 1 failed"],
  ["run test:upgrade", "exit 0", 1, "21 passed, 1 failed"],
])("CI goes on, and fails, if npm %s does: %s", (args, script, exitCode, lastLine) => {
  const { code, lines, calls } = ci(args, script);
  expect([code, lines.at(-1)]).toEqual([exitCode, lastLine]);
  expect(calls).toContainValues(["npm run torture:quick", "npm run test:first-use"]);
  const failed = lines.flatMap((line) => /^FAILED +(\S+)/.exec(line)?.[1] ?? []);
  expect(failed).toEqual(args.split(" ").slice(-1));
});

test("the summary names the tests that failed, because a log may show only its end", () => {
  const script = 'echo "FAILED  a.test.ts: 100% sure"; echo "2 passed, 1 failed"; exit 1';
  const { lines } = ci("run test:slow", script);
  const at = lines.findIndex((line) => line.startsWith("FAILED  test:slow"));
  expect(lines[at + 1]).toBe("          a.test.ts: 100% sure");
  expect(lines[at + 2]).toStartWith("ok      test:upgrade");
});

test("GitHub runs the commands of CI, with root, Debian 12 and the full history", () => {
  const { test: quick, suite } = jobsOf("check");
  const commands = [quick, suite].flatMap(commandsOf).filter((line) => line.startsWith("npm "));
  const provisioned = SUITES.flatMap((name) => [`npm run provision ${name}`, `npm run ${name}`]);
  expect(commands).toEqual(["npm test", ...provisioned]);
  expect(suite?.container?.image).toEndWith("bookworm");
  expect(suite?.container?.options).toContain("--privileged");
  expect(suite?.steps?.[0]?.with).toEqual({ "fetch-depth": 0 });
});

test("npm test runs without ps, with NODE_ENV=production and behind a proxy", () => {
  const env = { NODE_ENV: "production", http_proxy: "http://proxy.invalid" };
  const { lines } = ci("test", 'echo "$NODE_ENV $http_proxy"');
  expect(lines.slice(1, 3)).toEqual(["hid ps", Object.values(env).join(" ")]);
  expect(jobsOf("check")["test"]?.steps?.slice(1)).toEqual([
    { uses: expect.stringMatching(/^actions\/setup-node@/), with: { "node-version": 26 } },
    { run: "sudo rm /usr/bin/ps" },
    { run: "npm test", env },
  ]);
});

test("the root tsconfig.json covers the source alone", () => {
  const tsc = [process.execPath, "node_modules/typescript/bin/tsc", "-p", ".", "--listFilesOnly"];
  const files = Bun.spawnSync(tsc, { cwd: ROOT }).stdout.toString().replaceAll(ROOT, "");
  expect(files).toMatch(/^\/src\/main\.ts$/m);
  expect(files).not.toMatch(/^\/(?:test|scripts)\//m);
});

test("the macOS job runs the first use", () => {
  expect(commandsOf(jobsOf("check")["macos"])).toContain("npm run test:first-use");
});

test("the macOS job tries exec, with a script that passes on this machine", () => {
  expect(commandsOf(jobsOf("check")["macos"])).toContain("sh scripts/suites/try_exec.sh");
  const run = Bun.spawnSync(["sh", "scripts/suites/try_exec.sh"], { cwd: ROOT });
  expect([run.exitCode, run.stderr.toString()]).toEqual([0, ""]);
});

test("requirements are listed only for scripts that exist", () => {
  expect(Object.keys(scripts)).toContainValues(Object.keys(REQUIREMENTS));
});

test.each([
  [
    "scripts/suites/system.ts",
    /cannot run: install the Debian package tmux\n.*provision test:system\n$/s,
  ],
  [
    "scripts/suites/provision.ts test:first-use",
    /^provision: cannot install tmux.*as root on Debian 12/,
  ],
  [
    "scripts/suites/provision.ts test:sistem",
    /^there is no suite test:sistem; name one of .*test:system/,
  ],
  ["scripts/suites/provision.ts", /^provision: name one or more of .*test:system/],
])("on a machine without tools, %s names the fix", (line, error) => {
  using empty = scratch();
  const env = { PATH: empty.path };
  const run = Bun.spawnSync([process.execPath, ...line.split(" ")], { cwd: ROOT, env });
  expect([run.exitCode, run.stderr.toString()]).toEqual([1, expect.stringMatching(error)]);
});
