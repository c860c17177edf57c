/** The health of a runner whose only slot is taken by a long job, in virtual time. */
import { expect } from "bun:test";
import { OutboxError } from "../../src/core/errors.ts";
import { enqueueOne, T0 } from "../support/basics.ts";
import { Link } from "./link.ts";
import { route, world } from "./world.ts";
import { rareTest, test } from "../support/matrix.ts";

const PLAN = { concurrency: 1, defaultRoute: route({ timeoutMs: 7_200_000 }) };

/** The jobs are in the last database. */
function withLongJobs(databases: number) {
  const place = world({ databases, acts: () => ({ outcome: "ok", ms: 3_600_000 }) });
  for (const deliver_to of ["a", "b"]) enqueueOne(place.databases.at(-1), { deliver_to }, T0);
  const wait = (seconds: number) => place.clock.until(place.clock.sleep(seconds * 1_000));
  return { ...place, wait };
}

test.each([2, 150])("it follows each outage of a server that answers in %d ms", async (linkMs) => {
  const { wait, ...place } = withLongJobs(1);
  const link = new Link(place.clock, linkMs);
  const { health } = place.runner("forever", PLAN, { links: [link] });
  await wait(5);

  for (const _ of [1, 2]) {
    link.isSilent = true;
    await wait(15);
    for (let second = 0; second < 300; second += 1) {
      expect(health.check().healthy).toBe(false);
      await wait(1);
    }
    link.isSilent = false;
    await wait(25); // the call that is under way takes up to 20 seconds to fail
    expect(health.check().healthy).toBe(true);
  }

  link.calls.length = 0;
  await wait(60);
  expect(link.calls).not.toContain("settleAndClaim");
  expect(link.calls.length).toBeLessThan(70);
  expect(place.rows().map(({ attempt }) => attempt)).toEqual([1, 0]);
});

rareTest.each(["busy", "io"] as const)(
  "after %s errors, a file must accept a claim",
  async (error) => {
    const { wait, ...place } = withLongJobs(2);
    const { health, mishaps } = place.runner("forever", PLAN);
    mishaps.push(...Array(1_000).fill(error));
    for (let second = 0; second < 120; second += 1) {
      await wait(1);
      expect(health.check().healthy).toBe(false);
    }

    mishaps.length = 0;
    await wait(2);
    expect(health.check().healthy).toBe(true);
    expect(place.commands).toHaveLength(1);
  },
);

const FULL = new OutboxError("io", "disk full", "", { limitedTo: "this moment" });

test.each([
  [150, FULL],
  [2, FULL],
  [150, new OutboxError("busy", "lock timeout", "")],
  [150, new OutboxError("permission", "permission denied", "")],
])("a report that a server refuses in %d ms is logged, and retried slowly", async (ms, error) => {
  const { wait, ...place } = withLongJobs(1);
  const link = new Link(place.clock, ms);
  link.refuses.set("beginNotice", error);
  const { events, health } = place.runner("forever", PLAN, { links: [link] });
  await wait(120);

  const callsOf = (name: string): number => link.calls.filter((it) => it === name).length;
  expect(callsOf("beginNotice")).toBeLessThan(15);
  expect(callsOf("settleAndClaim")).toBeLessThan(20);
  const message = `cannot store the runner's report: ${error.message}`;
  expect(events).toMatchObject([{ kind: "task failed", error: { message } }]);
  expect(health.check().healthy).toBe(true);

  link.refuses.clear();
  await wait(65);
  expect(events.slice(1)).toMatchObject([{ kind: "task recovered", task: "report" }]);
  expect(
    place.db.query("SELECT 1 FROM dispatch_told WHERE topic LIKE 'runner %'").all(),
  ).toHaveLength(1);
});

test("a report that fails once is stored without a word", async () => {
  const { wait, ...place } = withLongJobs(1);
  const link = new Link(place.clock, 2);
  link.refuses.set("beginNotice", FULL);
  const { events } = place.runner("forever", PLAN, { links: [link] });
  await wait(0.5);
  link.refuses.clear();
  await wait(2);
  expect(events).toEqual([]);
  expect(
    place.db.query("SELECT 1 FROM dispatch_told WHERE topic LIKE 'runner %'").all(),
  ).toHaveLength(1);
});
