/** The part of the store that only reads, over PostgreSQL. */
import type { StoreDeps } from "../entry.ts";
import { type RunnerRow, type Runners, runnersOf } from "../runners.ts";
import type { ForReaders } from "../store.ts";
import { failing, openCircuits } from "./circuits.ts";
import type { Client } from "./connection/client.ts";
import { deadLetters, deathsSeenAt, newDeaths } from "./deaths.ts";
import { dryRun } from "./dry_run.ts";
import { figures, samples, waiting } from "./figures.ts";
import { moved } from "./follow_history.ts";
import { names, obstacles, setBackS, waitingGroups } from "./obstacles.ts";
import { indexedRead } from "./planner.ts";
import type { Queries } from "./queries.ts";
import { find, holds, list, situated } from "./read.ts";

export function forReaders(client: Client, { entropy }: StoreDeps): ForReaders {
  const read = indexedRead(client);
  return {
    find: (ref) => read((db) => find(db, ref)),
    list: (page) => read(async (db) => situated(db, await list(db, page))),
    moved: (selection, mark) => read((db) => moved(db, selection, mark)),
    waiting: () => read(waiting),
    names: (of) => read((db) => names(db, of)),
    waitingGroups: (terms) => read((db) => waitingGroups(db, terms)),
    setBackS: () => read(setBackS),
    obstacles: (rows) => read((db) => obstacles(db, rows)),
    deadLetters: () => read(deadLetters),
    deathsSeenAt: () => deathsSeenAt(client),
    newDeaths: (withinS) => read((db) => newDeaths(db, withinS)),
    figures: () => read(figures),
    samples: () => read(samples),
    runners: () => runners(client),
    dryRun: (terms) => dryRun(client, terms, entropy),
    holds: () => holds(client),
    circuits: (atMost) => openCircuits(client, atMost),
    failing: () => failing(client),
    survey: async (reach) => (await import("./search.ts")).survey(read, reach),
  };
}

async function runners(db: Queries): Promise<Runners> {
  const rows = await db.all<RunnerRow>(
    `SELECT holder, once, since, ended_at, version, path,
       CASE WHEN once = 0 AND ended_at IS NULL THEN seen_at END AS seen_at
     FROM outbox.dispatch_runners ORDER BY id`,
  );
  return runnersOf(rows, await db.now());
}
