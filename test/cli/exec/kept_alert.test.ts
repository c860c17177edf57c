/** A run without `--overdue`, such as one by hand, keeps the job's alert. */
import { describe, expect } from "bun:test";
import { rmSync } from "node:fs";
import { withBody } from "../../../src/core/envelope.ts";
import { ordinaryIf, rareTest } from "../../support/matrix.ts";
import { DAY, HOUR, monitored } from "./monitored.ts";

type Job = Awaited<ReturnType<typeof monitored>>;

const CRON = { overdueS: DAY, kind: "page", to: "ops" };
const HOOK = "https://hooks.example/s3cret";

async function armedAlerts({ home, armed }: Job) {
  const shown = (await armed()).map((seq) => home.runLine(`show --json ${String(seq)}`));
  return (await Promise.all(shown)).map((line) => {
    const { kind, deliver_to, body } = withBody(JSON.parse(line));
    const dueInH = Math.round((body.at - Date.now() / 1_000 - home.aheadS) / HOUR);
    return { kind, to: deliver_to, overdueS: body.overdue_s, dueInH };
  });
}

describe.each(["SQLite", "PostgreSQL", "the enqueue role"])("%s", (engine) => {
  const test = ordinaryIf(engine === "SQLite");

  test("a success by hand postpones the alert, with its period, kind and destination", async () => {
    await using job = await monitored(engine);
    await job.succeeds(0, CRON);
    await job.pass(10 * HOUR);
    await job.succeeds();
    expect([await armedAlerts(job), job.warnings]).toEqual([[{ ...CRON, dueInH: 26 }], []]);

    await job.pass(25 * HOUR);
    expect(await job.home.runLine("jobs")).toMatch(/^job +overdue /m);
  });

  rareTest(
    "a failure by hand leaves the alert its time, and reports as its own flags say",
    async () => {
      await using job = await monitored(engine);
      await job.succeeds(0, CRON);
      await job.pass(10 * HOUR);
      await job.fails(0, { to: "desk" });
      expect(await armedAlerts(job)).toEqual([{ ...CRON, dueInH: 16 }]);
      expect(await job.home.listField("deliver_to", "--kind note")).toEqual(["desk"]);
    },
  );

  rareTest.each(["off", "forget"])("after %s, a run by hand arms nothing", async (how) => {
    await using job = await monitored(engine);
    await job.succeeds(0, CRON);
    if (how === "off") await job.succeeds(0, { overdueS: "off" });
    else await job.home.runLine(`jobs forget job${job.db ? ` --db ${job.db}` : ""}`);
    await job.succeeds(10 * HOUR);
    expect(await job.armed()).toEqual([]);
    expect(JSON.parse(await job.home.runLine("jobs --json")).overdue_at).toBeNull();
  });

  rareTest(
    "a URL stays out of the state file, and only a role that cannot read loses it",
    async () => {
      await using job = await monitored(engine);
      await job.succeeds(0, { ...CRON, to: HOOK });
      expect((await job.home.sh(`cat ${job.states}/*`)).stdout).not.toContain("s3cret");

      await job.pass(10 * HOUR);
      await job.succeeds();
      const isKnown = engine !== "the enqueue role";
      expect(await armedAlerts(job)).toMatchObject([{ to: isKnown ? HOOK : "me", overdueS: DAY }]);
      expect(job.warnings).toEqual(isKnown ? [] : [expect.stringContaining("unknown here")]);
    },
  );
});

rareTest("the alert is kept after its job's file is lost", async () => {
  await using job = await monitored("SQLite");
  await job.succeeds(0, CRON);
  rmSync(job.states, { recursive: true });
  await job.succeeds(10 * HOUR);
  expect(await armedAlerts(job)).toEqual([{ ...CRON, dueInH: 26 }]);
  expect(await job.home.runLine("jobs")).toMatch(/^job +ok .* (?:1d|23h\d+m)/m);
});

rareTest.each([false, true])("a sent alert is armed again; purged: %p", async (isPurged) => {
  await using job = await monitored("SQLite");
  await job.succeeds(0, CRON);
  await job.pass(2 * DAY);
  expect(await job.received()).toBe("is overdue");
  if (isPurged) await job.home.runLine("purge --status delivered");
  await job.succeeds();
  expect(await job.received()).toBe("is overdue,recovered");
  expect(await armedAlerts(job)).toEqual([{ ...CRON, dueInH: 26 }]);
});

rareTest.each(["off", "forget"])("a sent alert that %s has ended stays ended", async (how) => {
  await using job = await monitored("SQLite");
  await job.succeeds(0, CRON);
  await job.pass(2 * DAY);
  expect(await job.received()).toBe("is overdue");
  if (how === "off") await job.fails(0, { overdueS: "off" });
  else await job.home.runLine("jobs forget job");
  await job.succeeds(HOUR);
  await job.succeeds(HOUR);
  expect(await job.armed()).toEqual([]);
});

rareTest("a cancelled alert stays disarmed until a run has the flag", async () => {
  await using job = await monitored("SQLite");
  await job.succeeds(0, CRON);
  await job.home.runLine("cancel 1");
  await job.succeeds(10 * HOUR);
  expect(await job.armed()).toEqual([]);
  await job.succeeds(0, CRON);
  expect(await job.armed()).toHaveLength(1);
});

rareTest.each(["", "--overdue off"])(
  "a run %s in another database warns, and leaves the alert to its job",
  async (flag) => {
    await using job = await monitored("SQLite");
    await job.succeeds(0, CRON);
    const before = JSON.parse(await job.home.runLine("jobs --json"));
    const { stderr } = await job.home.sh(`outbox exec --db other.db --name job ${flag} -- true`);
    expect(stderr).toContain("overdue alert stays as it is");
    expect(JSON.parse(await job.home.runLine("jobs --json")).overdue_at).toBe(before.overdue_at);
    expect(await job.home.runLine("jobs forget job")).toContain("disarmed its overdue alert");
  },
);

rareTest("a database that has moved takes the alert along", async () => {
  await using job = await monitored("SQLite");
  await job.succeeds(0, CRON);
  await job.home.runLine("backup moved.db");
  const exec = "outbox exec --db moved.db --name job -- true";
  expect(await job.home.sh(exec)).toEqual({ code: 0, stdout: "", stderr: "" });
  expect(await job.home.runLine("jobs forget job --db moved.db")).toContain("disarmed");
});

rareTest(
  "the owner's run or mute does not take the alert from a role that may only enqueue",
  async () => {
    await using job = await monitored("the enqueue role", CRON);
    await job.succeeds();
    const { stderr } = await job.home.sh("outbox exec --name job -- false");
    expect(stderr).toContain("overdue alert stays as it is");
    expect(await job.home.runLine("jobs mute job --for 9d", { code: 77 })).toContain(
      "another role",
    );

    await job.succeeds(10 * HOUR);
    expect([job.warnings, (await job.armed()).length]).toEqual([[], 1]);
  },
);

rareTest("--overdue off says that it has failed, and the list keeps the alert", async () => {
  await using job = await monitored("SQLite");
  await job.succeeds(0, CRON);
  job.home.settingsText("typo: 1");
  const { stderr } = await job.home.sh("outbox exec --name job --overdue off -- true");
  expect(stderr).toContain("the overdue alert is not disarmed");
  expect(JSON.parse(await job.home.runLine("jobs --json")).overdue_at).toBeNumber();
});

rareTest("the flag takes off as a value, and asks for it instead of 0", async () => {
  await using job = await monitored("SQLite");
  await job.succeeds(0, CRON);
  const exec = (value: string) => job.home.sh(`outbox exec --name job --overdue ${value} -- true`);
  expect(await exec("0")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("--overdue off"),
  });
  expect(await exec("off")).toEqual({ code: 0, stdout: "", stderr: "" });
  expect(await job.armed()).toEqual([]);
});
