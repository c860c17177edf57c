/**
 * `npm run test:postgres`: storms and failover on several hosts, and all other tests of PostgreSQL
 * on its oldest supported version.
 */
import { BIN } from "../test/cluster/server.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, type Result, runLongStep, testFiles } from "./steps.ts";

ensureRequirements("test:postgres");

// The tests on several hosts mostly wait for leases, so the others run beside them.
const onHosts = testFiles("test/cluster/{storm,failover}.test.ts");
const others = ["store/contract", "postgres", "cluster"]
  .flatMap((directory) => testFiles(`test/${directory}/**/*.test.ts`))
  .filter((file) => !onHosts.includes(file));
conclude(await Promise.all([runTests("hosts", onHosts), runTests("postgres", others)]));

function runTests(name: string, tests: readonly string[]): Promise<Result> {
  const env = { TEST_POSTGRES_BIN: BIN, TEST_POSTGRES_URL: undefined };
  return runLongStep({ name, args: ["--timeout=120000"], tests }, env);
}
