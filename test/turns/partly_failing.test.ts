/** A receiver that fails only some messages gets the others promptly, and one that is down is spared. */
import { describe, expect, test } from "bun:test";
import type { Outcome } from "../../src/core/dispatch.ts";
import { Cron } from "../fixtures/store/cron.ts";
import { times } from "../fixtures/store/guards.ts";
import { forEachEngine } from "../support/engines.ts";
import { CLAIM, FAILED, OK, only, type World } from "../support/world.ts";
import { sample } from "../support/long.ts";

const SETTINGS = { notify_template: ["send"], catch_up: true };
const event = (kind: string) => ({ kind, max_attempts: 149 });

interface Receiver {
  readonly badAtFirst?: number;
  readonly isBad?: (step: number) => boolean;
  readonly isDown?: (step: number) => boolean;
}

/** Enqueues an event every 15 seconds. A run of cron comes just before a cooldown would end. */
async function play(world: World, receiver: Receiver, stepsPerRun: number, minutes: number) {
  const { badAtFirst = 0, isBad = () => false, isDown = () => false } = receiver;
  const cron = new Cron(world, SETTINGS);
  const waitingSince = new Map<number, number>();
  let [lastDown, longest] = [0, 0];
  cron.answers["bad"] = FAILED;
  await world.enqueueAll(times(badAtFirst, () => event("bad")));
  for (let step = 0; step < minutes * 4; step += 1) {
    await world.advanceClock(14.999);
    const { seq } = await world.enqueue(event(isBad(step) ? "bad" : "good"));
    if (!isBad(step)) waitingSince.set(seq, step);
    if (isDown(step)) lastDown = step;
    cron.answers["good"] = isDown(step) ? FAILED : OK;
    longest = Math.max(longest, step - Math.max(lastDown, Math.min(...waitingSince.values())));
    if (step % stepsPerRun === 0) for (const each of await cron.run()) waitingSince.delete(each);
  }
  return { minutes: longest / 4, failed: failuresOf(cron) };
}

const failuresOf = ({ sent }: Cron): number => sent.filter((it) => it.outcome === "failed").length;

const DELIVERERS = [
  ["cron", 4],
  ["a runner", 1],
] as const;

forEachEngine((open, engine) => {
  describe.each(sample(engine === "sqlite" ? 2 : 1, DELIVERERS))("under %s", (_, stepsPerRun) => {
    test.each<[string, Receiver, number]>([
      ["a burst of bad events", { badAtFirst: 100 }, 100],
      [
        "bad events and an outage",
        { isBad: (n) => n % 5 === 0, isDown: (n) => n > 60 && n <= 72 },
        20,
      ],
    ])("healthy events wait three minutes at most after %s", async (__, receiver, bad) => {
      await using world = await open();
      const { minutes, failed } = await play(world, receiver, stepsPerRun, 25);
      expect(minutes).toBeLessThanOrEqual(3);
      // The backoff alone allows five attempts in that time.
      expect(failed).toBeLessThanOrEqual(bad * 6);
    });

    test("a receiver that is down gets one request after each cooldown", async () => {
      await using world = await open();
      const { failed } = await play(world, { isDown: () => true }, stepsPerRun, 20);
      expect(failed).toBeLessThanOrEqual(5 + 20);
    });
  });

  test("one earlier failure does not make an outage doubtful", async () => {
    await using world = await open();
    const { failed } = await play(world, { isDown: (step) => step !== 1 }, 1, 20);
    expect(failed).toBeLessThanOrEqual(5 + 20);
  });

  test("the victims of an outage are caught up, although the oldest and the newest are bad", async () => {
    await using world = await open();
    const cron = new Cron(world, { ...SETTINGS, backoff: { base: "10m", jitter: 0 } });
    cron.answers["bad"] = FAILED;
    await world.enqueueAll(["bad", "bad"].map(event));
    await cron.minutes(2);
    await world.enqueue(event("good"));
    await cron.minutes(19);
    cron.answers["good"] = FAILED;
    await world.enqueueAll(["good", "good", "bad"].map(event));
    await cron.minutes(2);
    cron.answers["good"] = OK;
    await world.enqueue(event("good"));
    expect(await cron.minutes(1)).toEqual([7, 4, 5]);
  });

  test("an untried message of another runner's kind ends no cooldown", async () => {
    await using world = await open();
    const limits = { kinds: new Map([["other", null]]), atMost: 1 };
    await world.enqueueAll(["a", "b", "other"].map(event));
    const pass = async (outcome: Outcome) => {
      await world.advanceClock(3_600);
      const claim = only(await world.claim(limits));
      const options = {
        circuit: { failures: 1, cooldownS: 60 },
        claim: { ...CLAIM, ...limits, atMost: 0 },
      };
      return (await world.settle(claim, outcome, options)).circuit;
    };
    expect([await pass(FAILED), await pass(OK), await pass(FAILED)]).toEqual([
      "opened",
      "closed",
      "opened",
    ]);
    await world.enqueue({ not_before: world.now + 3_000 });
    expect(await pass(FAILED)).toBe("probing");
  });

  test.each([
    [7, 2],
    [8, 6],
  ])("with %i attempts left, %i untried probes need no cooldown", async (max_attempts, probes) => {
    await using world = await open();
    const cron = new Cron(world, { notify_template: ["send"], per_destination: 1 });
    await world.enqueueAll(times(30, () => ({ kind: "good", max_attempts })));
    cron.answers["good"] = () => (cron.sent.length === 5 ? OK : FAILED);
    await cron.minutes(2);
    expect(failuresOf(cron)).toBe(5 + 5 + probes);
  });

  test.each([8, 10])("a brief recovery uses up no message's %i attempts", async (max_attempts) => {
    await using world = await open();
    const backoff = { base: "1s", max: "30s", jitter: 0 };
    const cron = new Cron(world, { notify_template: ["send"], per_destination: 1, backoff });
    await world.enqueueAll(times(12, () => ({ kind: "good", max_attempts })));
    cron.answers["good"] = () => ([7, 8].includes(cron.sent.length) ? OK : FAILED);
    for (let minute = 0; minute < 30; minute += 1) {
      await world.enqueue({ kind: "good", max_attempts });
      await cron.minutes(1);
    }
    expect(Math.max(...cron.sent.map(({ attempt }) => attempt))).toBeLessThan(max_attempts - 2);
  });

  /** Lets the receiver accept a single probe of this backlog. */
  async function backForAMoment(world: World, backlog: number, settings: object = {}) {
    const cron = new Cron(world, { ...SETTINGS, backoff: { base: "10m", jitter: 0 }, ...settings });
    await world.enqueueAll(times(backlog, () => event("good")));
    cron.answers["good"] = FAILED;
    await cron.minutes(10);
    cron.sent.length = 0;
    await world.enqueue(event("good"));
    cron.answers["good"] = () => (cron.sent.length === 0 ? OK : FAILED);
    expect(await cron.minutes(1)).toHaveLength(1);
    return cron;
  }

  test.each([{}, { per_destination: 1 }])(
    "a receiver that is back for a moment is not sent its backlog: %j",
    async (settings) => {
      await using world = await open();
      const cron = await backForAMoment(world, 400, settings);
      expect(failuresOf(cron)).toBeLessThanOrEqual(25);
      await cron.minutes(40);
      expect(failuresOf(cron)).toBeLessThanOrEqual(100 + 40);
      const before = failuresOf(cron);
      await cron.minutes(5);
      expect(failuresOf(cron) - before).toBe(5);
    },
  );

  test.each([
    [6, 0],
    [6, 5],
    [60, 0],
    [60, 5],
  ])(
    "a backlog of %i is caught up when it is really back, %i minutes later",
    async (size, wait) => {
      await using world = await open();
      const cron = await backForAMoment(world, size);
      await cron.minutes(wait);
      expect(await world.count("dispatch_outbox WHERE status = 'pending' AND attempt > 1")).toBe(0);
      cron.answers["good"] = OK;
      await world.enqueue(event("good"));
      await cron.minutes(1);
      expect(await world.count("dispatch_outbox WHERE status <> 'delivered'")).toBe(0);
    },
  );
});
