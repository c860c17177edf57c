/**
 * Many who enqueue at the same time beside a runner that is busy. `scripts/suites/system.ts` runs
 * this. Goal 10 of the benchmark measures how long they wait.
 */
import { expect, setDefaultTimeout, test } from "bun:test";
import { ID } from "../support/home.ts";
import { until, Workstation } from "../support/workstation.ts";
import { scaled } from "../support/long.ts";

setDefaultTimeout(300_000);

const ENQUEUERS = 8;
const ENQUEUES = scaled(2_000);

test("eight loops of enqueues beside a busy run: none fails, and every id is in the database once", async () => {
  using place = new Workstation().settings({
    dispatch: { notify_template: ["/bin/true"], concurrency: 8, per_destination: 8 },
  });
  // A backlog, so that the runner is busy from the beginning to the end.
  await place.enqueue(
    ...Array.from({ length: Math.max(1_000, ENQUEUES) }, (_, at) => ({
      kind: "backlog",
      deliver_to: `seat-${at % 4}`,
    })),
  );
  const runner = place.background("run");
  await until(
    () =>
      place.sql<{ n: number }>(
        "SELECT count(*) AS n FROM dispatch_outbox WHERE status = 'delivered'",
      )[0]?.n !== 0,
  );
  const ids: string[] = [];
  let left = ENQUEUES;
  const loop = async (name: number): Promise<void> => {
    while (left > 0) {
      left -= 1;
      ids.push(
        await place.run(
          ["enqueue", "--kind", "ping", "--to", `seat-${name}`, "--text", "x".repeat(500)],
          { stdout: ID },
        ),
      );
    }
  };
  await Promise.all(Array.from({ length: ENQUEUERS }, (_, name) => loop(name)));
  expect(new Set(ids).size).toBe(ENQUEUES);
  const stored = place.rows().filter(({ kind }) => kind === "ping");
  expect(stored.map(({ id }): string => id).toSorted()).toEqual(ids.toSorted());
  await until(
    () =>
      place.sql<{ n: number }>(
        "SELECT count(*) AS n FROM dispatch_outbox WHERE status <> 'delivered'",
      )[0]?.n === 0,
  );
  expect(place.rows().every(({ attempt }) => attempt === 1)).toBeTrue();
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
  expect(runner.readStderr().match(/ (?:error|warn) /g)).toBeNull();
});
