/** A receiver is down: the circuits of routes, catching up, and pauses that nobody asked for. */
import { describe, expect, test } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { forEachEngine } from "../../support/engines.ts";
import { times } from "../../fixtures/store/guards.ts";
import { FAILED, OK, only, type World } from "../../support/world.ts";

const ROUTES = { ...own("default"), routes: { chat: own("chat"), page: own("page"), slow: {} } };
const CATCH_UP = { ...ROUTES, catch_up: true };
const OPS = { deliverTo: "ops", kind: null, orderingKey: null };
const NO_FAULTS = { faultyKinds: [], soundKinds: [], isDefaultRouteFaulty: false };

const limited = (retryAfterMs: number | null): Outcome => ({
  ...FAILED,
  throttled: true,
  retryAfterMs,
});
const fill = (world: World, count: number, kind: string, more: object = {}) =>
  world.enqueueAll(times(count, () => ({ kind, deliver_to: "ops", max_attempts: 149, ...more })));
const circuitEvents = ({ events }: Cron) =>
  events.flatMap((each) => ("deliverTo" in each ? [[each.kind, each.route]] : []));

forEachEngine((open) => {
  describe("a broken route", () => {
    test.each([
      ["chat", "page"],
      ["chat", "mail"],
      ["mail", "page"],
    ])("for %s does not delay %s, whose success closes nothing", async (broken, healthy) => {
      await using world = await open();
      const cron = new Cron(world, ROUTES);
      cron.answers[broken] = FAILED;
      await fill(world, 20, broken);
      await fill(world, 1, healthy);
      expect(await cron.run()).toEqual([21]);
      await fill(world, 1, healthy);
      expect((await world.store.find({ seq: 22 }))?.row.open_until).toBeNull();
      expect((await world.store.find({ seq: 20 }))?.row.open_until).toBe(world.now + 60);
      expect(await cron.dryRun()).toEqual([22]);
      expect(await cron.run()).toEqual([22]);
      expect(await world.store.circuits()).toMatchObject([{ deliver_to: "ops" }]);
      expect((await world.store.metrics()).open_circuits).toBe(1);
      expect(await world.store.names("deliver_to")).toEqual(["ops"]);
      const before = cron.sent.length;
      await cron.minutes(1);
      expect(cron.sent.length - before).toBe(1);
    });

    test("shares its circuit with kinds that use the same command", async () => {
      await using world = await open();
      const cron = new Cron(world, ROUTES);
      cron.answers["mail"] = FAILED;
      await fill(world, 20, "mail");
      await fill(world, 1, "slow");
      expect(await cron.run()).toEqual([]);
    });

    test("is reported apart from another one, and resume resets both", async () => {
      await using world = await open();
      const cron = new Cron(world, ROUTES);
      Object.assign(cron.answers, {
        chat: { ...FAILED, error: "chat is down" },
        mail: { ...FAILED, error: "mail is down" },
      });
      await fill(world, 10, "chat");
      await fill(world, 10, "mail");
      await cron.run();
      const firsts = (await world.store.waitingGroups(NO_FAULTS)).map(({ first }) => first);
      expect(new Set((await world.store.blockers(firsts)).destinations)).toEqual(
        new Set([
          {
            deliver_to: "ops",
            route: "chat",
            failing_since: world.now,
            last_error: "chat is down",
          },
          { deliver_to: "ops", failing_since: world.now, last_error: "mail is down" },
        ]),
      );
      expect(circuitEvents(cron)).toEqual([
        ["circuit open", "chat"],
        ["circuit open", undefined],
      ]);
      expect(await world.store.resume(OPS, { actor: "me" })).toEqual({ holds: 0, circuit: "ops" });
      expect(await world.store.circuits()).toEqual([]);
      expect([...(await world.store.notices("circuit")).keys()]).toEqual([]);
    });

    test("alone is selected and reset by retry --failing, and probed by retry ID", async () => {
      await using world = await open();
      const cron = new Cron(world, ROUTES);
      Object.assign(cron.answers, { chat: FAILED, mail: FAILED });
      await fill(world, 10, "chat");
      await fill(world, 10, "mail");
      await cron.run();
      await fill(world, 1, "page");
      const page = {
        selection: { failing: true },
        limit: 0,
        oldestFirst: true,
        after: null,
      } as const;
      expect(await world.store.list(page)).toHaveLength(20);
      Object.assign(cron.answers, { chat: OK, mail: OK });
      const by = { actor: "me", dryRun: false };
      const many = world.store.changeMany({
        ...by,
        selection: { failing: true, kind: ["mail"] },
        change: { verb: "retry", gapS: 0, expiresInS: null },
      });
      while (!(await many.next()).done);
      expect(await cron.run()).toHaveLength(11);
      await world.store.retry({ seq: 1 }, { ...by, dueInS: 0, expiresInS: null });
      expect((await cron.run())[0]).toBe(1);
    });

    test("is forgotten when its last message is purged", async () => {
      await using world = await open();
      const cron = new Cron(world, { ...ROUTES, circuit: { failures: 1 } });
      cron.answers["chat"] = FAILED;
      await fill(world, 1, "chat");
      await cron.run();
      await world.store.purge({ seq: 1 }, { actor: "me", dryRun: false, force: false });
      expect([
        await world.count("dispatch_destinations"),
        await world.count("dispatch_told"),
      ]).toEqual([0, 0]);
    });

    test("has one probe at a time, beside the attempts of other routes", async () => {
      await using world = await open();
      const cron = new Cron(world, ROUTES);
      Object.assign(cron.answers, { chat: FAILED, mail: FAILED });
      await fill(world, 9, "chat");
      await fill(world, 9, "mail");
      await cron.run();
      await fill(world, 2, "page");
      await fill(world, 2, "slow");
      await world.advanceClock(61);
      const kinds = [...(await world.claim()), ...(await world.claim())].map(({ kind }) => kind);
      // "mail" and "slow" share a circuit, whose probe is the newest untried message this time.
      expect(kinds.toSorted()).toEqual(["chat", "page", "page", "slow"]);
    });

    test("does not let a runner sleep through a due time of another route", async () => {
      await using world = await open();
      const cron = new Cron(world, ROUTES);
      cron.answers["mail"] = FAILED;
      await fill(world, 9, "mail");
      await fill(world, 1, "page", { not_before: world.now + 7 });
      await cron.run();
      expect(await world.store.nextInMs()).toBeCloseTo(7_000, -1);
    });

    test("is paused alone by a 429", async () => {
      await using world = await open();
      const cron = new Cron(world, ROUTES);
      cron.answers["chat"] = limited(3_600_000);
      await fill(world, 6, "chat");
      await fill(world, 1, "page");
      await fill(world, 1, "mail");
      expect(await cron.run()).toEqual([7, 8]);
      cron.answers["chat"] = OK;
      expect(await cron.minutes(2)).toEqual([]);
      await world.store.resume(OPS, { actor: "me" });
      expect(await cron.run()).toEqual([5, 6]);
    });

    test.each([
      ["gets", own("default"), ROUTES],
      ["loses", ROUTES, own("default")],
    ])("leaves no circuit open when it %s its own command", async (_, before, after) => {
      await using world = await open();
      const cron = new Cron(world, before);
      cron.answers["chat"] = FAILED;
      await fill(world, 6, "chat");
      await cron.run();
      cron.configure(after);
      cron.answers["chat"] = OK;
      expect(await cron.minutes(1)).toHaveLength(6);
      expect(await world.store.circuits()).toEqual([]);
    });
  });

  describe("catching up", () => {
    /** Enqueues a chat message every five minutes. Newer ones have a shorter backoff. */
    async function outage(world: World, dispatch: object): Promise<Cron> {
      const cron = new Cron(world, dispatch);
      cron.answers["chat"] = FAILED;
      for (let minute = 0; minute < 30; minute += 5) {
        await fill(world, 1, "chat");
        await cron.minutes(5);
      }
      await cron.minutes(4);
      cron.answers["chat"] = OK;
      await fill(world, 1, "chat");
      await world.advanceClock(60);
      return cron;
    }

    test("is off by default", async () => {
      await using world = await open();
      expect((await (await outage(world, ROUTES)).run()).length).toBeLessThan(4);
    });

    test("sends everything in the run that closes the circuit, oldest first and in pace", async () => {
      await using world = await open();
      const cron = await outage(world, { ...CATCH_UP, pace: "2s" });
      const byDueTime = await world.sql<{ seq: number }>(
        "SELECT seq FROM dispatch_outbox WHERE attempt > 0 ORDER BY next_attempt_at",
      );
      expect(byDueTime.map(({ seq }) => seq)).not.toEqual([1, 2, 3, 4, 5, 6]);
      expect(await cron.dryRun()).toEqual([1, 2, 3, 4, 5, 6, 7]);
      const [probe, ...rest] = await cron.run();
      expect(rest).toEqual([1, 2, 3, 4, 5, 6, 7].filter((seq) => seq !== probe));
      const starts = cron.sent.slice(-7).map(({ updated_at }) => updated_at);
      expect(starts.slice(1).every((at, place) => at - (starts[place] ?? 0) >= 2)).toBeTrue();
    });

    test("advances only what failed at that circuit, and no time that was asked for", async () => {
      await using world = await open();
      const routes = { ...ROUTES.routes, theirs: null };
      const cron = new Cron(world, { ...CATCH_UP, routes, backoff: { base: "10m", jitter: 0 } });
      const outcomes: Outcome[] = [
        OK,
        { ...FAILED, retryAfterMs: 900_000 },
        { ...FAILED, atLeastMs: 3_000_000 },
        { ...FAILED, atLeastMs: 300_000 },
        { ...FAILED, atLeastMs: 5_000 },
      ];
      cron.answers["mail"] = ({ seq }) => outcomes[seq - 1] ?? FAILED;
      cron.answers["page"] = FAILED;
      await fill(world, 1, "mail", { ack_required: true });
      await fill(world, 5, "mail");
      await fill(world, 1, "mail", { not_before: world.now + 86_400 });
      await fill(world, 1, "mail", { deliver_to: "other" });
      await fill(world, 1, "page");
      await cron.run();
      await fill(world, 1, "theirs");
      const off = { circuit: { failures: 0, cooldownS: 60 } };
      await world.advanceClock(60);
      await world.settle(only(await world.claim()), { ...FAILED }, off);
      Object.assign(cron.answers, { mail: OK, page: OK });
      await fill(world, 1, "slow");
      await world.advanceClock(1);
      expect(await cron.run()).toEqual([11, 5, 6]);
    });

    test("at a flapping receiver spends no attempt before its time", async () => {
      await using world = await open();
      const cron = new Cron(world, { ...CATCH_UP, circuit: { failures: 1, cooldown: "1s" } });
      cron.answers["chat"] = ({ seq }) => (seq === 1 ? FAILED : OK);
      const began = world.now;
      await fill(world, 1, "chat", { max_attempts: 4 });
      await cron.run();
      while ((await world.row(1)).status === "pending" && world.now < began + 600) {
        await fill(world, 1, "chat");
        await world.advanceClock(20);
        await cron.run();
      }
      const { status, attempt, updated_at } = await world.row(1);
      expect({ status, attempt }).toEqual({ status: "dead_letter", attempt: 4 });
      expect(updated_at - began).toBeGreaterThanOrEqual(60 + 120 + 240);
      expect(cron.sent.filter(({ seq }) => seq === 1).length).toBeGreaterThan(15);
    });

    test("leaves no trace in a message that an operator retries", async () => {
      await using world = await open();
      const cron = new Cron(world, { ...CATCH_UP, circuit: { failures: 1, cooldown: "1s" } });
      cron.answers["chat"] = ({ seq }) => (seq === 1 ? FAILED : OK);
      await fill(world, 1, "chat");
      await cron.run();
      await fill(world, 1, "chat");
      await world.advanceClock(2);
      await cron.run();
      await world.store.retry(
        { seq: 1 },
        { actor: "me", dryRun: false, dueInS: 0, expiresInS: null },
      );
      await world.advanceClock(2);
      await cron.run();
      expect(await world.row(1)).toMatchObject({ attempt: 1, next_attempt_at: world.now + 60 });
    });
  });

  describe("a 429 without Retry-After", () => {
    test("lets 20 messages reach a receiver that takes two a second in one run of 30 s", async () => {
      await using world = await open();
      const cron = new Cron(world, ROUTES);
      let acceptedAt = 0;
      cron.answers["chat"] = () =>
        world.now - acceptedAt < 0.5 ? limited(null) : ((acceptedAt = world.now), OK);
      await fill(world, 20, "chat", { max_attempts: 1 });
      await world.advanceClock(55);
      const began = world.now;
      expect(await cron.run()).toHaveLength(20);
      expect(world.now - began).toBeLessThan(30);
    });

    test("doubles its pause, and ends a message no sooner than failures would", async () => {
      await using world = await open();
      const cron = new Cron(world, ROUTES);
      cron.answers["chat"] = limited(null);
      await fill(world, 1, "chat", { max_attempts: 3 });
      const began = world.now;
      await cron.run();
      const offsets = cron.sent.map(({ updated_at }) => Math.round(updated_at - began));
      expect(offsets).toEqual([0, 1, 3, 7, 15]);
      await cron.minutes(12);
      const { status, updated_at } = await world.row(1);
      expect(status).toBe("dead_letter");
      expect(updated_at - began).toBeGreaterThanOrEqual(60 + 120);
    });
  });

  test.each([
    [5_000, 60],
    [600_000, 600],
  ])("Retry-After of %d ms on another status waits %d s, and counts", async (atLeastMs, waitS) => {
    await using world = await open();
    await fill(world, 1, "chat");
    const circuit = { failures: 1, cooldownS: 1 };
    const settled = await world.settle(
      only(await world.claim()),
      { ...FAILED, atLeastMs },
      { circuit },
    );
    expect(settled.circuit).toBe("opened");
    expect(await world.row(1)).toMatchObject({ attempt: 1, next_attempt_at: world.now + waitS });
  });

  test("a circuit that passes to a new route keeps the time at which it opened", async () => {
    await using world = await open();
    const circuit = { failures: 1, cooldownS: 60 };
    const opened_at = world.now;
    await world.enqueue();
    for (let attempt = 0; attempt < 2; attempt++) {
      await world.settle(only(await world.claim({}, { circuit })), FAILED, { circuit });
      await world.advanceClock(600);
    }
    const put = [{ kind: "ping", hasCircuit: true, fallbackAfterS: null }];
    await world.store.setRoutes({ put, remove: [], changesFallbacks: false });
    expect(await world.store.circuits()).toMatchObject([{ failures: 2, opened_at }]);
  });
});
