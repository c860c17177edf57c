/** Of a backlog that it only samples, `status` ranks nothing. */
import { expect, setDefaultTimeout } from "bun:test";
import { ERRORS_READ, EXACT_BACKLOG } from "../../../src/store/blockers.ts";
import { many, TOUCHY } from "../../fixtures/store/reading.ts";
import { customers, fail, holdAll } from "../../fixtures/store/trouble.ts";
import { forEachEngine } from "../../support/engines.ts";
import type { World } from "../../support/world.ts";
import { scenariosIn } from "./desk.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(120_000);

const EXAMPLES = "These are examples, not necessarily the largest.";

function addBacklog(world: World, to: string, count: number, dueInS = 0): Promise<unknown> {
  const id = world.engine === "sqlite" ? "lower(hex(randomblob(16)))" : "md5(random()::text)";
  return world.sql(
    `INSERT INTO dispatch_outbox (id, kind, deliver_to, payload, next_attempt_at, created_at, updated_at)
     WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < ${count})
     SELECT ${id}, 'ping', '${to}', '{}', ${world.now + dueInS}, ${world.now}, ${world.now} FROM g`,
  );
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));
  const withError = "circuit breaker is open for a\n    HTTP 502\n";

  scenario("a sample gives examples, and the number of open breakers", async (desk, world) => {
    await fail(world, customers("c", 400), "HTTP 502", TOUCHY);
    await world.enqueueAll(customers("c", 5, 200));
    await addBacklog(world, "c9", EXACT_BACKLOG - 1_400, 1);
    await desk.register();
    expect(await desk.status(1)).toContain("400 destinations\n    8601 to c9: HTTP 502\n");

    await addBacklog(world, "c9", 1, 1);
    const screen = await desk.everywhere(1);
    expect(screen).toMatch(
      /: 400 circuit breakers are open\n( {4}to c\d+: HTTP 502\n){3} {4}These/,
    );
    expect(screen).not.toContain("more with");
    expect((await desk.overview()).troubles).toMatchObject([
      { groups: [{ count: "" }, { count: "" }, { count: "" }], more: EXAMPLES },
    ]);
  });

  scenario(
    "open breakers that the sample lacks are counted in all sources",
    async (desk, world) => {
      await using shop = await open();
      desk.configure({ sources: { shop: shop.path } });
      await fail(shop, [{}], "HTTP 502", TOUCHY);
      const last = many(5, (at) => ({ deliver_to: `c${at}`, max_attempts: 1 }));
      await fail(world, last, "HTTP 502", TOUCHY);
      await addBacklog(world, "c0", EXACT_BACKLOG + 1);
      const screen = await desk.status(1);
      expect(screen).toContain(": 6 circuit breakers are open\n    to c0");
      // Dead letters are not sampled.
      expect(screen).toContain("and 2 more with 2 messages");
    },
  );

  scenario("sampled failures and holds are examples too", async (desk, world) => {
    await fail(world, customers("f", 2, 30), "HTTP 500");
    await world.enqueueAll(customers("h", 5));
    await holdAll(world, customers("h", 5));
    await addBacklog(world, "h4", EXACT_BACKLOG);
    await desk.register();
    const screen = await desk.everywhere(0);
    expect(screen.split(EXAMPLES)).toHaveLength(3);
    expect(screen).not.toMatch(/^ +(at least|and) /m);
  });

  scenario("a breaker keeps its error anywhere in a large backlog", async (desk, world) => {
    await fail(world, [{ deliver_to: "a" }], "HTTP 502", TOUCHY);
    await fail(world, customers("z", 4, ERRORS_READ / 4), "HTTP 500");
    await addBacklog(world, "a", EXACT_BACKLOG);
    await desk.register();
    expect(await desk.status(1)).toContain(withError);
    await addBacklog(world, "a", ERRORS_READ, 86_400);
    await addBacklog(world, "a", ERRORS_READ, 1);
    expect(await desk.status(1)).toContain(withError);
  });

  scenario("a breaker keeps its error while it is probed", async (desk, world) => {
    await fail(world, [{ deliver_to: "a" }], "HTTP 502", TOUCHY);
    await world.advanceClock(600);
    await addBacklog(world, "a", EXACT_BACKLOG + 1);
    await desk.register();
    expect(await world.claim({}, TOUCHY)).toMatchObject([{ seq: 1 }]);
    expect(await desk.status(1)).toContain(withError);
  });
});
