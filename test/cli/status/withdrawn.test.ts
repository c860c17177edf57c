/** A message that was withdrawn during its attempt is not offered again if its runner dies. */
import { expect } from "bun:test";
import { ownHolder } from "../../../src/platform/host.ts";
import { forEachEngine } from "../../support/engines.ts";
import type { World } from "../../support/world.ts";
import { type Desk, scenariosIn } from "./desk.ts";
import { onceOnPostgres } from "../../support/long.ts";

const DEAD = { holder: `${ownHolder()}0` };
const MESSAGE = { dedup_key: "k", user_id: "u", ordering_key: "line" };
const RESEND = /outbox retry|expired|Retry/;

const WITHDRAWALS: [string, string, (desk: Desk, world: World) => Promise<unknown>][] = [
  ["cancelByKey", "cancelled", (_, world) => world.store.cancelByKey("k")],
  ["a purge of its user", "cancelled", (desk) => desk.runLineUnchecked("purge --user-id u")],
  ["replace", "replaced", (_, world) => world.enqueue({ ...MESSAGE, on_duplicate: "replace" })],
];

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const [name, word, withdraw] of WITHDRAWALS)
    scenario(`after ${name}, an interrupted message is called ${word}`, async (desk, world) => {
      await desk.register();
      await world.enqueue(MESSAGE);
      await world.claim({}, DEAD);
      await withdraw(desk, world);

      // First its lease lasts, and then it is over.
      for (const seconds of [1, 20]) {
        await world.advanceClock(seconds);
        const shown = (await desk.runLineUnchecked("show 1")).stdout;
        for (const screen of [await desk.everywhere(1), shown]) {
          expect(screen.replace(/\s+/g, " ")).toContain(`It was ${word} and will not be retried.`);
          expect(screen).not.toMatch(RESEND);
        }
        expect(JSON.stringify(await desk.overview())).not.toContain('"verb":"retry"');
      }
    });

  scenario(
    "it neither hides the other messages of its runner, nor is hidden",
    async (desk, world) => {
      await desk.register();
      for (const dedup_key of ["k", "other"]) await world.enqueue({ dedup_key });
      await world.claim({}, DEAD);
      await world.store.cancelByKey("k");

      const screen = await desk.status(1);
      expect(screen).toMatch(/1 message is waiting: runner exited during delivery\n/);
      expect(screen).toMatch(
        /1 message is waiting: runner exited during delivery of a cancelled message/,
      );
      expect(screen.match(/outbox retry.*/g)).toEqual([expect.stringMatching(/ 2\b/)]);
    },
  );
});
