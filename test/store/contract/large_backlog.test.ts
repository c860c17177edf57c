/** A backlog that is too large to read whole still shows every reason for waiting. */
import { expect, test } from "bun:test";
import { dueText } from "../../../src/diagnostics/overview.ts";
import { dueCount } from "../../../src/store/blockers.ts";
import { HOLD } from "../../fixtures/store/changes.ts";
import { forEachEngine } from "../../support/engines.ts";
import { FAILED, only, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

const OPTIONS = {
  faultyKinds: ["broken", "unset"],
  faultyDestinations: ["no secret"],
  soundKinds: [],
  isDefaultRouteFaulty: false,
};
const EACH = 5_100;

/** Adds a due and a scheduled backlog, whose times and destinations surround all others. */
function addBacklog(world: World): Promise<unknown> {
  const id = world.engine === "sqlite" ? "printf('f%031x', n)" : "md5(n::text)";
  return world.sql(
    `INSERT INTO dispatch_outbox (id, kind, deliver_to, payload, next_attempt_at, created_at, updated_at)
     WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < ${2 * EACH})
     SELECT ${id}, 'ping', 'a' || (n % 999), '{}', ${T0} + CASE n % 2 WHEN 0 THEN -9 ELSE 3 END, 0, 0
     FROM g`,
  );
}

test("a due count is exact unless both sides reach the limit, and then it is labelled", () => {
  const text = (due: number, later: number): string =>
    dueText(
      { waiting: 50_000, sending: 0, nextDueAt: 1, ...dueCount(50_000, due, later) },
      { now: 0 },
    );
  expect(text(7, 10_000)).toStartWith("7 ");
  expect(text(10_000, 7)).toStartWith("49993 ");
  expect(text(10_000, 10_000)).toStartWith("at least 10000 ");
});

forEachEngine((open, engine) => {
  test("a rate-limited destination is a group of its own, with the end of its pause", async () => {
    await using world = await open();
    await world.enqueue();
    await world.settle(only(await world.claim()), {
      ...FAILED,
      throttled: true,
      retryAfterMs: 5_000,
    });
    await world.enqueueAll([{}, { deliver_to: "other" }]);
    expect(await world.store.waitingGroups(OPTIONS)).toMatchObject([
      { count: 2, first: { paced_until: T0 + 5 } },
      { count: 1, first: { paced_until: null } },
    ]);
  });

  test("single problems are found among 10,000 healthy messages", async () => {
    await using world = await open();
    await world.enqueue({ deliver_to: "failing", ordering_key: "o" });
    await world.settle(only(await world.claim()), FAILED);
    await world.enqueue({ deliver_to: "open", max_attempts: 1 });
    const circuit = { failures: 1, cooldownS: 60 };
    await world.settle(only(await world.claim()), FAILED, { circuit });
    await world.enqueue({ deliver_to: "running" });
    await world.claim();
    await world.enqueueAll([
      { deliver_to: "behind", ordering_key: "o" },
      { deliver_to: "open" },
      { deliver_to: "held" },
      { deliver_to: "no secret" },
      { deliver_to: "held key", ordering_key: "h" },
      { deliver_to: "late", expires_at: T0 + 1 },
      { deliver_to: "no command", kind: "broken" },
      { deliver_to: "no command later", kind: "unset", not_before: T0 + 99 },
    ]);
    await world.store.hold({ deliverTo: "held", kind: null, orderingKey: null }, HOLD);
    await world.store.hold({ deliverTo: null, kind: null, orderingKey: "h" }, HOLD);
    await world.advanceClock(2);
    const exact = await world.store.waitingGroups(OPTIONS);
    expect(exact.map(({ isLowerBound }) => isLowerBound)).toEqual(Array(10).fill(undefined));

    await addBacklog(world);
    const sampled = await world.store.waitingGroups(OPTIONS);
    if (engine === "postgres") expect(await world.count("dispatch_uncounted")).toBe(0);
    expect(sampled).toHaveLength(exact.length + 2);
    for (const group of exact) expect(sampled).toContainEqual({ ...group, isLowerBound: true });
    expect(sampled.reduce((sum, { count }) => sum + count, 0)).toBeLessThan(EACH);
    expect(await world.store.waiting()).toMatchObject({ count: 2 * EACH + 9, due: EACH + 7 });
    await world.advanceClock(2);
    expect((await world.store.waiting()).due).toBe(2 * EACH + 7);
  });
});
