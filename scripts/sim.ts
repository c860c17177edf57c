/**
 * Runs the simulation for a long time: `bun scripts/sim.ts --worlds 100000 [--seed N] [--src DIR]`.
 * It plays this many scenarios. If one fails, it shortens the scenario, prints it with its seed,
 * and exits 1. DIR holds other sources to simulate.
 */
import { parseArgs } from "node:util";
import { resolve } from "node:path";
import { production } from "../test/sim/production.ts";
import { SPECIAL } from "../test/sim/scenario/scenarios.ts";
import { type WorldsOptions, worlds } from "../test/sim/scenario/worlds.ts";

const { values } = parseArgs({
  options: { worlds: { type: "string" }, seed: { type: "string" }, src: { type: "string" } },
});
const wanted = Number(values.worlds ?? 1_000);
const first = Number(values.seed ?? Math.floor(Math.random() * 1_000_000_000));
if (!Number.isSafeInteger(wanted) || wanted < 1 || !Number.isSafeInteger(first)) {
  console.error("usage: bun scripts/sim.ts [--worlds N] [--seed N] [--src DIR]");
  process.exit(2);
}

/**
 * How many scenarios share a seed. To repeat a failed scenario, at most this many are played again.
 */
const AT_ONCE = 250;
/** The sorts of scenarios. Each seed plays the next sort. */
const SORTS: readonly WorldsOptions["special"][] = [
  undefined,
  ...(Object.keys(SPECIAL) as (keyof typeof SPECIAL)[]),
];
const code = await production(values.src === undefined ? undefined : resolve(values.src));
const startedMs = performance.now();
for (let done = 0, seed = first; done < wanted; done += AT_ONCE, seed += 1) {
  const count = Math.min(AT_ONCE, wanted - done);
  const special = SORTS[seed % SORTS.length];
  const { failure } = await worlds(code, { count, seed, special, shorten: true });
  if (failure !== null) {
    console.log(
      `\n${failure.text}\n\n` +
        `seed ${seed}: bun scripts/sim.ts --worlds ${count} --seed ${seed}\n` +
        JSON.stringify(failure.scenario),
    );
    process.exit(1);
  }
  const seconds = (performance.now() - startedMs) / 1_000;
  progress(
    `${done + count} of ${wanted} worlds, ` +
      `${((done + count) / seconds).toFixed(0)} a second, seed ${seed}`,
  );
}
progress(null);
console.log(`${wanted} worlds, seeds from ${first} on: nothing went wrong`);

/** Writes one line over and over on a terminal, and nothing elsewhere. */
function progress(text: string | null): void {
  if (process.stderr.isTTY)
    process.stderr.write(text === null ? "\r\u001B[K" : `\r\u001B[K${text}`);
}
