/** The tests of the store, once more on the oldest supported version of PostgreSQL. */
import { BIN } from "../../test/cluster/server.ts";
import type { Env } from "./environment.ts";
import { type Step, testFiles } from "./steps.ts";
import { type Group, groupOf } from "./test_groups.ts";

/** With these variables, each test process starts its own server of that version. */
export const OLDEST_POSTGRES: Env = { TEST_POSTGRES_BIN: BIN, TEST_POSTGRES_URL: undefined };

/** Returns a step with the store's files of this group. It leaves out the halves for SQLite. */
export function onOldestPostgres(group: Group): Step {
  const files = ["test/store/contract/*.test.ts", "test/postgres/*.test.ts"].flatMap(testFiles);
  return {
    name: "oldest-postgres",
    args: ["--parallel=2", "--no-isolate", "--timeout=120000", "--test-name-pattern=^(?!SQLite)"],
    tests: files.filter((file) => groupOf(file) === group),
  };
}
