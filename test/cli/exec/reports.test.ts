/** Which runs of a job become messages. */
import { describe, expect } from "bun:test";
import { readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { asUser } from "../../fixtures/postgres/connecting.ts";
import { admin, freshRole } from "../../fixtures/postgres/database.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { ordinaryIf, rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";
import { DAY, HOUR, monitored, ROUTE } from "./monitored.ts";

describe.each(["SQLite", "PostgreSQL", "the enqueue role"])("%s", (engine) => {
  const test = ordinaryIf(engine === "SQLite");

  test("an outage is reported, repeated hourly, and ends with its length", async () => {
    await using job = await monitored(engine);
    expect(await job.succeeds()).toBeUndefined();
    expect(await job.fails()).toMatchObject({ title: "job failed" });
    expect(await job.fails(56 * 60)).toBeUndefined();
    expect(await job.fails(3 * 60)).toMatchObject({ title: "job is still failing" });
    expect(await job.fails(56 * 60)).toBeUndefined();
    expect((await job.succeeds(5 * 60)).text).toEndWith("The outage lasted 2h.");
    expect(await job.succeeds()).toBeUndefined();
  });

  rareTest("down, up and down end on down, after a failed attempt too", async () => {
    await using job = await monitored(engine);
    await job.fails();
    expect(await job.received()).toBe("failed");
    await job.home.sh("touch broken");
    await job.succeeds();
    expect(await job.received()).toBe("failed");
    await job.home.sh("rm broken");
    await job.fails();
    expect(await job.received()).toBe("failed");
    await job.home.runLine("retry --failing");
    expect(await job.received()).toBe("failed,recovered,failed");
  });

  rareTest("reminders do not pile up behind a hold", async () => {
    await using job = await monitored(engine);
    await job.succeeds();
    await job.home.runLine("hold --all");
    for (let hour = 0; hour < 4; hour++) await job.fails(HOUR);
    await job.succeeds();
    await job.home.runLine("resume --all");
    expect(await job.received()).toBe("is still failing,recovered");
  });

  rareTest(
    "only a success after a tenth moves the alert, and --overdue off disarms it",
    async () => {
      await using job = await monitored(engine, { overdueS: 10 * HOUR });
      await job.succeeds();
      await job.succeeds(58 * 60);
      expect(await job.armed()).toEqual([1]);
      await job.succeeds(3 * 60);
      const moved = await job.armed();
      expect(moved).toHaveLength(1);
      expect(moved).not.toEqual([1]);
      await job.fails(0, { overdueS: "off" });
      expect([await job.armed(), job.warnings]).toEqual([[], []]);
    },
  );

  rareTest("a first failure arms the alert, which blocks no report", async () => {
    await using job = await monitored(engine, { overdueS: DAY });
    await job.fails();
    expect(await job.armed()).toHaveLength(1);
    await job.succeeds();
    await job.fails();
    expect(await job.received()).toBe("failed,recovered,failed");
    expect(await job.armed()).toHaveLength(1);
  });

  rareTest.each([DAY, undefined, "off"])(
    "an alert gets one recovery, with --overdue %p",
    async (overdueS) => {
      await using job = await monitored(engine, { overdueS: DAY });
      await job.succeeds();
      await job.fire();
      expect(await job.received()).toBe("is overdue");
      await job.succeeds(2 * DAY, { overdueS });
      await job.succeeds(60, { overdueS });
      await job.succeeds(60);
      expect(await job.received()).toBe("is overdue,recovered");
      expect(await job.armed()).toHaveLength(1);
    },
  );

  rareTest("the alert does not overtake a recovery that is being retried", async () => {
    await using job = await monitored(engine, { overdueS: DAY });
    await job.fails();
    await job.succeeds();
    await job.home.sh("touch broken");
    await job.received();
    await job.home.sh("rm broken");
    await job.fire();
    expect(await job.received()).toBe("");
    await job.home.runLine("retry --failing");
    expect(await job.received()).toBe("failed,recovered,is overdue");
  });
});

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  rareTest(
    "a lost state file repeats the failure, and still allows the recovery and disarming",
    async () => {
      await using job = await monitored(engine);
      await job.fails(0, { overdueS: DAY });
      rmSync(job.states, { recursive: true });
      expect(await job.fails(0, { graceS: HOUR, overdueS: "off" })).toMatchObject({
        event: "failed",
      });
      expect(await job.armed()).toEqual([]);
      rmSync(job.states, { recursive: true });
      expect(await job.succeeds()).toMatchObject({ event: "recovered" });
    },
  );

  rareTest("after overlapping runs, the last report agrees with the next run", async () => {
    await using job = await monitored(engine, { overdueS: DAY });
    await job.fails();
    await Promise.all([job.succeeds(), job.fails(HOUR), job.succeeds(), job.fails()]);
    await job.fails();
    expect(await job.received()).toMatch(/fail\w+$/);
  });

  rareTest("forgetting the job disarms its alert, until the next run", async () => {
    await using job = await monitored(engine, { overdueS: DAY });
    await job.succeeds();
    expect(await job.home.sh("outbox jobs forget job")).toMatchObject({ code: 0 });
    expect(await job.armed()).toEqual([]);
    expect(await job.succeeds(2 * DAY)).toBeUndefined();
    expect(await job.armed()).toHaveLength(1);
  });
});

test("the alert is due between its duration and a tenth more", async () => {
  await using job = await monitored("SQLite", { overdueS: 10 * HOUR });
  await job.succeeds();
  await job.succeeds(58 * 60);
  job.home.aheadS += 10 * HOUR;
  expect(await job.received()).toBe("");
  job.home.aheadS += 90;
  await job.received();
  job.home.aheadS += 90;
  expect(await job.received()).toBe("is overdue");
  expect((await job.succeeds()).text).toEndWith("The outage lasted 10h3m.");
});

test("an outage within the grace period is not reported, nor is its end", async () => {
  await using job = await monitored("SQLite", { graceS: HOUR });
  await job.fails();
  await job.fails(58 * 60);
  await job.succeeds(HOUR);
  await job.fails();
  expect(await job.received()).toBe("");
  await job.fails(HOUR);
  await job.succeeds();
  expect(await job.received()).toBe("failed,recovered");
});

test("--remind replaces the hour, and keeps its two minutes of slack", async () => {
  await using job = await monitored("SQLite", { remindS: DAY });
  await job.fails();
  expect(await job.fails(DAY - 150)).toBeUndefined();
  expect(await job.fails(60)).toMatchObject({ title: "job is still failing" });
  expect(await job.fails(2 * HOUR)).toBeUndefined();
  expect(await job.fails(0, { remindS: 0 })).toMatchObject({ title: "job is still failing" });
});

test("a code of --ok is a success, which ends an outage and postpones the alert", async () => {
  await using job = await monitored("SQLite", { okCodes: [3, 24], overdueS: DAY });
  expect(await job.exits(23)()).toMatchObject({ event: "failed" });
  expect(await job.exits(24)()).toMatchObject({ event: "recovered", exit_code: 24 });
  for (let day = 0; day < 3; day++) expect(await job.exits(3)(20 * HOUR)).toBeUndefined();
  expect(await job.received()).toBe("failed,recovered");
});

test.each([
  [143, { signal: "SIGTERM" }],
  [127, { startError: "job: command not found" }],
  [1, { writeError: "no space left on device" }],
  [1, { isReaderGone: true }],
])("--ok %d does not cover %j", async (code, facts) => {
  await using job = await monitored("SQLite", { okCodes: [code] });
  expect(await job.exits(code, facts)()).toMatchObject({ event: "failed" });
});

test("--always keeps the report of every run", async () => {
  await using job = await monitored("SQLite", { reportsAlways: true, graceS: HOUR });
  for (const run of [job.succeeds, job.fails, job.fails, job.succeeds]) await run();
  expect(await job.received()).toBe("succeeded,failed,is still failing,recovered");
});

test("with an unwritable state file, every failure is reported, and one recovery", async () => {
  await using job = await monitored("SQLite", { graceS: HOUR });
  await job.succeeds();
  rmSync(job.states, { recursive: true });
  writeFileSync(job.states, "");
  await job.succeeds();
  expect(job.warnings).toEqual([]);
  const events = [];
  for (const run of [job.fails, job.fails, job.succeeds, job.succeeds])
    events.push((await run())?.event);
  expect(events).toEqual(["failed", "failed", "recovered", undefined]);
  expect(job.warnings[0]).toContain("cannot write");
});

test("a clock that was set back does not silence a failure", async () => {
  await using job = await monitored("SQLite");
  await job.fails(DAY);
  expect(await job.fails(-DAY)).toMatchObject({ event: "failed" });
});

rareTest("a job is its name, or else its arguments, and has a private file", async () => {
  await using job = await monitored("SQLite");
  for (const name of ["job", undefined])
    for (const argument of ["a", "b", "a"]) await job.fails(0, { name }, ["/bin/job", argument]);
  expect(await job.received()).toBe("failed,failed,failed");
  const modes = readdirSync(job.states).map(
    (file) => statSync(`${job.states}/${file}`).mode & 0o777,
  );
  expect(modes).toEqual([0o600, 0o600, 0o600]);
});

rareTest("a successful run warns if its role may only read", async () => {
  await using schema = await reusedSchema();
  using home = new Workstation().settings({ database: schema.address });
  const role = await freshRole();
  await home.runLine(`migrate --grant ${role} look`);
  const stderr = /could not have been reported: this database role may not enqueue/;
  await home.run(["exec", "--db", asUser(role, schema.address), "--", "true"], { stderr });
});

rareTest("a successful run warns if the server is read-only", async () => {
  await using schema = await reusedSchema();
  using home = new Workstation().settings({
    database: schema.address,
    dispatch: { notify_template: ROUTE },
  });
  const role = await freshRole();
  await home.runLine(`migrate --grant ${role} enqueue`);
  await admin.run(`ALTER ROLE ${role} SET default_transaction_read_only = on`);
  const stderr = /could not have been reported: .* is read-only/;
  await home.run(["exec", "--db", asUser(role, schema.address), "--", "true"], { stderr });
});
