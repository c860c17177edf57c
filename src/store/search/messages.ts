/** Finds and counts the messages of a selection, and reads a limited number of rows for it. */
import { isWithdrawn } from "../operations.ts";
import { filtersIn } from "../../core/filters.ts";
import { type Status, STATUSES } from "../../core/lifecycle.ts";
import { LISTED } from "../columns.ts";
import type { Count, Searched, SearchOptions } from "./search.ts";
import { filterOf, measured, statusesOf, type Tables } from "./tables.ts";
import type { Selection } from "../view.ts";

export const BETWEEN = `seq >= CAST($low AS bigint) AND seq <= CAST($high AS bigint)`;

/** Returns the highest `seq` below this one; 0 if there is none. */
export async function topBelow(tables: Tables, seq: number | null): Promise<number> {
  const [row] = await tables.all<{ seq: number }>(
    `SELECT seq FROM ${tables.by(null)} WHERE seq < CAST($seq AS bigint) ORDER BY seq DESC LIMIT 1`,
    { seq: seq ?? Number.MAX_SAFE_INTEGER },
  );
  return row?.seq ?? 0;
}

/**
 * Scans the newest rows first, then uses the indexes. If an index leads to too many rows, it scans
 * a longer part of the table instead, and may stop early.
 */
export async function search(tables: Tables, options: SearchOptions): Promise<Searched> {
  const { selection, limit } = options;
  const { where, params } = filterOf(tables, selection);
  const high = await topBelow(tables, options.after);
  const page = `ORDER BY seq DESC LIMIT CAST($limit AS bigint)`;
  const walk = async (length: number): Promise<Searched> => {
    const low = high - length + 1;
    const rows = await tables.listed(
      `SELECT ${LISTED} FROM ${tables.by(null)} WHERE ${BETWEEN} AND ${where} ${page}`,
      { ...params, low, high, limit },
    );
    const isDone = rows.length === limit || (await topBelow(tables, low)) === 0;
    return { rows, stoppedAt: isDone ? null : low };
  };

  const near = await walk(tables.reach.near);
  if (near.stoppedAt === null) return near;

  const matching: string[] = [];
  const bound = { ...params, high, limit };
  for (const status of statusesOf(selection)) {
    const part = await measured(tables, status, selection);
    if (!part.isInReach) return walk(tables.reach.walked);
    // With `+ 0`, no planner walks the table to save the sorting.
    matching.push(`SELECT seq + 0 AS seq FROM ${part.from} AND ${where}`);
    Object.assign(bound, part.params);
  }

  const rows = await tables.listed(
    `SELECT ${LISTED} FROM ${tables.by(null)}
     WHERE seq IN (
       SELECT seq FROM (${matching.join(" UNION ALL ")}) matching
       WHERE seq <= CAST($high AS bigint) ${page})
     ORDER BY seq + 0 DESC`,
    bound,
  );
  return { rows, stoppedAt: null };
}

export async function newer(tables: Tables, selection: Selection, than: number): Promise<Count> {
  const { where, params } = filterOf(tables, selection);
  const high = await topBelow(tables, null);
  const low = Math.max(than, high - tables.reach.lookedUp) + 1;
  const [row] = await tables.all<{ n: number }>(
    `SELECT count(*) AS n FROM ${tables.by(null)} WHERE ${BETWEEN} AND ${where}`,
    { ...params, low, high },
  );
  return { count: row?.n ?? 0, isMore: (await topBelow(tables, low)) > than };
}

export async function counts(tables: Tables, selection: Selection): Promise<Record<Status, Count>> {
  const { status: named = [], ...others } = selection;
  const isNarrowed = named.some(isWithdrawn) || filtersIn(others).length > 0;
  const totals = await tables.totals();

  const found = new Map<Status, Count>();
  for (const status of STATUSES) {
    const count = statusesOf(selection).includes(status) ? totals[status] : 0;
    const isKnown = count === 0 || !isNarrowed;
    found.set(
      status,
      isKnown ? { count, isMore: false } : await countOf(tables, status, selection),
    );
  }
  return Object.fromEntries(found) as Record<Status, Count>;
}

async function countOf(tables: Tables, status: Status, selection: Selection): Promise<Count> {
  const { where, params } = filterOf(tables, selection);
  const part = await measured(tables, status, selection);
  const [row] = await tables.all<{ n: number }>(
    part.isInReach
      ? `SELECT count(*) AS n FROM ${part.from} AND ${where}`
      : `SELECT count(*) AS n
         FROM (
           SELECT ${where} AS matches FROM ${part.from}
           ORDER BY ${part.order} LIMIT ${tables.reach.lookedUp}) latest
         WHERE matches`,
    { ...params, ...part.params },
  );
  return { count: row?.n ?? 0, isMore: !part.isInReach };
}
