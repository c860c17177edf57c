/**
 * Measures what a backlog on SQLite costs another process that writes to the file, and what resting
 * for that process costs the workers. The yardsticks are the last release and plainjob.
 */
import { buildLibrary } from "../../build/library.ts";
import { backlog } from "../drain.ts";
import type { Place } from "../place.ts";
import { besideRelease, LAST_RELEASE, libraryOfRelease } from "../release.ts";
import type { Line } from "../report.ts";
import { median, quantile, ratio, rounds, shuffled } from "../rounds.ts";
import { scaled } from "../smoke.ts";
import { type Load, type Observed, openLab, slowDisk } from "./lab.ts";

const SYNC_MS = 3;
const ALONE: Load = {
  runtime: "Node",
  workers: 1,
  role: "work",
  handlerMs: 0,
  writesEveryMs: null,
  lastsMs: scaled(4_000, 200),
};
/** 25 writes a second. */
const WRITING: Load = { ...ALONE, writesEveryMs: 40 };

/** What each side has shown in each round. */
type Sides = Record<"ours" | "release" | "plainjob", Observed[]>;

/** Returns a function that runs a load on every side, in a new order in each round. */
async function comparing(place: Place, count: number): Promise<(load: Load) => Promise<Sides>> {
  const lab = await openLab(place, SYNC_MS);
  const libraries = {
    ours: await buildLibrary(place.file("library")),
    release: await libraryOfRelease(LAST_RELEASE),
    plainjob: null,
  };

  return async (load) => {
    const sides: Sides = { ours: [], release: [], plainjob: [] };
    const names = (["ours", "release", "plainjob"] as const).filter(
      (name) => load.role === "work" || name !== "plainjob",
    );
    for (let round = 0; round < count; round += 1)
      for (const name of shuffled(names))
        sides[name].push(await lab.observe(libraries[name], load));
    return sides;
  };
}

/** Goal 1: the waits of a process that keeps writing, and the throughput beside it. */
export async function besideWriter(place: Place, count: number): Promise<Line[]> {
  const compare = await comparing(place, count);
  const loads = [1, 3].flatMap((workers) =>
    [5, 20].map((handlerMs): Load => ({ ...WRITING, workers, handlerMs })),
  );

  const lines: Line[] = [];
  for (const load of loads) {
    const sides = await compare(load);
    const typical = waitsAt(0.95, sides);
    const longest = waitsAt(1, sides);
    lines.push(
      {
        goal: 1,
        what: `${nameOf(load)}: p95 of a write, of ${LAST_RELEASE}`,
        value: typical.ours / typical.release,
        unit: "x",
        atMost: 0.1,
        note: typical.note,
      },
      {
        goal: 1,
        what: `${nameOf(load)}: longest write`,
        value: longest.ours,
        unit: "ms",
        atMost: 250,
        note: longest.note,
      },
      { goal: 1, ...throughput(load, sides), atLeast: 0.95 },
    );
  }
  return lines;
}

/** Goal 2: the wait of a process that was idle for so long that the worker no longer expects it. */
export async function firstWrites(place: Place, count: number): Promise<Line[]> {
  const compare = await comparing(place, count);
  const rarely: Load = { ...ALONE, writesEveryMs: scaled(4_000, 200), lastsMs: scaled(8_000) };

  const lines: Line[] = [];
  for (const load of [rarely, { ...rarely, handlerMs: 5 }]) {
    const { ours, note } = waitsAt(1, await compare(load));
    const what = `${nameOf(load)}: longest first write`;
    lines.push({ goal: 2, what, value: ours, unit: "ms", atMost: 1_000, note });
  }
  return lines;
}

/** Goal 3: the throughput while no other process writes. */
export async function aloneRates(place: Place, count: number): Promise<Line[]> {
  const compare = await comparing(place, count);
  const goals: [Load, atLeast: number][] = [
    [{ ...ALONE, handlerMs: 5 }, 0.95],
    [{ ...ALONE, handlerMs: 20 }, 0.95],
    [ALONE, 0.85],
    [{ ...ALONE, runtime: "Bun" }, 0.85],
    [{ ...ALONE, role: "drain", handlerMs: 5 }, 0.85],
  ];

  const lines: Line[] = [];
  for (const [load, atLeast] of goals)
    lines.push({ goal: 3, ...throughput(load, await compare(load)), atLeast });
  return lines;
}

/** Goal 4: the same for `run --once`. */
export async function runOnceRate(place: Place, count: number): Promise<Line[]> {
  const { batch, settings } = backlog(place);
  const env = { ...place.env, ...(await slowDisk(place, SYNC_MS)) };
  const sides = (await besideRelease(place)).map((name) => {
    const outbox = (...args: string[]): string[] => [name, ...args, "--db", `${name}.db`];
    const enqueue = { name, argv: outbox("enqueue", "--batch", batch), env: place.env };
    const argv = outbox("run", "--once", "--config", settings);
    return { name, argv, env, prepare: () => void place.run(enqueue) };
  });

  const [ours = [], theirs = []] = rounds(sides, count).map(({ wallMs }) => wallMs);
  const { median: value, spread } = ratio(theirs, ours);
  const note = `${median(ours).toFixed(0)} against ${median(theirs).toFixed(0)} ms, rounds ${spread}`;
  const what = `run --once: throughput, of ${LAST_RELEASE}`;
  return [{ goal: 4, what, value, unit: "x", atLeast: 0.85, note }];
}

function nameOf({ workers, role, handlerMs, runtime }: Load): string {
  return `${workers} x ${role} on ${runtime}, ${handlerMs} ms handlers`;
}

/** A quantile of the waits of all rounds together. */
function waitsAt(share: number, sides: Sides): { ours: number; release: number; note: string } {
  const msOf = (runs: readonly Observed[]): number => {
    const waitsMs = runs.flatMap((run) => run.waitsMs);
    return Math.round(quantile(waitsMs, share));
  };
  const ours = msOf(sides.ours);
  const release = msOf(sides.release);
  return { ours, release, note: `${ours} against ${release} ms, plainjob ${msOf(sides.plainjob)}` };
}

function throughput(load: Load, sides: Sides): Omit<Line, "goal"> {
  const ratesOf = (runs: readonly Observed[]): number[] => runs.map(({ perS }) => perS);
  const perS = (runs: readonly Observed[]): string => median(ratesOf(runs)).toFixed(0);
  const { median: value, spread } = ratio(ratesOf(sides.ours), ratesOf(sides.release));
  const peer = sides.plainjob.length > 0 ? `, plainjob ${perS(sides.plainjob)}` : "";
  return {
    what: `${nameOf(load)}: throughput, of ${LAST_RELEASE}`,
    value,
    unit: "x",
    note: `${perS(sides.ours)} against ${perS(sides.release)} a second${peer}, rounds ${spread}`,
  };
}
