/** The entries that runners leave in a database, so that people can see who delivers. */
import type { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import type { Standing } from "../../src/core/clock.ts";
import { createStore } from "../../src/store/sqlite/engine.ts";
import type { Runners } from "../../src/diagnostics/deliverer.ts";
import { countedEntropy, enqueueOne, T0 } from "../support/basics.ts";
import { production } from "./production.ts";
import { verdictOf } from "./status.ts";
import { type World, world } from "./world.ts";

const MINUTE_S = 60;

function asked({ db, clock }: World): Promise<Runners> {
  return createStore(db, "memory", { clock, entropy: countedEntropy() }).runners();
}

function pass({ clock }: World, seconds: number): Promise<void> {
  return clock.until(clock.sleep(seconds * 1_000));
}

function changes(db: Database): number {
  return db.query<{ n: number }, []>("SELECT total_changes() AS n").get()?.n ?? 0;
}

/**
 * Acts as cron: starts `run --once` again and again. With `work`, a new message waits each time.
 */
async function cron(
  place: World,
  { times, everyS, work }: { times: number; everyS: number; work: boolean },
): Promise<void> {
  for (let n = 0; n < times; n++) {
    const until = place.clock.now() + everyS;
    if (work) enqueueOne(place.db, {}, place.clock.now());
    await place.clock.until(place.runner("once").ran);
    await pass(place, until - place.clock.now());
  }
}

describe("a continuous runner", () => {
  test("is registered from its first claim until its end, with its version and PATH", async () => {
    const place = world();
    const runner = place.runner("forever");
    await pass(place, 100);
    const program = { version: "1.0.0", path: "/bin" };
    const report = {
      ...program,
      at: T0,
      boot: "desk, boot 1",
      slept_s: 0,
      file: null,
      settings: expect.any(String),
      faults: [],
    };
    const entry = { holder: runner.name, since: T0, ...program, report, owesSign: false };
    expect(await asked(place)).toEqual({ running: [entry], ended: null, once: null });
    runner.stop();
    await place.clock.until(runner.ran);
    const ended = { ...entry, ended_at: place.clock.now() };
    expect(await asked(place)).toEqual({ running: [], ended, once: null });
  });

  test("is registered in the transaction that claims its first message", async () => {
    const place = world();
    enqueueOne(place.db);
    const runner = place.runner("forever");
    runner.mishaps.push("kill after");
    await place.clock.until(runner.over);
    expect(place.rows()).toMatchObject([{ status: "delivering" }]);
    expect((await asked(place)).running).toMatchObject([{ holder: runner.name }]);
  });

  test("that cannot write at first is registered as soon as it can", async () => {
    const place = world();
    const runner = place.runner("forever");
    runner.mishaps.push("busy");
    await pass(place, 60);
    expect((await asked(place)).running).toMatchObject([{ holder: runner.name }]);
  });

  test("that was killed stays registered until the next one starts, and a live one stays", async () => {
    const place = world();
    const [killed, lives] = [place.runner("forever"), place.runner("forever")];
    await pass(place, 1);
    killed.kill();
    await pass(place, 3_600);
    const holders = async (): Promise<readonly string[]> =>
      (await asked(place)).running.map(({ holder }) => holder);
    expect(await holders()).toEqual([killed.name, lives.name]);
    await cron(place, { times: 1, everyS: MINUTE_S, work: true });
    expect(await holders()).toEqual([killed.name, lives.name]);
    const next = place.runner("forever");
    await pass(place, 1);
    expect(await holders()).toEqual([lives.name, next.name]);
  });

  test("deregisters from a database that leaves the settings, and registers again when it returns", async () => {
    const place = world({ databases: 2 });
    const runner = place.runner("forever");
    await pass(place, 1);
    const name = async (isNamed: boolean): Promise<void> => {
      runner.named[0] = isNamed;
      runner.wake();
      await pass(place, 1);
    };
    await name(false);
    expect(await asked(place)).toMatchObject({ running: [], ended: { holder: runner.name } });
    await name(true);
    expect(await asked(place)).toMatchObject({ running: [{ since: T0 + 2 }], ended: null });
  });

  test("writes nothing more while it is idle, and wakes no other runner", async () => {
    const place = world();
    for (let n = 0; n < 3; n++) place.runner("forever");
    await pass(place, 40);
    const before = changes(place.db);
    await pass(place, 3_600);
    expect(changes(place.db)).toBe(before);
  });
});

describe("signs of life", () => {
  const verdict = async ({ db, clock }: World, standing: Standing, afterS: number) => {
    const host = {
      clock: { ...clock, now: () => clock.now() + afterS },
      entropy: countedEntropy(),
    };
    const store = createStore(db, "memory", host);
    return (await verdictOf(await production(), store, host, () => standing)).headline;
  };

  test.each(["alive", "unknown"] as const)(
    "are written by a runner that is %s, while a message is waiting",
    async (standing) => {
      const place = world();
      place.runner("forever");
      await pass(place, 600);
      expect(await verdict(place, standing, 3_600)).toBe("All is well.");
      enqueueOne(place.db, { not_before: T0 + 86_400 }, place.clock.now());
      expect(await verdict(place, standing, 0)).toBe("No runner is ready.");
      await pass(place, 40);
      const before = changes(place.db);
      await pass(place, 600);
      expect(changes(place.db) - before).toBe(10);
      expect(await verdict(place, standing, 200)).toBe("All is well.");
      expect(await verdict(place, standing, 301)).toBe("Delivery has stopped.");
    },
  );
});

describe("run --once", () => {
  test("is recorded each time that it finds work", async () => {
    const place = world();
    await cron(place, { times: 20, everyS: 5 * MINUTE_S, work: true });
    const since = place.clock.now() - 5 * MINUTE_S;
    expect((await asked(place)).once).toMatchObject({
      latest: { since, version: "1.0.0", path: "/bin" },
      gap_s: 5 * MINUTE_S,
    });
  });

  test("is recorded each time that nothing is due, and writes nothing else", async () => {
    const place = world();
    await cron(place, { times: 1, everyS: MINUTE_S, work: true });
    const before = changes(place.db);
    await cron(place, { times: 59, everyS: MINUTE_S, work: false });
    // Each run adds its entry. Once nine idle runs are recorded, it also removes the oldest.
    expect(changes(place.db) - before).toBe(59 + 50);
    expect((await asked(place)).once).toMatchObject({
      latest: { since: T0 + 59 * MINUTE_S },
      gap_s: MINUTE_S,
    });
  });

  test("keeps only a few records, including the last run that found work", async () => {
    const place = world();
    await cron(place, { times: 1, everyS: MINUTE_S, work: true });
    await cron(place, { times: 100, everyS: 30 * MINUTE_S, work: false });
    expect((await asked(place)).once).toMatchObject({ gap_s: 30 * MINUTE_S });
    expect(place.db.query("SELECT 1 FROM dispatch_runners").all()).toHaveLength(10);
  });

  test("has a usual interval that neither a night's pause nor a manual run changes", async () => {
    const place = world();
    await cron(place, { times: 6, everyS: 30 * MINUTE_S, work: false });
    await pass(place, 8 * 3_600);
    await cron(place, { times: 1, everyS: 2, work: true });
    await cron(place, { times: 1, everyS: 30 * MINUTE_S, work: true });
    expect((await asked(place)).once?.gap_s).toBe(30 * MINUTE_S);
  });

  test("is recorded even if it is killed with its first claim", async () => {
    const place = world();
    enqueueOne(place.db);
    const runner = place.runner("once");
    runner.mishaps.push("kill after");
    await place.clock.until(runner.over);
    expect((await asked(place)).once).toMatchObject({ latest: { holder: runner.name } });
  });
});
