/** The overdue alert of a job on a machine that sleeps, or is switched off. */
import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { JobRequests } from "../../../src/jobs/requests.ts";
import { hostClock } from "../../../src/platform/host.ts";
import { inProcess } from "../../support/in_process.ts";
import { until } from "../../support/workstation.ts";
import { DAY, HOUR, monitored, ROUTE } from "./monitored.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(120_000);

const MINUTE = 60;
const NIGHT = 14 * HOUR;

type Job = Awaited<ReturnType<typeof monitored>>;

/** Starts `run --once` after each of these waits, and returns all that has arrived. */
async function cron(job: Job, ...waits: number[]): Promise<string> {
  let received = "";
  for (const seconds of waits) {
    await job.pass(seconds);
    received = await job.received();
  }
  return received;
}

/** Returns in how many minutes the waiting alert is due. */
async function minutesLeft({ home }: Job): Promise<number> {
  const [dueAt] = await home.listField("next_attempt_at", "--status pending --search overdue_s");
  return Math.round((Number(dueAt) - hostClock.now() - home.aheadS) / MINUTE);
}

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test("after a night, an hourly job sends neither an alert nor a recovery", async () => {
    await using job = await monitored(engine, { overdueS: 2 * HOUR });
    await job.succeeds();
    expect(await cron(job, 0, NIGHT, MINUTE)).toBe("");

    await job.pass(30 * MINUTE);
    expect(await job.succeeds()).toBeUndefined();
    expect([await cron(job, 0), job.warnings]).toEqual(["", []]);
    expect(await minutesLeft(job)).toBe(132);
  });

  test("a job that stays away is reported after the next gap, and then recovers", async () => {
    await using job = await monitored(engine, { overdueS: 25 * HOUR });
    await job.succeeds();
    expect(await cron(job, 0, 2 * DAY)).toBe("");
    expect(await cron(job, 69 * MINUTE)).toBe("");
    expect(await cron(job, NIGHT)).toBe("is overdue");
    await job.succeeds();
    expect(await job.received()).toBe("is overdue,recovered");
  });

  test.each([
    ["70 minutes from the start", 2 * HOUR, NIGHT, 70],
    ["also if it would be due soon", 2 * HOUR, 2 * HOUR, 70],
    ["by its own period if that is shorter", 20 * MINUTE, NIGHT, 20],
    ["never forward", 20 * HOUR, NIGHT, 8 * 60],
  ])("an alert is postponed %s", async (_, overdueS, gapS, expected) => {
    await using job = await monitored(engine, { overdueS });
    await job.succeeds();
    await cron(job, 0, gapS);
    expect(await minutesLeft(job)).toBeWithin(expected - 1, expected + 1);
  });

  test("a gap that leaves an alert alone does not use up its postponement", async () => {
    await using job = await monitored(engine, { overdueS: 25 * HOUR });
    await job.succeeds();
    expect(await cron(job, 0, NIGHT, DAY)).toBe("");
  });

  test("a nap before the alert's time does not use up its postponement either", async () => {
    await using job = await monitored(engine, { overdueS: 70 * MINUTE });
    await job.succeeds();
    await cron(job, 0, 20 * MINUTE);
    expect(await minutesLeft(job)).toBeWithin(69, 71);
    expect(await cron(job, NIGHT)).toBe("");
    expect(await cron(job, 2 * NIGHT)).toBe("is overdue");
  });

  test.each(["before", "after"])("--grace covers a failure %s the runner's start", async (when) => {
    await using job = await monitored(engine, { overdueS: 2 * HOUR, graceS: 3 * HOUR });
    await job.succeeds();
    await cron(job, 0);
    await job.pass(NIGHT);

    if (when === "after") await cron(job, 0);
    await job.fails();
    await cron(job, 0, HOUR);
    await job.succeeds();
    expect(await job.received()).toBe("");
  });

  test("runs of cron at their usual interval are no gap", async () => {
    await using job = await monitored(engine, { overdueS: 5 * HOUR });
    await job.succeeds();
    expect(await cron(job, 0, HOUR, HOUR, HOUR, HOUR, HOUR)).toBe("");
    expect(await cron(job, HOUR)).toBe("is overdue");
  });

  test("the first runner of a database sends an alert that is due", async () => {
    await using job = await monitored(engine, { overdueS: HOUR });
    await job.succeeds();
    expect(await cron(job, NIGHT)).toBe("is overdue");
  });

  test("a dry run leaves out the alert that a run would postpone", async () => {
    await using job = await monitored(engine, { overdueS: HOUR });
    await job.succeeds();
    await job.pass(NIGHT);
    expect(await job.home.runLine("run --dry-run")).toContain("send attempt 1");

    await job.succeeds();
    await cron(job, 0);
    await job.pass(NIGHT);
    expect(await job.home.runLine("run --dry-run")).not.toContain("send attempt 1");
  });

  test("a continuous runner postpones the alert when it wakes, and at its start", async () => {
    await using job = await monitored(engine, { overdueS: 2 * HOUR });
    const { home } = job;
    await job.succeeds();

    // The runner stands still while the clocks jump, as in a sleep.
    let asleep = Promise.withResolvers<void>();
    asleep.resolve();
    let sleepers = 0;
    const clock = {
      ...hostClock,
      now: () => hostClock.now() + home.aheadS,
      sleep: async (ms: number, signal?: AbortSignal) => {
        await hostClock.sleep(ms, signal);
        if (ms < 500) return;
        sleepers += 1;
        await asleep.promise;
        sleepers -= 1;
      },
    };
    const deliversMarker = async (title: string): Promise<void> => {
      await home.runLine(`enqueue --kind note --to me --title ${title}`);
      await until(() => home.lines("got").includes(title));
      await until(async () => (await home.listField("seq", "--status delivering")).length === 0);
    };
    const start = () => {
      const stop = new AbortController();
      const place = { cwd: home.home, env: home.env(), clock, stop: stop.signal };
      const ended = inProcess(["run"], place);
      return () => (stop.abort("SIGTERM"), ended);
    };

    let stop = start();
    await deliversMarker("evening");
    await stop();
    await job.pass(NIGHT);
    stop = start();
    await deliversMarker("boot");
    expect(await minutesLeft(job)).toBeWithin(69, 71);

    await job.succeeds();
    await deliversMarker("night");
    asleep = Promise.withResolvers<void>();
    await until(() => sleepers > 0);
    await job.pass(NIGHT);
    asleep.resolve();
    await deliversMarker("wake");
    await stop();
    expect(home.lines("got")).toEqual(["evening", "boot", "night", "wake"]);
  });

  test("a success before the runner's start omits the recovery too", async () => {
    await using job = await monitored(engine, { overdueS: 2 * HOUR });
    await job.succeeds();
    await job.pass(NIGHT);
    expect(await job.succeeds()).toBeUndefined();
    expect(await job.received()).toBe("");
    expect(await job.armed()).toHaveLength(1);
  });

  test("an alert that is claimed while a success replaces it gets its recovery", async () => {
    await using job = await monitored(engine, { overdueS: HOUR });
    await job.succeeds();
    await job.pass(NIGHT);

    // The job has read its messages by the time that it writes the new alert.
    using spy = spyOn(JobRequests.prototype, "alert");
    spy.mockImplementationOnce(async function (alert) {
      await job.received();
      return this.alert(alert);
    });
    await job.succeeds();
    expect(await job.received()).toBe("is overdue,recovered");
    expect(await job.armed()).toHaveLength(1);
  });

  test("a reported failure gets its recovery, although the alert was not sent", async () => {
    await using job = await monitored(engine, { overdueS: 2 * HOUR });
    await job.fails();
    await cron(job, 0, NIGHT);
    await job.succeeds();
    expect(await job.received()).toBe("failed,recovered");
  });

  test("an alert whose attempt has failed gets its recovery, also after a retry", async () => {
    await using job = await monitored(engine, { overdueS: HOUR });
    await job.succeeds();
    writeFileSync(job.home.file("broken"), "");
    await cron(job, NIGHT);
    await job.home.runLine("retry 1 --delay 1h");
    expect(await job.succeeds()).toMatchObject({ event: "recovered" });
  });

  test("an untried alert gets its recovery if its fallback copy was sent", async () => {
    await using job = await monitored(
      engine,
      { overdueS: HOUR },
      {
        notify_template: ["/no/such/command"],
        fallback: { kind: "sms", after: "1m" },
        routes: { sms: { notify_template: ROUTE } },
      },
    );
    await job.succeeds();
    await job.pass(NIGHT);
    for (let run = 0; run < 3; run += 1) {
      await job.home.runLine("run --once", { code: "any" });
      await job.pass(run === 0 ? MINUTE : NIGHT);
    }
    expect(job.home.lines("got")).toEqual(["is overdue"]);
    expect(await job.home.listField("attempt", "--kind note")).toEqual([0]);
    expect(await job.succeeds()).toMatchObject({ event: "recovered" });
  });

  // After a recovery, the alert has the ordering key of the reports.
  test.each(["before", "after"])(
    "a failure %s the runner's start does not wait behind the alert",
    async (when) => {
      await using job = await monitored(engine, { overdueS: 2 * HOUR });
      await job.fails();
      await job.succeeds();
      await cron(job, 0);
      await job.pass(NIGHT);

      if (when === "after") await cron(job, 0);
      await job.fails();
      expect(await job.received()).toBe(
        when === "after" ? "failed,recovered,failed" : "failed,recovered,is overdue,failed",
      );
    },
  );
});

test("a role that may only enqueue cannot see the alert, so it sends a recovery", async () => {
  await using job = await monitored("the enqueue role", { overdueS: 2 * HOUR });
  await job.succeeds();
  await job.pass(NIGHT);
  expect(await job.succeeds()).toMatchObject({ event: "recovered" });
});
