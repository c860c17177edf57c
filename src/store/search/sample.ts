/** Counts a purge of very many delivered dispatches by their total, and reads only the latest. */
import type { Status } from "../../core/lifecycle.ts";
import { measured, type Reach, type Tables } from "./tables.ts";
import type { Selection } from "../view.ts";

interface Sample {
  readonly latest: readonly { readonly deliver_to: string; readonly n: number }[];
  /** Exactly how many more match. */
  readonly unread: number;
}

/** Returns null if the rows are few, or if only they can tell the number. */
export async function sampleOfPurge(
  tables: Tables,
  status: Status,
  selection: Selection,
  reach: Reach,
): Promise<Sample | null> {
  if (status !== "delivered" && status !== "acked") return null;
  const lists = Object.values({ ...selection, status: [] }).filter((each) => Array.isArray(each));
  if (lists.some((values) => values.length > 0)) return null;
  const part = await measured(tables, status, selection, { ...reach, lookedUp: reach.walked });
  if (part.isInReach) return null;
  const count = `SELECT count(*) FROM ${tables.by("dispatch_finished")}
    WHERE status NOT IN ('pending', 'delivering') AND status = '${status}'`;
  // It is one statement, so that no delivery comes between the total and what is taken from it.
  // A purge refuses what moves, and the total does not know about that.
  const latest = await tables.all<Sample["latest"][number] & { readonly matching: number }>(
    `SELECT deliver_to, count(*) AS n,
       (${tables.totalOf(status)})
         - (${count} AND updated_at < CAST($earliest AS float8))
         - (${count} AND updated_at >= CAST($latest AS float8)) AS matching
     FROM (SELECT deliver_to FROM ${part.from} ORDER BY ${part.order} LIMIT ${reach.near}) latest
     WHERE NOT EXISTS (${tables.moving})
     GROUP BY deliver_to`,
    part.params,
  );
  const unread = latest.reduce((rest, { n }) => rest - n, latest[0]?.matching ?? 0);
  return unread > 0 ? { latest, unread } : null;
}
