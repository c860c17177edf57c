/** `outbox jobs mute` and `unmute`. */
import { describe, expect } from "bun:test";
import { ordinaryIf, rareTest, test } from "../../support/matrix.ts";
import { until } from "../../support/workstation.ts";
import { Serving } from "../../web/serving.ts";
import { DAY, HOUR, monitored } from "./monitored.ts";

type Job = Awaited<ReturnType<typeof monitored>>;

const jobs = ({ home, db }: Job, line: string): Promise<string> =>
  home.runLine(`jobs ${line}${db ? ` --db ${db}` : ""}`);

/** Returns in how many hours each armed alert is due. */
async function alertsDueInH({ home }: Job): Promise<number[]> {
  const times = await home.listField("next_attempt_at", "--scheduled");
  return times.map((at) => Math.round((Number(at) - Date.now() / 1_000 - home.aheadS) / HOUR));
}

describe.each(["SQLite", "PostgreSQL", "the enqueue role"])("%s", (engine) => {
  const test = ordinaryIf(engine === "SQLite");

  test("muted runs are recorded, and only the first failure afterwards is sent", async () => {
    await using job = await monitored(engine);
    await job.succeeds();
    expect(await jobs(job, "mute job --for 1d")).toMatch(
      /^Muted job job until .* \(in (?:1d|23h\d+m)\)\.$/,
    );
    for (const always of [false, true]) await job.fails(HOUR, { reportsAlways: always });
    expect(await jobs(job, "job --json")).toMatch(/"failed".*\n.*"failed".*\n.*"succeeded"/);
    expect(await job.received()).toBe("");

    await job.fails(DAY);
    await job.fails(60);
    expect(await job.received()).toBe("failed");
  });

  rareTest("a mute that begins or ends while a run is being recorded counts", async () => {
    await using job = await monitored(engine, { overdueS: 10 * HOUR });
    await job.succeeds();
    await job.exits(1, {}, () => jobs(job, "mute job --for 3d"))();
    expect(await alertsDueInH(job)).toEqual([72]);

    await job.exits(0, {}, () => jobs(job, "unmute job"))();
    expect(await alertsDueInH(job)).toEqual([11]);
  });

  test("the overdue alert waits for the end of the mute, and returns with unmute", async () => {
    await using job = await monitored(engine, { overdueS: 10 * HOUR, kind: "page", to: "ops" });
    await job.succeeds();
    await jobs(job, "mute job --for 2h");
    expect(await job.armed()).toEqual([1]);

    await jobs(job, "mute job --for 3d");
    expect(await alertsDueInH(job)).toEqual([72]);
    await job.fails();
    await job.succeeds();
    expect(await alertsDueInH(job)).toEqual([72]);
    await jobs(job, "mute job --for 2d");
    expect(await alertsDueInH(job)).toEqual([48]);

    expect(await jobs(job, "unmute job")).toBe("Unmuted job job.");
    expect(await alertsDueInH(job)).toEqual([11]);
    expect(await job.home.listField("deliver_to", "--scheduled --kind page")).toEqual(["ops"]);
    expect(await jobs(job, "unmute job")).toBe("Job job is not muted.");
  });

  rareTest("a reported failure that ends in the mute gets one recovery afterwards", async () => {
    await using job = await monitored(engine);
    await job.fails();
    await jobs(job, "mute job --for 1d");
    expect([await job.succeeds(HOUR), await job.succeeds(HOUR)]).toEqual([undefined, undefined]);

    const recovery = await job.succeeds(DAY);
    expect([recovery.event, Math.round(recovery.outage_s / HOUR)]).toEqual(["recovered", 1]);
    expect(await job.succeeds(60)).toBeUndefined();
  });
});

rareTest("an outage that begins and ends in the mute is never reported", async () => {
  await using job = await monitored("SQLite", { overdueS: HOUR });
  await job.succeeds();
  await jobs(job, "mute job --for 1d");
  await job.fails(HOUR);
  await job.pass(10 * HOUR);
  expect(await job.received()).toBe("");
  await job.succeeds(12.5 * HOUR);
  await job.succeeds(HOUR);
  expect(await job.received()).toBe("");
});

rareTest("a job that is still failing is reported at once, whatever --remind says", async () => {
  await using job = await monitored("SQLite", { remindS: 7 * DAY });
  await job.fails();
  await jobs(job, "mute job --for 10m");
  expect(await job.fails(HOUR)).toMatchObject({ title: "job is still failing" });
  expect(await job.fails(HOUR)).toBeUndefined();
});

rareTest("a failure after a muted recovery is a new outage, with its own grace", async () => {
  await using job = await monitored("SQLite");
  await job.fails();
  await jobs(job, "mute job --for 1d");
  await job.succeeds(HOUR);
  expect(await job.fails(DAY, { graceS: HOUR })).toBeUndefined();

  const report = await job.fails(2 * HOUR, { graceS: HOUR });
  expect([report.title, Math.round(report.outage_s / HOUR)]).toEqual(["job failed", 2]);
  expect(Math.round((await job.succeeds(HOUR)).outage_s / HOUR)).toBe(3);
});

rareTest(
  "an alert that was sent is not repeated, and gets its recovery after the mute",
  async () => {
    await using job = await monitored("SQLite", { overdueS: DAY });
    await job.succeeds();
    await job.pass(2 * DAY);
    expect(await job.received()).toBe("is overdue");
    await jobs(job, "mute job --for 5h");
    expect(await job.armed()).toEqual([]);

    await job.succeeds(HOUR);
    expect(await job.received()).toBe("is overdue");
    await job.succeeds(5 * HOUR);
    expect(await job.received()).toBe("is overdue,recovered");
  },
);

rareTest("a job that stays away is overdue at the end, and since its last success", async () => {
  await using job = await monitored("SQLite", { overdueS: DAY });
  await job.succeeds();
  await job.pass(2 * DAY); // no runner has sent the alert
  await jobs(job, "mute job --for 1d");
  await job.pass(DAY + 60);
  expect(await job.received()).toBe("is overdue");
  expect(Math.round((await job.succeeds()).outage_s / DAY)).toBe(3);
});

rareTest("a short mute leaves a job its time to catch up after a sleep", async () => {
  await using job = await monitored("SQLite", { overdueS: 2 * HOUR });
  await job.succeeds();
  await job.received();
  await job.pass(10 * HOUR);
  await job.received();
  await jobs(job, "mute job --for 10m");
  await jobs(job, "unmute job");
  expect([await job.armed(), await alertsDueInH(job)]).toEqual([[1], [1]]);
});

test("jobs, status and the dashboard show the mute, which is no problem", async () => {
  await using job = await monitored("SQLite");
  const { home } = job;
  await job.fails();
  await job.received();
  await jobs(job, "mute job --for 1d");

  expect(await home.runLine("jobs")).toMatch(/^job +failing [^]*\n\njob is muted until /m);
  expect(JSON.parse(await home.runLine("jobs --json"))).toMatchObject({
    in_status: false,
    muted_until: expect.any(Number),
  });
  expect(await home.runLine("status")).toMatch(
    /^All is well\.[^]*Job job is muted for (?:1d|23h\d+m), and is failing\n.*outbox jobs unmute job/,
  );

  await using web = await Serving.start(home);
  expect(await (await web.ask("api/overview")).json()).toMatchObject({
    headline: "All is well.",
    jobs: [{ ending: expect.stringMatching(/^exit 1, muted for (?:1d|23h\d+m)$/) }],
  });
});

rareTest("status names a failure of the mute as soon as that has ended", async () => {
  await using job = await monitored("SQLite");
  await job.succeeds();
  await jobs(job, "mute job --for 1d");
  await job.fails();
  await job.pass(DAY);
  await job.received();
  expect(await job.home.runLine("status")).toStartWith("Some jobs are failing.");
});

rareTest(
  "without its database, a job is muted all the same, and sends nothing directly",
  async () => {
    await using job = await monitored("SQLite", { overdueS: HOUR });
    const { home } = job;
    await job.succeeds();
    await Bun.write(home.database, "damaged ".repeat(999));
    expect(await home.runLine("jobs mute job --for 1d", { code: 74 })).toMatch(
      /muted the reports of job job, but cannot move its overdue alert: .*repeat/,
    );

    await home.sh("outbox exec --name job -- false");
    expect(home.lines("got")).toEqual([]);
    await home.runLine("jobs unmute job", { code: 74 });
    await home.sh("outbox exec --name job -- false");
    expect(home.lines("got")).toEqual(["failed"]);
  },
);

rareTest("a job can be muted during its first run", async () => {
  await using job = await monitored("SQLite");
  const { home } = job;
  home.makeWaitPipe();
  const run = home.background("exec", "--name", "job", "--", "sh", "-c", "read _ < go; exit 1");
  await until(async () => (await home.runLine("jobs")).includes("has been running"));
  await jobs(job, "mute job --for 1d");
  home.release();
  expect([await run.exited, home.lines("got")]).toEqual([1, []]);
});

rareTest.each([
  ["mute job", 2, "requires --for or --until"],
  ["mute job --for 0s", 2, "must end in the future"],
  ["mute job --until 2020-01-01", 2, "must end in the future"],
  ["mute job --for 1h --until 9am", 2, "cannot be combined"],
  ["mute --for 1h", 2, "--for requires mute NAME"],
  ["forget job --for 1h", 2, "--for requires mute NAME"],
  ["unmute", 2, "jobs unmute requires NAME"],
  ["mute jbo --for 1h", 1, "did you mean job?"],
])("jobs %s exits %d", async (line, code, text) => {
  await using job = await monitored("SQLite");
  await job.succeeds();
  expect(await job.home.runLine(`jobs ${line}`, { code })).toContain(text);
  expect(await job.fails()).toMatchObject({ event: "failed" });
});
