/**
 * `npm run test:postgres`: storms and failover on several hosts, and all other tests of PostgreSQL
 * on its oldest supported version.
 */
import { BIN } from "../../test/cluster/server.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, type Result, runLongStep, testFiles } from "./steps.ts";

ensureRequirements("test:postgres");

// The tests of clusters mostly wait for leases and timeouts. No two steps share a server.
conclude(
  await Promise.all([
    runTests("cluster", testFiles("test/cluster/**/*.test.ts")),
    runTests("contract", testFiles("test/store/contract/**/*.test.ts")),
    runTests("postgres", testFiles("test/postgres/**/*.test.ts")),
  ]),
);

function runTests(name: string, tests: readonly string[]): Promise<Result> {
  const env = { TEST_POSTGRES_BIN: BIN, TEST_POSTGRES_URL: undefined };
  return runLongStep({ name, args: ["--timeout=120000"], tests }, env);
}
