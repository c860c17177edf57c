/** The `schedules` of workers. test:integrations runs this on Node too. */
import { describe, expect, test } from "bun:test";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { sleep } from "../fixtures/output.ts";

const schedules = {
  tick: { cron: "* * * * * *", kind: "report", body: { n: 1 }, deliver_to: "me" },
};

describe.each([...ENGINES])("%s", (engine) => {
  test("two workers handle each occurrence once, and get its schedule and time", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ report: { max_attempts: 3 } });
    const seen: { scheduled_at?: number | undefined }[] = [];
    const workers = [1, 2].map(() =>
      outbox.work({ report: (message) => seen.push(message) }, { schedules }),
    );
    await until(() => seen.length >= 2);
    expect(JSON.parse((await app.cli("schedules", "--json")).stdout)).toMatchObject({
      name: "tick",
      timezone: engine === "sqlite" ? null : "UTC",
    });
    await Promise.all(workers.map((worker) => worker.stop()));
    expect(seen[0]).toMatchObject({
      schedule: "tick",
      body: { n: 1 },
      dispatch: { deliver_to: "me", max_attempts: 3 },
    });
    const times = seen.map((message) => message.scheduled_at);
    expect(times.every(Number.isInteger)).toBe(true);
    expect(new Set(times).size).toBe(times.length);
  });

  test("a worker reports a refused schedule, and handles the other", async () => {
    await using app = await application(engine);
    await app.sql(
      engine === "sqlite"
        ? `CREATE TRIGGER refuses BEFORE INSERT ON dispatch_outbox WHEN NEW.deliver_to = 'bad'
           BEGIN SELECT RAISE(ABORT, 'not today'); END`
        : `ALTER TABLE ${app.schema}.dispatch_outbox ADD CHECK (deliver_to <> 'bad')`,
    );
    const seen: unknown[] = [];
    const errors: string[] = [];
    const worker = app.outbox({ report: {} }).work(
      { report: ({ schedule }) => seen.push(schedule) },
      {
        schedules: { ...schedules, bad: { ...schedules.tick, deliver_to: "bad" } },
        on_event: (event) => void (event.type === "error" && errors.push(String(event.error))),
      },
    );
    await until(() => seen.length >= 3);
    await worker.stop();
    expect(errors).toEqual([expect.stringContaining("cannot run schedule bad")]);
    expect((await app.cli("status")).stdout).toContain("Cannot run schedule bad");
  });

  test("a schedule that keeps failing is an error event and a metric, until it succeeds", async () => {
    await using app = await application(engine);
    // Each attempt lasts until the next occurrence has replaced it, so no message ends by itself.
    const outbox = app.outbox({ report: { max_attempts: 1 } });
    const today = () => Math.floor(Date.now() / 86_400_000);
    const firstDay = today();
    const errors: string[] = [];
    let isDown = true;
    const report = async () => {
      if (!isDown) return;
      await until(async () => (await outbox.list({ status: "pending" })).length > 0);
      throw new Error("no network");
    };
    const worker = outbox.work(
      { report },
      {
        schedules: { tick: { ...schedules.tick, replace: true } },
        on_event: (event) => void (event.type === "error" && errors.push(event.error.message)),
      },
    );
    const metric = async () =>
      /^outbox_failing_series\S* (\d+)$/m.exec(await outbox.metrics())?.[1];

    await until(() => errors.length > 0);
    await until(async () => (await metric()) === "1");
    isDown = false;
    await until(async () => (await metric()) === "0");
    await worker.stop();
    expect(errors[0]).toMatch(/schedule tick have been failing.*no network/);
    // The event comes once on each day, and midnight may fall into the test.
    expect(errors.length).toBeLessThanOrEqual(1 + today() - firstDay);
    expect(await outbox.list({ status: "dead_letter" })).toEqual([]);
  });

  test("a worker that resumes a schedule makes up nothing", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const options = (paused: boolean) => ({ schedules: { tick: { ...schedules.tick, paused } } });
    const handlers = { report: () => {} };
    await outbox.drain(handlers, options(false));
    await outbox.drain(handlers, options(true));
    const second = Math.floor(Date.now() / 1_000);
    expect(JSON.parse((await app.cli("schedules", "--json")).stdout).paused).toBe(true);
    await until(() => Date.now() / 1_000 > second + 1);
    expect(await outbox.drain(handlers, options(false))).toMatchObject({ attempted: 0 });
  });

  test("a drain handles what is due, and skip_waits does not chase the schedule", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const options = {
      schedules: { tick: { every: "1s", kind: "report", text: "hi", to: "me" } },
      skip_waits: true,
    };
    const seen: unknown[] = [];
    const report = (message: unknown) => sleep(1_000).then(() => seen.push(message));
    await outbox.drain({ report }, options);
    expect(seen).toEqual([]);
    await sleep(1_050);
    expect(await outbox.drain({ report }, options)).toMatchObject({ delivered: 1 });
    expect(seen).toMatchObject([{ body: { text: "hi" }, dispatch: { deliver_to: "me" } }]);
  });
});

const refusing = (later: boolean) => {
  const result = { issues: [{ message: "n is missing" }] };
  return { body: { "~standard": { validate: () => (later ? Promise.resolve(result) : result) } } };
};

test.each([
  [{ cron: "0 0 30 2 *" }, 'schedule "s": "0 0 30 2 *" never fires'],
  [{ cron: "@daily", timezone: "Mars" }, 'schedule "s": unknown time zone "Mars"'],
  [{ every: "10ms" }, 'schedule "s": every must be at least 1s'],
  [{ every: "1d", timezone: "Europe/Berlin" }, "use cron for a local time of day"],
  [{}, 'schedule "s": it needs cron or every'],
  [{ every: "1s", kind: "typo" }, 'schedule "s": unknown kind "typo"'],
  [{ every: "1s", source: "shop" }, 'schedule "s": unknown key "source"'],
  [
    { every: "1s", kind: "strict" },
    'schedule "s": invalid JSON body for kind strict: n is missing',
  ],
])("work() throws for %j", async (schedule, error) => {
  await using app = await application("sqlite");
  const outbox = app.outbox({ report: {}, strict: refusing(false) });
  const options = { schedules: { s: { kind: "report", ...schedule } } };
  expect(await errorOf(() => outbox.work({ report() {} }, options))).toContain(error);
});

test("an asynchronous schema refuses the body before anything runs", async () => {
  await using app = await application("sqlite");
  const options = { schedules: { s: { every: "1s", kind: "strict" } } };
  const draining = () => app.outbox({ strict: refusing(true) }).drain({ strict() {} }, options);
  expect(await errorOf(draining)).toContain('schedule "s": invalid JSON body');
});
