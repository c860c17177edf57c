/** Builds a `Searcher` from its parts. */
import { shortReason } from "../../core/lifecycle.ts";
import {
  deadErrors,
  deadIfSuperseded,
  keyFacts,
  lostSince,
  madeUp,
  newestDead,
  superseded,
} from "./missed.ts";
import type { DeadExample, Searcher } from "./search.ts";
import { foresee } from "./change.ts";
import { audit, deletedId } from "./audit.ts";
import { contents, groupsBySize, listed, originals, scan } from "./content.ts";
import { manualRuns } from "./manual_runs.ts";
import { counts, newer, search, topBelow } from "./messages.ts";
import type { Tables } from "./tables.ts";
import { arrivals, destinations } from "./traffic.ts";

/** Runs the statements of one answer. */
export type WithTables = <T>(body: (tables: Tables) => Promise<T>) => Promise<T>;

export function searcherOver(read: WithTables): Searcher {
  return {
    search: (options) => read((tables) => search(tables, options)),
    scan: (options) => read((tables) => scan(tables, options)),
    contents: (seqs, extent) => read((tables) => contents(tables, seqs, extent)),
    async *originals(seqs) {
      for (const group of await read((tables) => groupsBySize(tables, seqs))) {
        const rows = await read((tables) => originals(tables, group));
        yield* rows.toSorted((one, other) => one.seq - other.seq);
      }
    },
    audit: (page) => read((tables) => audit(tables, page)),
    manualRuns: () => read(manualRuns),
    deletedId: (seq) => read((tables) => deletedId(tables, seq)),
    listed: (seqs) => read((tables) => listed(tables, seqs)),
    counts: (selection) => read((tables) => counts(tables, selection)),
    top: () => read((tables) => topBelow(tables, null)),
    newer: (selection, than) => read((tables) => newer(tables, selection, than)),
    destinations: (options) => read((tables) => destinations(tables, options)),
    arrivals: (period) => read((tables) => arrivals(tables, period)),
    foresee: (options, pause) => read((tables) => foresee(tables, options, pause)),
    deadExamples: () => read(deadExamples),
    lost: (seen, recent) => read((tables) => lostSince(tables, seen, recent)),
    madeUp: (seen, recent) => read((tables) => madeUp(tables, seen, recent)),
    deadErrors: (since) => read((tables) => deadErrors(tables, since)),
    newestDead: (since) => read((tables) => newestDead(tables, since)),
    deadIfSuperseded: (since) => read((tables) => deadIfSuperseded(tables, since)),
    keyFacts: (known) => read((tables) => keyFacts(tables, known)),
    superseded: (seqs) => read((tables) => superseded(tables, seqs)),
    shifts: () =>
      read((tables) =>
        tables.all(
          `SELECT since AS "from", coalesce(ended_at, since) AS until
           FROM ${tables.schema}.dispatch_runners
           WHERE once = 1 OR ended_at IS NOT NULL ORDER BY since`,
        ),
      ),
  };
}

/** Jumps through the index from one reason to the next. */
async function deadExamples(tables: Tables, below = "~"): Promise<DeadExample[]> {
  const [last] = await tables.all<DeadExample>(
    `SELECT reason_code AS reason, seq, deliver_to, last_error FROM ${tables.by("dispatch_dead")}
     WHERE status = 'dead_letter' AND reason_code < $below
     ORDER BY reason_code DESC, updated_at DESC LIMIT 1`,
    { below },
  );
  if (last === undefined) return [];
  return [
    ...(await deadExamples(tables, last.reason)),
    { ...last, reason: shortReason(last.reason) },
  ];
}
