/** What a runner remembers of the problems of single destinations. */
import { expect } from "bun:test";
import type { Event } from "../../../src/runner/events.ts";
import { Notices } from "../../../src/runner/notices.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import type { World } from "../../support/world.ts";

const PROBLEMS: Record<string, Event> = {
  "circuit db a": {
    kind: "circuit open",
    source: "default",
    deliverTo: "a",
    cooldownMs: 1,
    error: "down",
  },
  "lane s a": { kind: "fault", route: null, deliverTo: "a", error: "not listed" },
};

/** The notices of a worker, which logs each problem that is new to it. */
function workerOn(world: World) {
  let nowMs = 0;
  const logged: Event[] = [];
  const notices = new Notices({ monotonicMs: () => nowMs }, (event) => logged.push(event), true);
  return {
    notices,
    logged,
    remembered: () => [...notices["lasting"].keys()],
    flushAfter: async (seconds: number, { isDown = false } = {}): Promise<void> => {
      nowMs += seconds * 1_000;
      await world.advanceClock(seconds);
      await notices.flush([{ tryUse: async (work) => (isDown ? null : work(world.store)) }]);
    },
  };
}

forEachEngine((open) => {
  for (const [topic, event] of Object.entries(PROBLEMS)) {
    rareTest(
      `${event.kind}: it is forgotten a minute after the database has ended it`,
      async () => {
        await using world = await open();
        const { notices, flushAfter, remembered } = workerOn(world);
        for (const each of [topic, `${topic}2`]) notices.begin(each, event, "text");
        await flushAfter(0);
        await world.store.endNotice(topic);
        await flushAfter(60);
        expect(remembered()).toEqual([`${topic}2`]);
      },
    );

    test(`${event.kind}: it is forgotten after a quiet hour, but its end is logged`, async () => {
      await using world = await open();
      const { notices, flushAfter, remembered, logged } = workerOn(world);
      notices.begin(topic, event, "text");
      notices.begin("start s chat", { kind: "fault", route: "chat", error: "no command" }, "text");
      await flushAfter(0);
      await flushAfter(3_660);
      expect(remembered()).toEqual(["start s chat"]);

      const over: Event = { kind: "circuit closed", source: "default", deliverTo: "a" };
      notices.end(topic, over);
      await flushAfter(0);
      expect(logged.at(-1)).toBe(over);
    });

    test(`${event.kind}: while it lasts, it is logged once an hour`, async () => {
      await using world = await open();
      const { notices, flushAfter, logged } = workerOn(world);
      for (let minute = 0; minute < 180; minute += 30) {
        notices.begin(topic, event, "text");
        await flushAfter(0);
        await flushAfter(900, { isDown: true });
        await flushAfter(900);
      }
      expect(logged).toHaveLength(3);
    });
  }
});
