/** The part of the store that only reads, over SQLite. */
import type { StoreDeps } from "../entry.ts";
import type { ForReaders } from "../store.ts";
import { failing, openCircuits } from "./circuits.ts";
import { newDeaths } from "./deaths.ts";
import { holds } from "./holds.ts";
import { audit, byRef, history, list, moved, situated, waiting } from "./read.ts";
import { deadLetters, deathsSeenAt } from "./dead_letters.ts";
import { names, obstacles, setBackS, waitingGroups } from "./obstacles.ts";
import { runners } from "./runners.ts";
import { samples } from "./samples.ts";
import type { Handle } from "./sqlite.ts";
import { figures } from "./stats.ts";
import type { Transactions } from "./transactions.ts";

export function forReaders(
  db: Handle,
  { clock, entropy }: StoreDeps,
  { read }: Transactions,
): ForReaders {
  return {
    find: (ref) =>
      read(() => {
        const row = byRef(db, ref);
        const [found] = row === null ? [] : situated(db, [row], clock.now());
        if (found === undefined) return null;
        const heldBy =
          found.held_by === null
            ? null
            : (holds(db).find(({ id }) => id === found.held_by) ?? null);
        return {
          row: found,
          hold: heldBy,
          history: history(db, found.id),
          audit: audit(db, found.id),
        };
      }),
    list: (page) => read(() => situated(db, list(db, page), clock.now())),
    moved: (selection, mark) =>
      read(() => {
        const found = moved(db, selection, mark === null ? null : Number(mark));
        return { ...found, rows: situated(db, found.rows, clock.now()) };
      }),
    waiting: () => read(() => waiting(db, clock.now())),
    figures: () => read(() => figures(db, clock.now())),
    names: (of) => read(() => names(db, of)),
    waitingGroups: (terms) => read(() => waitingGroups(db, terms, clock.now())),
    setBackS: () => read(() => setBackS(db, clock.now())),
    deadLetters: () => read(() => deadLetters(db)),
    deathsSeenAt: () => read(() => deathsSeenAt(db)),
    obstacles: (rows) => read(() => obstacles(db, rows, clock.now())),
    dryRun: async (terms) => {
      const { dryRun } = await import("./dry_run.ts");
      return dryRun(db, terms, { clock, entropy }, read);
    },
    holds: () => read(() => holds(db)),
    circuits: (atMost) => read(() => openCircuits(db, atMost)),
    failing: () => read(() => failing(db)),
    runners: () => read(() => runners(db, clock.now())),
    samples: () => read(() => samples(db, clock.now())),
    newDeaths: (withinS) => read(() => newDeaths(db, clock.now() - withinS, clock.now())),
    survey: async (reach) => (await import("./search.ts")).survey(db, clock, read, reach),
  };
}
