/** How many commits the progress of handlers adds, and how soon a value reaches `on_progress`. */
import { $ } from "bun";
import { join } from "node:path";
import { buildLibrary } from "../../build/library.ts";
import { type Engine, labOf } from "../by_tenant/application.ts";
import { isServer } from "../cpu_cost.ts";
import { findNode } from "../peers.ts";
import type { Place } from "../place.ts";
import type { Line } from "../report.ts";
import { median } from "../rounds.ts";

/** The last commit without progress. A release would also differ in everything since. */
export const BEFORE_PROGRESS: string = "3bd10bac";

const APPLICATION = join(import.meta.dir, "application.mjs");

interface Load {
  readonly handlers: number;
  /** How often each handler calls `progress`, or would if it `reports`. */
  readonly callsPerS: number;
  readonly reports: boolean;
}

interface Run extends Load {
  readonly library: string;
  readonly path: string;
  readonly isServer: boolean;
  readonly seconds: number;
}

interface Measured {
  readonly commitsPerS: number;
  /** What each handler has reached. */
  readonly callsPerS: number;
  /** Milliseconds from a call until the waiter has its value or a later one. */
  readonly delays: readonly number[];
}

const BUSY: Load = { handlers: 64, callsPerS: 10_000, reports: true };
const RARE: Load = { handlers: 8, callsPerS: 1, reports: true };

export async function progressReports(
  goal: number,
  engine: Engine,
  place: Place,
  seconds: number,
): Promise<Line[]> {
  await using lab = await labOf(engine, place);
  const library = await buildLibrary(place.file(`library-of-progress-${engine}`));

  const lines: Line[] = [];
  for (const [name, runtime] of Object.entries({ Node: await findNode(), Bun: process.execPath })) {
    const measure = async (load: Load): Promise<Measured> => {
      const path = await lab.database();
      const run: Run = { ...load, library, path, isServer: isServer(path), seconds };
      return $`${runtime} ${APPLICATION} ${JSON.stringify(run)}`.json();
    };
    const silent = await measure({ ...BUSY, reports: false });
    const busy = await measure(BUSY);
    const rare = await measure(RARE);

    lines.push({
      goal,
      what: `${engine} on ${name}: more commits a second if 64 handlers report`,
      value: busy.commitsPerS - silent.commitsPerS,
      unit: "/s",
      atMost: 4,
      note: `${busy.callsPerS.toFixed(0)} calls a second each; ${silent.commitsPerS.toFixed(1)}/s without`,
    });
    for (const [calls, { delays }] of Object.entries({ busy, rare }))
      lines.push({
        goal,
        what: `${engine} on ${name}: from a call until on_progress, ${calls} calls`,
        value: median(delays),
        unit: "ms",
        atMost: 400,
        note: `at most ${delays.reduce((most, each) => Math.max(most, each)).toFixed(0)} ms`,
      });
  }
  return lines;
}
