/**
 * Plays the same random operations on both engines, and compares every answer and the history.
 * TEST_SEEDS says how many scenarios of each sort are played.
 */
import { describe, expect, test } from "bun:test";
import { PostgresWorld } from "../../support/postgres_world.ts";
import { beginBookmark } from "../../fixtures/postgres/bookmark.ts";
import { withEveryPassAside } from "../../fixtures/store/aside.ts";
import {
  FeatureScenario,
  UnfinishedKeyScenario,
} from "../../fixtures/store/comparison/features.ts";
import { LifecycleScenario } from "../../fixtures/store/comparison/lifecycle.ts";
import type { Scenario } from "../../fixtures/store/comparison/scenario.ts";
import { TenantScenario } from "../../fixtures/store/comparison/tenants.ts";
import { SqliteWorld } from "../../support/engines.ts";
import { times } from "../../fixtures/store/guards.ts";
import type { World } from "../../support/world.ts";
import { scaled } from "../../support/long.ts";

/** The engines draw these in different orders. The payload contains some of them. */
const DRAWN = new Set(["lock_token", "ack_token", "payload"]);
const ID = /d0[0-9a-f]{30}/g;
const HISTORY = `SELECT o.seq, t.previous_status, t.status, t.reason_code, t.reason_summary,
    t.source, t.actor, t.metadata, t.created_at
  FROM status_transitions t JOIN dispatch_outbox o ON o.id = t.entity_id ORDER BY o.seq, t.id`;

const seeds = (count: number): number[] =>
  times(Number(process.env["TEST_SEEDS"] ?? scaled(count)), (n) => n + 1);

test.each(seeds(4))("both engines give the same answers in scenario %d", (seed) =>
  compare((world) => new LifecycleScenario(world, seed), 200),
);

/** These seeds find faults of test/postgres/planted, so they always run. */
const FINDING_FAULTS = [4, 7, 9, 11, 21];

test.each([...new Set([...seeds(24), ...FINDING_FAULTS])])(
  "both engines give the same answers in scenario %d of the features",
  (seed) => compare((world) => new FeatureScenario(world, seed), 300),
);

test.each(seeds(6))("both engines agree on keep_while_unfinished with seed %d", (seed) =>
  compare((world) => new UnfinishedKeyScenario(world, seed), 300),
);

test.each(seeds(2))("both engines claim the same among many tenants, with seed %d", (seed) =>
  compare((world) => new TenantScenario(world, seed), 12),
);

describe.each(["sqlite", "postgres"])("with every lane set aside on %s alone", (engine) => {
  const prepared = (world: World): World =>
    world.engine === engine ? withEveryPassAside(world) : world;
  test.each(seeds(2))("the answers are the same in scenario %d", (seed) =>
    compare((world) => new LifecycleScenario(prepared(world), seed), 200),
  );
  test.each(seeds(6))("the answers are the same in scenario %d with all settings", (seed) =>
    compare((world) => new FeatureScenario(prepared(world), seed), 300),
  );
});

describe("with a bookmark on PostgreSQL", () => {
  test.each(seeds(2))("the answers are the same in scenario %d", (seed) =>
    compare((world) => new LifecycleScenario(world, seed), 200, beginBookmark),
  );
  test.each(seeds(6))("the answers are the same in scenario %d with all settings", (seed) =>
    compare((world) => new FeatureScenario(world, seed), 300, beginBookmark),
  );
  test.each(seeds(1))("the claims are the same among many tenants, with seed %d", (seed) =>
    compare((world) => new TenantScenario(world, seed), 12, beginBookmark),
  );
});

async function compare(
  scenarioIn: (world: World) => Scenario,
  steps: number,
  prepare?: typeof beginBookmark,
): Promise<void> {
  await using sqlite = new SqliteWorld();
  await using postgres = await PostgresWorld.open();
  await prepare?.(postgres.client);
  const [reference, other] = [scenarioIn(sqlite), scenarioIn(postgres)];
  const [ofSqlite, ofPostgres] = [comparable(), comparable()];
  for (let step = 0; step < steps; step++)
    expect(ofPostgres(await other.step()), `step ${step}`).toEqual(
      ofSqlite(await reference.step()),
    );
  expect(ofPostgres(await postgres.sql(HISTORY))).toEqual(ofSqlite(await sqlite.sql(HISTORY)));
  expect(await metricsOf(postgres)).toEqual(await metricsOf(sqlite));
  expect(await postgres.breaches()).toEqual([]);
  expect(await sqlite.breaches()).not.toContainEqual(
    expect.objectContaining({ what: "the lane is not listed" }),
  );
}

/** SQLite knows a lost last attempt by a change of the holder, and a scenario has only one. */
async function metricsOf({ store }: World): Promise<unknown> {
  const metrics = await store.metrics();
  const attempts = metrics.attempts.flatMap(({ kind, result, count }) =>
    times(count, () => `${kind} ${result === "max_attempts" ? "lost" : result}`),
  );
  return { ...metrics, attempts: attempts.toSorted() };
}

/** SQLite uses the number of a deleted hold again. */
const isRowId = (name: string, value: unknown): boolean =>
  name === "id" && typeof value === "number";

/** Returns a function that hides the tokens of one engine, and numbers its IDs as they appear. */
function comparable(): (answer: unknown) => unknown {
  const ids = new Map<string, string>();
  const numbered = (id: string): string => {
    if (!ids.has(id)) ids.set(id, `ID ${ids.size + 1}`);
    return ids.get(id) ?? id;
  };
  const hidden = (name: string, value: unknown): unknown =>
    DRAWN.has(name) || isRowId(name, value) ? value !== null : value;
  return (answer) => JSON.parse(JSON.stringify([answer], hidden).replace(ID, numbered));
}
