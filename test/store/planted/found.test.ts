/** Runs contract tests through each claim path: they must pass, and find each planted fault. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { SERVER_URL } from "../../fixtures/postgres/database.ts";
import { scratch } from "../../support/basics.ts";
import { FAULTS } from "./faults.ts";

setDefaultTimeout(120_000);

test.each(["claim.test.ts", "ordering.test.ts", "priorities.test.ts", "probes.test.ts"])(
  "%s passes in every claim path",
  async (file) => {
    const results = await run(file);
    expect(results.filter(({ failure }) => failure !== null)).toEqual([]);
    expect(results.map(({ path }) => path)).toContainValues([
      "SQLite, by kind",
      "PostgreSQL, by kind",
    ]);
  },
  // Each runs hundreds of tests that have their own limits. Their sum depends on the machine.
  Infinity,
);

test.each(FAULTS)("the contract tests find that $name", async ({ name, foundBy, onlyIn }) => {
  const [file, title] = foundBy;
  const results = await run(file, { title, fault: name });
  const paths = onlyIn ?? results.map(({ path }) => path);
  const failed = results.filter(({ failure }) => failure !== null);
  expect(failed.length).toBeGreaterThan(0);
  // An expectation must fail. Another error would only show that the fault is badly made.
  expect(Object.fromEntries(failed.map(({ path, failure }) => [path, failure]))).toEqual(
    Object.fromEntries(paths.map((path) => [path, expect.stringContaining("expect(received)")])),
  );
});

/** Runs the tests whose names contain the title, and returns the result of each in each path. */
async function run(file: string, { title = "", fault = "" } = {}) {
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
