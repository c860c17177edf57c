/** A step gets an environment that does not depend on its caller, and reports a timeout as one. */
import { expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { downloadEnv, testEnv } from "../../../scripts/environment.ts";
import { runStep } from "../../../scripts/steps.ts";
import { scratch } from "../../support/basics.ts";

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

test("a step runs in that environment", async () => {
  using logs = scratch();
  using _ = spyOn(console, "log").mockImplementation(() => {});
  const args = ["--print", "[process.env.STRAY, process.env.GIVEN, process.env.TZ].join()"];
  process.env["STRAY"] = "of the caller";
  await runStep({ name: "env", args }, { logs: logs.path, env: { GIVEN: "1" }, timeoutMs: 60_000 });
  delete process.env["STRAY"];
  expect(readFileSync(logs.file("env.txt"), "utf8")).toBe(",1,UTC\n");
});

test("a step that times out is one failure, which says so", async () => {
  using logs = scratch();
  using log = spyOn(console, "log").mockImplementation(() => {});
  const tests = ["test/tidy.test.ts", "test/build.test.ts"];
  const options = { logs: logs.path, env: {}, timeoutMs: 1 };
  expect(await runStep({ name: "slow", args: [], tests }, options)).toEqual({
    tally: { passed: 0, failed: 1 },
    failedTests: [expect.stringContaining("slow timed out after 0.001 s")],
  });
  expect(log.mock.calls.join()).toStartWith("FAILED  slow timed out");
});
