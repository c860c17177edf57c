/** A late or dead-lettered message gets one copy under another kind. */
import { describe, expect, test } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { rawBody } from "../../../src/core/envelope.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { forEachEngine } from "../../support/engines.ts";
import { times } from "../../fixtures/store/guards.ts";
import { FAILED, OK, only, REPORT, request, type World } from "../../support/world.ts";

const withFallback = (fallback: object | null, more: object = {}) => ({
  ...own("default"),
  routes: { alert: own("slack", { fallback }), sms: own("sms") },
  ...more,
});
const SETTINGS = withFallback({ kind: "sms", to: "phone", after: "10m" });
const REJECTED: Outcome = { kind: "rejected", report: REPORT, error: "HTTP 400" };
const BY = { actor: "me", dryRun: false };
const ME = { deliverTo: "me", kind: null, orderingKey: null };

const alerts = (world: World, count = 1, more: object = {}) =>
  world.enqueueAll(
    times(count, () => ({ kind: "alert", deliver_to: "me", max_attempts: 149, ...more })),
  );
const copies = (world: World) =>
  world.sql<{ seq: number; kind: string; deliver_to: string }>(
    `SELECT seq, kind, deliver_to FROM dispatch_outbox WHERE dedup_key LIKE 'fallback-of:%' ORDER BY seq`,
  );

/** A runner has seen the settings, and the receiver of alerts gives this answer. */
async function start(world: World, answer: Outcome = FAILED, settings: object = SETTINGS) {
  const cron = new Cron(world, settings);
  await cron.run();
  cron.answers["alert"] = answer;
  return cron;
}

forEachEngine((open) => {
  describe("a late message", () => {
    test("gets one copy of its body in time, and keeps retrying", async () => {
      await using world = await open();
      const cron = await start(world);
      const body = '{"n":9007199254740993,"text":"\\u0000é"}';
      const origin = { tenant_id: "acme", correlation_id: "c-1", expires_at: world.now + 9_000 };
      const asked = { kind: "alert", deliver_to: "me", ordering_key: "k", ack_required: true };
      const { id } = only(
        await world.store.enqueue([{ ...request({ ...asked, ...origin }), body }]),
      );
      expect(await cron.minutes(9)).toEqual([]);
      expect(await cron.minutes(1)).toEqual([2]);
      const copy = await world.row(2);
      expect(copy).toMatchObject({ kind: "sms", deliver_to: "phone", ...origin });
      expect(copy).toMatchObject({ ordering_key: null, ack_required: 0, max_attempts: 8 });
      expect(rawBody(copy.payload)).toBe(body);
      expect((await world.store.find({ seq: 1 }))?.copy).toEqual({ id: copy.id, seq: 2 });
      expect((await world.store.find({ seq: 2 }))?.original).toEqual({ id, seq: 1 });
      cron.answers["alert"] = OK;
      expect(await cron.minutes(7)).toEqual([1]);
      expect(cron.events.filter(({ kind }) => kind === "fallback")).toHaveLength(1);
    });

    test("gets no second copy when the first is purged and it is dead-lettered, twice", async () => {
      await using world = await open();
      const cron = await start(world);
      await alerts(world);
      await cron.minutes(10);
      await world.store.purge({ seq: 2 }, { ...BY, force: false });
      cron.answers["alert"] = REJECTED;
      for (let round = 0; round < 2; round++) {
        await world.store.retry({ seq: 1 }, { ...BY, dueInS: 0, expiresInS: null });
        await cron.run();
      }
      expect(await copies(world)).toEqual([]);
      expect((await world.store.find({ seq: 1 }))?.copy).toMatchObject({ seq: null });
      await world.store.purge({ seq: 1 }, { ...BY, force: false });
      expect(await world.count("dispatch_fallbacks")).toBe(0);
    });

    test("counts from its first due time, which an operator can postpone", async () => {
      await using world = await open();
      const cron = await start(world);
      await alerts(world, 1, { not_before: world.now + 120 });
      await alerts(world);
      await cron.minutes(1);
      await world.store.retry({ seq: 2 }, { ...BY, dueInS: 180, expiresInS: null });
      expect(await cron.minutes(10)).toEqual([]);
      expect(await cron.minutes(1)).toEqual([3]);
      expect(await cron.minutes(1)).toEqual([]);
      expect(await cron.minutes(1)).toEqual([4]);
    });

    test.each([
      ["an open circuit", FAILED, false],
      ["a pause", { ...FAILED, throttled: true, retryAfterMs: 7_200_000 }, false],
      ["a missing secret", OK, true],
    ])("is copied behind %s, with all others in one run", async (_, answer, isFaulty) => {
      await using world = await open();
      const cron = await start(world, answer);
      if (isFaulty) cron.faulty.add("alert");
      await alerts(world, 130);
      await world.advanceClock(3_600);
      expect(await cron.run()).toHaveLength(130);
      expect(cron.sent.filter(({ kind }) => kind === "alert").length).toBeLessThan(9);
    });

    test("is copied behind a failing message of its ordering key", async () => {
      await using world = await open();
      const cron = await start(world);
      await alerts(world, 2, { ordering_key: "k" });
      expect(await cron.minutes(10)).toEqual([3, 4]);
    });

    test("gets its own attempt first if no runner ran, even after a failure", async () => {
      await using world = await open();
      const cron = await start(world, FAILED, { ...SETTINGS, pace: "2s" });
      await alerts(world, 6);
      await cron.run();
      await alerts(world, 20);
      await world.advanceClock(8 * 3_600);
      cron.answers["alert"] = OK;
      expect(await cron.run()).toHaveLength(26);
      expect(await copies(world)).toEqual([]);
      expect(await world.count("dispatch_fallbacks")).toBe(0);
    });

    test("is not copied under a hold, but when it still fails afterwards", async () => {
      await using world = await open();
      const cron = await start(world);
      await alerts(world);
      await cron.minutes(9);
      await world.store.hold(ME, { actor: "me", forS: null, note: null });
      expect(await cron.minutes(12)).toEqual([]);
      await world.store.resume(ME, BY);
      expect(await cron.run()).toEqual([2]);
    });

    test("is not copied once it is cancelled, replaced or expired", async () => {
      await using world = await open();
      const cron = await start(world);
      await alerts(world);
      await alerts(world, 1, { expires_at: world.now + 300 });
      await alerts(world, 1, { dedup_key: "k" });
      await cron.run();
      await world.store.cancel({ seq: 1 }, BY);
      await world.enqueue({ kind: "other", dedup_key: "k", on_duplicate: "replace" });
      await world.advanceClock(3_600);
      expect(await cron.run()).toEqual([4]);
    });

    test("is not copied if it arrives after a runner has read it", async () => {
      await using world = await open();
      await start(world);
      await alerts(world);
      await world.advanceClock(601);
      const copy = { of: await world.row(1), request: request({ kind: "sms" }) };
      await world.settle(only(await world.claim()));
      expect((await world.store.fallBack({ copies: [copy], ended: [], dueBy: null })).made).toEqual(
        [],
      );
    });

    test("is copied once by two runners that have both read it", async () => {
      await using world = await open();
      await start(world);
      await alerts(world);
      await world.settle(only(await world.claim()), REJECTED);
      const of = await world.row(1);
      const copy = (n: number) => ({ of, request: request({ dedup_key: `fallback-of:${n}` }) });
      const stores = [world.store, await world.connect()];
      await Promise.all(
        stores.map((store, n) => store.fallBack({ copies: [copy(n)], ended: [], dueBy: null })),
      );
      expect(await copies(world)).toHaveLength(1);
    });
  });

  describe("a dead letter", () => {
    test("is copied in the same run, to the same destination by default", async () => {
      await using world = await open();
      const cron = await start(world, REJECTED, withFallback({ kind: "sms" }));
      await alerts(world);
      expect(await cron.run()).toEqual([2]);
      expect(await copies(world)).toEqual([{ seq: 2, kind: "sms", deliver_to: "me" }]);
    });

    test("of another program is copied by the next run", async () => {
      await using world = await open();
      const cron = await start(world);
      await alerts(world);
      await world.settle(only(await world.claim()), REJECTED);
      expect(await cron.run()).toEqual([2]);
    });

    test("from before the setting gets no copy, but a waiting message does", async () => {
      await using world = await open();
      const cron = await start(world);
      cron.configure(withFallback(null));
      cron.answers["alert"] = ({ seq }) => (seq === 1 ? REJECTED : FAILED);
      await alerts(world, 2);
      await cron.minutes(11);
      cron.configure(SETTINGS);
      expect(await cron.run()).toEqual([3]);
      expect((await world.store.find({ seq: 3 }))?.original).toMatchObject({ seq: 2 });
    });
  });

  describe("a replacement", () => {
    const PULSE = { every: "5m", kind: "alert", to: "me", replace: true };
    const BEAT = { dedup_key: "beat", on_duplicate: "replace" };
    const statuses = async (world: World) =>
      (
        await world.sql<{ reason_code: string }>(
          `SELECT reason_code FROM dispatch_outbox WHERE kind = 'sms' ORDER BY seq`,
        )
      ).map(({ reason_code }) => reason_code.split(".").at(-1));
    /** Enqueues, runs, and lets three minutes pass, a number of times. */
    async function beat(world: World, cron: Cron, count: number, enqueue: () => Promise<unknown>) {
      for (let n = 0; n < count; n++) {
        await enqueue();
        await cron.run();
        await cron.minutes(3);
      }
    }

    test.each([
      ["waiting", {}],
      ["expired", { expires_in: "2m" }],
    ])("of a %s occurrence gets one copy in each outage", async (_, more) => {
      await using world = await open();
      const cron = (await start(world)).schedule({ pulse: { ...PULSE, ...more } });
      while (cron.sent.length === 0) await cron.minutes(1);
      await cron.minutes(9);
      expect(await copies(world)).toHaveLength(0);
      await cron.minutes(1);
      expect(await copies(world)).toHaveLength(1);
      await cron.minutes(30);
      expect(await copies(world)).toHaveLength(1);
      cron.answers["alert"] = OK;
      await cron.minutes(10);
      cron.answers["alert"] = FAILED;
      await cron.minutes(20);
      expect(await copies(world)).toHaveLength(2);
    });

    const inSql = (world: World) =>
      world.sql(
        world.path.startsWith("postgres")
          ? `SELECT outbox.enqueue(kind => 'alert', deliver_to => 'me', dedup_key => 'beat',
               on_duplicate => 'replace')`
          : `INSERT INTO dispatch_enqueue_dedup (kind, deliver_to, dedup_key, on_duplicate)
             VALUES ('alert', 'me', 'beat', 'replace')`,
      );
    const ping = (world: World) => {
      const asked = { kind: "revival_ping", deliver_to: "me", dedup_key: `ping:${world.now}` };
      return world.store.enqueue([{ ...request(asked), replaces: "seat" }]);
    };
    test.each([
      ["by key", FAILED, (world: World) => alerts(world, 1, BEAT)],
      [
        "of an expired message",
        FAILED,
        (world: World) => alerts(world, 1, { ...BEAT, expires_at: world.now + 30 }),
      ],
      ["by seat", FAILED, ping],
      [
        "that is never acknowledged",
        OK,
        (world: World) => alerts(world, 1, { ...BEAT, ack_required: true }),
      ],
    ])("%s inherits lateness once", async (_, answer, enqueue) => {
      await using world = await open();
      const routes = { sms: own("sms") };
      const fallback = { kind: "sms", after: "10m" };
      const cron = await start(world, answer, { ...own("default"), routes, fallback });
      cron.answers["revival_ping"] = answer;
      await beat(world, cron, 3, () => enqueue(world));
      expect(await copies(world)).toHaveLength(0);
      await beat(world, cron, 9, () => enqueue(world));
      expect(await copies(world)).toHaveLength(1);
    });

    test.each([FAILED, REJECTED])(
      "from SQL inherits from a message that has $kind",
      async (answer) => {
        await using world = await open();
        await start(world);
        await alerts(world, 1, BEAT);
        await world.settle(only(await world.claim()), answer);
        const [before] = await world.sql<{ late_at: number }>(`SELECT * FROM dispatch_fallbacks`);
        await world.sql(`UPDATE dispatch_fallbacks SET due_at = 1, earlier_copy_id = 'c'`);
        await inSql(world);
        const rows = await world.sql<{ due_at: number }>(`SELECT * FROM dispatch_fallbacks`);
        const late_at = Math.max(only(rows).due_at, before?.late_at ?? 0);
        expect(rows).toMatchObject([{ seq: 2, earlier_copy_id: "c" }]);
        expect((rows[0] as { late_at?: number }).late_at).toBeLessThanOrEqual(late_at);
      },
    );

    test("inherits nothing from a message that arrives after it was replaced", async () => {
      await using world = await open();
      const cron = await start(world);
      await alerts(world, 1, BEAT);
      await world.advanceClock(3_600);
      const claim = only(await world.claim());
      await alerts(world, 1, BEAT);
      await alerts(world, 1, BEAT);
      await world.settle(claim, OK);
      expect(await cron.minutes(9)).toEqual([]);
      expect(await cron.minutes(1)).toEqual([4]);
    });

    test("inherits lateness again once the one copy has expired undelivered", async () => {
      await using world = await open();
      const cron = await start(world);
      const next = () => alerts(world, 1, { ...BEAT, expires_at: world.now + 300 });
      cron.answers["sms"] = FAILED;
      await beat(world, cron, 12, next);
      cron.answers["sms"] = OK;
      await beat(world, cron, 24, next);
      const arrived = cron.sent.filter(({ kind, outcome }) => kind === "sms" && outcome === "ok");
      expect(arrived).toHaveLength(1);
    });

    test("inherits nothing from a cancelled message", async () => {
      await using world = await open();
      const cron = await start(world);
      await alerts(world, 1, BEAT);
      await cron.minutes(9);
      await world.store.cancel({ seq: 1 }, BY);
      await alerts(world, 1, BEAT);
      expect(await cron.minutes(9)).toEqual([]);
    });

    test("is not late before it is due, and a switch that is pushed back never is", async () => {
      await using world = await open();
      const cron = await start(world);
      cron.faulty.add("alert");
      await alerts(world, 1, BEAT);
      await cron.minutes(9);
      await beat(world, cron, 6, () => alerts(world, 1, { ...BEAT, not_before: world.now + 300 }));
      expect(await cron.minutes(11)).toEqual([]);
      expect(await cron.minutes(1)).toEqual([8]);
    });

    test.each([
      ["late", FAILED],
      ["dead-lettered", REJECTED],
    ])("that is %s gets a copy that replaces the waiting one", async (_, answer) => {
      await using world = await open();
      const cron = await start(world, answer);
      cron.answers["sms"] = FAILED;
      for (let n = 0; n < 3; n++) {
        await alerts(world, 1, BEAT);
        await cron.minutes(11);
      }
      expect(await statuses(world)).toEqual(["replaced", "replaced", "retry_backoff"]);
    });

    test("gets a copy that replaces one from before a delivery", async () => {
      await using world = await open();
      const cron = await start(world);
      cron.faulty.add("sms");
      for (const answer of [FAILED, OK, OK, FAILED]) {
        cron.answers["alert"] = answer;
        await alerts(world, 1, BEAT);
        await cron.minutes(11);
      }
      expect(await statuses(world)).toEqual(["replaced", "enqueued"]);
    });

    test("gets a copy that replaces the latest one, also after an older message was retried", async () => {
      await using world = await open();
      const cron = await start(world, REJECTED);
      cron.faulty.add("sms");
      await beat(world, cron, 2, () => alerts(world, 1, BEAT));
      await world.store.retry({ seq: 1 }, { ...BY, dueInS: 0, expiresInS: null });
      await beat(world, cron, 1, () => alerts(world, 1, BEAT));
      expect(await statuses(world)).toEqual(["replaced", "replaced", "enqueued"]);
    });

    test("that is cancelled withdraws the copy of its predecessor", async () => {
      await using world = await open();
      const cron = await start(world);
      cron.faulty.add("sms");
      await alerts(world, 1, BEAT);
      await cron.minutes(10);
      await alerts(world, 1, BEAT);
      await world.store.cancel({ seq: 3 }, BY);
      expect(await statuses(world)).toEqual(["cancelled"]);
    });
  });

  describe("cancelling a message", () => {
    /** Leaves message 1 failing, and its copy 2 waiting. */
    async function withWaitingCopy(world: World, more: object = {}) {
      const cron = await start(world);
      cron.faulty.add("sms");
      await alerts(world, 1, { dedup_key: "k", ...more });
      await cron.minutes(10);
      return cron;
    }
    const cancels = {
      "by its ID": (world: World) => world.store.cancel({ seq: 1 }, BY),
      "by its key": (world: World) => world.store.cancelByKey("k"),
    };

    test.each(Object.entries(cancels))("%s cancels its waiting copy", async (_, cancel) => {
      await using world = await open();
      const cron = await withWaitingCopy(world);
      await cancel(world);
      cron.faulty.clear();
      expect(await cron.minutes(30)).toEqual([]);
      expect(await world.row(2)).toMatchObject({
        reason_code: "dispatch.expired.cancelled",
        reason_summary: "its original was cancelled",
      });
    });

    test("by a filter counts a copy that matches too, however far behind it is", async () => {
      await using world = await open();
      const cron = await start(world);
      cron.faulty.add("sms");
      await alerts(world);
      await alerts(world, 1_000, { kind: "later", not_before: world.now + 9_000 });
      await cron.minutes(10);

      const change = { verb: "cancel", force: false } as const;
      const batches = world.store.changeMany({ ...BY, change, selection: {} });
      let step = await batches.next();
      while (!step.done) step = await batches.next();
      expect(step.changed).toBe(1_002);
    });

    test("by its key cancels the copy of its predecessor", async () => {
      await using world = await open();
      await withWaitingCopy(world);
      await alerts(world, 1, { dedup_key: "k", on_duplicate: "replace" });
      expect(await world.store.cancelByKey("k")).toEqual({ changed: 1, refused: 0 });
      expect(await world.row(2)).toMatchObject({ status: "expired" });
    });

    test("lets a running attempt of its copy finish, but does not repeat it", async () => {
      await using world = await open();
      const cron = await withWaitingCopy(world);
      await world.store.hold({ ...ME, kind: "alert" }, { ...BY, note: null, forS: null });
      const claim = only(await world.claim());
      await world.store.cancel({ seq: 1 }, BY);
      expect(await world.row(2)).toMatchObject({ status: "delivering" });
      await world.settle(claim, FAILED);
      cron.faulty.clear();
      expect(await cron.minutes(30)).toEqual([]);
      expect(await world.row(2)).toMatchObject({ reason_code: "dispatch.expired.cancelled" });
    });

    test("and retrying it gives it a new copy, unless the first was delivered", async () => {
      await using world = await open();
      const cron = await withWaitingCopy(world);
      cron.faulty.clear();
      for (const _ of [1, 2]) {
        await world.store.cancel({ seq: 1 }, BY);
        await world.store.retry({ seq: 1 }, { ...BY, dueInS: 0, expiresInS: null });
        await cron.minutes(11);
      }
      expect(await copies(world)).toMatchObject([{ seq: 2 }, { seq: 3 }]);
      expect(await world.row(3)).toMatchObject({ status: "delivered" });
    });
  });

  describe("no copy is made early", () => {
    const KEY = { ordering_key: "k" };

    test("of a message that was sent after sleep, or of one behind it", async () => {
      await using world = await open();
      const cron = await start(world, OK);
      await alerts(world, 2, { ...KEY, ack_required: true });
      await world.advanceClock(8 * 3_600);
      await cron.run();
      await cron.minutes(9);
      expect(await copies(world)).toHaveLength(0);
      await cron.minutes(1);
      expect(await copies(world)).toHaveLength(2);
    });

    test.each(["delivered", "cancelled"])("behind a scheduled message that is %s", async (end) => {
      await using world = await open();
      const cron = await start(world);
      cron.answers["alert"] = ({ seq }) => (seq === 1 ? OK : FAILED);
      await alerts(world, 1, { ...KEY, not_before: world.now + (end === "delivered" ? 900 : 9e4) });
      await alerts(world, 2, KEY);
      await cron.minutes(15);
      if (end === "cancelled") await world.store.cancel({ seq: 1 }, BY);
      await cron.minutes(9);
      expect(await copies(world)).toHaveLength(0);
      expect(await cron.minutes(1)).toEqual([4, 5]);
    });

    test("behind a scheduled message that follows a failing one", async () => {
      await using world = await open();
      const cron = await start(world);
      await alerts(world, 1, KEY);
      await alerts(world, 1, { ...KEY, not_before: world.now + 9e4 });
      await alerts(world, 1, KEY);
      expect(await cron.minutes(12)).toEqual([4]);
    });

    test("behind a scheduled or held message of a kind without a fallback", async () => {
      await using world = await open();
      const cron = await start(world);
      cron.faulty.add("alert");
      await world.store.hold({ ...ME, deliverTo: "you" }, { actor: "me", forS: null, note: null });
      await world.enqueue({ kind: "other", ...KEY, not_before: world.now + 9e4 });
      await world.enqueue({ kind: "other", deliver_to: "you", ordering_key: "held" });
      await alerts(world, 1, KEY);
      await alerts(world, 1, { ordering_key: "held" });
      expect(await cron.minutes(12)).toEqual([]);
    });
  });

  describe("dispatch.fallback", () => {
    test("covers every kind that does not opt out, and never a copy", async () => {
      await using world = await open();
      const routes = {
        sms: own("sms", { fallback: { kind: "alert" } }),
        alert: own("slack"),
        quiet: { fallback: null },
        theirs: null,
      };
      const cron = await start(world, REJECTED, { ...SETTINGS, routes, fallback: { kind: "sms" } });
      Object.assign(cron.answers, { sms: REJECTED, quiet: REJECTED, mail: REJECTED });
      await world.store.reserveKinds(["job"]);
      await world.enqueueAll(["alert", "mail", "quiet", "theirs", "job"].map((kind) => ({ kind })));
      await cron.minutes(7);
      expect((await copies(world)).map(({ kind }) => kind)).toEqual(["sms", "sms"]);
    });

    test("with the same command copies only to another destination", async () => {
      await using world = await open();
      const cron = await start(world, REJECTED, {
        ...own("notify"),
        fallback: { kind: "late", to: "boss" },
      });
      await world.enqueueAll(["me", "boss"].map((deliver_to) => ({ kind: "alert", deliver_to })));
      await cron.run();
      expect(await copies(world)).toEqual([{ seq: 3, kind: "late", deliver_to: "boss" }]);
    });
  });

  test("a new setting reaches a message behind a large backlog that is on hold", async () => {
    await using world = await open();
    const cron = await start(world, FAILED, withFallback(null));
    await world.store.hold(ME, { actor: "me", forS: null, note: null });
    await alerts(world, 10_050);
    await alerts(world, 1, { deliver_to: "you" });
    await world.advanceClock(3_600);
    cron.faulty.add("alert");
    cron.configure(SETTINGS);
    expect(await cron.run()).toEqual([10_052]);
  });

  test("the time of each route is stored exactly, so that no runner publishes it again", async () => {
    await using world = await open();
    const put = [null, 0.001, 0.1 + 0.2, 0.001, 31_535_999.999].map((fallbackAfterS, n) => ({
      kind: `k${n}`,
      hasCircuit: n % 2 === 0,
      fallbackAfterS,
    }));
    await world.store.setRoutes({ put, remove: [], changesFallbacks: false });
    const stored = (await world.store.routes())?.toSorted((a, b) => a.kind.localeCompare(b.kind));
    expect(stored).toEqual(
      put.map((route) => ({ ...route, isApplied: true, isReserved: false, isAssumed: false })),
    );
  });

  test("a changed time applies to the messages that are waiting", async () => {
    await using world = await open();
    const cron = await start(world);
    await alerts(world);
    await cron.minutes(2);
    cron.configure(withFallback({ kind: "sms", after: "3m" }));
    expect(await cron.run()).toEqual([]);
    expect(await cron.minutes(1)).toEqual([2]);
  });
});
