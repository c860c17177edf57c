/** A job's failure reaches the phone although the database cannot store it. */
import { expect, setDefaultTimeout } from "bun:test";
import { asUser } from "../../fixtures/postgres/connecting.ts";
import { freshRole } from "../../fixtures/postgres/database.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { freePort } from "../../fixtures/postgres/server.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { DAY, HOUR, minutes, Phone, ROUTE } from "./phone.ts";

setDefaultTimeout(300_000);

const FAILS = "exec --name backup -- false";
const SUCCEEDS = "exec --name backup -- true";
const failsWith = (flags: string) => `exec --name backup ${flags} -- false`;

/** The settings have no alerts, because direct reports need none. */
async function withJob(settings = {}): Promise<Phone> {
  const phone = new Phone({ alerts: undefined, ...settings });
  expect(await phone.at(0, SUCCEEDS)).toMatchObject({ code: 0 });
  return phone;
}

/** The database stays readable. */
function refuseMessages(phone: Phone): void {
  phone.sql(
    `CREATE TRIGGER no BEFORE INSERT ON dispatch_outbox BEGIN SELECT RAISE(ABORT, 'no'); END`,
  );
}

test("a failure is sent directly, says why, and is followed by its recovery", async () => {
  using phone = await withJob();
  phone.corrupt();
  expect(await phone.at(1, FAILS)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(
      /^outbox: the report was sent directly, but not stored: .*corrupt/,
    ),
  });
  const text = /^backup failed on .*\n.*\n.*twice or out of order.*\ndatabase \S+: .*corrupt/;
  expect(phone.news()).toMatchObject([{ event: "failed", text: expect.stringMatching(text) }]);
  expect((await phone.at(2, "status")).stdout).toContain("Job backup is failing");

  // A success is not sent directly, and its recovery waits for a working database.
  expect(await phone.minutesHeard([3], SUCCEEDS)).toEqual([]);
  phone.repair();
  await phone.at(11, SUCCEEDS);
  expect(phone.news()).toMatchObject([{ event: "recovered", outage_s: 600 }]);
  expect(await phone.minutesHeard([12], SUCCEEDS)).toEqual([]);
});

rareTest("a direct report keeps the reason and hides secrets, as a stored one does", async () => {
  using phone = await withJob();
  phone.corrupt();
  const job = "A_PASS=hunter22; ls $A_PASS 3f2b8c1e-37f6-46f0-9b23-c6f5da2cec25; seq 999; exit 1";
  await phone.sh(`LC_ALL=C outbox exec --name backup -- sh -xc '${job}' 2>&1`);

  const [report] = phone.news();
  expect(report.text).toMatch(/sent directly[^]*\[hidden\].*No such file[^]*3f2b8c1e…[^]*\n999\n/);
  expect(report.text.length).toBeLessThanOrEqual(1_000);
  expect(JSON.stringify(report)).not.toMatch(/hunter22|37f6/);
});

rareTest.each([
  ["", [1, 61, 121, 181]],
  ["--remind 5m", [1, 61, 121, 181]],
  ["--always", [1, 61, 121, 181]],
  ["--remind 3h", [1, 181]],
  ["--always --remind 3h", [1, 181]],
  ["--grace 1h", [61, 121, 181]],
])("with the flags %j, failures are sent at the minutes %j", async (flags, expected) => {
  using phone = await withJob();
  phone.corrupt();
  const runs = [1, 2, 60, 61, 120, 121, 170, 181];
  expect(await phone.minutesHeard(runs, failsWith(flags).replace("  ", " "))).toEqual(expected);
});

rareTest("a direct report and a stored one each delay the other's reminder", async () => {
  using phone = await withJob();
  await phone.at(1, FAILS);
  phone.corrupt();
  await phone.at(30, FAILS);
  await phone.at(61, FAILS);
  phone.repair();
  await phone.at(90, FAILS);
  await phone.at(121, FAILS);

  const reports = phone.news().map(({ title, outage_s }) => `${title} after ${outage_s / 60}`);
  expect(reports).toEqual([
    "backup failed after 0",
    "backup is still failing after 60",
    "backup is still failing after 120",
  ]);
});

rareTest("a new outage waits for the hour, but not for --remind", async () => {
  using phone = await withJob();
  const fails = failsWith("--remind 1d");
  phone.corrupt();
  await phone.at(1, fails);
  phone.repair();
  await phone.at(2, SUCCEEDS);
  expect(phone.titles()).toEqual(["backup failed", "backup recovered"]);

  phone.corrupt();
  expect(await phone.minutesHeard([3, 60, 61, 122], fails)).toEqual([61]);
});

rareTest("each job has its own limit, also one without a name", async () => {
  using phone = await withJob();
  phone.corrupt();
  for (const line of [FAILS, "exec --name other -- false", "exec -- false"])
    expect(await phone.minutesHeard([1, 2], line)).toEqual([1]);
});

test("after a failed attempt, the next one waits 15 minutes", async () => {
  using phone = await withJob();
  phone.corrupt();
  phone.setOffline(true);
  expect((await phone.at(1, FAILS)).stderr).toMatch(
    /^outbox: cannot send the report directly: exit 1.*\noutbox: the failure was not reported: /,
  );

  phone.setOffline(false);
  expect(await phone.minutesHeard([2, 15, 16, 17], FAILS)).toEqual([16]);
  expect(phone.lines("tries")).toHaveLength(2);
});

rareTest("a report that never arrived is in status, but has no recovery", async () => {
  using phone = await withJob();
  phone.corrupt();
  phone.setOffline(true);
  await phone.at(1, FAILS);
  phone.setOffline(false);
  phone.repair();

  expect((await phone.at(2, "status")).stdout).toContain("Job backup is failing");
  expect(await phone.minutesHeard([3], SUCCEEDS)).toEqual([]);
  expect((await phone.at(4, "status")).stdout).not.toContain("Job backup");
});

rareTest.each([
  ["--to me --for 10m", [16]],
  ["--kind note", []],
  ["--to other", [1]],
  ["--to me --kind other", [1]],
])("with hold %s, the report is sent at the minutes %j", async (scope, expected) => {
  using phone = await withJob();
  expect(await phone.at(0, `hold ${scope}`)).toMatchObject({ code: 0 });
  refuseMessages(phone);
  expect(await phone.minutesHeard([1, 12, 16], FAILS)).toEqual(expected);
});

rareTest("nothing is sent for a null route, or while the settings are invalid", async () => {
  using phone = await withJob({ dispatch: { ...ROUTE, routes: { note: null } } });
  phone.corrupt();
  expect((await phone.at(1, FAILS)).stderr).toMatch(/^outbox: the failure was not reported: .*\n$/);

  phone.configure({ dispatch: { ...ROUTE, timeout: "soon" } });
  await phone.at(DAY, FAILS);
  expect(phone.lines("tries")).toEqual([]);
});

rareTest(
  "an application's kind is not sent, even if the database cannot say so any more",
  async () => {
    using phone = await withJob();
    phone.sql("INSERT INTO dispatch_handler_kinds (kind) VALUES ('note')");
    refuseMessages(phone);
    expect(await phone.minutesHeard([1], FAILS)).toEqual([]);

    await phone.at(2, SUCCEEDS);
    phone.corrupt();
    expect(await phone.minutesHeard([HOUR], FAILS)).toEqual([]);

    phone.repair();
    phone.sql("DELETE FROM dispatch_handler_kinds");
    await phone.at(HOUR + 1, SUCCEEDS);
    phone.corrupt();
    expect(await phone.minutesHeard([2 * HOUR], FAILS)).toEqual([2 * HOUR]);
  },
);

rareTest("a stored report that a role may not claim just waits", async () => {
  await using schema = await reusedSchema();
  using phone = await withJob({ database: schema.address });
  const role = await freshRole();
  await phone.runLine(`migrate --grant ${role} enqueue`);

  await phone.at(1, failsWith(`--db ${asUser(role, schema.address)}`));
  expect(phone.lines("tries")).toEqual([]);
  expect(await phone.listField("status")).toEqual(["pending"]);
});

rareTest("the report fits every recipe, and keeps the reason behind a long URL", async () => {
  const name = "n".repeat(400);
  const database = `postgres://me:hunter2@127.0.0.1:${freePort()}/app?application_name=${name}`;
  using phone = new Phone({ database });
  await phone.runUnchecked(["exec", "--", "sh", "-c", "seq 2000 >&2; false"]);

  const [body] = phone.news();
  expect(body.text).toMatch(/\ndatabase postgres:\/\/me@127.*….* cannot be reached[^]*\n2000$/);
  expect(body.text.length).toBeLessThanOrEqual(1_000);
  expect(JSON.stringify(body)).not.toContain("hunter2");
});

rareTest("forgetting a job removes its marks", async () => {
  using phone = await withJob();
  const marks = () => phone.stateFiles().filter((file) => file.startsWith("outbox-mark-"));
  phone.corrupt();
  await phone.at(1, FAILS);
  expect(marks()).not.toEqual([]);

  expect(await phone.at(2, "jobs forget backup")).toMatchObject({ code: 0 });
  expect(marks()).toEqual([]);
});

rareTest(
  "a day with a failure and a run in every minute gives 24 reports and 5 alerts",
  async () => {
    using phone = new Phone();
    await phone.at(0, "run --once");
    phone.corrupt();
    for (const minute of minutes(1, DAY)) {
      await phone.at(minute, FAILS);
      await phone.at(minute, "run --once");
    }

    const titles = phone.titles();
    expect(titles.filter((title) => title.startsWith("backup"))).toHaveLength(24);
    expect(titles.filter((title) => title === "outbox is not working")).toHaveLength(5);
    expect(titles).toHaveLength(29);
  },
);
