/**
 * `npm run test:postgres`: storms and failover on several hosts, and the store's quick files, on
 * the oldest supported version of PostgreSQL. `test:long` adds the store's slow files.
 */
import { OLDEST_POSTGRES, onOldestPostgres } from "./oldest_postgres.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, runLongStep, testFiles } from "./steps.ts";

ensureRequirements("test:postgres");

// The tests of clusters mostly wait for leases and timeouts. No two steps share a server.
const tests = testFiles("test/cluster/**/*.test.ts");
conclude(
  await Promise.all([
    runLongStep({ name: "cluster", args: ["--timeout=240000"], tests }, OLDEST_POSTGRES),
    runLongStep(onOldestPostgres("quick"), OLDEST_POSTGRES),
  ]),
);
