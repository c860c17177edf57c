/**
 * Runs the simulation for a long time: `bun scripts/suites/sim.ts --worlds 100000 [--seed N]`. It
 * plays this many scenarios. If one fails, it shortens that one, prints it with its seed, and exits
 * 1. `--theme` selects a theme, `--only` a single check of a feature, and `--src` other sources.
 */
import { parseArgs } from "node:util";
import { resolve } from "node:path";
import { production } from "../../test/sim/production.ts";
import { CHECKS } from "../../test/sim/scenario/state.ts";
import { type ThemeName, THEMES } from "../../test/sim/scenario/themes.ts";
import { worlds } from "../../test/sim/scenario/worlds.ts";

const text = { type: "string" } as const;
const { values } = parseArgs({
  options: { worlds: text, seed: text, src: text, theme: text, only: text },
});
const themes = Object.keys(THEMES) as ThemeName[];
const theme = themes.find((name) => name === values.theme);
const only = CHECKS.find((name) => name === values.only);
const wanted = Number(values.worlds ?? 1_000);
const first = Number(values.seed ?? Math.floor(Math.random() * 1_000_000_000));
const isKnown = theme === values.theme && only === values.only;
if (!Number.isSafeInteger(wanted) || wanted < 1 || !Number.isSafeInteger(first) || !isKnown) {
  console.error(
    "usage: bun scripts/suites/sim.ts [--worlds N] [--seed N] [--theme THEME] [--only CHECK] [--src DIR]\n" +
      `themes: ${themes.join(", ")}\nchecks: ${CHECKS.join(", ")}`,
  );
  process.exit(2);
}

/**
 * How many scenarios share a seed. To repeat a failed scenario, at most this many are played again.
 */
const AT_ONCE = 250;
const flags = Object.entries({ theme, only, src: values.src })
  .map(([name, value]) => (value === undefined ? "" : ` --${name} '${value}'`))
  .join("");
const code = await production(values.src === undefined ? undefined : resolve(values.src));
const startedMs = performance.now();
for (let done = 0, seed = first; done < wanted; done += AT_ONCE, seed += 1) {
  const count = Math.min(AT_ONCE, wanted - done);
  const { failure, played } = await worlds(code, { count, seed, theme, only, shorten: true });
  if (failure !== null) {
    console.log(
      `\n${failure.text}\n\n` +
        `world ${played} of seed ${seed}: bun scripts/suites/sim.ts --worlds ${played} --seed ${seed}${flags}\n` +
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
