/** Compares this build's CPU time with that of the last release, in paired runs (goal 11). */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildRelease, COMPATIBLE } from "../../test/compatibility/releases.ts";
import { backlog } from "./drain.ts";
import { BINARY, type Place } from "./place.ts";
import type { Line } from "./report.ts";
import { median, ratio, rounds, type Side } from "./rounds.ts";

/** The only release that the benchmarks compare with. */
export const LAST_RELEASE: string = COMPATIBLE.at(-1) ?? "";
const ENQUEUE = ["enqueue", "--kind", "k", "--to", "t", "--text", "hello"];

/**
 * Returns fresh copies of this build and of the release. How a file entered the page cache changes
 * its start by up to 15%.
 */
export async function besideRelease(place: Place): Promise<string[]> {
  return [BINARY, join(await buildRelease(LAST_RELEASE), "dist/outbox")].map((path, at) => {
    const copy = place.file(`outbox-${at}`);
    writeFileSync(copy, readFileSync(path), { mode: 0o700, flush: true });
    return copy;
  });
}

export async function againstRelease(place: Place, count: number): Promise<readonly Line[]> {
  const binaries = await besideRelease(place);
  // Each has its own database, because their schemas may differ.
  const both = (db: string, args: readonly string[], env = place.env): Side[] =>
    binaries.map((name) => ({ name, argv: [name, ...args, "--db", `${name}-${db}.db`], env }));

  const compare = (
    what: string,
    atMost: number,
    pairs: number,
    next: (round: number) => Side[],
  ): Line => {
    const costs = Array.from({ length: pairs }, (_, round) => rounds(next(round), 1));
    const [ours = [], theirs = []] = [0, 1].map((at) =>
      costs.flatMap((pair) => pair[at]?.cpuMs ?? []),
    );
    const { median: value, spread } = ratio(ours, theirs);
    const note = `${median(ours).toFixed(1)} against ${median(theirs).toFixed(1)} ms, rounds ${spread}`;
    return {
      goal: 11,
      what: `CPU against ${LAST_RELEASE}: ${what}`,
      value,
      unit: "x",
      atMost,
      note,
    };
  };

  const { OUTBOX_CONFIG: _, ...noSettings } = place.env;
  const { batch, settings } = backlog(place);
  rounds(both("enqueue", ENQUEUE), 1); // creates the databases
  return [
    compare("enqueue with settings", 1.03, count * 5, () => both("enqueue", ENQUEUE)),
    compare("enqueue without settings", 1.03, count * 5, () =>
      both("enqueue", ENQUEUE, noSettings),
    ),
    compare("run --once", 1.05, Math.ceil(count / 3), (round) => {
      rounds(both(`drain-${round}`, ["enqueue", "--batch", batch]), 1);
      return both(`drain-${round}`, ["run", "--once", "--config", settings]);
    }),
  ];
}
