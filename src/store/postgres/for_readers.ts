/** The part of the store that only reads, over PostgreSQL. */
import type { StoreDeps } from "../entry.ts";
import type { ForReaders } from "../store.ts";
import { failing, openCircuits } from "./circuits.ts";
import type { Client } from "./client.ts";
import { dryRun } from "./dry_run.ts";
import { preferIndexes } from "./planner.ts";
import type { Queries } from "./queries.ts";
import { find, holds, list, situated } from "./read.ts";

export function forReaders(
  client: Client,
  { entropy }: StoreDeps,
): Pick<ForReaders, "find" | "list" | "dryRun" | "holds" | "circuits" | "failing"> {
  const read = <T>(body: (db: Queries) => Promise<T>): Promise<T> =>
    client.read(async (db) => {
      await preferIndexes(db);
      return body(db);
    });
  return {
    find: (ref) => read((db) => find(db, ref)),
    list: (page) => read(async (db) => situated(db, await list(db, page))),
    dryRun: (terms) => dryRun(client, terms, entropy),
    holds: () => holds(client),
    circuits: (atMost) => openCircuits(client, atMost),
    failing: () => failing(client),
  };
}
