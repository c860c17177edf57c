/** SQLite's pieces of the shared queries. A list is one parameter, so statements are reused. */
import { reasonCodes } from "../columns.ts";
import type { Dialect } from "../dialect.ts";
import { matchesDedupKey } from "../fanout.ts";
import { isWithdrawn } from "../operations.ts";
import { type Where, whereIn } from "../selection.ts";
import type { Selection } from "../view.ts";
import { DESTINATION, keyOf } from "./circuits.ts";
import { COLUMNS } from "./sqlite.ts";

const IS_READY = `status IN ('pending', 'delivering') AND ready = 1`;

export const SQLITE: Dialect = {
  schema: "main",
  clock: "$now",
  is: "IS",
  jsonArray: "json_array",
  jsonOfRows: (column, where) =>
    `json_group_array(${column})${where ? ` FILTER (WHERE ${where})` : ""}`,
  jsonNumber: (text, key) => `${text} ->> '${key}'`,
  skipLocked: "",
  by: (index, table = "dispatch_outbox") =>
    `main.${table} ${index === null ? "NOT INDEXED" : `INDEXED BY ${index}`}`,
  indexesEndWithSeq: true,
  each: (outer, inner) =>
    `SELECT p.seq FROM ${outer} CROSS JOIN main.dispatch_outbox p WHERE p.seq IN (${inner})`,
  textsIn: (name) => `SELECT value FROM json_each($${name})`,
  anyOf: (expression, values, bind) =>
    `${expression} IN (SELECT value FROM json_each(${bind(JSON.stringify(values))}))`,
  mayRead: () => "TRUE",
  caseless: (text) => text,
  keyOf: (text) => text,
  to: "deliver_to",
  topic: "topic",
  destination: DESTINATION,
  factsTable: "dispatch_figures",
  seenAt: "NULL",
  counters: "main.dispatch_counters",
  totalOf: (status) => `SELECT ${status} FROM main.dispatch_figures WHERE one = 1`,
  whole: `(SELECT ${COLUMNS} FROM main.dispatch_outbox)`,
  joinMessage: `CROSS JOIN main.dispatch_outbox o ON o.seq = f.seq`,
  moving: `SELECT seq FROM main.dispatch_moving`,
  movingUnder: `SELECT seq FROM main.dispatch_moving WHERE hold = x.id`,
  lanes: [
    { index: "dispatch_ready_kind", kind: "kind", where: IS_READY },
    { index: "dispatch_parked", kind: "kind", where: `status = 'pending' AND ready = 0` },
  ],
  inSeqs: `seq IN (SELECT value FROM json_each($seqs))`,
  inTenants: `tenant_id IN (SELECT value FROM json_each($tenants))`,
  ofTenants: (where, direction = "ASC", limit = "-1") =>
    `seq IN (SELECT seq FROM main.dispatch_outbox INDEXED BY dispatch_tenant
      WHERE ${SQLITE.inTenants} AND ${where}
      ORDER BY seq ${direction} LIMIT ${limit})`,
  notReplaced: "replaced_by IS NULL",
  hasStatus(statuses, bind) {
    const stored = SQLITE.anyOf("status", statuses, bind);
    const withdrawn = reasonCodes(statuses.filter(isWithdrawn));
    if (withdrawn.length === 0) return stored;
    return `(${stored} OR (status = 'expired' AND reason_code IN ('${withdrawn.join("', '")}')))`;
  },
  hasDedupKey: (keys, bind) =>
    `dedup_key IN (SELECT keyed.dedup_key FROM json_each(${bind(JSON.stringify(keys))}) wanted
      CROSS JOIN main.dispatch_outbox keyed INDEXED BY dispatch_dedup
      WHERE ${matchesDedupKey("keyed.dedup_key", "wanted.value")})`,
};

/** @param now epoch seconds */
export function whereOf(selection: Selection, now: number): Where {
  return whereIn(SQLITE, selection, keyOf("kind", "deliver_to"), now);
}
