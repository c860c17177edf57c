/** `outbox jobs NAME`, and what the list of jobs learns from their databases. */
import { describe, expect } from "bun:test";
import { ordinaryIf, rareTest, test, testMatrix } from "../../support/matrix.ts";
import type { Workstation } from "../../support/workstation.ts";
import { DAY, HOUR, monitored } from "./monitored.ts";

const runsOf = async (home: Workstation) =>
  Bun.JSONL.parse(await home.runLine("jobs job --json")) as Record<string, unknown>[];

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const test = ordinaryIf(engine === "SQLite");

  test("the runs of a job are listed with the reports that are still kept", async () => {
    await using job = await monitored(engine);
    await job.succeeds();
    await job.exits(23, { durationS: 250 })(DAY);
    await job.exits(23, { durationS: 250 })(60);
    await job.received();
    await job.exits(137, { signal: "SIGKILL" })(DAY);
    await job.succeeds(DAY);
    await job.received();
    await job.fails(0, { name: "other" });
    await job.home.runLine("purge 2");

    const rows = (await job.home.runLine("jobs job")).split("\n").map((row) => row.split(/ {2,}/));
    const time = expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d$/);
    expect(rows).toEqual([
      ["STARTED", "TOOK", "RESULT", "ENDED WITH", "REPORT"],
      [time, "1s", "succeeded", "exit 0", "3"],
      [time, "1s", "failed", "SIGKILL"],
      [time, "4m10s", "failed", "exit 23"],
      [time, "4m10s", "failed", "exit 23", "1"],
      [time, "1s", "succeeded", "exit 0"],
    ]);
    const [, killed, , first] = await runsOf(job.home);
    expect(killed).toMatchObject({ exit_code: null, signal: "SIGKILL", report: null });
    expect(first).toMatchObject({ started_at: Number(first?.["ended_at"]) - 250, report: "1" });
  });

  test("a job whose alert was cancelled is disarmed until its next run", async () => {
    await using job = await monitored(engine, { overdueS: 2 * DAY });
    await job.succeeds();
    await job.succeeds(0, { name: "other" });
    await job.home.runLine("cancel 1");
    await job.received();
    expect(await job.home.runLine("jobs")).toMatch(/^job .* disarmed +✓\nother .* [12]d\w* +✓$/m);
    expect(JSON.parse(await job.home.runLine("status --json")).jobs).toMatchObject([
      { disarmed: true },
      { disarmed: false },
    ]);

    await job.succeeds();
    expect(await job.home.runLine("jobs")).not.toContain("disarmed");
  });
});

testMatrix(1, [12 * HOUR, DAY])(
  "two failed nights show three weeks later, with a run every %d seconds",
  async (gapS) => {
    await using job = await monitored("SQLite");
    for (const code of [2, 3]) await job.exits(code)(DAY);
    for (let afterS = 0; afterS < 21 * DAY; afterS += gapS) await job.succeeds(gapS);
    expect(await job.home.runLine("jobs job")).toMatch(/failed +exit 3.*\n.*failed +exit 2/);
  },
);

rareTest("a day of many failures hides no other, and old failures go after 90 days", async () => {
  await using job = await monitored("SQLite");
  const codes = async () => (await runsOf(job.home)).map(({ exit_code }) => exit_code);
  for (const code of [2, 3]) await job.exits(code)(DAY);
  for (let run = 0; run < 140; run++) await job.fails(run === 0 ? DAY : 60);
  expect(await codes()).toEqual([...Array(128).fill(1), 3, 2]);
  expect(await job.home.runLine("jobs job")).toEndWith("30 runs, only failures are stored.");

  await job.succeeds(88.5 * DAY);
  expect((await codes()).at(-1)).toBe(3);
  job.home.aheadS += 100 * DAY;
  expect(await job.home.runLine("jobs --json")).toBe("");
  expect(await codes()).toHaveLength(130);
});

rareTest("the runs are listed with a warning if their reports cannot be read", async () => {
  await using job = await monitored("the enqueue role", { overdueS: DAY });
  await job.fails();
  for (const OUTBOX_DB of [job.db ?? "", "other.db", "postgres://h:port/db"]) {
    const env = { OUTBOX_DB };
    expect(await job.home.runLine("jobs job", { env })).toMatch(
      /failed +exit 1\n.*cannot look up the reports/,
    );
    expect(await job.home.runLine("jobs", { env })).not.toMatch(/disarmed|cannot/);
  }
});

test("an unknown name gets a hint, and a job may have the name of a command", async () => {
  await using job = await monitored("SQLite");
  const { home } = job;
  await job.succeeds(0, { name: "backup" });
  expect(await home.runLine("jobs bakcup", { code: 1 })).toEndWith("did you mean backup?");
  expect(await home.runLine("jobs x --json", { code: 1 })).toEndWith("outbox jobs lists the jobs");
  expect(await home.runLine("jobs backup --host far", { code: 1 })).toContain("use --host ");
  expect(await home.runLine("jobs frget backup", { code: 2 })).toEndWith("jobs forget backup");

  for (const name of ["forget", "list"]) {
    await home.runLine(`jobs ${name}`, { code: 2 });
    await job.succeeds(0, { name });
    expect(await home.runLine(`jobs ${name}`)).toContain("succeeded");
  }
});
