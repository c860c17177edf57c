/** Each occurrence of a schedule becomes one message. The clock starts at midnight, UTC. */
import { describe, expect } from "bun:test";
import { rawBody } from "../../../src/core/envelope.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, request, type World } from "../../support/world.ts";

const HOUR = 3_600;
const DAY = 24 * HOUR;
const daily = (hour: number | string, more: object = {}) => ({
  s: { cron: `0 ${hour} * * *`, timezone: "UTC", kind: "k", ...more },
});

/** Returns a runner that has seen these schedules. */
async function start(world: World, schedules: object, owner?: string | null): Promise<Cron> {
  const cron = new Cron(world, own("default")).schedule(schedules, owner);
  await cron.run();
  return cron;
}

/** Lets time pass, runs each runner, and returns the day and time of what was sent. */
async function after(world: World, seconds: number, ...runners: Cron[]): Promise<string[]> {
  await world.advanceClock(seconds);
  const sent = [];
  for (const cron of runners) {
    const before = cron.sent.length;
    await cron.run();
    sent.push(...cron.sent.slice(before).map((row) => String(row.schedule_run_id).slice(10, 18)));
  }
  return sent;
}

forEachEngine((open) => {
  describe("an occurrence", () => {
    rareTest("that is found after a long sleep has its whole expires_in", async () => {
      await using world = await open();
      const cron = await start(world, daily(9, { expires_in: "1h" }));
      expect(await after(world, 12 * HOUR, cron)).toEqual(["01T09:00"]);
      expect((await world.row(1)).expires_at).toBe(world.now + HOUR);
    });

    test("becomes one ordinary message in the run that finds it, also after a purge", async () => {
      await using world = await open();
      const fields = { to: "me", text: "hi", body: { n: 1 }, expires_in: "1h", ordering_key: "o" };
      const cron = await start(world, daily(9, fields));
      expect(await after(world, 9 * HOUR - 1, cron)).toEqual([]);
      expect(await after(world, 1, cron, cron)).toEqual(["01T09:00"]);
      const row = await world.row(1);
      expect(row).toMatchObject({
        kind: "k",
        deliver_to: "me",
        status: "delivered",
        ordering_key: "o",
        schedule_run_id: "s@2026-01-01T09:00:00.000Z",
        expires_at: world.now + HOUR,
      });
      expect(rawBody(row.payload)).toBe('{"n":1,"text":"hi"}');
      await world.store.purge({ seq: 1 }, { actor: "me", dryRun: false, force: false });
      expect(await after(world, 60, cron)).toEqual([]);
      expect(await after(world, DAY, cron)).toEqual(["02T09:00"]);
    });

    test("is enqueued by only one of two runners that read the same position", async () => {
      await using world = await open();
      const other = await world.connect();
      const change = { name: "s", last_at: 1, last_id: null, served: "[{}]", request: request() };
      const race = async (stamp: string | null) => {
        const all = [world.store, other].map((it) =>
          it.advanceSchedules([{ ...change, stamp }], null),
        );
        return (await Promise.all(all)).flat().length;
      };
      expect(await race(null)).toBe(1);
      expect(await race((await other.schedules())?.get("s")?.stamp ?? "")).toBe(1);
      expect(await world.count("dispatch_outbox")).toBe(2);
    });

    rareTest("keeps its schedule in a fallback copy", async () => {
      await using world = await open();
      const routes = {
        k: own("slack", { fallback: { kind: "sms", after: "1m" } }),
        sms: own("sms"),
      };
      const cron = new Cron(world, { routes }).schedule(daily(9));
      cron.answers["k"] = FAILED;
      await cron.run();
      await after(world, 9 * HOUR, cron);
      expect(await cron.minutes(2)).toEqual([2]);
      expect((await world.row(2)).schedule_run_id).toBe("s@2026-01-01T09:00:00.000Z");
    });
  });

  describe("time", () => {
    test("a new schedule never fires for the past", async () => {
      await using world = await open();
      await world.advanceClock(9 * HOUR + 1);
      const cron = await start(world, daily(9));
      expect(await after(world, HOUR, cron)).toEqual([]);
      expect(cron.sent).toEqual([]);
    });

    test.each([3, 400])(
      "after %d days of downtime, one message stands for the latest",
      async (days) => {
        await using world = await open();
        const cron = await start(world, { s: { every: "1s", kind: "k" } });
        await world.advanceClock(days * DAY + 0.5);
        await cron.run();
        const time = new Date((world.now - 0.5) * 1_000).toISOString().slice(0, 19);
        expect(cron.sent.map((row) => row.schedule_run_id)).toEqual([`s@${time}.000Z`]);
      },
    );

    test.each([
      [299, ["01T09:00"]],
      [301, []],
    ])("missed: skip, %d s late", async (lateS, sent) => {
      await using world = await open();
      const cron = await start(world, daily(9, { missed: "skip" }));
      expect(await after(world, 9 * HOUR + lateS, cron)).toEqual(sent);
      expect(cron.events.filter(({ kind }) => kind === "scheduled")).toMatchObject([
        { name: "s", seq: sent.length === 0 ? null : 1 },
      ]);
      expect(await after(world, DAY - lateS, cron)).toEqual(["02T09:00"]);
    });

    rareTest("a clock that is set back repeats nothing, even for a new runner", async () => {
      await using world = await open();
      const replaced = daily(9, { replace: true });
      const cron = await start(world, replaced);
      expect(await after(world, 9 * HOUR, cron)).toEqual(["01T09:00"]);
      expect(await after(world, -2 * HOUR, cron)).toEqual([]);
      const other = await start(world, replaced, "other host");
      expect(await after(world, 2 * HOUR + 1, cron, other)).toEqual([]);
      expect(await after(world, DAY, cron, other)).toEqual(["02T09:00"]);
    });

    test.each([
      [true, 1],
      [false, 5],
    ])("with replace: %p, %d messages wait for a receiver that is down", async (replace, left) => {
      await using world = await open();
      const cron = await start(world, { s: { every: "1m", kind: "k", replace } });
      cron.answers["k"] = FAILED;
      await cron.minutes(5);
      const waiting = await world.sql(
        `SELECT seq FROM dispatch_outbox WHERE status = 'pending' ORDER BY seq DESC`,
      );
      expect([waiting.length, waiting[0]]).toEqual([left, { seq: 5 }]);
    });
  });

  describe("changed settings", () => {
    rareTest("a new time applies from now on", async () => {
      await using world = await open();
      const cron = await start(world, daily(9));
      expect(await after(world, 9 * HOUR, cron)).toEqual(["01T09:00"]);
      expect(await after(world, 3 * HOUR, cron.schedule(daily(11)), cron)).toEqual([]);
      expect(await after(world, 22 * HOUR, cron)).toEqual([]);
      expect(await after(world, HOUR, cron)).toEqual(["02T11:00"]);
    });

    rareTest.each([
      ["text", daily(9, { text: "new" })],
      ["list of times", daily("9,17")],
    ])("a new %s keeps an occurrence that was missed meanwhile", async (_, edited) => {
      await using world = await open();
      const cron = await start(world, daily(9));
      expect(await after(world, 10 * HOUR, cron.schedule(edited), cron)).toEqual(["01T09:00"]);
    });

    rareTest("a removed schedule is forgotten, and starts afresh when it comes back", async () => {
      await using world = await open();
      const cron = await start(world, daily(9));
      expect(await after(world, HOUR, cron.schedule({}))).toEqual([]);
      expect(await world.count("dispatch_schedules")).toBe(0);
      expect(await after(world, 10 * HOUR, cron.schedule(daily(9)), cron)).toEqual([]);
    });

    rareTest.each([
      ["old", "new"],
      [null, null],
    ])("owners %p and %p neither undo nor repeat", async (a, b) => {
      await using world = await open();
      const [old, fresh] = [
        await start(world, daily("9,12"), a),
        await start(world, daily("10,12"), b),
      ];
      const without = await start(world, {}, a && "third");
      const sent = [];
      for (let hour = 0; hour < 13; hour++)
        sent.push(...(await after(world, HOUR, without, old, fresh)));
      expect(sent).toEqual(["01T09:00", "01T10:00", "01T12:00"]);
    });

    rareTest("a host that slept repeats nothing after the clock is set back", async () => {
      await using world = await open();
      const replaced = daily(9, { replace: true });
      const asleep = await start(world, daily("9,21", { replace: true }), "asleep");
      const awake = await start(world, replaced, "awake");
      expect(await after(world, 9 * HOUR, awake)).toEqual(["01T09:00"]);
      expect(await after(world, DAY, awake)).toEqual(["02T09:00"]);
      expect(await after(world, -20 * HOUR, asleep, awake)).toEqual([]);
    });

    test("a host that removes it first leaves it to the other host", async () => {
      await using world = await open();
      const [old, fresh] = [
        await start(world, daily(9), "old"),
        await start(world, daily(9), "new"),
      ];
      expect(await after(world, 10 * HOUR, fresh.schedule({}), old)).toEqual(["01T09:00"]);
    });

    rareTest("a new host catches up for one that is gone, and hosts do not pile up", async () => {
      await using world = await open();
      for (let pod = 0; pod < 20; pod++) await start(world, daily(9), `pod ${pod}`);
      await world.advanceClock(10 * HOUR);
      expect((await start(world, daily(9), "next")).sent).toHaveLength(1);
      expect((await world.store.schedules())?.get("s")?.served).toHaveLength(16);
    });

    test("a schedule that nobody has served for 90 days is forgotten", async () => {
      await using world = await open();
      await start(world, daily(9), null);
      const other = await start(world, {});
      await after(world, 89 * DAY, other);
      expect(await world.count("dispatch_schedules")).toBe(1);
      await after(world, 2 * DAY, other);
      expect(await world.count("dispatch_schedules")).toBe(0);
    });

    rareTest("an idle run writes only every ten minutes", async () => {
      await using world = await open();
      const cron = await start(world, daily(9));
      const stamps = new Set();
      for (let minute = 0; minute < 25; minute++) {
        await cron.minutes(1);
        stamps.add((await world.store.schedules())?.get("s")?.stamp);
      }
      expect(stamps.size).toBe(3);
    });
  });
});
