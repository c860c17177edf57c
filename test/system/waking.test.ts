/**
 * Waking where the disk is slow. `scripts/suites/system.ts` runs this, and goal 8 of the benchmark
 * measures the delay.
 */
import { expect, test } from "bun:test";
import { until, Workstation } from "../support/workstation.ts";
import { ROWS, slowCommits } from "../fixtures/system/slow_commits.ts";
import { sample } from "../support/long.ts";

// The runner is notified of a commit before it can see it: how long before, only the disk knows.
test.each(sample(2, [20, 110, 40, 60, 80]))(
  "a runner sees every commit, also where a sync takes %d ms",
  async (syncMs) => {
    using place = new Workstation().settings({
      dispatch: { notify_template: ["/bin/true"] },
      run: { interval: "1h" },
    });
    await place.run(["run", "--once"]);
    const runner = place.background("run");
    await slowCommits(place, syncMs);
    await until(() => place.rows().every(({ status }) => status === "delivered"));
    expect(place.rows().map(({ attempt }) => attempt)).toEqual(Array(ROWS).fill(1));
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
  },
);
