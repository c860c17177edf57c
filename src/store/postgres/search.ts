/** The `Searcher` for PostgreSQL. */
import { STATUSES, type Status } from "../../core/lifecycle.ts";
import type { Searcher } from "../search/search.ts";
import type { Reach, Tables } from "../search/tables.ts";
import { searcherOver } from "../search/searcher.ts";
import type { Listed } from "../view.ts";
import { circuitKeyOf } from "./circuits.ts";
import type { Client } from "./connection/client.ts";
import type { Queries } from "./queries.ts";
import { situated } from "./read.ts";
import { whereOf } from "./selection.ts";

export function searcher(read: Client["read"], reach?: Reach): Searcher {
  return searcherOver((body) => read(async (db) => body(await tablesOf(db))), reach);
}

async function tablesOf(db: Queries): Promise<Tables> {
  let counted: ReturnType<Tables["totals"]> | null = null;
  return {
    schema: "outbox",
    by: () => "outbox.dispatch_outbox",
    destination: "to_key",
    circuitKey: () => circuitKeyOf(db, "dispatch_outbox."),
    moving: `SELECT seq FROM outbox.dispatch_outbox WHERE moving_hold IS NOT NULL`,
    inSeqs: `seq = ANY (ARRAY(SELECT json_array_elements_text($seqs::json)::bigint))`,
    payloadBytes: async () => "octet_length(payload)",
    caseless: (text) => `lower((${text}) COLLATE "C")`,
    whereOf: await whereOf(db),
    all: (sql, params) => db.all(sql, params),
    listed: async (sql, params) => situated(db, await db.all<Listed>(sql, params)),
    totals: () => (counted ??= totals(db)),
    totalOf: (status) =>
      `SELECT sum(n) FROM outbox.dispatch_totals WHERE name = 'status' AND reason = '${status}'`,
    now: () => db.now(),
  };
}

function totals(db: Queries): Promise<Record<Status, number>> {
  return db.value(
    `SELECT json_object_agg(status, coalesce(n, 0))
     FROM unnest($statuses::text[]) status
       LEFT JOIN outbox.dispatch_totals ON name = 'status' AND reason = status`,
    { statuses: STATUSES },
  );
}
