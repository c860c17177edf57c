/** What happened in the last hour, day and week, with several readers and clocks that jump. */
import { describe, expect } from "bun:test";
import * as fc from "fast-check";
import type { Outcome } from "../../src/core/dispatch.ts";
import { checkRequest } from "../../src/core/request.ts";
import type { SettleAndClaimOptions } from "../../src/store/delivery.ts";
import { createStore } from "../../src/store/sqlite/engine.ts";
import { sampled } from "../../src/store/sqlite/stats.ts";
import type { Happened } from "../../src/store/view.ts";
import { OutboxClient } from "../../src/index.ts";
import { count, countedEntropy, handClock, memory, POLICY, T0 } from "../support/basics.ts";
import { rareTest, test } from "../support/matrix.ts";
import { scaled } from "../support/long.ts";

const REPORT = { exit: 0, signal: null, durationMs: 1, head: "", tail: "" };
const OK: Outcome = { kind: "ok", report: REPORT };
const FAILED: Outcome = { kind: "failed", report: REPORT, error: "exit 1", retryAfterMs: null };
const REJECTED: Outcome = { kind: "rejected", report: REPORT, error: "exit 64" };
const RELEASED: Outcome = { kind: "released", error: "stopped", exhausted: false };
const NOTHING: Happened = { delivered: 0, failed: 0, died: 0, expired: 0 };
const MINUTE = 60;
const HOUR = 3_600;
const DAY = 24 * HOUR;
const WEEK = 7 * DAY;

function world() {
  const db = memory();
  const clock = handClock();
  const deps = { clock, entropy: countedEntropy() };
  const runners = [createStore(db, "memory", deps), createStore(db, "memory", deps)] as const;
  const base = { renew: [], circuit: { failures: 0, cooldownS: 60 }, dueBy: null };
  /** Enqueues a message, and lets a runner send it with this outcome. */
  async function send(outcome: Outcome, who: 0 | 1 = 0): Promise<void> {
    const store = runners[who];
    const options: SettleAndClaimOptions = {
      ...base,
      holder: `desk ${who} 1`,
      settle: [],
      claim: {
        atMost: 1,
        defaultLeaseS: 15,
        kinds: new Map(),
        perDestination: 100,
        inFlight: [],
      },
    };
    // The backoff is so long that failed messages are never due again.
    await store.enqueue([
      checkRequest({ kind: "ping", deliver_to: "seat-1", max_attempts: 1_000_000 }),
    ]);
    const [claim] = (await store.settleAndClaim(options)).taken;
    if (claim === undefined) throw new Error("nothing was claimed");
    const policy = { ...POLICY, backoff: { baseMs: 1e12, maxMs: 1e12, jitter: 0 } };
    const settle = [{ claim, outcome, policy }];
    await store.settleAndClaim({ ...options, settle, claim: null });
  }
  /** Lets a message expire. */
  async function expire(who: 0 | 1 = 0): Promise<void> {
    const store = runners[who];
    const expires_at = clock.now() - 1;
    await store.enqueue([checkRequest({ kind: "late", deliver_to: "seat-2", expires_at })]);
    await store.settleAndClaim({
      ...base,
      holder: "desk 1 1",
      settle: [],
      claim: { atMost: 0, defaultLeaseS: 15, kinds: new Map(), perDestination: 1, inFlight: [] },
    });
  }
  return { db, clock, store: runners[0], runners, send, expire };
}

describe("the last hour, day and week", () => {
  test("count delivered, failed, dead-lettered and expired messages, from the first minute on", async () => {
    const { store, send, expire } = world();
    expect(await store.samples()).toEqual({
      hour: NOTHING,
      day: NOTHING,
      week: NOTHING,
      series: [],
    });
    for (const outcome of [OK, OK, FAILED, REJECTED, RELEASED]) await send(outcome);
    await expire();
    // A rejected message counts as failed too. A released one does not, because its command never
    // started.
    const all = { delivered: 2, failed: 2, died: 1, expired: 1 };
    expect(await store.samples()).toEqual({
      hour: all,
      day: all,
      week: all,
      series: [{ at: T0, ...all, waiting: 2 }],
    });
  });

  test("forget what is older, also if nobody ran since", async () => {
    const { clock, store, send } = world();
    await send(OK);
    clock.advance(HOUR + MINUTE);
    expect(await store.samples()).toMatchObject({ hour: NOTHING, day: { delivered: 1 } });
    clock.advance(DAY);
    expect(await store.samples()).toMatchObject({ day: NOTHING, week: { delivered: 1 } });
    clock.advance(WEEK);
    expect(await store.samples()).toMatchObject({ week: NOTHING, series: [] });
    await send(FAILED);
    const one = { ...NOTHING, failed: 1 };
    expect(await store.samples()).toMatchObject({ hour: one, day: one, week: one });
  });

  test("count what happened in a long gap for the minute in which it happened", async () => {
    const { clock, store, send } = world();
    await send(OK);
    clock.advance(5 * HOUR);
    await send(OK);
    await send(OK);
    clock.advance(HOUR / 2);
    const { hour, series } = await store.samples();
    expect(hour.delivered).toBe(2);
    expect(series.map(({ at, delivered }) => [at - T0, delivered])).toEqual([
      [0, 1],
      [5 * HOUR, 2],
    ]);
  });

  test("are right again an hour after the clock was set back", async () => {
    const { clock, store, send } = world();
    const sendsFor = async (hours: number): Promise<void> => {
      for (let n = 0; n < hours * 6; n++) {
        clock.advance(HOUR / 6);
        await send(OK);
      }
    };
    await sendsFor(2);
    clock.advance(-2 * HOUR);
    // The true time is unknown, so it all counts as of now.
    expect((await store.samples()).hour.delivered).toBe(12);
    await sendsFor(1);
    await sendsFor(1);
    clock.advance(MINUTE);
    expect((await store.samples()).hour.delivered).toBe(6);
    expect((await store.samples()).day.delivered).toBe(24);
  });

  test("count what a program delivers and acknowledges by itself", async () => {
    const { db, store } = world();
    const outbox = new OutboxClient(db);
    await outbox.deliver(outbox.enqueue(db, "ping", {}), { ping() {} });
    const sent = outbox.enqueue(db, "ping", {}, { ack_required: true });
    await outbox.deliver(sent, { ping() {} });
    expect(await outbox.ack(sent.id, sent.ack_token ?? "")).toBe("acked");
    expect((await store.samples()).series.reduce((sum, each) => sum + each.delivered, 0)).toBe(2);
  });

  test("get no row for a read, a refusal or an enqueue, and one row per minute otherwise", async () => {
    const { db, clock, runners, send } = world();
    const claim = { atMost: 8, defaultLeaseS: 15, kinds: new Map(), perDestination: 1 };
    for (const store of runners) {
      await store.settleAndClaim({
        holder: "desk 1 1",
        settle: [],
        renew: [],
        circuit: { failures: 0, cooldownS: 60 },
        dueBy: null,
        claim: { ...claim, inFlight: [] },
      });
      await store.cancel({ seq: 7 }, { actor: "anna", dryRun: false });
      await store.enqueue([
        checkRequest({ kind: "ping", deliver_to: "seat-9", not_before: T0 + 1e7 }),
      ]);
    }
    expect(count(db, "dispatch_samples")).toBe(0);
    for (let n = 0; n < 10; n++) await send(n % 2 === 0 ? OK : FAILED, n % 2 === 0 ? 0 : 1);
    expect(count(db, "dispatch_samples")).toBe(1);
    clock.advance(MINUTE);
    await send(OK);
    expect(count(db, "dispatch_samples")).toBe(2);
  });

  rareTest("stay below 2,100 rows, however long something happens every minute", async () => {
    const { db, clock, store } = world();
    // Only the counters are written, without messages.
    const raise = db.query(
      `INSERT INTO dispatch_counters (kind, name, reason, n)
       VALUES ('ping', 'attempts', 'dispatch.delivered.transport_ok', 1)
       ON CONFLICT DO UPDATE SET n = n + 1`,
    );
    let most = 0;
    const happens = (times: number, everyS: number): void => {
      for (let n = 0; n < times; n++) {
        clock.advance(everyS);
        sampled(db, clock.now(), () => raise.run());
        if (n % 10 === 0) most = Math.max(most, count(db, "dispatch_samples"));
      }
    };
    happens(8 * 24 * 4, 900);
    happens(25 * 60, MINUTE);
    clock.advance(MINUTE);
    expect(most).toBeLessThan(2_100);
    const { hour, day, week } = await store.samples();
    expect([hour.delivered, day.delivered]).toEqual([60, 24 * 60]);
    const before = (7 * 24 - 25) * 4 - 1;
    expect(week.delivered - 25 * 60).toBeWithin(before, before + 4);
  });
});

type Action =
  | { readonly do: "wait"; readonly seconds: number }
  | { readonly do: keyof Happened; readonly who: 0 | 1 }
  | { readonly do: "purge" }
  | { readonly do: "sweep" };

const ACTION: fc.Arbitrary<Action> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constant("wait" as const),
      // Seconds to days. A negative number sets the clock back.
      seconds: fc.oneof(
        fc.integer({ min: 1, max: 200 }),
        fc.integer({ min: 200, max: 2 * HOUR }),
        fc.integer({ min: HOUR, max: 3 * DAY }),
        fc.integer({ min: -3 * HOUR, max: -1 }),
      ),
    }),
  },
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constantFrom("delivered" as const, "failed" as const, "expired" as const),
      who: fc.constantFrom(0 as const, 1 as const),
    }),
  },
  { weight: 1, arbitrary: fc.constantFrom({ do: "purge" } as const, { do: "sweep" } as const) },
);

test("with any sends, deletes and clock jumps, each window counts what happened in it", async () => {
  await fc.assert(
    fc.property(fc.array(ACTION, { maxLength: 40 }), async (actions) => {
      const { db, clock, store, runners, send, expire } = world();
      let happened: { readonly what: keyof Happened; readonly at: number; readonly age: number }[] =
        [];
      for (const action of actions) {
        if (action.do === "wait") clock.advance(action.seconds);
        else if (action.do === "purge")
          db.run("DELETE FROM dispatch_outbox WHERE status NOT IN ('pending', 'delivering')");
        else if (action.do === "sweep")
          await store.sweep({ deliveredS: 60, deadLetterS: 60, inboxS: 60 }, () => false);
        else {
          await (action.do === "expired"
            ? expire(action.who)
            : send(action.do === "delivered" ? OK : FAILED, action.who));
          const now = clock.now();
          // If the clock was set back, whatever lies in its future counts as of now.
          happened = happened.map(({ what, at, age }) => ({
            what,
            at: Math.min(at, now),
            age: Math.max(age, now - at),
          }));
          happened.push({ what: action.do, at: now, age: 0 });
        }
        const now = clock.now();
        const [one, other] = await Promise.all(runners.map((each) => each.samples()));
        expect(one).toEqual(other);
        for (const [name, lastsS, blurS] of [
          ["hour", HOUR, MINUTE],
          ["day", DAY, MINUTE],
          ["week", WEEK, 2 * 900],
        ] as const)
          for (const what of ["delivered", "failed", "expired"] as const) {
            const since = (seconds: number): typeof happened =>
              happened.filter((each) => each.what === what && each.at > now - seconds);
            // Setting the clock back cannot restore samples that were already merged or pruned.
            const kept = since(lastsS).filter(({ age }) => age <= Math.max(lastsS, DAY));
            expect(one?.[name][what]).toBeWithin(kept.length, since(lastsS + blurS).length + 1);
          }
      }
    }),
    { numRuns: scaled(60), seed: 1_222_631_476 },
  );
});
