/** The part of the store for moves to another database, over SQLite. */
import { OutboxError } from "../../core/errors.ts";
import { isAddress } from "../../core/text.ts";
import type { StoreDeps } from "../entry.ts";
import type { Route } from "../move.ts";
import type { ForMoves } from "../store.ts";
import type { Cleanup } from "./file/cleanup.ts";
import { foresee, takeIn } from "./move_in.ts";
import {
  bySeqs,
  earlierPaths,
  letGo,
  movable,
  redirect,
  setAside,
  setAsideFor,
} from "./move_out.ts";
import type { Handle } from "./sqlite.ts";
import type { Transactions } from "./transactions.ts";

export function forMoves(
  db: Handle,
  { clock, entropy }: StoreDeps,
  { read, write, change }: Transactions,
  cleanup: Cleanup,
): ForMoves {
  return {
    movable: (which) => read(() => movable(db, which)),
    setAside: (seqs, terms) =>
      terms.dryRun
        ? read(() => {
            const refused = setAside(db, seqs, terms, clock.now(), entropy);
            return {
              refused,
              moving: bySeqs(
                db,
                seqs.filter((seq) => !refused.has(seq)),
                clock.now(),
              ),
            };
          })
        : change(() => ({
            refused: setAside(db, seqs, terms, clock.now(), entropy),
            moving: [],
          })),
    setAsideFor: async (route) => {
      const earlier = await read(() => earlierPaths(db, route));
      if (earlier.length > 0) {
        const { isThere } = await import("./file/file.ts");
        // Only a file that is gone can have been renamed, and only to another file.
        const there = earlier.find(
          (path) => isAddress(path) || isAddress(route.into) || isThere(path),
        );
        if (there !== undefined) throw ambiguous(there, route);
        await write(() => redirect(db, earlier, route));
      }
      return read(() => setAsideFor(db, route.into, clock.now()));
    },
    takeIn: (moving, terms) =>
      terms.dryRun
        ? read(() => foresee(db, moving, terms.route))
        : write(() => takeIn(db, moving, terms, clock.now())),
    letGo: (decided, terms) =>
      write(() => {
        if (decided.length > 0) cleanup.deleting();
        return letGo(db, decided, terms, clock.now());
      }),
  };
}

/** The error for an interrupted move to a database that may still exist, but has lost its name. */
function ambiguous(path: string, { name }: Route): OutboxError {
  return new OutboxError(
    "no",
    `messages are on their way to ${path}, which was source ${name}, and may be there already`,
    "give it a name under `sources` again, move them there, and go on from there",
  );
}
