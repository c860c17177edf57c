/**
 * `bun test/compatibility/outages/record.ts [COMMIT...]` plays every day with the libraries of the
 * compared releases, and writes how they went. Run it after a release, or after changing a day.
 */
import { buildRelease, fixtureOf } from "../releases.ts";
import { DAYS, SETTINGS } from "./days.ts";
import { type Measures, playDay } from "./play.ts";
import { CHECKSUM, COMPARED, keysOf, nameOf, seedsOf } from "./recorded.ts";

const sorts = (["sqlite", "postgres"] as const).flatMap((engine) =>
  keysOf(DAYS).flatMap((day) => keysOf(SETTINGS).map((settings) => ({ engine, day, settings }))),
);
const setups = sorts.flatMap((sort) => seedsOf(sort).map((seed) => ({ ...sort, seed })));
const named = process.argv.slice(2);

for (const release of named.length > 0 ? named : COMPARED) {
  const checkout = await buildRelease(release);
  const days: Record<string, Measures> = {};
  for (const setup of setups) days[nameOf(setup)] = await playDay(checkout, setup);

  const text = JSON.stringify({ checksum: CHECKSUM, days }, null, 2);
  await Bun.write(fixtureOf(release, "outages.json"), `${text}\n`);
}
// The connections to the server would keep the process alive.
process.exit();
