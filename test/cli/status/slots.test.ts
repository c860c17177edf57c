/** When due messages wait behind running attempts, `status` says who holds the slots. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { existsSync } from "node:fs";
import type { SlotLimits } from "../../../src/diagnostics/deliverer.ts";
import { ownHolder } from "../../../src/platform/host.ts";
import { REPORT_TOPIC, workerPath } from "../../../src/store/runners.ts";
import { many } from "../../fixtures/store/reading.ts";
import { customers } from "../../fixtures/store/trouble.ts";
import { forEachEngine } from "../../support/engines.ts";
import { until, WAITS, Workstation } from "../../support/workstation.ts";
import type { Claim, World } from "../../support/world.ts";
import { ONCE, scenariosIn } from "./desk.ts";

setDefaultTimeout(120_000);

/** Claims as a runner that has reported these limits, or as an older one that reports none. */
async function occupy(
  world: World,
  who: "run" | "worker",
  limits: Partial<SlotLimits> | null,
  claim: Partial<Claim>,
): Promise<void> {
  const forHandlers = who === "worker";
  if (forHandlers) await world.store.reserveKinds(["ping"]);
  const enter = { ...ONCE, once: false, path: forHandlers ? workerPath(["ping"]) : "/bin" };
  const all = { concurrency: 8, per_destination: forHandlers ? 1e6 : 4, kinds: [], ...limits };
  const report = JSON.stringify({ ...enter, file: null, faults: [], limits: all });
  if (limits !== null) await world.store.beginNotice(REPORT_TOPIC + ownHolder(), report);
  const options = { holder: ownHolder(), enter };
  await world.claim({ ...claim, forHandlers, kinds: new Map([["ping", 600]]) }, options);
  await world.advanceClock(59);
}

const OWN = { kind: "ping", per_destination: 2 };

forEachEngine((open) => {
  const scenario = scenariosIn(open);

  for (const [who, limits, messages, running, advice] of [
    ["run", {}, many(10), 4, "raise dispatch.per_destination (now 4)."],
    ["run", {}, customers("c", 3, 4), 8, "raise dispatch.concurrency (now 8)."],
    ["run", { concurrency: 4 }, many(10), 4, "(now 4) and dispatch.concurrency (now 4)."],
    ["run", { kinds: [OWN] }, many(10), 2, "raise dispatch.routes.ping.per_destination (now 2)."],
    ["run", null, many(10), 4, "raise dispatch.per_destination or dispatch.concurrency."],
    ["worker", {}, customers("c", 3, 4), 8, "raise the worker's concurrency option (now 8).\n"],
    ["worker", {}, many(10), 8, "lower the worker's per_destination option."],
    [
      "worker",
      { per_destination: 2 },
      many(10),
      2,
      "raise the worker's per_destination option (now 2).",
    ],
    [
      "worker",
      { kinds: [{ ...OWN, concurrency: 2 }] },
      customers("c", 5),
      2,
      "raise the concurrency option of kind ping (now 2).",
    ],
  ] as const)
    scenario(`a ${who} is told to ${advice.trim()}`, async (desk, world) => {
      await world.enqueueAll(messages);
      await occupy(world, who, limits, { atMost: running });
      expect(await desk.status(0)).not.toContain("slot");
      await world.advanceClock(2);
      const screen = await desk.everywhere(0);
      expect(screen).toMatch(
        new RegExp(
          `${messages.length - running} messages are waiting for a slot behind ${running} running attempts .*to (seat-1|c\\d).*, the longest for 1m1s`,
        ),
      );
      expect(screen).toContain(advice);
      expect(screen.includes("config edit")).toBe(who === "run");
    });

  scenario("messages that wait for something else get no advice on slots", async (desk, world) => {
    await world.enqueueAll([{ ordering_key: "k" }, { ordering_key: "k" }, { deliver_to: "held" }]);
    await desk.runLineUnchecked("hold --to held");
    await occupy(world, "run", { concurrency: 1 }, { atMost: 1 });
    await world.advanceClock(20);
    expect(await desk.status(0)).not.toContain("slot");
  });
});

test("a runner reports its limits, which its databases share", async () => {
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
      /1 message is waiting for a slot behind 1 running attempt to slow.*\n.*dispatch.concurrency \(now 1\)/,
    );
  home.release();
});
