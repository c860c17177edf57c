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
