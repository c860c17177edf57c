/** No bad day goes worse with today's library than with either of the last two releases. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { orLong } from "../../support/long.ts";
import { DAYS, SETTINGS } from "./days.ts";
import { type Measures, playDay, type Setup } from "./play.ts";
import { COMPARED, keysOf, placeOf, recordedDays, seedsOf, type Sort } from "./recorded.ts";
import { TOLERANCES, TRADES } from "./trades.ts";

const TODAY = join(import.meta.dir, "../../..");

type Play = (setup: Setup) => Measures | Promise<Measures>;

async function meanOf(play: Play, sort: Sort, seeds: readonly number[]): Promise<Measures> {
  const mean = { deadLetters: 0, longestWaitS: 0, failedRequests: 0, hangingSlots: 0 };
  for (const seed of seeds) {
    const measures = await play({ ...sort, seed });
    for (const name of keysOf(mean)) mean[name] += measures[name] / seeds.length;
  }
  return mean;
}

function boundOf(measure: keyof Measures, release: string, { day, settings }: Sort) {
  const trade = TRADES.filter((it) => it.release === release && it.measure === measure).find(
    (it) => it.days.includes(day) && (it.settings?.includes(settings) ?? true),
  );
  return trade?.bound ?? TOLERANCES[measure];
}

/**
 * SQLite plays every sort once, with drains and a worker in turn. PostgreSQL plays every day once,
 * with the settings in turn.
 */
function usualSeedsOf(sort: Sort): number[] {
  if (sort.engine === "sqlite") return [1 + (placeOf(sort) % 2)];
  const settings = keysOf(SETTINGS);
  const turn = Math.floor(keysOf(DAYS).indexOf(sort.day) / 2) % settings.length;
  return sort.settings === settings[turn] ? seedsOf(sort) : [];
}

const RELEASED = COMPARED.map((release) => [release, recordedDays(release)] as const);

describe.each(["sqlite", "postgres"] as const)("on %s", (engine) => {
  const sorts = keysOf(DAYS)
    .flatMap((day) => keysOf(SETTINGS).map((settings) => ({ engine, day, settings })))
    .map((sort) => ({ ...sort, seeds: orLong(usualSeedsOf(sort), seedsOf(sort)) }))
    .filter(({ seeds }) => seeds.length > 0);

  test.each(sorts)("$day goes no worse with $settings", async ({ seeds, ...sort }) => {
    const today = await meanOf((setup) => playDay(TODAY, setup), sort, seeds);
    const worse = [];
    for (const [release, lookUp] of RELEASED) {
      const released = await meanOf(lookUp, sort, seeds);
      const changes = keysOf(today).map((it) => `${it} ${released[it]} to ${today[it]}`);
      console.log(`${Object.values(sort).join(", ")}, since ${release}: ${changes.join(", ")}`);
      for (const [at, measure] of keysOf(today).entries())
        if (today[measure] > boundOf(measure, release, sort)(released[measure]))
          worse.push(`${changes[at]} since ${release}`);
    }
    expect(today.failedRequests).toBeGreaterThan(0);
    expect(worse).toEqual([]);
  });
});
