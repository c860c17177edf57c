/** No bad day goes worse with today's library than with either of the last two releases. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { buildRelease, COMPATIBLE } from "../releases.ts";
import { DAYS, SETTINGS } from "./days.ts";
import type { Engine } from "./library.ts";
import { type Measures, playDay, type Setup } from "./play.ts";
import { TOLERANCES, TRADES } from "./trades.ts";

const TODAY = join(import.meta.dir, "../../..");
const COMPARED = COMPATIBLE.slice(-2);
const keysOf = <T extends object>(record: T) => Object.keys(record) as (keyof T)[];

type Sort = Omit<Setup, "seed">;

async function meanOf(checkout: string, sort: Sort, seeds: readonly number[]): Promise<Measures> {
  const mean = { deadLetters: 0, longestWaitS: 0, failedRequests: 0, hangingSlots: 0 };
  for (const seed of seeds) {
    const measures = await playDay(checkout, { ...sort, seed });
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

/** @param seedsFor gets a number that rises by one from each day or setting to the next */
export function compareOutages(engine: Engine, seedsFor: (place: number) => number[]): void {
  describe.each(keysOf(DAYS))(`on ${engine}, %s`, (day) => {
    test.each(keysOf(SETTINGS))("goes no worse with %s", async (settings) => {
      const sort = { engine, day, settings };
      const seeds = seedsFor(keysOf(DAYS).indexOf(day) + keysOf(SETTINGS).indexOf(settings));
      const today = await meanOf(TODAY, sort, seeds);
      const worse = [];
      for (const release of COMPARED) {
        const released = await meanOf(await buildRelease(release), sort, seeds);
        const changes = keysOf(today).map((it) => `${it} ${released[it]} to ${today[it]}`);
        console.log(`${engine}, ${day}, ${settings}, since ${release}: ${changes.join(", ")}`);
        for (const [at, measure] of keysOf(today).entries())
          if (today[measure] > boundOf(measure, release, sort)(released[measure]))
            worse.push(`${changes[at]} since ${release}`);
      }
      expect(today.failedRequests).toBeGreaterThan(0);
      expect(worse).toEqual([]);
    });
  });
}
