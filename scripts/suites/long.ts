/** The part of `npm run test:long` that the suites with their own scripts leave to it. */
import { installBrowserPackages } from "./browser_packages.ts";
import { faketime } from "./faketime.ts";
import { OLDEST_POSTGRES, onOldestPostgres } from "./oldest_postgres.ts";
import { type Result, runLongStep, type Step, testFiles } from "./steps.ts";
import { hasLongCases } from "./test_groups.ts";

export async function runLongCasesOfOtherSuites(): Promise<Result[]> {
  await installBrowserPackages();
  const env = { TEST_LONG: "1", LIBFAKETIME: faketime() ?? "" };

  // The outages keep one core busy, and so do the others together.
  const outages = runLongStep(longStep("outages", "test/compatibility/outages/compare.ts"), env);
  return [
    await runLongStep(longStep("system", "test/system/*.test.ts"), env),
    await runLongStep(longStep("web", "test/browser/*.test.ts"), env),
    await runLongStep(longStep("cluster", "test/cluster/*.test.ts"), {
      ...env,
      ...OLDEST_POSTGRES,
    }),
    await runLongStep(onOldestPostgres("slow"), OLDEST_POSTGRES),
    await outages,
  ];
}

function longStep(name: string, glob: string): Step {
  const tests = testFiles(glob).filter(hasLongCases);
  return { name: `long-${name}`, args: ["--timeout=300000"], tests };
}
