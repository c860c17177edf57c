/**
 * How each day went with a release. A release never changes and a day is deterministic, so it is
 * played once, by `record.ts` in this folder.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { COMPATIBLE, fixtureOf } from "../releases.ts";
import { DAYS, SETTINGS } from "./days.ts";
import type { Measures, Setup } from "./play.ts";

export type Sort = Omit<Setup, "seed">;

export interface Recording {
  readonly checksum: string;
  /** By `nameOf`. */
  readonly days: Readonly<Record<string, Measures>>;
}

export const COMPARED: readonly string[] = COMPATIBLE.slice(-2);

/** Changes with the files that say what happens on a day, and how it is measured. */
export const CHECKSUM: string = Bun.SHA256.hash(
  ["days.ts", "library.ts", "play.ts"]
    .map((file) => readFileSync(join(import.meta.dir, file), "utf8"))
    .join(""),
  "hex",
);

export const keysOf = <T extends object>(record: T) => Object.keys(record) as (keyof T)[];

export function nameOf({ engine, day, settings, seed }: Setup): string {
  return `${engine}, ${day}, ${settings}, seed ${seed}`;
}

/** Numbers a sort so that neighbours differ by one, along the days and along the settings. */
export function placeOf({ day, settings }: Sort): number {
  return keysOf(DAYS).indexOf(day) + keysOf(SETTINGS).indexOf(settings);
}

/**
 * SQLite plays each day twice with drains and twice with a worker. A day costs more on PostgreSQL,
 * so there they take turns.
 */
export function seedsOf(sort: Sort): number[] {
  return sort.engine === "sqlite" ? [1, 2, 3, 4] : [4 - (placeOf(sort) % 2)];
}

/** Returns a stand-in for `playDay` that looks up the release's result. */
export function recordedDays(release: string): (setup: Setup) => Measures {
  const path = fixtureOf(release, "outages.json");
  const { checksum, days } = JSON.parse(readFileSync(path, "utf8")) as Recording;
  if (checksum !== CHECKSUM)
    throw new Error(
      `the days have changed since ${release} played them; ` +
        "run: bun test/compatibility/outages/record.ts",
    );
  return (setup) => days[nameOf(setup)];
}
