/** The contract tests of claims pass in each claim path. */
import { expect, test } from "bun:test";
import { runInEachPath } from "./planted/run.ts";
import { sample } from "../support/long.ts";

test.each(sample(2, ["claim.test.ts", "ordering.test.ts", "priorities.test.ts", "probes.test.ts"]))(
  "%s passes in every claim path",
  async (file) => {
    const results = await runInEachPath(file);
    expect(results.filter(({ failure }) => failure !== null)).toEqual([]);
    expect(results.map(({ path }) => path)).toContainValues([
      "SQLite, by kind",
      "PostgreSQL, by kind",
    ]);
  },
  // Each runs hundreds of tests that have their own limits. Their sum depends on the machine.
  Infinity,
);
