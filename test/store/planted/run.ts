/** Runs a file of contract tests through each claim path, with or without a planted fault. */
import { expect } from "bun:test";
import { join } from "node:path";
import { SERVER_URL } from "../../fixtures/postgres/database.ts";
import { scratch } from "../../support/basics.ts";

/** Runs the tests whose names contain the title, and returns the result of each in each path. */
export async function runInEachPath(file: string, { title = "", fault = "" } = {}) {
  using dir = scratch();
  const report = dir.file("report.xml");
  const flags = [
    "--timeout=30000",
    ...(fault === "" ? [] : [`--preload=${join(import.meta.dir, "preload.ts")}`]),
    `--test-name-pattern=.*${RegExp.escape(title)}`,
    "--reporter=junit",
    `--reporter-outfile=${report}`,
  ];
  const env = { TEST_POSTGRES_URL: SERVER_URL, TEST_CLAIM_PATHS: "1", TEST_PLANTED_FAULT: fault };
  const exitCode = await Bun.spawn(
    [process.execPath, "test", ...flags, `./test/store/contract/${file}`],
    {
      cwd: join(import.meta.dir, "../../.."),
      env: { ...process.env, ...env },
      stdio: ["ignore", "ignore", "ignore"],
    },
  ).exited;
  const cases = (await Bun.file(report).text()).matchAll(
    /<testcase name="([^"]*)" classname="([^"]*)"[^>]*>(?:\s*(<failure [^>]*>))?/g,
  );
  const results = [...cases]
    .map(([, name = "", groups = "", failure = null]) => ({
      name,
      // The report lists a test's groups from the inside out, and the path is the outermost.
      path: groups.split(" &gt; ").at(-1) ?? "",
      failure,
    }))
    .filter(({ name }) => name.includes(title));
  expect(exitCode).toBe(results.some(({ failure }) => failure !== null) ? 1 : 0);
  return results;
}
