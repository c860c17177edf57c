/** What `status`, `show`, `ls` and the dashboard say of a rate limit pause or a missing worker. */
import { expect, setDefaultTimeout } from "bun:test";
import { ownHolder } from "../../../src/platform/host.ts";
import { fixesOn, stepsOfFixes } from "../../../src/web/page/steps.ts";
import { forEachEngine } from "../../support/engines.ts";
import { FAILED, type World } from "../../support/world.ts";
import { type Desk, scenariosIn } from "./desk.ts";
import { attempted, failOften, OPENS, refusal, Sender } from "./waiting_causes.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(60_000);

const UNTIL = /rate limited until (?:[\d-]+ )?\d\d:\d\d/;
const RESUME = "resume --to seat-1";

const commandsIn = (screen: string): string[] =>
  Array.from(screen.matchAll(/: {2,}outbox (.*)/g), ([, command]) => command);
const output = async (desk: Desk, line: string): Promise<string> =>
  (await desk.runLineUnchecked(line)).stdout;

async function started(world: World, isWorker = false): Promise<Sender> {
  const sender = new Sender(world, isWorker);
  await sender.start();
  return sender;
}

/** Runs the commands of `status`, except `cancel`, beside a runner. Returns the backlog. */
async function leftAfterAdvice(desk: Desk, world: World, sender: Sender): Promise<number> {
  for (const command of commandsIn(await desk.status(0))) {
    if (command.startsWith("cancel")) continue;
    await world.advanceClock(0.1);
    expect(await desk.runLineUnchecked(command)).toMatchObject({ code: 0 });
    await sender.deliver();
  }
  return (await world.store.metrics()).depth;
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const pauseS of [5, 3_600])
    scenario(`a pause of ${pauseS}s is named, also after a retry`, async (desk, world) => {
      await attempted(world, {}, refusal(pauseS));
      await started(world);
      expect(commandsIn(await desk.everywhere(0))).toEqual([RESUME, "retry 1"]);
      expect(commandsIn(await output(desk, "show 1"))).toEqual([RESUME, "retry 1", "cancel 1"]);
      for (const line of ["status", "show 1", "ls"])
        expect(await output(desk, line)).toMatch(UNTIL);

      const retried = await desk.runLineUnchecked("retry 1");
      expect(retried).toMatchObject({ code: 0, stderr: expect.stringContaining(RESUME) });
      const screen = await desk.everywhere(0);
      expect(screen).toStartWith("Some messages are rate limited.");
      expect(commandsIn(screen)).toEqual([RESUME]);
    });

  scenario("a pause that has ended is not reported", async (desk, world) => {
    await attempted(world, {}, refusal(3_600));
    await world.advanceClock(3_600);
    await started(world);
    expect(await desk.status(0)).not.toMatch(/rate limited|resume/);
  });

  scenario("a wait for pace is no pause", async (desk, world) => {
    await world.enqueueAll([{}, {}]);
    await started(world);
    for (const row of await world.claim({ paceS: 3_600 })) await world.settle(row);
    const screen = await desk.status(0);
    expect(screen).toStartWith("All is well.");
    expect(commandsIn(screen)).toEqual([]);
  });

  scenario("a message that keeps failing needs attention in a pause too", async (desk, world) => {
    await attempted(world, {}, FAILED);
    await failOften(world, refusal(3_600));
    await world.enqueue();
    await started(world);
    expect(await desk.everywhere(1)).toMatch(UNTIL);
  });

  scenario("one problem has all messages of a pause, and no others", async (desk, world) => {
    await attempted(world, { deliver_to: "other" }, FAILED);
    await attempted(world, {}, FAILED);
    await attempted(world, {}, refusal(3_600));
    await world.enqueue();
    const sender = await started(world);

    const screen = await desk.status(0);
    expect(screen).toContain("3 messages are waiting: seat-1 is rate limited until");
    expect(screen).toContain("1 message is waiting: attempt 1/8 failed for other");
    await desk.runLineUnchecked("cancel 1");
    expect(await leftAfterAdvice(desk, world, sender)).toBe(0);
  });

  scenario("the pause of a key's first message is listed once", async (desk, world) => {
    await attempted(world, { ordering_key: "k" }, refusal(3_600));
    await world.enqueue({ ordering_key: "k" });
    const sender = await started(world);
    expect(await desk.status(0)).toMatch(UNTIL);
    expect(await leftAfterAdvice(desk, world, sender)).toBe(0);
  });

  scenario("a pause hides no expiry", async (desk, world) => {
    await attempted(world, { expires_at: world.now + 600 }, refusal(3_600));
    await world.enqueue();
    await started(world);
    for (const line of ["status", "show 1", "ls"])
      expect((await output(desk, line)).match(/expires in 10m/g)).toHaveLength(1);
  });

  scenario("a pause hides no longer backoff", async (desk, world) => {
    await attempted(world, {}, { ...FAILED, retryAfterMs: 7_200_000 });
    await attempted(world, { max_attempts: 1 }, refusal(120));
    await started(world);
    for (const line of ["status", "show 1", "ls"])
      expect(await output(desk, line)).toContain("in 2h");
  });

  scenario("a pause hides no longer pace", async (desk, world) => {
    await started(world);
    await world.enqueue();
    for (const row of await world.claim({ paceS: 600 })) await world.settle(row, refusal(120));
    expect(await desk.status(0)).toMatch(/until \S+10:00\n.*ends in 2m.*pace.* in 10m/s);
  });

  scenario("retry names a pause that hides behind a breaker", async (desk, world) => {
    await attempted(world, {}, FAILED, OPENS);
    await world.advanceClock(61);
    for (const row of await world.claim()) await world.settle(row, refusal(3_600));
    await started(world);
    expect((await desk.runLineUnchecked("retry 1")).stderr).toMatch(UNTIL);
  });

  scenario("a backoff after the cooldown hides no missing worker", async (desk, world) => {
    await attempted(world, {}, { ...FAILED, retryAfterMs: 600_000 }, OPENS);
    await (await started(world, true)).stop();
    await world.advanceClock(60);
    expect(await desk.everywhere(1)).toContain("1 message is waiting: no worker is running");
  });

  for (const count of [3, 4, 51])
    scenario(
      `the advice for ${count} paused destinations sends everything`,
      async (desk, world) => {
        await world.enqueueAll(Array.from({ length: count }, (_, n) => ({ deliver_to: `d${n}` })));
        for (const row of await world.claim()) await world.settle(row, refusal(3_600));
        const sender = await started(world);
        expect(await desk.status(0)).toMatch(/rate limited.* until \d/s);
        expect(await leftAfterAdvice(desk, world, sender)).toBe(0);
      },
    );

  for (const [scope, endsHold] of [
    ["--to seat-1", true],
    ["--to seat-1 --kind other", false],
  ])
    scenario(`the advice for a pause keeps the hold ${scope}`, async (desk, world) => {
      await attempted(world, { expires_at: world.now + 5 }, refusal(3_600));
      await desk.runLineUnchecked(`hold ${scope}`);
      await world.advanceClock(6);
      const screen = await output(desk, "show 1");
      expect(screen).toMatch(UNTIL);
      expect(commandsIn(screen).includes(RESUME)).toBe(!endsHold);
    });

  scenario("the dashboard and a dry run know that resume ends a pause", async (desk, world) => {
    await attempted(world, {}, refusal(3_600));
    await started(world);
    expect(await output(desk, `${RESUME} --dry-run`)).toContain("pause for seat-1 would be ended");

    const { troubles, destinations } = await desk.overview();
    expect(destinations).toMatchObject([{ state: "rate limited, 1h left" }]);
    await desk.runLineUnchecked("hold --to seat-1");
    expect(await desk.press(stepsOfFixes(fixesOn(null, troubles[0]))[0])).toEqual([
      "The rate limit pause will end",
      "The rate limit pause for seat-1 ended",
    ]);
    expect([await world.store.pauses(), (await world.store.holds()).length]).toEqual([[], 1]);
  });

  scenario(
    "after the cooldown, only the kind without a worker is said to lack one",
    async (desk, world) => {
      await attempted(world, { kind: "mail" }, FAILED, OPENS);
      await world.advanceClock(45);
      await world.enqueueAll([{}, {}]);
      await (await started(world, true)).stop();
      await started(world);

      await world.advanceClock(14);
      expect(await desk.everywhere(1)).toContain("3 messages are waiting: circuit breaker is open");
      await world.advanceClock(1);
      await started(world);
      const screen = await desk.everywhere(1);
      expect(screen).toContain("2 messages are waiting: no worker is running for kind ping");
      expect(screen).toContain("1 message is waiting: circuit breaker is open");
      for (const line of ["ls", "show 2"]) expect(await output(desk, line)).toContain("no worker");
    },
  );

  scenario(
    "another runner has two minutes after the cooldown to send a probe",
    async (desk, world) => {
      await attempted(world, { kind: "theirs" }, FAILED, OPENS);
      await world.enqueue({ kind: "theirs" });
      const causeAfter = async (seconds: number): Promise<string> => {
        await world.advanceClock(seconds);
        await started(world);
        return output(desk, "show 2");
      };
      expect(await causeAfter(179)).toContain("circuit breaker is open");
      expect(await causeAfter(2)).toContain("no runner is handling kind theirs");

      await world.enqueue();
      await world.claim({ kinds: new Map([["theirs", null]]) }, { holder: ownHolder() });
      expect(await causeAfter(0)).toContain("circuit breaker is open");
    },
  );
});
