/** `status` and the overview name who is failing and why, and stay short, at any scale. */
import { expect, setDefaultTimeout } from "bun:test";
import { attempt, many, TOUCHY } from "../../fixtures/store/reading.ts";
import { T0 } from "../../support/basics.ts";
import { forEachEngine } from "../../support/engines.ts";
import { OK } from "../../support/world.ts";
import {
  customers,
  fail,
  failOften,
  holdAll,
  mixedTrouble,
  THROTTLED,
} from "../../fixtures/store/trouble.ts";
import { type Desk, scenariosIn } from "./desk.ts";
import { onceOnPostgres, sample } from "../../support/long.ts";

setDefaultTimeout(120_000);

async function entries(desk: Desk): Promise<{ why: string }[]> {
  return JSON.parse((await desk.runLineUnchecked("status --json")).stdout).troubles;
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const [what, message, code] of [
    ["failing messages", {}, 0],
    ["dead letters", { max_attempts: 1 }, 1],
  ] as const) {
    scenario(`${what} are grouped by destination and error`, async (desk, world) => {
      const to = (deliver_to: string, count: number) =>
        many(count, () => ({ ...message, deliver_to }));
      await fail(world, to("a", 2), "HTTP 500");
      await fail(world, to("b", 12), "HTTP 502");
      await desk.register();
      expect(await desk.everywhere(code)).toMatch(
        /\n +12 to b: HTTP 502\n +2 to a: HTTP 500\n +[A-Z]/,
      );
      await fail(world, to("b", 3), "HTTP 503");
      await fail(world, [...to("c", 1), ...to("d", 1)], "HTTP 504");
      expect(await desk.status(code)).toMatch(
        /12 to b: HTTP 502\n +3 to b: HTTP 503\n +2 to a: HTTP 500\n +and 2 more with 2 messages\n/,
      );
      const [card] = (await desk.overview()).troubles;
      expect(card?.groups?.[0]).toMatchObject({ count: "12", said: "HTTP 502", look: { to: "b" } });
    });

    scenario(`${what} with different traces of one error are one group`, async (desk, world) => {
      const trace = (n: number, error: string) => `Traceback:\n  File "a.py", line ${n}\n${error}`;
      await fail(
        world,
        many(70, () => message),
        ({ seq }) => trace(seq, seq > 60 ? "B: b" : "A: a"),
      );
      await desk.register();
      expect(await desk.status(code)).toMatch(
        /60 to seat-1: A: a …\n +10 to seat-1: B: b …\n +[A-Z]/,
      );
    });

    scenario(`${what} of one destination name it and the error`, async (desk, world) => {
      await fail(
        world,
        many(2, () => message),
        "HTTP 500",
      );
      await desk.register();
      expect(await desk.status(code)).toMatch(/\n2 .*seat-1.*\n +HTTP 500\n/);
    });
  }

  for (const count of sample(4, [3, 4, 50, 51, 40, 300]))
    scenario(`${count} open circuit breakers`, async (desk, world) => {
      await fail(world, customers("c", count), "HTTP 502", TOUCHY);
      await world.enqueueAll(many(2, () => ({ deliver_to: "c2" })));
      await desk.register();
      const screen = await desk.everywhere(1);
      const { troubles } = await desk.overview();
      expect(await entries(desk)).toHaveLength(Math.min(count, 51));
      expect(troubles).toHaveLength(count > 3 ? 1 : 3);
      if (count === 3) return expect(screen).toStartWith("3 problems need attention.");
      expect(screen).toStartWith("1 problem needs attention.");
      expect(screen).toContain(
        `${count + 2} messages are waiting: circuit breaker is open for ${count} destinations\n    3 to c2: HTTP 502\n`,
      );
      expect(screen).toContain(`and ${count - 3} more with ${count - 3} message`);
      expect(troubles[0]?.members).toHaveLength(Math.min(count, 50));
      await desk.paste(screen, "retry");
      expect(await world.store.circuits()).toEqual([]);
    });

  for (const count of sample(3, [50, 51, 52, 300]))
    scenario(`${count} holds hide nothing, and are all counted`, async (desk, world) => {
      await failOften(world, [{ deliver_to: "sick" }], "HTTP 500");
      await world.enqueueAll(customers("h", count, 3));
      await holdAll(world, customers("h", count));
      await desk.register();
      const screen = await desk.everywhere(1);
      expect(screen).toMatch(/\n\n1 message is waiting: attempt 4\/\d+ failed for sick/);
      expect(screen).toContain(`${3 * count} messages are waiting: ${count} holds`);
      expect((await entries(desk)).map(({ why }) => why).join()).not.toContain("New messages");
      await desk.runLineUnchecked("cancel 1");
      await world.enqueue({ deliver_to: "other" });
      expect(await desk.status(0)).toContain(`, ${3 * count} on hold.`);
      await desk.paste(screen, "resume");
      expect(await world.store.holds()).toEqual([]);
    });

  scenario("a stuck ordering key is found among many that are not", async (desk, world) => {
    const keyed = (key: string, count: number) => many(count, () => ({ ordering_key: key }));
    await failOften(world, keyed("stuck", 2), "HTTP 500");
    await fail(
      world,
      many(60).flatMap((_, at) => keyed(`k${at}`, 3)),
      "HTTP 502",
    );
    await desk.register();
    const screen = await desk.status(1);
    expect(screen).toContain("1 message is waiting: behind message 1 ");
    expect(screen).toContain(
      "120 messages are waiting: behind earlier messages of 60 ordering keys",
    );
  });

  scenario("paces, pauses and holds without messages take a few lines", async (desk, world) => {
    await desk.register();
    await attempt(world, customers("p", 70), THROTTLED);
    await world.enqueueAll(customers("s", 80, 2));
    for (const row of await world.claim({ paceS: 3_600 })) await world.settle(row, OK);
    await holdAll(world, customers("h", 90));
    const screen = await desk.everywhere(0);
    expect(screen).toStartWith("Some messages are rate limited.");
    expect(screen).toContain("150 messages are waiting: rate limited for 150 destinations");
    expect(screen).toContain("New messages will wait: 90 holds");
    expect(screen.split("\n").length).toBeLessThan(25);
  });

  scenario("the circuit breakers of a worker's kinds are summed up too", async (desk, world) => {
    await fail(world, customers("c", 60), "HTTP 502", TOUCHY);
    await world.store.reserveKinds(["ping"]);
    const screen = await desk.everywhere(1);
    expect(screen).toContain(
      "60 messages are waiting: circuit breaker is open for 60 destinations",
    );
    expect(screen).not.toMatch(/config edit|outbox run$/m);
  });

  scenario("problems of one sort in two databases have a fix for each", async (desk, world) => {
    await using shop = await open();
    desk.configure({ sources: { shop: shop.path } });
    for (const each of [world, shop]) await fail(each, customers("c", 2), "HTTP 502", TOUCHY);
    await shop.enqueue({ deliver_to: "c1" });
    const screen = await desk.status(1);
    expect(screen).toContain("is open for 2 destinations\n    2 to c1 in source shop: HTTP 502\n");
    expect(screen).toMatch(/retry --failing --source shop\n.*retry --failing\n/);
    const { remedies = [] } = (await desk.overview()).troubles.find((it) => it.members) ?? {};
    expect(remedies.map(({ terms }) => terms["source"])).toEqual(["shop", "default"]);
  });

  scenario("a count that stops at a cap says so", async (desk, world) => {
    await failOften(world, customers("w", 60), "HTTP 500");
    await world.advanceClock(86_400);
    expect(await desk.status(1)).toContain("At least 50 messages are waiting: no runner");
  });

  for (const each of sample(1, [15, 2]))
    scenario(
      `5,000 destinations with ${each} messages behind each breaker take 60 lines`,
      async (desk, world) => {
        await mixedTrouble(world, 5_000, each);
        await desk.register();
        const screen = await desk.everywhere(1);
        expect(screen.trimEnd().split("\n").length).toBeLessThanOrEqual(60);
        const atLeast = each === 15 ? "at least \\d+" : "500";
        expect(screen).toContain(
          each === 15
            ? "500 circuit breakers are open"
            : "circuit breaker is open for 500 destinations",
        );
        expect(screen).toMatch(new RegExp(`4 or more attempts failed for ${atLeast} destinations`));
        for (const text of ["dead letters in", "expired", "holds", "rate limited", "HTTP 502"])
          expect(screen).toContain(text);
        expect(screen).not.toContain("Not shown");
        expect((await desk.overview()).troubles.length).toBeLessThan(15);
      },
    );

  scenario(
    "the overview lists destinations with problems before busy ones",
    async (desk, world) => {
      await fail(world, [{ deliver_to: "dead", max_attempts: 1 }], "HTTP 500");
      await fail(world, [{ deliver_to: "open" }], "HTTP 500", TOUCHY);
      await fail(world, customers("f", 10, 2), "HTTP 500");
      await world.enqueueAll(customers("c", 25, 3).map((it) => ({ ...it, not_before: T0 + 999 })));
      const names = (await desk.overview()).destinations.map(({ to }) => to);
      expect(names.slice(0, 3)).toEqual(["open", "dead", "f0"]);
      expect(names).toHaveLength(20);
    },
  );

  scenario("the overview dates an open circuit breaker from its opening", async (desk, world) => {
    await fail(world, [{}], "HTTP 500");
    await world.advanceClock(120);
    await fail(world, [], "HTTP 500", TOUCHY);
    await world.advanceClock(30);
    expect((await desk.overview()).destinations).toMatchObject([
      { state: "circuit breaker open 30s" },
    ]);
  });
});
