/** The part of the store for moves to another database, over PostgreSQL. */
import type { StoreDeps } from "../entry.ts";
import type { Decided } from "../move.ts";
import type { ForMoves } from "../store.ts";
import type { Client } from "./connection/client.ts";
import { foresee, takeIn } from "./move_in.ts";
import { bySeqs, letGo, movable, setAside, setAsideFor } from "./move_out.ts";
import { indexedRead, preferIndexes } from "./planner.ts";

export function forMoves(client: Client, { entropy }: StoreDeps): ForMoves {
  const read = indexedRead(client);
  const write: Client["write"] = (body) =>
    client.write(async (db) => {
      await preferIndexes(db);
      await db.run(`SELECT outbox.lock_moves()`);
      return body(db);
    });
  /** What `letGo` carried out, until its commit is answered. */
  let inDoubt: readonly Decided[] = [];
  return {
    movable: (which) => movable(client, which),
    setAside: (seqs, terms) =>
      (terms.dryRun ? read : write)(async (db) => {
        const refused = await setAside(db, seqs, terms, entropy);
        const leaving = seqs.filter((seq) => !refused.has(seq));
        return { refused, moving: terms.dryRun ? await bySeqs(db, leaving) : [] };
      }),
    setAsideFor: (route) => read((db) => setAsideFor(db, route)),
    takeIn: (moving, terms) =>
      terms.dryRun
        ? read((db) => foresee(db, moving, terms.route))
        : write((db) => takeIn(db, moving, terms)),
    letGo: async (decided, terms) => {
      const own = await write(async (db) => (inDoubt = await letGo(db, decided, terms, inDoubt)));
      inDoubt = [];
      return own;
    },
  };
}
