/** A runner keeps its retention stored, so that the defaults of others delete nothing early. */
import { expect, test } from "bun:test";
import type { Plan } from "../../../../src/runner/plan.ts";
import { Retention } from "../../../../src/runner/tasks/retention.ts";
import {
  PublishedRetention,
  retentionOf,
} from "../../../../src/runner/tasks/retention_settings.ts";
import { SqliteWorld } from "../../../support/engines.ts";

const STORED = [{ period: "deliveredS", keptS: 90 * 86_400 }] as const;

function keeping(days: number): Plan {
  return retentionOf((name) => (name === "delivered" ? days * 86_400 : undefined)) as Plan;
}

test("a period that another runner has removed is stored again after a minute", async () => {
  await using world = new SqliteWorld();
  const task = new PublishedRetention(world.deps.clock);
  const plan = keeping(90);
  const storedAfter = async (seconds: number): Promise<unknown> => {
    await world.advanceClock(seconds);
    if (task.isDue(plan, "before claim")) await task.run(world.store, plan);
    return world.store.retentionSettings();
  };
  expect(await storedAfter(0)).toEqual(STORED);
  await world.store.changeRetentionSettings([], STORED);
  expect(await storedAfter(59)).toEqual([]);
  expect(await storedAfter(1)).toEqual(STORED);
});

test("a reloaded period is stored before the next claim", async () => {
  await using world = new SqliteWorld();
  const task = new PublishedRetention(world.deps.clock);
  await task.run(world.store, keeping(60));
  expect(task.isDue(keeping(90), "before claim")).toBe(true);
});

test("a worker reports unknown periods once, however often it sweeps", async () => {
  await using world = new SqliteWorld();
  await world.sql("UPDATE dispatch_figures SET had_runner = 1");
  const events: unknown[] = [];
  const task = new Retention({ ...world.deps, onEvent: (event) => events.push(event) });
  const plan = { ...retentionOf(() => undefined), followsRunner: true } as Plan;
  for (let sweeps = 0; sweeps < 3; sweeps += 1)
    await task.run(world.store, plan, { source: { name: "default" } });
  expect(events).toEqual([{ kind: "retention unknown", source: "default" }]);
});
