/**
 * Whole worlds: runners, senders, programs, operators and consumers share a database, and anything
 * can go wrong.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import fc from "fast-check";
import { production } from "./production.ts";
import { formatScenario } from "./story/format.ts";
import { newDatabase } from "./story/database.ts";
import { KEPT } from "./story/kept.ts";
import { play } from "./story/play.ts";
import { stories } from "./story/stories.ts";
import type { Story } from "./story/words.ts";
import { player, worlds } from "./story/worlds.ts";

setDefaultTimeout(120_000);

const code = await production();

test("in 250 worlds nothing is lost, sent too often, out of turn or unaccounted for, and all comes to rest", async () => {
  const { failure } = await worlds(code, { count: 250, seed: 20_261_129, shorten: true });
  expect(failure?.text ?? null).toBeNull();
});

test.each([
  ["settings change while commands run", "settings"],
  ["operators do not wait for the next attempt", "haste"],
  ["clocks jump by hours, and the machine sleeps or starts anew, while commands run", "hours"],
  ["starts are kept apart, and dead letters get alerts", "paced"],
] as const)("the same holds in 75 worlds whose %s", async (_, special) => {
  const { failure } = await worlds(code, { count: 75, seed: 20_261_217, special, shorten: true });
  expect(failure?.text ?? null).toBeNull();
});

test("the same story plays the same way, to the last move", async () => {
  const some = fc.sample(stories, { numRuns: 6, seed: 7 });
  const [one, other] = await Promise.all([journals(some), journals(some)]);
  expect(one.join().length).toBeGreaterThan(10_000);
  expect(other).toEqual(one);
});

async function journals(some: readonly Story[]): Promise<string[]> {
  const reported: string[] = [];
  for (const story of some) reported.push(await journal(story));
  return reported;
}

/** Returns everything that was recorded about the tables. */
async function journal(story: Story): Promise<string> {
  const db = newDatabase(code);
  await play(db, code, story);
  return JSON.stringify(db.query("SELECT * FROM sim_seen ORDER BY n").all());
}

describe("stories that once went wrong", () => {
  const one = player(code);
  test.each(Object.entries(KEPT))("%s", async (_, story) => {
    await one(story);
  });
});

test("a story is printed in sentences", () => {
  const [story] = fc.sample(stories, { numRuns: 1, seed: 3 });
  expect(story === undefined ? "" : formatScenario(story)).toMatch(
    /^ +first {2}\d runners\n +\d+\.\d{3} s {2}[a-z]/,
  );
});
