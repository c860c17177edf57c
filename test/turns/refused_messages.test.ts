/**
 * With the default settings, a message that always gets 400 delays no other, and one that always
 * gets 500 delays others by a cooldown at most.
 */
import { describe, expect, test } from "bun:test";
import type { Context } from "../../src/app/context.ts";
import { runnerPlan } from "../../src/app/delivery/plan.ts";
import type { Dispatch } from "../../src/core/dispatch.ts";
import { type HttpEndpoint, PERMANENT_STATUSES } from "../../src/core/http.ts";
import { webhook } from "../../src/index.ts";
import { handledKinds, handlerPlan } from "../../src/library/handler_plan.ts";
import { runForever, runOnce } from "../../src/runner/loop.ts";
import type { Plan } from "../../src/runner/plan.ts";
import { placeOf } from "../../src/settings/file.ts";
import { interpret } from "../../src/settings/interpret.ts";
import { outcomeOf } from "../../src/transport/http/response.ts";
import type { Transport } from "../../src/transport/transport.ts";
import { times } from "../fixtures/store/guards.ts";
import { forEachEngine } from "../support/engines.ts";
import { REPORT, type World } from "../support/world.ts";
import { virtualHost } from "./virtual_host.ts";
import { sample } from "../support/long.ts";

const COOLDOWN_S = 60;
const DELIVERERS = ["a worker", "cron", "a runner"] as const;
type Deliverer = (typeof DELIVERERS)[number];

function planOf(deliverer: Deliverer, world: World, transport: Transport): Plan {
  if (deliverer === "a worker") {
    const event = webhook(() => ({ url: "" }));
    return handlerPlan(handledKinds(undefined, { event }, new Set()), transport, {});
  }
  const dispatch = { http: { url: "https://receiver.example/" } };
  const read = interpret({ dispatch }, placeOf("/", "/home/me", {}));
  if (!("settings" in read)) throw new Error(JSON.stringify(read.problems));
  const host = { env: {}, clock: world.deps.clock } as unknown as Context;
  const plan = runnerPlan({ settings: read.settings, file: null, origin: "built-in" }, host);
  return { ...plan, defaultRoute: plan.defaultRoute && { ...plan.defaultRoute, transport } };
}

interface Story {
  readonly minutes: number;
  /** How many messages are enqueued at the start. */
  readonly atFirst: number;
  /** The answer to a refused message. */
  readonly status: 400 | 500;
  readonly isRefused: (row: Dispatch, minute: number) => boolean;
  /** The minutes, in quarters, at which further messages are enqueued. */
  readonly laterAt: readonly number[];
}

/** Returns the longest time for which a later message waited beyond the next turn of its deliverer. */
async function play(world: World, deliverer: Deliverer, story: Story) {
  let hasArrival = false;
  const changed = async (): Promise<boolean> => {
    const isChanged = hasArrival;
    hasArrival = false;
    return isChanged;
  };
  const { clock, arrivals, inOrder, runnerDeps } = virtualHost(
    world,
    async () => world.store,
    changed,
  );
  const start = clock.now();
  const waitingSince = new Map<string | null, number>();
  let [longestS, refusals, wasOpen] = [0, 0, false];

  const transport: Transport = {
    check: () => null,
    async send(row) {
      const isRefused = story.isRefused(row, (clock.now() - start) / 60);
      await clock.sleep(100);
      if (isRefused) refusals += 1;
      else {
        longestS = Math.max(longestS, clock.now() - (waitingSince.get(row.dedup_key) ?? Infinity));
        waitingSince.delete(row.dedup_key);
      }
      const status = isRefused ? story.status : 204;
      const settings = { permanentStatuses: PERMANENT_STATUSES, successStatuses: [] };
      const body = { bytes: Buffer.alloc(0), isPartial: false };
      const rules = { settings: settings as unknown as HttpEndpoint, body };
      return outcomeOf(new Response(null, { status }), { ...REPORT, status }, rules as never);
    },
  };
  const stop = new AbortController();
  const plan = planOf(deliverer, world, transport);
  const deps = () => ({
    ...runnerDeps(plan, stop.signal),
    onEvent: ({ kind }: { kind: string }) => void (wasOpen ||= kind === "circuit open"),
  });

  const event = { kind: "event" };
  arrivals.push(...times(story.atFirst, () => event));
  const running = deliverer === "cron" ? [] : [runForever(deps())];
  for (let step = 0; step < story.minutes * 4; step += 1) {
    if (story.laterAt.includes(step / 4)) {
      arrivals.push({ ...event, dedup_key: `later ${step}` });
      const turn = deliverer === "cron" ? Math.ceil(step / 4) * 4 : step;
      waitingSince.set(`later ${step}`, start + turn * 15);
      hasArrival = true;
    }
    await inOrder(() => {});
    if (deliverer === "cron" && step % 4 === 0) running.push(runOnce(deps()));
    await clock.until(clock.sleep(15_000));
  }
  stop.abort();
  await clock.until(clock.sleep(15_000));
  await Promise.all(running);

  for (const since of waitingSince.values()) longestS = Math.max(longestS, clock.now() - since);
  return { longestS, refusals, wasOpen };
}

const isFirst = ({ dedup_key }: Dispatch): boolean => dedup_key === null;

forEachEngine((open, engine) => {
  describe.each(sample(engine === "sqlite" ? 2 : 1, DELIVERERS))("under %s", (deliverer) => {
    // A cooldown that begins in one run of cron ends just after the next run has begun.
    const slackS = deliverer === "cron" ? 61 : 5;
    // Right after the failure that opens the breaker, and around the retry that follows.
    const [opened, retried] = deliverer === "cron" ? [19.25, 35.5] : [15.25, 31.25];

    test.each([opened, retried])(
      "one failing message delays another at minute %d by a cooldown at most",
      async (minute) => {
        await using world = await open();
        const story = { minutes: minute + 4, atFirst: 1, isRefused: isFirst, laterAt: [minute] };
        const { longestS, wasOpen } = await play(world, deliverer, { ...story, status: 500 });
        expect(wasOpen).toBe(true);
        expect(longestS).toBeWithin(30, COOLDOWN_S + slackS);
      },
    );

    test.each(sample(1, [49, 6]))("%i messages that get 400 delay no other", async (atFirst) => {
      await using world = await open();
      const laterAt = [1.25, 2.25, opened];
      const story = { minutes: 21, atFirst, isRefused: isFirst, laterAt };
      const { longestS, wasOpen } = await play(world, deliverer, { ...story, status: 400 });
      expect(wasOpen).toBe(false);
      expect(longestS).toBeLessThan(5);
    });

    test.each(
      sample(2, [
        [3, 500],
        [50, 400],
        [50, 500],
      ] as const),
    )("%i messages that get %i delay others by two cooldowns", async (atFirst, status) => {
      await using world = await open();
      const firstAt = deliverer === "cron" ? 2.25 : 1.25;
      const laterAt = [firstAt, firstAt + 0.25, 7, 15.25];
      const story = { minutes: 20, atFirst, isRefused: isFirst, laterAt, status };
      const { longestS, wasOpen } = await play(world, deliverer, story);
      expect(wasOpen).toBe(true);
      expect(longestS).toBeLessThan(2 * COOLDOWN_S + slackS);
    });

    test("a wrong key opens the breaker, and everything arrives after the repair", async () => {
      await using world = await open();
      const isRefused = (_: Dispatch, minute: number): boolean => minute < 10;
      const story = { minutes: 16, atFirst: 200, isRefused, laterAt: [] };
      const { refusals, wasOpen } = await play(world, deliverer, { ...story, status: 400 });
      expect(wasOpen).toBe(true);
      // Fifty open it while three more are running. Then there is one probe for each cooldown.
      expect(refusals).toBeLessThanOrEqual(53 + 10);
      expect(await world.count("dispatch_outbox WHERE status = 'delivered'")).toBe(200);
    });
  });
});
