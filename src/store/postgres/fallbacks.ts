/** Finds late messages and enqueues their fallback copies. See schema/fallbacks.sql. */
import type { Dispatch } from "../../core/dispatch.ts";
import { originalOf } from "../../core/fallback.ts";
import type { StoreDeps } from "../entry.ts";
import {
  type Copied,
  type ForFallbacks,
  type Late,
  type LateOptions,
  lateParams,
  type LatePlace,
  type LateRow,
  lateSql,
  leftCopiesSql,
  splitLate,
} from "../fallbacks.ts";
import type { Found, Link } from "../view.ts";
import { circuitKeyOf } from "./circuits.ts";
import type { Client } from "./connection/client.ts";
import { prepareOwn } from "./enqueue.ts";
import { indexedRead } from "./planner.ts";
import { jsonOf, type Queries } from "./queries.ts";
import { hasRevision } from "./version.ts";
import { WHOLE } from "./whole.ts";

export function forFallbacks(client: Client, { entropy }: StoreDeps): ForFallbacks {
  return {
    lateMessages: (options) => indexedRead(client)((db) => lateMessages(db, options)),
    // This is only advice, so a role or an old schema that cannot give it is no error.
    leftCopies: (since) =>
      hasRevision(client, "inheritance")
        .then((has) => client.all<Copied>(leftCopiesSql("outbox", has), { since }))
        .catch(() => []),
    fallBack: ({ copies, ended, dueBy }) => {
      const prepared = copies.map(({ of: { seq, updated_at }, request }) => ({
        seq,
        updated_at,
        request: request && prepareOwn(request, entropy),
      }));
      return client.value(
        `SELECT outbox.fall_back($copies::jsonb, $ended::bigint[], $dueBy::float8)`,
        { copies: jsonOf(prepared), ended, dueBy },
      );
    },
  };
}

async function lateMessages(db: Queries, options: LateOptions): Promise<Late> {
  const { now, next } = await db.value<{ now: number; next: number | null }>(
    `SELECT json_build_object('now', outbox.clock(), 'next', min(late_at))
     FROM outbox.dispatch_fallbacks WHERE late_at IS NOT NULL`,
  );
  const nextInS = next === null ? null : Math.max(0, next - now);
  if (nextInS !== 0) return { messages: [], ended: [], last: null, nextInS };
  const sql = lateSql({
    schema: "outbox",
    number: (name) => `$${name}::float8`,
    isIn: (value, name) => `(SELECT $${name}::jsonb) ? (${value})`,
    join: `CROSS JOIN LATERAL (SELECT * FROM outbox.dispatch_outbox WHERE seq = f.seq LIMIT 1) o`,
    sentAt: (await hasRevision(db, "inheritance")) ? "f.sent_at" : "NULL",
    isCircuit: `c.to_key = ${await circuitKeyOf(db, "o.")}`,
    isMoving: `o.moving_hold IS NOT NULL`,
  });
  const params = lateParams(options, now);
  const { toCopy, ended, cut } = splitLate(await db.all<LateRow>(sql.rows, params));
  const messages = await db.all<Dispatch>(
    `SELECT * FROM ${WHOLE} o WHERE seq = ANY ($toCopy::bigint[])
     ORDER BY array_position($toCopy::bigint[], seq)`,
    { toCopy },
  );
  return { messages, ended, last: cut ?? (await db.get<LatePlace>(sql.last, params)), nextInS };
}

export async function fallbackLinks(
  db: Queries,
  row: Dispatch,
): Promise<Pick<Found, "copy" | "original">> {
  const sql = `SELECT max(copy_id) FROM outbox.dispatch_fallbacks WHERE seq = $seq::bigint`;
  const copy = (await hasRevision(db, "routes"))
    ? await db.value<string | null>(sql, { seq: row.seq })
    : null;
  const original = originalOf(row);
  const linkTo = async (id: string): Promise<Link> => ({
    id,
    seq: await db.value(`SELECT max(seq) FROM outbox.dispatch_outbox WHERE id = $id`, { id }),
  });
  return {
    ...(copy !== null && { copy: await linkTo(copy) }),
    ...(original !== null && { original: await linkTo(original) }),
  };
}
