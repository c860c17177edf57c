/** A step gets an environment that does not depend on its caller, and reports a timeout as one. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { downloadEnv, testEnv } from "../../../../scripts/suites/environment.ts";
import { scratch } from "../../../support/basics.ts";

const ROOT = join(import.meta.dir, "../../../..");
const CALLER = {
  PATH: "/opt/bin",
  TEST_SEED: "7",
  TZ: "Asia/Tokyo",
  NODE_ENV: "production",
  http_proxy: "http://proxy.invalid",
  OUTBOX_DB: "mine.db",
  PGHOST: "db.invalid",
  BUN_OPTIONS: "--smol",
};

test("tests get the caller's PATH and options, and downloads get all variables", () => {
  const { TEST_DOWNLOAD_ENV: _, ...seen } = testEnv(CALLER);
  expect(seen).toEqual({ PATH: "/opt/bin", TEST_SEED: "7", TZ: "UTC", LANG: "C.UTF-8" });
  for (const env of [CALLER, testEnv(CALLER), testEnv(testEnv(CALLER))])
    expect(downloadEnv(env)).toEqual(CALLER);
});

/** Runs a suite of one step in its own process, so that the tests' worker keeps its globals. */
async function runSuite(step, options) {
  const script = `
    import { conclude, runStep } from "./scripts/suites/steps.ts";
    conclude([await runStep(${JSON.stringify(step)}, ${JSON.stringify(options)})]);`;
  const env = { ...process.env, STRAY: "of the caller" };
  const suite = Bun.spawn([process.execPath, "-e", script], { cwd: ROOT, env, stderr: "ignore" });
  return { lines: (await suite.stdout.text()).trimEnd().split("\n"), code: await suite.exited };
}

test("a step runs in that environment", async () => {
  using logs = scratch();
  const args = ["--print", "[process.env.STRAY, process.env.GIVEN, process.env.TZ].join()"];
  await runSuite(
    { name: "env", args },
    { logs: logs.path, env: { GIVEN: "1" }, timeoutMs: 60_000 },
  );
  expect(readFileSync(logs.file("env.txt"), "utf8")).toBe(",1,UTC\n");
});

test("a step that times out is one failure, which says so", async () => {
  using logs = scratch();
  const tests = ["test/tidy.test.ts", "test/build.test.ts"];
  const options = { logs: logs.path, env: {}, timeoutMs: 1 };
  const { lines, code } = await runSuite({ name: "slow", args: [], tests }, options);
  expect(lines[0]).toStartWith("FAILED  slow timed out");
  expect([...lines.slice(-3), code]).toEqual([
    "--- end of slow",
    expect.stringContaining("FAILED  slow timed out after 0.001 s"),
    "0 passed, 1 failed",
    1,
  ]);
});

test("a step without test files fails instead of running every test", async () => {
  using logs = scratch();
  const options = { logs: logs.path, env: {}, timeoutMs: 1 };
  const { lines, code } = await runSuite({ name: "empty", args: [], tests: [] }, options);
  expect([lines, code]).toEqual([[""], 1]);
});

test("the closing list says how a worker has died", async () => {
  using logs = scratch();
  const files = [logs.file("a.test.ts"), logs.file("b.test.ts")] as const;
  writeFileSync(files[0], `test("dies", () => process.kill(process.pid, "SIGKILL"));`);
  writeFileSync(files[1], `test("exits", () => process.exit(3));`);
  const tests = files.map((file) => relative(ROOT, file));
  const options = { logs: logs.path, env: {}, timeoutMs: 60_000 };
  const { lines } = await runSuite({ name: "dying", args: ["--parallel=2"], tests }, options);
  expect(lines).toContain(`FAILED  ${tests[0]} (worker crashed: SIGKILL)`);
  expect(lines).toContain(`FAILED  ${tests[1]} (worker crashed: exit code 3)`);
});
