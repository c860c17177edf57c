/** The query by which the watcher of agents finds its pings. */
import type { Dispatch } from "../core/dispatch.ts";
import { REVIVAL_KIND } from "../core/revival.ts";
import type { Sql, Work } from "./sql.ts";

export type PendingPing = Pick<Dispatch, "id" | "payload">;

/** The first two conditions are those of the index of pings, so a backlog is not read. */
export function* pendingPings(db: Sql, word: string): Work<readonly PendingPing[]> {
  return yield* db.all<PendingPing>(
    `SELECT id, payload FROM ${db.by("dispatch_pings")}
     WHERE kind = '${REVIVAL_KIND}' AND status IN ('pending', 'delivering')
       AND status <> 'delivering' AND payload LIKE $pattern`,
    { pattern: `%${word}%` },
  );
}
