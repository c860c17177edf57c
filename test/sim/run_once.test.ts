/** `run --once` reports success only after it has sent everything that was due and not blocked. */
import { expect, spyOn, test } from "bun:test";
import { lineFor } from "../../src/cli/screens/event_lines.ts";
import { forEachEngine, SqliteWorld } from "../support/engines.ts";
import { claiming, only } from "../support/world.ts";
import { enqueueOne, T0 } from "../support/basics.ts";
import { world } from "./world.ts";

/** With its margin, this pace allows a claim every 55 ms. */
const PACED = { ...claiming({ paceS: 0.05 }), dueBy: T0 };

forEachEngine((open) => {
  test("in the last millisecond of the pace, a pass claims or asks to wait", async () => {
    await using place = await open();
    await place.enqueueAll([{}, {}]);
    await place.store.settleAndClaim(PACED);
    await place.advanceClock(0.0545);
    const { taken, nextInPaceMs } = await place.store.settleAndClaim(PACED);
    expect(taken.length > 0 || nextInPaceMs !== null).toBe(true);
  });
});

test.each(["the pace ends", "the first message expires"])(
  "a pass is not the last one if %s during its transaction",
  async (event) => {
    await using place = new SqliteWorld();
    let elapsedMs = 0;
    spyOn(place.deps.clock, "monotonicMs").mockImplementation(() => (elapsedMs += 2));
    for (let leftMs = 1; leftMs < 30; leftMs += 2) {
      const options = { ...PACED, dueBy: place.now };
      const at = place.now + leftMs / 1_000;
      await place.enqueueAll([event === "the pace ends" ? {} : { expires_at: at }, {}]);
      if (event === "the pace ends")
        await place.sql(`UPDATE dispatch_destinations SET paced_until = ${at}`);
      const { taken, nextInPaceMs } = await place.store.settleAndClaim(options);
      expect(taken.length > 0 || nextInPaceMs !== null, `${leftMs} ms before`).toBe(true);
      await place.sql("DELETE FROM dispatch_outbox");
      await place.sql("DELETE FROM dispatch_destinations");
    }
  },
);

test("a claim that was released because its renewal failed is sent by the same run", async () => {
  const place = world();
  enqueueOne(place.db, {}, T0 - 60);
  const runner = place.runner("once");
  runner.mishaps.push(() => place.clock.step(10), "busy");
  await place.clock.until(runner.ran);
  expect(place.rows()).toMatchObject([{ status: "delivered", attempt: 1 }]);
});

test("a run goes on if its wait for resources ends between two clock readings", async () => {
  for (let stallAt = 1; stallAt < 60; stallAt += 1) {
    const place = world();
    enqueueOne(place.db, {}, T0 - 60);
    place.script.set(1, [{ outcome: "exhausted", ms: 0 }]);
    const read = place.clock.monotonicMs.bind(place.clock);
    let readings = 0;
    spyOn(place.clock, "monotonicMs").mockImplementation(() => {
      if ((readings += 1) === stallAt) place.clock.advanceMs(1_000);
      return read();
    });
    await place.clock.until(place.runner("once").ran);
    expect(place.rows(), `stalled at reading ${stallAt}`).toMatchObject([{ status: "delivered" }]);
  }
});

test("the warning about an open circuit includes the error", async () => {
  const place = world();
  enqueueOne(place.db, {}, T0);
  place.script.set(1, [{ outcome: "fail", ms: 1 }]);
  const runner = place.runner("once", { circuit: { failures: 1, cooldownS: 60 } });
  await place.clock.until(runner.ran);
  const error = only(place.rows()).last_error;
  const lines = runner.events.map((event) => lineFor(event, []));
  expect(lines.filter(({ level }) => level === "warn")).toMatchObject([
    { text: expect.stringContaining(`: ${error}`), fields: { error } },
  ]);
});
