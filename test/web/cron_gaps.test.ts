/** The chart has a gap where cron started no runner, and none between its regular runs. */
import { describe, expect, test } from "bun:test";
import { cropped, gapsOf } from "../../src/web/page/overview/scale.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { T0 } from "../support/basics.ts";
import { clockAt } from "../support/clocks.ts";
import { inProcess } from "../support/in_process.ts";
import { DISPATCH, Workstation } from "../support/workstation.ts";
import { Looking } from "./looking.ts";
import { onceOnPostgres, sample } from "../support/long.ts";

/** A bucket of every range begins here. The tests count in minutes from this time. */
const START = Math.ceil(T0 / 7_200) * 7_200;
/** More than the starts that a database keeps. */
const RUNS = 12;

describe.each(["SQLite", "PostgreSQL"])("on %s", (engine) => {
  async function machine() {
    const stack = new AsyncDisposableStack();
    const home = stack.use(new Workstation());
    const schema = engine === "SQLite" ? null : stack.use(await freshSchema());
    home.settings({ database: schema?.address ?? home.database, dispatch: DISPATCH });
    const setClock = async (minute: number) => {
      const now = START + minute * 60 + 1 + (minute % 7);
      await schema?.db.run(`CREATE OR REPLACE FUNCTION outbox.clock() RETURNS float8
        LANGUAGE sql VOLATILE AS 'SELECT ${now}::float8'`);
      return clockAt(now);
    };
    const run = async (minute: number, line = "run --once", env = {}): Promise<void> => {
      const clock = await setClock(minute);
      const around = { cwd: home.home, env: { ...home.env(), ...env }, clock };
      expect(await inProcess(line.split(" "), around)).toMatchObject({ code: 0 });
      // Under cron, each run is another process.
      const rename = "dispatch_runners SET holder = 'run ' || id";
      if (schema === null) home.sql(`UPDATE ${rename}`);
      else await schema.db.run(`UPDATE outbox.${rename}`);
    };
    await run(-10, "enqueue --kind k --to me");
    return {
      run,
      async cron(from: number, every: number): Promise<void> {
        for (let n = 0; n < RUNS; n++) await run(from + n * every);
      },
      /** Returns how many messages the chart shows as pending in each of the last 15 minutes. */
      async pending(minute: number): Promise<string | undefined> {
        const page = new Looking(home, { clock: await setClock(minute) });
        const buckets = (await page.overview("hour")).figures?.buckets.slice(-15);
        return buckets?.map((bucket) => bucket?.waiting ?? "?").join("");
      },
      /** Returns the minutes at which each band of the chart begins and ends. */
      async bands(minute: number, range: string): Promise<number[][]> {
        const page = new Looking(home, { clock: await setClock(minute) });
        const { figures } = await page.overview(range);
        if (figures === null) throw new Error("the database was not read");
        const drawn = cropped(figures);
        return gapsOf(drawn.buckets, drawn.firstBucket).map(({ start, length }) =>
          [start, start + length].map((at) => (drawn.from + at * drawn.stepS - START) / 60),
        );
      },
      [Symbol.asyncDispose]: () => stack.disposeAsync(),
    };
  }

  const few = engine === "SQLite" ? 2 : 1;
  const scenario = onceOnPostgres(engine);

  test.each(sample(few, [15, 1, 5, 60]))("a run every %d minutes leaves no gap", async (every) => {
    await using host = await machine();
    await host.cron(0, every);
    for (const range of ["hour", "day", "week"])
      expect([range, await host.bands(RUNS * every, range)]).toEqual([range, []]);
  });

  scenario("an outage shows while it lasts, and after many more runs", async () => {
    await using host = await machine();
    await host.cron(0, 15);
    expect(await host.bands(200, "hour")).toEqual([[166, 201]]);
    await host.cron(480, 15);
    await host.run(650, "run --once", { PATH: "/bin:/usr/bin:/by/hand" });
    expect(await host.bands(655, "hour")).toEqual([]);
    expect(await host.bands(655, "day")).toEqual([[180, 480]]);
    expect(await host.bands(655, "week")).toEqual([[240, 480]]);
  });

  test.each(sample(few, [2, 1, 3]))("equally long outages of %d jobs all show", async (jobs) => {
    await using host = await machine();
    const tick = async (minute: number) => {
      for (let job = 0; job < jobs; job++) await host.run(minute);
    };
    for (let minute = 0; minute < RUNS; minute++) await tick(minute);
    const hours = [60, 120, 180, 240, 300, 360];
    for (const minute of hours) await tick(minute);
    const bands = hours.map((minute) => [minute - 45, minute]);
    expect(await host.bands(361, "day")).toEqual(bands);
    await host.cron(361, 1);
    expect(await host.bands(373, "day")).toEqual(bands);
  });

  scenario("two equally long outages among the first runs show", async () => {
    await using host = await machine();
    for (const minute of [0, 1, 21]) await host.run(minute);
    await host.cron(41, 1);
    expect(await host.bands(53, "hour")).toEqual([
      [2, 21],
      [22, 41],
    ]);
  });

  scenario("a longer interval counts from its eighth gap", async () => {
    await using host = await machine();
    await host.cron(0, 1);
    await host.cron(60, 60);
    const ends = (await host.bands(721, "day")).map(([, end]) => end);
    expect(ends).toEqual([60, 120, 180, 240, 300, 360, 420]);
  });

  scenario("an occasional short gap does not keep an old interval alive", async () => {
    await using host = await machine();
    await host.cron(0, 1);
    for (const hour of [1, 2, 3, 4])
      for (const minute of [0, 1, 15, 30, 45]) await host.run(hour * 60 + minute);
    expect(await host.bands(286, "hour")).toEqual([]);
  });

  scenario("runs by hand and a shorter interval leave no gap", async () => {
    await using host = await machine();
    for (const minute of [0, 1, 2, 3]) await host.run(minute);
    await host.cron(60, 60);
    for (const minute of [730, 731, 732, 733, 735, 736, 737, 780]) await host.run(minute);
    await host.cron(840, 1);
    expect(await host.bands(852, "day")).toEqual([]);
  });

  scenario("a retried message does not count as pending while it was a dead letter", async () => {
    await using host = await machine();
    await host.run(0, "enqueue --kind k --to bad");
    await host.cron(0, 1);
    await host.run(12, "enqueue --kind k --to me");
    await host.cron(12, 1);
    await host.run(23, "retry 2");
    expect(await host.pending(23)).toStartWith("0000");
  });

  scenario("a message counts as pending while the runs have nothing to do", async () => {
    await using host = await machine();
    await host.cron(0, 1);
    await host.run(12, "enqueue --kind k --to me --delay 3h");
    await host.cron(12, 1);
    expect(await host.pending(23)).toBe("000111111111111");
    await host.run(23, "enqueue --kind k --to me");
    await host.run(24);
    expect(await host.pending(24)).toBe("001111111111111");
  });

  if (engine === "SQLite")
    test("the time between a backup and its restore does not count as attended", async () => {
      await using host = await machine();
      await host.cron(0, 15);
      await host.run(170, "backup copy.db");
      await host.run(475, "restore copy.db");
      await host.cron(480, 15);
      expect(await host.bands(655, "day")).toEqual([[15, 480]]);
    });
});
