/** What `run --once` and a later `status` say about a background task that fails. */
import { expect, test } from "bun:test";
import { DISPATCH, Workstation } from "../../support/workstation.ts";

const HOURLY = { report: { every: "1h", kind: "report" } };

test("a refused schedule gives 74 after delivering, and needs attention until it is fixed", async () => {
  using host = new Workstation().settings({ dispatch: DISPATCH, schedules: HOURLY });
  await host.runLine("run --once");
  host.sql(`CREATE TRIGGER refuses BEFORE INSERT ON dispatch_outbox WHEN NEW.kind = 'report'
    BEGIN SELECT RAISE(ABORT, 'not today'); END`);
  await host.runLine("enqueue --kind k --to me");
  host.aheadS = 7_200;
  host.sql("DELETE FROM dispatch_runners"); // all runs of this process count as one
  expect(await host.runLine("run --once", { code: 74 })).toMatch(/schedule report: .*not today/);
  expect(await host.runLine("run --once", { code: 74 })).toBe("");
  expect(host.lines("sent")).toHaveLength(1);
  const status = await host.runLine("status", { code: 1 });
  expect(status).toContain("Cannot run schedule report");
  expect(status + (await host.runLine("schedules"))).not.toMatch(/no runner is serving/i);
  host.sql("DROP TRIGGER refuses");
  expect(await host.runLine("run --once")).toContain("no longer failing");
  expect(host.lines("sent")).toHaveLength(2);
  expect(await host.runLine("status")).toContain("All is well");
});

test("failed retention is advice", async () => {
  using host = new Workstation().settings({ dispatch: DISPATCH, retention: { delivered: "1h" } });
  for (const _ of [1, 2]) await host.runLine("enqueue --kind k --to me");
  await host.runLine("run --once");
  host.sql("CREATE TABLE orders (seq REFERENCES dispatch_outbox (seq))");
  host.sql("INSERT INTO orders VALUES (1)");
  host.aheadS = 7_200;
  expect(await host.runLine("run --once")).toMatch(/cannot delete message 1: .*FOREIGN KEY/);
  expect(await host.listField("seq", "--status delivered")).toEqual([1]);
  expect(await host.runLine("status")).toContain("Retention cannot delete message 1");
  expect(await host.runLine("status --check")).toBe("");
  host.sql("DELETE FROM orders");
  await host.runLine("run --once");
  expect(await host.runLine("status")).not.toContain("Retention");
});

test("an export of an occurrence has its key, and the schedule leaves the import alone", async () => {
  const schedules = { report: { ...HOURLY.report, replace: true } };
  using host = new Workstation().settings({ dispatch: DISPATCH, schedules });
  await host.runLine("run --once");
  await host.runLine("hold --kind report");
  host.aheadS = 3_600;
  await host.runLine("run --once");
  const stdin = await host.runLine("ls --export");
  expect(stdin).toContain('"dedup_key":"schedule:report"');
  await host.runLine("enqueue --batch - --on-duplicate replace", { stdin });
  host.aheadS = 7_200;
  await host.runLine("run --once");
  expect(host.rows().map(({ status }) => status)).toEqual(["expired", "pending", "pending"]);
});
