/** With `runner_error`, the phone hears of a runner that cannot work. */
import { Database } from "bun:sqlite";
import { expect, setDefaultTimeout } from "bun:test";
import { readFileSync, statSync } from "node:fs";
import { hostname } from "node:os";
import { asUser } from "../../fixtures/postgres/connecting.ts";
import { admin, freshRole } from "../../fixtures/postgres/database.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { until } from "../../support/workstation.ts";
import { ALERTS, DAY, HOUR, minutes, Phone, ROUTE } from "./phone.ts";

setDefaultTimeout(120_000);

const RUN = "run --once";

async function withRunner(settings = {}): Promise<Phone> {
  const phone = new Phone(settings);
  expect(await phone.at(0, RUN)).toMatchObject({ code: 0 });
  return phone;
}

/** The runner first fails in minute 1. */
async function corrupted(settings = {}): Promise<Phone> {
  const phone = await withRunner(settings);
  phone.corrupt();
  expect(await phone.at(1, RUN)).toMatchObject({ code: 74 });
  return phone;
}

/** The database stays readable. */
function lock(phone: Phone, path = phone.database): Database {
  const db = new Database(path);
  db.run("BEGIN IMMEDIATE");
  phone.isHurried = true;
  return db;
}

test("after five minutes, an alert names the host, the cause and a command", async () => {
  using phone = await corrupted();
  expect(await phone.minutesHeard([2, 5], RUN)).toEqual([]);
  expect(await phone.at(6, RUN)).toMatchObject({ code: 74 });

  const [{ text, ...alert }, ...others] = phone.news();
  expect(others).toEqual([]);
  expect(alert).toMatchObject({
    title: `outbox is not working on ${hostname()}`,
    reason: "runner_error",
  });
  expect(text.split("\n")).toEqual([
    `The outbox runner on ${hostname()} has been unable to work since 2030-02-01 10:01:00 +01:00:`,
    expect.stringContaining(`database ${phone.database}: the file is corrupt`),
    "On that host, run: outbox status",
  ]);

  phone.repair();
  expect(await phone.at(11, RUN)).toEqual({ code: 0, stdout: "", stderr: "" });
  expect(phone.news()).toMatchObject([
    { reason: "runner_recovered", text: expect.stringContaining("after an outage of 10m") },
  ]);
  expect(phone.rows()).toMatchObject([{ kind: "dead_letter", status: "delivered" }]);
  expect(await phone.minutesHeard([12], RUN)).toEqual([]);
});

test.each([[{ to: "me", on: ["dead_letter", "expired"] }], [{ on: ["runner_error"] }]])(
  "with alerts: %j, nothing is sent or kept",
  async (alerts) => {
    using phone = await corrupted({ alerts });
    expect(await phone.minutesHeard([6, HOUR], RUN)).toEqual([]);
    const kept = phone.stateFiles().filter((file) => !file.startsWith("outbox.db"));
    expect(kept).toEqual(["last-valid-defaults"]);
  },
);

rareTest("runner_error alone raises no alert for a dead letter", async () => {
  const routes = { bill: { notify_template: ["false"], max_attempts: 1 } };
  const alerts = { to: "me", on: ["runner_error"] };
  using phone = await withRunner({ alerts, dispatch: { ...ROUTE, routes } });
  await phone.at(1, "enqueue --kind bill --to nas");
  expect(await phone.minutesHeard([1, 2], RUN)).toEqual([]);
  expect(phone.rows()).toMatchObject([{ status: "dead_letter" }]);
});

rareTest("hourly runs alert at the second failure, and the wait doubles up to a day", async () => {
  using phone = await corrupted();
  const heard = await phone.minutesHeard(minutes(1 + HOUR, 1 + 80 * HOUR, HOUR), RUN);
  expect(heard.map((minute) => (minute - 1) / HOUR)).toEqual([1, 2, 4, 8, 16, 32, 56, 80]);
});

rareTest("a short outage sends nothing, and the next one has its own five minutes", async () => {
  using phone = await corrupted();
  phone.repair();
  expect(await phone.minutesHeard([5], RUN)).toEqual([]);
  phone.corrupt();
  expect(await phone.minutesHeard([6, 10, 11], RUN)).toEqual([11]);
});

rareTest("the hour's wait survives a recovery, but the doubling does not", async () => {
  using phone = await corrupted();
  expect(await phone.minutesHeard([6, 66, 186], RUN)).toEqual([6, 66, 186]);
  phone.repair();
  expect(await phone.minutesHeard([190], RUN)).toEqual([190]);

  // No alert has arrived for this outage, so its end is not reported either.
  phone.corrupt();
  expect(await phone.minutesHeard([191, 200], RUN)).toEqual([]);
  phone.repair();
  expect(await phone.minutesHeard([201], RUN)).toEqual([]);

  phone.corrupt();
  expect(await phone.minutesHeard([202, 245, 246, 305, 306], RUN)).toEqual([246, 306]);
});

rareTest("a failed alert is repeated after 15 minutes, and has no recovery", async () => {
  using phone = await corrupted();
  phone.setOffline(true);
  expect((await phone.at(6, RUN)).stderr).toContain("cannot send the runner_error alert: exit 1");
  await phone.minutesHeard([7, 20, 21, 22], RUN);
  expect(phone.lines("tries")).toHaveLength(2);

  phone.setOffline(false);
  phone.repair();
  expect(await phone.minutesHeard([23, HOUR], RUN)).toEqual([]);
});

rareTest.each([
  ["a sleep", (phone: Phone) => (phone.sleptS += 8 * 3_600)],
  ["a reboot", (phone: Phone) => (phone.boot += " and another")],
])("%s restarts the five minutes", async (_, interrupt) => {
  using phone = await corrupted();
  interrupt(phone);
  expect(await phone.minutesHeard([DAY, DAY + 4], RUN)).toEqual([]);
  interrupt(phone);
  expect(await phone.minutesHeard(minutes(2 * DAY, 2 * DAY + 6), RUN)).toEqual([2 * DAY + 5]);
});

rareTest("a clock that is set back delays the alert by five minutes at most", async () => {
  using phone = await corrupted();
  phone.boot = "with a clock that is ahead";
  expect(await phone.minutesHeard([DAY, DAY + 5], RUN)).toEqual([DAY + 5]);
  expect(await phone.minutesHeard([10, 14, 15, 16], RUN)).toEqual([15]);
});

rareTest("one alert covers all sources, and the recovery waits for the last", async () => {
  const sources = { shop: "~/shop.db", blog: "~/blog.db" };
  using phone = await withRunner({ sources });
  const paths = [phone.file("shop.db"), phone.file("blog.db")];
  for (const path of paths) phone.corrupt(path);
  await phone.at(1, RUN);
  await phone.at(6, RUN);
  expect(phone.news()).toMatchObject([
    { text: expect.stringMatching(/shop\.db: .*\n.*blog\.db: /) },
  ]);

  phone.repair(paths[1]);
  expect(await phone.minutesHeard([7], RUN)).toEqual([]);
  phone.repair(paths[0]);
  expect(await phone.minutesHeard([8, 9], RUN)).toEqual([8]);
});

rareTest("a working runner does not hide a broken one with the same settings", async () => {
  using phone = await withRunner();
  const env = { OUTBOX_DB: phone.file("other.db"), OUTBOX_CONFIG: phone.settingsFile };
  await phone.at(0, RUN, { env });
  phone.corrupt(env.OUTBOX_DB);
  for (const minute of [1, 6]) {
    await phone.at(minute, RUN, { env });
    await phone.at(minute, RUN);
  }

  const [alert, ...others] = phone.news();
  expect(others).toEqual([]);
  expect(alert.text).toEndWith(`run: outbox status --db ${env.OUTBOX_DB}`);
});

rareTest("a source that has left the settings raises the alert", async () => {
  using phone = await withRunner();
  expect(await phone.at(1, `${RUN} --source shop`)).toMatchObject({ code: 2 });
  await phone.at(6, `${RUN} --source shop`);
  expect(phone.news()).toMatchObject([{ error: 'unknown source "shop"' }]);
});

rareTest("a mistyped command on a terminal raises none", async () => {
  using phone = await withRunner();
  for (const minute of [1, DAY])
    await phone.at(minute, `${RUN} --source shop`, { terminal: { stderr: true } });
  expect(phone.lines("tries")).toEqual([]);
});

rareTest("a database that refuses the messages of schedules raises the alert", async () => {
  using phone = await withRunner({ schedules: { tick: { every: "1m", kind: "note" } } });
  phone.sql(
    `CREATE TRIGGER no BEFORE INSERT ON dispatch_outbox BEGIN SELECT RAISE(ABORT, 'no'); END`,
  );
  expect(await phone.minutesHeard([2, 6, 7], RUN)).toEqual([7]);
});

rareTest("a long lock raises the alert once a hold has ended", async () => {
  using phone = await withRunner();
  await phone.at(0, "hold --to me --for 10m");
  using _ = lock(phone);
  expect(await phone.at(1, RUN)).toMatchObject({ code: 75 });
  expect((await phone.at(6, RUN)).stderr).toContain("runner_error alert: it is on hold");

  expect(await phone.minutesHeard([20], RUN)).toEqual([]);
  await phone.at(21, RUN);
  expect(phone.news()).toMatchObject([{ error: expect.stringContaining("write lock") }]);
});

rareTest("a hold in the source that has failed applies too", async () => {
  using phone = await withRunner({ sources: { shop: "~/shop.db" } });
  await phone.at(0, "hold --source shop --to me --for 10m");
  using _ = lock(phone, phone.file("shop.db"));
  expect(await phone.minutesHeard([1, 6, 21], RUN)).toEqual([21]);
});

rareTest("a database that refuses every outcome raises the alert", async () => {
  const routes = { ping: { notify_template: ["true"] } };
  using phone = await withRunner({ dispatch: { ...ROUTE, routes } });
  await phone.at(0, "enqueue --kind ping --to me");
  phone.sql(`CREATE TRIGGER no BEFORE UPDATE ON dispatch_outbox WHEN new.status = 'delivered'
    BEGIN SELECT RAISE(ABORT, 'no'); END`);

  phone.isHurried = true;
  expect(await phone.minutesHeard([1, 6], RUN)).toEqual([6]);
});

rareTest("nothing is sent for a null route, or if an application handles alerts", async () => {
  using nobody = await corrupted({ dispatch: { ...ROUTE, routes: { dead_letter: null } } });
  expect(await nobody.minutesHeard([6, HOUR], RUN)).toEqual([]);

  using phone = await withRunner();
  phone.sql("INSERT INTO dispatch_handler_kinds (kind) VALUES ('dead_letter')");
  await phone.at(0, RUN);
  phone.corrupt();
  expect(await phone.minutesHeard([1, 6, HOUR], RUN)).toEqual([]);
});

test("a changed password raises an alert that has no password", async () => {
  await using schema = await reusedSchema();
  const role = await freshRole({ password: "hunter2", isSuperuser: true });
  using phone = await withRunner({ database: asUser(`${role}:hunter2`, schema.address) });
  await admin.run(`ALTER ROLE ${role} PASSWORD 'changed'`);

  expect(await phone.at(1, RUN)).toMatchObject({ code: 77 });
  await phone.at(6, RUN);
  await phone.at(6, "exec --name backup -- false");
  const rejected = { text: expect.stringContaining("rejected the login") };
  expect(phone.news()).toMatchObject([rejected, rejected]);
  expect(phone.lines("phone").join()).not.toContain("hunter2");

  await admin.run(`ALTER ROLE ${role} PASSWORD 'hunter2'`);
  await phone.at(7, RUN);
  await phone.at(7, "exec --name backup -- true");
  expect(phone.titles()).toEqual(["outbox works again", "backup recovered"]);
});

rareTest("a continuous runner follows its settings, alerts, and recovers once", async () => {
  using phone = await withRunner({ alerts: undefined });
  const stop = new AbortController();
  const running = phone.at(0, "run", { stop: stop.signal });
  /** Lets a minute pass between two looks, until a message has arrived. */
  const untilHeard = (count: number) =>
    until(async () => {
      phone.minute += 1;
      await Bun.sleep(200);
      return phone.lines("phone").length >= count;
    });

  try {
    await until(() => phone.sql("SELECT 1 FROM dispatch_runners").length > 0);
    phone.configure();
    await until(() => phone.stateFiles("last-valid-settings").length > 0);
    {
      using _ = new Database(phone.database);
      _.run("PRAGMA busy_timeout = 10000; BEGIN IMMEDIATE");
      await untilHeard(1);
    }
    await until(() => phone.lines("phone").length > 1 || void (phone.minute += 0.01));
  } finally {
    stop.abort();
  }

  expect(await running).toMatchObject({ code: 0 });
  expect(phone.titles()).toEqual(["outbox is not working", "outbox works again"]);
});

const TYPO = '{ "database": postgres://me:hunter2@db/app "dispatch": {';

test("invalid settings raise an alert through the last valid ones, without the mistake", async () => {
  using phone = await withRunner();
  phone.settingsText(TYPO);
  expect(await phone.at(1, RUN)).toMatchObject({ code: 78 });
  expect(await phone.minutesHeard([5], RUN)).toEqual([]);
  expect(await phone.at(6, "run")).toMatchObject({ code: 78 });

  const [{ text }] = phone.news();
  expect(text.split("\n").slice(1)).toEqual([
    `the settings in ${phone.settingsFile} are invalid or unreadable`,
    "On that host, run: outbox config check",
  ]);

  phone.configure();
  await phone.at(7, RUN);
  expect(phone.titles()).toEqual(["outbox works again"]);
});

test("the alert names the lost variable of a database", async () => {
  using phone = new Phone({ database: "${APP_DB}" });
  await phone.at(0, RUN, { env: { APP_DB: phone.file("app.db") } });
  expect(await phone.minutesHeard([1, 5], RUN)).toEqual([]);
  expect(await phone.at(6, RUN)).toMatchObject({ code: 78 });
  expect(phone.news()).toMatchObject([
    { reason: "runner_error", text: expect.stringContaining("no usable value for APP_DB") },
  ]);
});

const HOOK = { url: "${HOOK}", headers: { Authorization: "Bearer ${TOKEN}" }, sign: "${KEY}" };

rareTest.each([
  { database: "postgres://me:${PASSWORD}@${HOST}/app" },
  { sources: { shop: "$SHOP/shop.db" } },
  { database: "${APP_DB}", dispatch: { http: HOOK, routes: { dead_letter: ROUTE } } },
])("a runner that has never had the variables of %j raises the alert", async (settings) => {
  using phone = new Phone(settings);
  expect(await phone.minutesHeard([1, 6], RUN)).toEqual([6]);
});

rareTest(
  "a typo beside a lost variable raises the alert, whatever the default database holds",
  async () => {
    using phone = await withRunner();
    await phone.at(0, "hold --to me");
    phone.configure({ database: "${APP_DB}" });
    await phone.at(0, RUN, { env: { APP_DB: phone.file("app.db") } });
    phone.settingsText(TYPO);
    expect(await phone.minutesHeard([1, 6], RUN)).toEqual([6]);
  },
);

rareTest("an edit of two minutes raises no alert", async () => {
  using phone = await withRunner();
  phone.settingsText(TYPO);
  expect(await phone.minutesHeard([1, 2, 3], RUN)).toEqual([]);
  phone.configure();
  expect(await phone.minutesHeard([4, 7], RUN)).toEqual([]);
});

rareTest("the copy is private, follows the settings, and goes with runner_error", async () => {
  using phone = await withRunner();
  const [name] = phone.stateFiles("last-valid-settings");
  const copy = phone.file(`.local/state/outbox/last-valid-settings/${name}`);
  const first = statSync(copy);
  expect(first.mode & 0o777).toBe(0o600);
  await phone.at(1, RUN);
  expect(statSync(copy).ino).toBe(first.ino);

  phone.configure({ alerts: { ...ALERTS, to: "ops" } });
  await phone.at(2, RUN);
  expect(readFileSync(copy, "utf8")).toContain("ops");

  phone.configure({ alerts: { to: "me" } });
  await phone.at(3, RUN);
  expect(phone.stateFiles("last-valid-settings")).toEqual([]);
  phone.settingsText(TYPO);
  expect(await phone.minutesHeard([4, 9], RUN)).toEqual([]);
});

rareTest("the copy delivers no message, and is not used if others can change it", async () => {
  using phone = await withRunner();
  await phone.at(0, "enqueue --kind note --to me");
  phone.settingsText(TYPO);
  expect(await phone.minutesHeard([1, 6], RUN)).toEqual([6]);
  expect(phone.rows()).toMatchObject([{ status: "pending" }]);

  await phone.sh("chmod 666 .local/state/outbox/last-valid-settings/*");
  expect(await phone.minutesHeard([DAY], RUN)).toEqual([]);
});

rareTest(
  "a named settings file that is gone raises the alert, with its relative paths",
  async () => {
    using phone = new Phone({ dispatch: { notify_template: ["./send"], stdin: "body" } });
    await phone.sh("cd .config/outbox; printf '#!/bin/sh\\nawk 1 >> phone' > send; chmod +x send");
    const run = `${RUN} --config ${phone.settingsFile}`;
    await phone.at(0, run);
    await phone.sh("rm .config/outbox/settings.yaml");

    await phone.at(1, run);
    await phone.at(6, run);
    expect(phone.news()[0].text).toEndWith(`outbox config check --config ${phone.settingsFile}`);
  },
);
