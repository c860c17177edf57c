/**
 * Whole worlds: runners, senders, programs, operators and consumers share a database, and anything
 * can go wrong.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import * as fc from "fast-check";
import { production } from "./production.ts";
import { formatScenario } from "./scenario/format.ts";
import { newDatabase } from "./scenario/database.ts";
import { OWN_WORLDS, SEED } from "./scenario/faults.ts";
import { KEPT } from "./scenario/kept.ts";
import { play } from "./scenario/play.ts";
import { scenariosOf } from "./scenario/scenarios.ts";
import type { Scenario } from "./scenario/actions.ts";
import { type ThemeName, THEMES } from "./scenario/themes.ts";
import { player, worlds } from "./scenario/worlds.ts";
import { scaled } from "../support/long.ts";

setDefaultTimeout(300_000);

const code = await production();
const themes = Object.keys(THEMES) as ThemeName[];
const scenarios = scenariosOf();

test("in random scenarios no message is lost, late, out of order or unaccounted for, and all work ends", async () => {
  const theme = themes.filter((name) => !(name in OWN_WORLDS));
  const { failure } = await worlds(code, {
    count: scaled(500),
    seed: 20_261_129,
    theme,
    shorten: true,
  });
  expect(failure?.text ?? null).toBeNull();
});

test.each(Object.entries(OWN_WORLDS))("the same holds for the theme %s", async (name, count) => {
  const { failure } = await worlds(code, {
    count: scaled(count),
    seed: SEED,
    theme: name as ThemeName,
    shorten: true,
  });
  expect(failure?.text ?? null).toBeNull();
});

test("a scenario is deterministic, down to the last transition", async () => {
  const some = await fc.sample(scenarios, { numRuns: 6, seed: 7 });
  const [one, other] = await Promise.all([journals(some), journals(some)]);
  expect(one.join().length).toBeGreaterThan(10_000);
  expect(other).toEqual(one);
});

async function journals(some: readonly Scenario[]): Promise<string[]> {
  const reported: string[] = [];
  for (const scenario of some) reported.push(await journal(scenario));
  return reported;
}

/** Returns everything that was recorded about the tables. */
async function journal(scenario: Scenario): Promise<string> {
  const db = newDatabase(code);
  await play(db, code, scenario);
  return JSON.stringify(db.query("SELECT * FROM sim_seen ORDER BY n").all());
}

describe("scenarios that once went wrong", () => {
  const one = player(code);
  test.each(Object.entries(KEPT))("%s", async (_, scenario) => {
    await one(scenario);
  });
});

test("a scenario is printed in sentences", async () => {
  const [scenario] = await fc.sample(scenarios, { numRuns: 1, seed: 3 });
  expect(scenario === undefined ? "" : formatScenario(scenario)).toMatch(
    /^ +first {2}\d runners, with .*\n +\d+\.\d{3} s {2}[a-z]/,
  );
});
