/** What the overdue alert says after a failed run, and the guide's recipe for weekdays. */
import { describe, expect, test } from "bun:test";
import { readFileSync, rmSync } from "node:fs";
import { DAY, HOUR, monitored } from "./monitored.ts";
import { onceOnPostgres } from "../../support/long.ts";

type Job = Awaited<ReturnType<typeof monitored>>;

const NO_FAILURE = "for 10d.\n\nA run may be hanging.";

async function armedAlert(job: Job) {
  const armed = await job.armed();
  expect(armed).toHaveLength(1);
  return JSON.parse(await job.home.runLine(`show ${String(armed)} --body`));
}

/** Counts the replaced ones too. */
async function alertCount(job: Job): Promise<number> {
  const keys = await job.home.listField("dedup_key", "--search=overdue_s");
  return keys.length;
}

describe.each(["SQLite", "PostgreSQL", "the enqueue role"])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test("the alert names the first failure, keeps its time, and is replaced twice", async () => {
    await using job = await monitored(engine, { overdueS: 10 * DAY });
    await job.succeeds();
    const before = await armedAlert(job);
    expect(before.text).toContain(NO_FAILURE);

    const report = await job.exits(23)(HOUR);
    for (const code of [1, 2, 3]) await job.exits(code)(HOUR);
    const failedAt = /at (.*)\.\n/.exec(report.text)?.[1];
    const alert = await armedAlert(job);
    expect(alert).toMatchObject({ at: before.at, exit_code: 23, signal: null });
    expect(alert.failed_at).toBeWithin(report.at - HOUR / 2, report.at + 1);
    expect(alert.text).toContain(`for 10d.\nA run failed at ${failedAt} with exit code 23.\n`);

    // These successes are within the margin.
    await job.succeeds(HOUR);
    await job.succeeds(HOUR);
    expect((await armedAlert(job)).text).toContain(NO_FAILURE);
    expect(await armedAlert(job)).not.toContainAnyKeys(["failed_at", "exit_code"]);
    expect([await alertCount(job), job.warnings]).toEqual([3, []]);
  });

  test("a failure that is not reported is named too, until the next success", async () => {
    await using job = await monitored(engine, { overdueS: 10 * DAY, graceS: HOUR });
    await job.exits(137, { signal: "SIGKILL" })();
    expect(await armedAlert(job)).toMatchObject({
      text: expect.stringContaining("A run was killed by SIGKILL at "),
      exit_code: null,
      signal: "SIGKILL",
    });
    await job.succeeds(60);
    expect((await armedAlert(job)).text).toContain(NO_FAILURE);
  });

  test("an alert that is due or sent is not repeated for a failure", async () => {
    await using job = await monitored(engine, { overdueS: DAY });
    await job.succeeds();
    await job.fire();
    await job.fails(2 * DAY);
    await job.received();
    await job.fails(60);
    expect(await alertCount(job)).toBe(1);
  });

  test("a run that is cut short changes nothing", async () => {
    await using job = await monitored(engine, { overdueS: DAY });
    const cutShort = job.exits(141, { isReaderGone: true, hasTerminal: true });
    for (const run of [job.succeeds, cutShort, job.fails, cutShort]) await run(60);
    expect(await armedAlert(job)).toMatchObject({ exit_code: 1 });
    expect(await alertCount(job)).toBe(2);
  });

  test("the alert keeps the duration that gave it its time", async () => {
    await using job = await monitored(engine);
    await job.succeeds(0, { overdueS: 10 * HOUR });
    await job.fails(HOUR, { overdueS: 20 * HOUR });
    expect(await armedAlert(job)).toMatchObject({ overdue_s: 10 * HOUR, exit_code: 1 });
  });
});

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test.each([0, HOUR])("with a grace of %d, later outages cost two as well", async (graceS) => {
    await using job = await monitored(engine, { overdueS: 10 * DAY, graceS });
    await job.succeeds();
    for (const outages of [1, 2, 3]) {
      for (const run of [job.fails, job.fails, job.fails, job.succeeds]) await run(HOUR);
      expect(await job.received()).toEndWith("recovered");
      expect(await alertCount(job)).toBe(1 + 2 * outages);
    }
  });

  test("the alert of a failure within the grace waits for a recovery too", async () => {
    await using job = await monitored(engine, { overdueS: DAY });
    await job.fails();
    await job.received();
    await job.succeeds();
    await job.home.sh("touch broken");
    await job.received();
    await job.home.sh("rm broken");
    await job.fails(0, { graceS: HOUR });
    await job.fire();
    expect(await job.received()).toBe("failed");
    await job.home.runLine("retry --failing");
    expect(await job.received()).toBe("failed,recovered,is overdue");
  });

  test("the alert remembers its failure without the file, and can be forgotten", async () => {
    await using job = await monitored(engine, { overdueS: DAY });
    await job.succeeds();
    await job.exits(23)(HOUR);
    rmSync(job.states, { recursive: true });
    await job.fails(HOUR);
    expect([(await armedAlert(job)).exit_code, await alertCount(job)]).toEqual([23, 2]);

    expect(await job.home.runLine("jobs")).toContain("failing");
    expect(await job.home.runLine("jobs forget job")).toContain("disarmed");
    expect(await job.armed()).toEqual([]);
  });
});

test("runs that miss the database leave no wrong failure in the alert", async () => {
  await using job = await monitored("SQLite", { overdueS: DAY });
  const exits = (code: number, flags = "") =>
    job.home.sh(`outbox exec --name job --overdue 1d ${flags} -- sh -c 'exit ${code}'`);
  const unavailable = "--db /dev/null/outbox.db";

  await exits(0);
  await exits(3, unavailable);
  await exits(4);
  expect(await armedAlert(job)).toMatchObject({ exit_code: 4 });

  await exits(0, unavailable);
  await exits(5);
  await exits(6);
  expect(await armedAlert(job)).toMatchObject({ exit_code: 5 });
});

describe("the guide's recipe for weekdays", () => {
  const guide = readFileSync(`${import.meta.dir}/../../../docs/jobs.md`, "utf8");
  const lines = [...guide.matchAll(/^0 6 \* \* (\d)-?(\d)? .* --name (\w+) --overdue (\d+)h /gm)];

  /**
   * Follows the crontab for two weeks, and returns the first day on which an alert has arrived half
   * a day after the job's time. Day 1 is a Monday.
   */
  async function dayOfAlert(skipped: number[], failed: number[]): Promise<number | null> {
    await using job = await monitored("SQLite");
    for (let day = 1; day <= 14; day += 1) {
      const weekday = day % 7;
      const line = lines.find(([, from, to = from]) => +from <= weekday && weekday <= +to);
      if (line !== undefined && !skipped.includes(day)) {
        const flags = { name: line[3], overdueS: Number(line[4]) * HOUR };
        await job.exits(failed.includes(day) ? 1 : 0)(0, flags);
      }

      // Cron starts the runner twice a day.
      await job.received();
      job.home.aheadS += DAY / 2;
      if ((await job.received()).includes("is overdue")) return day;
      job.home.aheadS += DAY / 2;
    }
    return null;
  }

  test.each([
    [[], [], null],
    [[2, 3], [], 2],
    [[9], [], 9],
    [[5], [], 5],
    [[8], [], 8],
    [[], [5], 5],
    [[], [8], 8],
  ])("skipping the days %j and failing on %j alerts on day %p", async (skipped, failed, day) => {
    expect(await dayOfAlert(skipped, failed)).toBe(day);
  });
});
