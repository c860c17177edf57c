/** When due messages wait behind running attempts, `status` says who holds the slots. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { existsSync } from "node:fs";
import { ownHolder } from "../../../src/platform/host.ts";
import { workerPath } from "../../../src/store/runners.ts";
import { many } from "../../fixtures/store/reading.ts";
import { customers } from "../../fixtures/store/trouble.ts";
import { forEachEngine } from "../../support/engines.ts";
import { until, WAITS, Workstation } from "../../support/workstation.ts";
import type { Claim, World } from "../../support/world.ts";
import { ONCE, scenariosIn } from "./desk.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(120_000);

async function occupy(world: World, who: "run" | "worker", claim: Partial<Claim>): Promise<void> {
  const forHandlers = who === "worker";
  if (forHandlers) await world.store.reserveKinds(["ping"]);
  const enter = { ...ONCE, once: false, path: forHandlers ? workerPath(["ping"]) : "/bin" };
  const options = { holder: ownHolder(), enter };
  await world.claim({ ...claim, forHandlers, kinds: new Map([["ping", 600]]) }, options);
  await world.advanceClock(59);
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const [who, messages, running] of [
    ["run", many(10), 4],
    ["run", customers("c", 3, 4), 8],
    ["worker", many(10), 2],
    ["worker", customers("c", 3, 4), 8],
  ] as const)
    scenario(
      `the ${running} attempts that hold the slots of a ${who} are named`,
      async (desk, world) => {
        await world.enqueueAll(messages);
        await occupy(world, who, { atMost: running });
        expect(await desk.status(0)).not.toContain("slot");
        await world.advanceClock(2);
        const screen = await desk.everywhere(0);
        expect(screen).toMatch(
          new RegExp(
            `${messages.length - running} messages are waiting for a slot behind ${running} running attempts .*to (seat-1|c\\d).*, the longest for 1m1s`,
          ),
        );
        expect(screen).not.toMatch(/concurrency|per_destination|config edit/);
      },
    );

  scenario("a worker's attempts hold only the slots of their destination", async (desk, world) => {
    await world.enqueueAll([...many(4), { deliver_to: "other" }, { kind: "mail" }]);
    await occupy(world, "worker", { defaultLeaseS: null });
    await world.advanceClock(2);
    await desk.register();
    expect(await desk.status(0)).toContain(
      "1 message is waiting for a slot behind 4 running attempts to seat-1",
    );
  });

  scenario("messages that wait for something else get no advice on slots", async (desk, world) => {
    await world.enqueueAll([{ ordering_key: "k" }, { ordering_key: "k" }, { deliver_to: "held" }]);
    await desk.runLineUnchecked("hold --to held");
    await occupy(world, "run", { atMost: 1 });
    await world.advanceClock(20);
    expect(await desk.status(0)).not.toContain("slot");
  });
});

test("the databases of a runner share its slots", async () => {
  using home = new Workstation().makeWaitPipe();
  const dispatch = { notify_template: WAITS, concurrency: 1, timeout: "10m" };
  home.settings({ dispatch, sources: { shop: home.file("shop.db") } });
  await home.runLine("enqueue --kind k --to fast --source shop --delay 1h");
  await home.runLine("enqueue --kind k --to slow --delay 1h");
  home.background("run");
  await until(async () =>
    (await home.runUnchecked(["status", "--source", "shop"])).stdout.includes("has been active"),
  );
  await home.runLine("retry 1");
  await until(() => existsSync(home.file("log")));
  await home.runLine("retry shop:1");
  home.aheadS = 70;
  for (const line of ["status", "status --source shop"])
    expect(await home.runLine(line)).toMatch(
      /1 message is waiting for a slot behind 1 running attempt to slow.*\n.*--status delivering\n/,
    );
  home.release();
});
