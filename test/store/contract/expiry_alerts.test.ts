/** `alerts.on` chooses whether dead letters, expiries or both cause an alert. */
import { expect, test } from "bun:test";
import type { AlertEvent } from "../../../src/core/alert.ts";
import { forEachEngine } from "../../support/engines.ts";
import { hold, times } from "../../fixtures/store/guards.ts";
import { FAILED, only, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

const TTL = { expires_at: T0 + 5 };
const PING = { kind: "revival_ping", ...TTL };
const OPTIONS = { to: "me", maxAttempts: 3, naming: { source: null, flags: "" } };

/** Returns the bodies of the alerts that one pass of a later `run --once` claims. */
async function alertsSent(world: World, on: AlertEvent[]): Promise<unknown[]> {
  await world.advanceClock(20);
  const taken = await world.claim({}, { alerts: { ...OPTIONS, on }, dueBy: world.now - 1 });
  return taken
    .filter(({ deliver_to }) => deliver_to === "me")
    .map(({ payload }) => (JSON.parse(payload) as { body: unknown }).body);
}

const MISSED: [string, (world: World) => Promise<unknown>][] = [
  ["a ping that was never tried", (world) => world.enqueue(PING)],
  ["a held ping", (world) => hold(world, { deliverTo: "seat-1" }).then(() => world.enqueue(PING))],
  ["a ping whose runner was killed", (world) => world.enqueue(PING).then(() => world.claim())],
  [
    "a message that failed",
    async (world) => {
      await world.enqueue(TTL);
      await world.settle(only(await world.claim()), FAILED);
    },
  ],
];

forEachEngine((open) => {
  test.each(MISSED)("the pass that expires %s claims its alert", async (_, prepare) => {
    await using world = await open();
    await prepare(world);
    expect(await alertsSent(world, ["expired"])).toMatchObject([
      { deliver_to: "seat-1", reason: "deadline", text: expect.stringContaining("retry 1 ") },
    ]);
  });

  test("a failed alert and an untried one expire without an alert", async () => {
    await using world = await open();
    await world.enqueue({ kind: "dead_letter", ...TTL });
    await world.settle(only(await world.claim()), FAILED);
    await world.enqueue({ kind: "dead_letter", ...TTL });
    expect(await alertsSent(world, ["dead_letter", "expired"])).toEqual([]);
    expect(await world.count("dispatch_outbox WHERE status = 'expired'")).toBe(2);
  });

  test.each<[AlertEvent[], string[]]>([
    [["dead_letter"], ["max_attempts"]],
    [["expired"], ["deadline"]],
    [
      ["dead_letter", "expired"],
      ["max_attempts", "deadline"],
    ],
  ])("on %j, each event has one alert now and one after the hour", async (on, reasons) => {
    await using world = await open();
    await world.enqueueAll(times(3, () => ({ max_attempts: 1 })));
    await world.claim();
    await world.enqueueAll([TTL, TTL, PING, PING, PING]);
    const sent = await alertsSent(world, on);
    expect(sent).toHaveLength(reasons.length);
    for (const reason of reasons) expect(sent).toContainEqual(expect.objectContaining({ reason }));
    expect(await world.count("dispatch_outbox WHERE status = 'pending'")).toBe(reasons.length);
  });

  test.each(["fails", "is killed"])(
    "a replaced ping whose attempt %s has no alert",
    async (how) => {
      await using world = await open();
      await world.enqueue({ ...PING, dedup_key: "k", max_attempts: 1 });
      const claim = only(await world.claim());
      await world.enqueue({ dedup_key: "k", on_duplicate: "replace" });
      if (how === "fails") await world.settle(claim, FAILED, { alerts: OPTIONS });
      await alertsSent(world, ["dead_letter", "expired"]);
      expect((await world.row(1)).reason_code).toBe("dispatch.expired.replaced");
      expect(await world.count("dispatch_outbox")).toBe(2);
    },
  );

  test("on expired alone, a failed last attempt causes no alert", async () => {
    await using world = await open();
    await world.enqueue({ max_attempts: 1 });
    await world.settle(only(await world.claim()), FAILED, {
      alerts: { ...OPTIONS, on: ["expired"] },
    });
    expect(await world.count("dispatch_outbox")).toBe(1);
  });
});
