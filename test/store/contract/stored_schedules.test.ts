/** Each occurrence of a stored schedule becomes one message. The clock starts at midnight, UTC. */
import { describe, expect } from "bun:test";
import { rawBody } from "../../../src/core/envelope.ts";
import { advanceStored } from "../../../src/core/stored_schedule.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { schedulesOf } from "../../fixtures/store/stored_schedules.ts";
import { alertsIn } from "../../fixtures/store/losses.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, type World } from "../../support/world.ts";

const HOUR = 3_600;
const DAY = 24 * HOUR;
const daily = (hour: number | string, more: object = {}) => ({ cron: `0 ${hour} * * *`, ...more });

/** Lets time pass, runs each runner, and returns the run IDs of what was sent, without the year. */
async function after(world: World, seconds: number, ...runners: Cron[]): Promise<string[]> {
  await world.advanceClock(seconds);
  const sent = [];
  for (const cron of runners) {
    const before = cron.sent.length;
    await cron.run();
    sent.push(...cron.sent.slice(before).map((row) => String(row.schedule_run_id)));
  }
  return sent.map((id) => id.replace(/@2026-\d\d-/, " ").replace(/(?::00)?\.000Z$/, ""));
}

const listed = async (world: World) => (await world.store.storedSchedules({ limit: 9 }))[0];

/** Release 0.14.0 could change the kind of a schedule. */
const changeKind = (world: World, kind: string) =>
  world.sql(`UPDATE dispatch_stored_schedules
    SET kind = '${kind}', deliver_to = '${kind}', revision = revision + 1, updated_at = ${world.now}`);

forEachEngine((open, engine) => {
  async function start(dispatch: object = own("default")) {
    const world = await open();
    const disposable = { [Symbol.asyncDispose]: () => world[Symbol.asyncDispose]() };
    return { world, cron: new Cron(world, dispatch), ...schedulesOf(world), ...disposable };
  }

  describe("an occurrence", () => {
    test("becomes one ordinary message, and a purge does not end its schedule", async () => {
      await using it = await start();
      const { world, cron } = it;
      const owner = { tenant_id: "acme", user_id: "7", ordering_key: "o", deliver_to: "me" };
      await it.store("s", daily(9, { ...owner, text: "hi", body: { n: 1 }, expires_in: "1h" }));
      expect(await after(world, 9 * HOUR - 1, cron)).toEqual([]);
      expect(await world.count("dispatch_outbox")).toBe(0);
      expect(await after(world, 1, cron, cron)).toEqual(["s 01T09:00"]);

      const row = await world.row(1);
      expect(row).toMatchObject({ ...owner, status: "delivered", expires_at: world.now + HOUR });
      expect(rawBody(row.payload)).toBe('{"n":1,"text":"hi"}');
      const last = { last_at: world.now, last_message: { seq: 1, status: "delivered" } };
      expect(await listed(world)).toMatchObject({ ...last, next_at: world.now + DAY });

      await world.store.purge({ seq: 1 }, { actor: "me", dryRun: false, force: false });
      expect(await after(world, 60, cron)).toEqual([]);
      expect(await after(world, DAY, cron)).toEqual(["s 02T09:00"]);
    });

    test("is enqueued by only one of two runners that have read the same position", async () => {
      await using it = await start();
      const { world } = it;
      await it.store("s", daily(9));
      await world.advanceClock(9 * HOUR);
      const stored = await world.store.storedSchedule("s");
      const look = { id: stored.id, first_revision: 1, revision: 1, moves: 0, kind: "k" };
      const change = { ...look, retry_at: 0, error: null, action: "advance" };
      const race = [world.store, await world.connect()].map((store) =>
        store.advanceStoredSchedules([{ ...change, ...advanceStored(stored, world.now) }], null),
      );
      expect((await Promise.all(race)).flat()).toHaveLength(1);
      expect(await world.count("dispatch_outbox")).toBe(1);
    });

    test("does not clash with a schedule of the settings that has the same name", async () => {
      await using it = await start();
      const { world, cron } = it;
      const options = daily(9, { kind: "k", timezone: "UTC", replace: true });
      await cron.schedule({ s: options }).run();
      await it.store("s", options);
      expect(await after(world, 9 * HOUR, cron)).toEqual(["s 01T09:00", "s 01T09:00"]);
    });

    test("is left to those that deliver its kind", async () => {
      await using it = await start({ ...own("default"), routes: { left: null } });
      const { world, cron } = it;
      await it.store("left", daily(9, { kind: "left" }));
      await it.store("declared", daily(9, { kind: "declared" }), { reserves: "confirmed" });
      await it.store("assumed", daily(9, { kind: "mail" }), { reserves: "assumed" });
      await it.store("addressed", daily(9, { kind: "mail", to: "me" }));
      await it.store("routed", daily(9));

      const withoutDefault = new Cron(world, { routes: { k: own("k") } });
      expect(await after(world, 9 * HOUR, withoutDefault)).toEqual(["routed 01T09:00"]);
      expect(await after(world, 0, cron)).toEqual(["addressed 01T09:00"]);
      expect(await world.count("dispatch_outbox")).toBe(2);
    });

    rareTest("is enqueued for each of more schedules than fit into a batch", async () => {
      await using it = await start();
      const large = { text: "x".repeat(600_000) };
      for (let n = 0; n < 450; n++) await it.store(`s${n}`, daily(9, n < 5 ? large : {}));
      expect(new Set(await after(it.world, 9 * HOUR, it.cron)).size).toBe(450);
      expect(await it.world.count("dispatch_outbox")).toBe(450);
    });
  });

  describe("time", () => {
    test("every counts from the creation, and a repeated write does not restart it", async () => {
      await using it = await start();
      const { world, cron } = it;
      await world.advanceClock(17);
      await it.store("s", { every: "1h" });
      expect(await after(world, HOUR - 1, cron)).toEqual([]);
      expect(await it.store("s", { every: "60m" })).toBe("unchanged");
      expect(await after(world, 1, cron)).toEqual(["s 01T01:00:17"]);
      expect(await it.store("s", { every: "1h", text: "new" })).toBe("changed");
      expect(await after(world, HOUR, cron)).toEqual(["s 01T02:00:17"]);
    });

    test("a look within the last millisecond before an occurrence does not pass it", async () => {
      await using it = await start();
      await it.store("s", { every: "1h" });
      const dueAt = it.world.now + HOUR;
      const stored = await it.world.store.storedSchedule("s");
      expect(advanceStored(stored, dueAt - 0.0003)).toMatchObject({
        request: null,
        next_at: dueAt,
      });
    });

    test("a new schedule never fires for the past, and downtime makes one message", async () => {
      await using it = await start();
      const { world, cron } = it;
      await world.advanceClock(9 * HOUR + 1);
      await it.store("s", daily(9));
      await it.store("skips", daily(9, { missed: "skip" }));
      expect(await after(world, HOUR, cron)).toEqual([]);
      expect(await after(world, 3 * DAY, cron)).toEqual(["s 04T09:00"]);
      expect((await after(world, 23 * HOUR + 298, cron)).length).toBe(2);
    });

    rareTest("each schedule follows the clock of its zone through a change", async () => {
      await using it = await start();
      const { world, cron } = it;
      await world.advanceClock(Date.UTC(2026, 2, 28, 12) / 1_000 - world.now);
      await it.store("berlin", { cron: "30 2 * * *", timezone: "Europe/Berlin" });
      await it.store("tokyo", { cron: "30 2 * * *", timezone: "Asia/Tokyo" });
      expect(await after(world, 6 * HOUR, cron)).toEqual(["tokyo 28T17:30"]);
      expect(await after(world, 8 * HOUR, cron)).toEqual(["berlin 29T01:00"]);
      expect((await after(world, DAY, cron)).toSorted()).toEqual([
        "berlin 30T00:30",
        "tokyo 29T17:30",
      ]);
    });

    rareTest("a clock that is set back repeats no occurrence", async () => {
      await using it = await start();
      const { world, cron } = it;
      await it.store("s", daily(9));
      expect(await after(world, 9 * HOUR, cron)).toEqual(["s 01T09:00"]);
      await world.advanceClock(-2 * HOUR);
      await it.store("s", daily("9,10"));
      expect(await after(world, 0, cron)).toEqual([]);
      expect(await after(world, 2 * HOUR, cron)).toEqual([]);
      expect(await after(world, HOUR, cron)).toEqual(["s 01T10:00"]);
    });

    rareTest("a runner with other zone rules that finds nothing owed loses no day", async () => {
      await using it = await start();
      const { world, cron } = it;
      await it.store("s", daily(9));
      await world.advanceClock(9 * HOUR + 5);

      // For this runner, 9:00 comes an hour later.
      const stored = await world.store.storedSchedule("s");
      const timing = JSON.stringify(daily(10, { timezone: "UTC" }));
      const positions = stored.positions.map((each) => ({ ...each, timing }));
      const advanced = advanceStored({ ...stored, timing, positions }, world.now);
      const look = { id: stored.id, first_revision: 1, revision: 1, moves: 0, kind: "k" };
      const change = { ...look, retry_at: 0, error: null, action: "advance", ...advanced };
      await world.store.advanceStoredSchedules([{ ...change, timing: stored.timing }], null);
      expect(await world.store.storedKinds()).toMatchObject([{ in_s: HOUR - 5 }]);

      expect(await after(world, HOUR, cron)).toEqual(["s 01T09:00"]);
      expect(await after(world, DAY, cron)).toEqual(["s 02T09:00"]);
    });

    if (engine === "postgres")
      rareTest.each([-DAY, 400 * DAY])("an application's clock may be off by %d s", async (s) => {
        await using it = await start();
        await it.store("cron", daily(9), { aheadS: s });
        await it.store("every", { every: "9h" }, { aheadS: s });
        expect(await after(it.world, 9 * HOUR - 1, it.cron)).toEqual([]);
        expect(await after(it.world, 1, it.cron)).toHaveLength(2);
      });
  });

  describe("an edit", () => {
    test("applies to all later occurrences, and to none in the past", async () => {
      await using it = await start();
      const { world, cron } = it;
      await it.store("s", daily(20));
      await world.advanceClock(10 * HOUR);
      await it.store("s", daily("9,11", { text: "new" }));
      expect(await after(world, 60, cron)).toEqual([]);
      expect(await after(world, HOUR, cron)).toEqual(["s 01T11:00"]);
      expect(rawBody(cron.sent[0].payload)).toBe('{"text":"new"}');
      expect(await after(world, 12 * HOUR, cron)).toEqual([]);
      expect(await world.count("dispatch_stored_positions")).toBe(1);
    });

    rareTest("does not apply to the past at a later look either", async () => {
      await using it = await start();
      const { world, cron } = it;
      await it.store("s", daily(20));
      await world.advanceClock(10 * HOUR);
      await it.store("s", daily(9));
      expect(await after(world, 60, cron)).toEqual([]);

      await changeKind(world, "other");
      expect(await after(world, 60, cron)).toEqual([]);
      expect(await after(world, 23 * HOUR, cron)).toEqual(["s 02T09:00"]);
    });

    rareTest.each([
      ["of the body", daily(9, { text: "new" }), ["s 01T09:00"]],
      ["to times that include it", daily("9,12"), ["s 01T09:00"]],
      ["to times that include it and a later one", daily("9,10"), ["s 01T09:00"]],
      ["to other times", daily(8), []],
    ])("%s decides on an occurrence that was missed before", async (_, edit, sent) => {
      await using it = await start();
      await it.store("s", daily(9));
      await it.world.advanceClock(10 * HOUR);
      await it.store("s", edit);
      expect(await after(it.world, 60, it.cron, it.cron)).toEqual(sent);
    });

    test("that omits the user leaves later occurrences to that user", async () => {
      await using it = await start();
      await it.store("s", daily(9, { user_id: "ann" }));
      await it.store("s", daily(10));
      expect(await after(it.world, 10 * HOUR, it.cron)).toEqual(["s 01T10:00"]);
      expect(it.cron.sent).toMatchObject([{ user_id: "ann" }]);
    });

    rareTest("of the kind by 0.14.0 keeps an occurrence that was missed before", async () => {
      await using it = await start();
      await it.store("s", daily(9));
      await it.world.advanceClock(10 * HOUR);
      await changeKind(it.world, "other");
      expect(await after(it.world, 60, it.cron, it.cron)).toEqual(["s 01T09:00"]);
    });

    rareTest("of the kind by 0.14.0 takes it from the runners of the former kind", async () => {
      await using it = await start({ routes: { k: own("k") } });
      const { world, cron } = it;
      await it.store("s", daily(9));
      await changeKind(world, "other");
      expect(await after(world, 10 * HOUR, cron)).toEqual([]);
      expect(await listed(world)).toMatchObject({ last_at: null, error: null });
      expect(await after(world, 1, new Cron(world, own("default")))).toEqual(["s 01T09:00"]);
    });

    rareTest.each([0, 1])(
      "that ends a pause makes nothing up, with %d runs in it",
      async (runs) => {
        await using it = await start();
        const { world, cron } = it;
        await it.store("s", daily(9));
        await it.store("s", daily(9, { paused: true }));
        expect(await after(world, 10 * HOUR, ...Array(runs).fill(cron))).toEqual([]);
        expect(await listed(world)).toMatchObject({ paused: true, next_at: null, due_at: null });
        await it.store("s", daily(9));
        expect(await after(world, 60, cron)).toEqual([]);
        expect(await after(world, DAY, cron)).toEqual(["s 02T09:00"]);
      },
    );
  });

  describe("waiting occurrences", () => {
    const statuses = async (world: World) =>
      (await world.sql("SELECT reason_code FROM dispatch_outbox ORDER BY seq")).map((row) =>
        row.reason_code.replace(/.*\./, ""),
      );

    test("are cancelled with their schedule, and no others are", async () => {
      await using it = await start();
      const { world, cron } = it;
      cron.answers["k"] = { ...FAILED, retryAfterMs: 9 * DAY * 1_000 };
      await it.store("s", daily(9));
      await it.store("s2", daily(10));
      for (const hours of [9, 1, 23]) await after(world, hours * HOUR, cron);
      expect([await it.remove("s"), await it.remove("s")]).toEqual([true, false]);
      expect(await statuses(world)).toEqual(["cancelled", "retry_backoff", "cancelled"]);

      await it.remove("s2");
      expect(await after(world, DAY, cron)).toEqual([]);
      expect(await world.count("dispatch_stored_positions")).toBe(0);
    });

    rareTest("that an operator retries after the removal are delivered", async () => {
      await using it = await start();
      const { world, cron } = it;
      cron.answers["k"] = FAILED;
      await it.store("s", daily(9));
      await after(world, 9 * HOUR, cron);
      await it.remove("s");
      await world.store.retry({ seq: 1 }, { actor: "me", dryRun: false, expiresInS: null });
      delete cron.answers["k"];
      expect(await after(world, 60, cron)).toEqual(["s 01T09:00"]);
      expect(await world.count("dispatch_stored_positions")).toBe(0);
    });

    rareTest("are replaced and reported if they keep failing, without their owner", async () => {
      await using it = await start();
      const { world } = it;
      const cron = new Cron(world, own("default"), { to: "me" });
      cron.answers["k"] = FAILED;
      for (const name of ["ann", "bob"])
        await it.store(name, { every: "10m", replace: true, user_id: name, deliver_to: name });
      for (let n = 0; n < 12; n++) await after(world, 600, cron);

      expect(await statuses(world)).not.toContain("max_attempts");
      expect((await world.store.failingSeries(0)).count).toBe(2);
      const alerts = await alertsIn(world);
      expect(alerts).toMatchObject([{ kind: "k", deliver_to: "", error: null }]);
      expect(JSON.stringify(alerts)).not.toMatch(/ann|bob/);
    });
  });

  describe("a schedule that cannot fire", () => {
    rareTest.each([
      ["timing", `'{"cron":"0 9 * * *","timezone":"Mars/Olympus"}'`, "Mars/Olympus"],
      ["timing", `'{"cron":"nonsense","timezone":"UTC"}'`, "nonsense"],
      ["timing", `'{"every_ms":0}'`, "every"],
      ["timing", `'null'`, "cron or every"],
      ["body", `'[1]'`, "body"],
      ["options", `'{"expires_in":"soon"}'`, "expires_in"],
    ])("with the %s %s stops no other, and catches up once fixed", async (column, value, why) => {
      await using it = await start();
      const { world, cron } = it;
      for (const name of ["bad", "good"]) await it.store(name, daily(9));
      await world.sql(
        `UPDATE dispatch_stored_schedules SET ${column} = ${value}, revision = 2 WHERE name = 'bad'`,
      );
      expect(await after(world, 9 * HOUR, cron)).toEqual(["good 01T09:00"]);
      expect(await after(world, 60, cron)).toEqual([]);
      expect((await listed(world)).error).toContain(why);
      const failures = cron.events.filter(({ kind }) => kind === "task failed");
      expect(failures.map(({ error }) => error.message)).toEqual([
        expect.stringContaining('cannot run stored schedule "bad"'),
      ]);

      await it.store("bad", daily(9));
      expect(await after(world, 60, cron)).toEqual(["bad 01T09:00"]);
      expect((await listed(world)).error).toBeNull();
    });
  });
});
