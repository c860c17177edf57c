/** Chooses between the index of tenants and the indexes that the other filters can use. */
import type { Dialect } from "../dialect.ts";
import type { Selection } from "../view.ts";
import {
  byTenant,
  type SearchSqlParams,
  type StatusSubquery,
  partOf,
  REACH,
  statusesOf,
} from "./tables.ts";

/**
 * Returns a query that has a row if the index of tenants is the better one. That is so unless the
 * tenants have many messages and another index leads to few, as when one tenant fills the table.
 */
export function prefersTenantIndex(
  db: Dialect,
  selection: Selection,
): { readonly sql: string; readonly params: SearchSqlParams } {
  const statuses = statusesOf(selection);
  const tenant = byTenant(db, selection);
  const isInLine =
    (selection.orderingKey ?? []).length > 0 &&
    statuses.every((status) => status === "pending" || status === "delivering");
  const others = isInLine ? [] : statuses.map((status) => partOf(db, status, selection));

  const hasMany = ({ from, order }: Pick<StatusSubquery, "from" | "order">): string =>
    `(SELECT 1 FROM ${from} ORDER BY ${order} LIMIT 1 OFFSET ${REACH.lookedUp}) IS NOT NULL`;
  return {
    sql: `SELECT 1 AS one WHERE ${[`NOT ${hasMany(tenant)}`, ...others.map(hasMany)].join(" OR ")}`,
    params: Object.fromEntries([tenant, ...others].flatMap(({ params }) => Object.entries(params))),
  };
}
