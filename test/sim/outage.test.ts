/** One of several receivers is down or flapping, while runners start, overlap and are killed. */
import { expect, setDefaultTimeout, test } from "bun:test";
import fc from "fast-check";
import type { Plan } from "../../src/runner/plan.ts";
import { hold } from "../../src/store/sqlite/holds.ts";
import { enqueueOne, T0 } from "../fixtures/world.ts";
import { breaches } from "../store/invariants.ts";
import { type Act, POLICY, route, type World, world } from "./world.ts";

setDefaultTimeout(180_000);

const AFTER_S = 40;
const SMS = { kind: "sms", to: null, afterS: AFTER_S, maxAttempts: 3, sharesTransport: false };
const OK: Act = { outcome: "ok", ms: 50 };

/** Waits of 6, 12 and 24 s, and so on, keep the virtual hours few. */
const QUICK = {
  timeoutMs: 1_000,
  policy: { ...POLICY, backoff: { baseMs: 3_000, maxMs: 180_000, jitter: 0 } },
};

function plan(chat: Parameters<typeof route>[0] = {}): Partial<Plan> {
  return {
    defaultRoute: route(QUICK),
    routes: new Map([
      ["chat", route({ ...QUICK, hasCircuit: true, fallsBackTo: SMS, ...chat })],
      ["page", route({ hasCircuit: true, perDestination: 2 })],
      ["sms", route({ hasCircuit: true, perDestination: 2 })],
    ]),
    concurrency: 8,
    circuit: { failures: 2, cooldownS: 3 },
    intervalMs: 5_000,
    catchUp: true,
    publishesRoutes: true,
  };
}

const enqueue = ({ db, clock }: World, kind: string, more: object = {}) =>
  enqueueOne(db, { kind, deliver_to: "me", ...more }, clock.now());
const pass = ({ clock }: World, seconds: number) => clock.until(clock.sleep(seconds * 1_000));
const copies = ({ rows }: World) => rows().filter(({ kind }) => kind === "sms");

const second = fc.integer({ min: 1, max: 150 });
const scenario = fc.record({
  /** The receiver of `chat` and of the default route changes between down and up at these times. */
  flaps: fc.array(second, { maxLength: 12 }),
  failure: fc.constantFrom<Act>({ outcome: "fail", ms: 50 }, { outcome: "hang", ms: 0 }),
  messages: fc.array(
    fc.record({
      at: second,
      kind: fc.constantFrom("chat", "chat", "mail", "page"),
      delayS: fc.constantFrom(0, 0, 0, 70),
    }),
    { minLength: 8, maxLength: 25 },
  ),
  /** A runner is replaced by a new one, after the commit of its next transaction. */
  kills: fc.array(second, { maxLength: 3 }),
  runners: fc.integer({ min: 1, max: 2 }),
  hasCron: fc.boolean(),
});

test("random outages delay no other route, spend no attempt early, and cause one copy", async () => {
  await fc.assert(
    fc.asyncProperty(scenario, async ({ flaps, failure, messages, kills, runners, hasCron }) => {
      const isDown = (at: number) => flaps.filter((flap) => T0 + flap <= at).length % 2 === 0;
      const place: World = world({
        acts: (row) =>
          ["chat", "mail"].includes(row?.kind ?? "") && isDown(place.clock.now()) ? failure : OK,
      });
      const { clock, commands } = place;
      const alive = Array.from({ length: runners }, () => place.runner("forever", plan()));
      const dueAt = new Map<number, number>();
      for (const { at, kind, delayS } of messages)
        clock.at(at * 1_000, () => {
          const due = clock.now() + delayS;
          dueAt.set(enqueue(place, kind, { not_before: due, max_attempts: 4 }).seq, due);
          for (const runner of alive) runner.wake();
        });
      for (const at of kills)
        clock.at(at * 1_000, () => {
          alive.shift()?.mishaps.push("kill after");
          alive.push(place.runner("forever", plan()));
        });
      for (let tick = hasCron ? 40 : 0; tick > 0; tick--)
        clock.at(tick * 6_000, () => void place.runner("once", plan()));
      await pass(place, 300);

      const history = place.history();
      for (const row of place.rows().filter(({ kind }) => kind !== "sms")) {
        const due = dueAt.get(row.seq) ?? Number.NaN;
        const own = history.filter(({ entity_id }) => entity_id === row.id);
        const hasLostRunner = own.some(({ reason_summary }) => reason_summary.includes("vanished"));
        const started = commands.find(({ seq }) => seq === row.seq)?.startedS ?? Infinity;
        expect(started).toBeGreaterThanOrEqual(due - 0.001);
        if (row.kind === "page" && kills.length === 0) expect(started - due).toBeLessThan(1);
        if (row.status === "dead_letter" && !hasLostRunner)
          expect(row.updated_at - due).toBeGreaterThanOrEqual(6 + 12 + 24 - 0.002);
        const made = copies(place).filter(({ dedup_key }) => dedup_key?.endsWith(row.id));
        const deliveredAt = row.status === "delivered" ? row.updated_at : Infinity;
        if (row.kind !== "chat" || deliveredAt < due + AFTER_S) expect(made).toEqual([]);
        else if (deliveredAt > due + AFTER_S + 15) {
          expect(made).toMatchObject([{ status: "delivered" }]);
          expect(made[0]?.created_at).toBeLessThan(due + AFTER_S + 15);
        }
        if (!hasLostRunner)
          for (const copy of made) expect(copy.created_at).toBeGreaterThan(due + AFTER_S - 0.002);
      }
      expect(breaches(place.db, clock.now())).toEqual([]);
    }),
    { numRuns: 12 },
  );
});

test("a runner sends the backlog as soon as a probe succeeds", async () => {
  const place: World = world({
    acts: () => (place.clock.now() < T0 + 1_080 ? { outcome: "fail", ms: 50 } : OK),
  });
  for (let n = 0; n < 6; n++)
    place.clock.at(n * 90_000, () => enqueue(place, "mail", { max_attempts: 149 }));
  place.runner("forever", plan());
  await pass(place, 1_400);
  const [probe, ...rest] = place.commands.filter(({ startedS }) => startedS >= T0 + 1_080);
  expect(rest.map(({ seq }) => seq)).toEqual([1, 2, 3, 4, 5, 6].filter((n) => n !== probe?.seq));
  expect((rest.at(-1)?.startedS ?? Infinity) - (probe?.startedS ?? 0)).toBeLessThan(1);
});

test("messages that hang, and those that wait for their slots, are copied in time", async () => {
  const place = world({ acts: (row) => (row?.kind === "chat" ? { outcome: "hang", ms: 0 } : OK) });
  for (let n = 0; n < 6; n++) enqueue(place, "chat");
  place.runner("forever", plan({ timeoutMs: 3_600_000 }));
  await pass(place, AFTER_S - 1);
  expect(copies(place)).toEqual([]);
  await pass(place, 3);
  expect(copies(place).map(({ status }) => status)).toEqual(Array(6).fill("delivered"));
});

test.each(["a hold", "sleep"])("a backlog gets its own attempts after %s", async (what) => {
  const place = world({ acts: () => ({ outcome: "ok", ms: 900 }) });
  place.runner("forever", plan());
  await pass(place, 2 * AFTER_S);
  const now = place.clock.now();
  const scope = { deliverTo: "me", kind: null, orderingKey: null };
  if (what === "a hold") hold(place.db, scope, { now, endsAt: now + 200, note: null, actor: "me" });
  for (let n = 0; n < 20; n++) enqueue(place, "chat", { not_before: now + 60 });
  await pass(place, 5);
  if (what === "sleep") place.clock.step(8 * 3_600);
  await pass(place, 250);
  expect(place.rows().map(({ status }) => status)).toEqual(Array(20).fill("delivered"));
});

test("a runner restores the fallback that a runner with other settings has removed", async () => {
  const place = world({ acts: (row) => (row?.kind === "chat" ? { outcome: "fail", ms: 50 } : OK) });
  place.runner("forever", plan());
  enqueue(place, "chat");
  await pass(place, 10);
  await place.clock.until(place.runner("once", { publishesRoutes: true }).ran);
  await pass(place, AFTER_S - 5);
  expect(copies(place)).toHaveLength(1);
});
