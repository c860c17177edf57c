/** Once its lease is over, an interrupted message waits for the same blockers as a pending one. */
import { expect, setDefaultTimeout } from "bun:test";
import { ownHolder } from "../../../src/platform/host.ts";
import { fail } from "../../fixtures/store/trouble.ts";
import { forEachEngine } from "../../support/engines.ts";
import type { Claim, World } from "../../support/world.ts";
import { type Desk, scenariosIn } from "./desk.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(60_000);

const OPEN = { circuit: { failures: 1, cooldownS: 3_600 } };
const DEAD = { holder: `${ownHolder()}0` };

const BLOCKERS: [string, 0 | 1, Partial<Claim>, (desk: Desk, world: World) => unknown][] = [
  [
    "circuit breaker is open",
    1,
    {},
    (_, world) => fail(world, [{ max_attempts: 1 }], "down", OPEN),
  ],
  ["rate limited until", 0, { paceS: 3_600 }, () => {}],
  ["on hold", 0, {}, (desk) => desk.runLineUnchecked("hold --to seat-1")],
  [
    "/no/such does not exist",
    1,
    {},
    (desk) => desk.configure({}, { ping: { notify_template: ["/no/such"] } }),
  ],
];

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const [cause, code, claim, block] of BLOCKERS) {
    const interrupt = async (desk: Desk, world: World): Promise<void> => {
      await desk.register();
      await world.enqueue();
      await world.claim(claim, DEAD);
      await block(desk, world);
      await world.advanceClock(14);
    };

    scenario(`an interrupted message has the cause "${cause}"`, async (desk, world) => {
      await interrupt(desk, world);
      expect(await desk.status(1)).toContain("runner exited");
      await world.advanceClock(2);
      const alone = await desk.everywhere(code);
      expect(alone).toMatch(new RegExp(`1 message is waiting: .*${cause}`));
      expect(alone).not.toMatch(/runner exited|--failing/);
      expect((await desk.runLineUnchecked("show 1")).stdout).toMatch(
        new RegExp(`^Message 1 is waiting: ${cause}.*may have been delivered`, "s"),
      );
      await world.enqueue();
      expect(await desk.status(code)).toMatch(new RegExp(`2 messages are waiting: .*${cause}`));
    });

    scenario(`"${cause}" hides no other message of the dead runner`, async (desk, world) => {
      await desk.register();
      await world.enqueue({ kind: "other", deliver_to: "free" });
      await world.claim({ defaultLeaseS: 16 }, DEAD);
      await interrupt(desk, world);
      await world.advanceClock(3);
      const screen = await desk.status(1);
      expect(screen).toContain("1 message is waiting: runner exited");
      expect(screen).toMatch(new RegExp(`1 message is waiting: .*${cause}`));
    });
  }

  scenario("a held, interrupted message does not make cron look busy", async (desk, world) => {
    await world.enqueue();
    await world.claim({}, DEAD);
    await desk.runLineUnchecked("hold --to seat-1");
    await world.enqueue({ deliver_to: "free" });
    await world.advanceClock(600);
    await desk.register();
    expect(await desk.status(1)).toContain("no runner has claimed it");
  });
});
