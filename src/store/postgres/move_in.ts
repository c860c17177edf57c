/** `outbox move` in the database where dispatches arrive. The caller opens the transactions. */
import type { Decided, MoveTerms, Moving, Route } from "../move.ts";
import {
  arrivalEntry,
  decideInTurn,
  dueOnArrival,
  type Twin,
  type Verdict,
  verdictOn,
} from "../move_rules.ts";
import type { Operation } from "../objections.ts";
import { record } from "./audit.ts";
import { ack } from "./change.ts";
import { lockDispatches, putBack, seqsOf } from "./change_rows.ts";
import { holdsKey } from "./dedup.ts";
import { release, TWIN } from "./move_out.ts";
import { jsonOf, type Queries } from "./queries.ts";

/** Enters dispatches of another database, in their order, and records a verdict for each token. */
export async function takeIn(
  db: Queries,
  moving: readonly Moving[],
  { route, actor }: MoveTerms,
): Promise<Decided[]> {
  const keys = moving.flatMap(({ row }) => row.ordering_key ?? []);
  await db.run(`SELECT outbox.lock_keys($keys::text[])`, { keys });
  const earlier = await earlierVerdicts(db, moving);
  const setAside = [...(await twinsOf(db, moving)).values()].filter(
    ({ moving_to }) => moving_to === route.from,
  );
  const by = { actor, now: await lockDispatches(db, seqsOf(setAside)) };
  const twins = await twinsOf(db, moving);
  const admit = ({ row }: Moving): Verdict =>
    row.status === "pending" ? verdictOn(row, twins.get(row.id) ?? null, route) : "ended";
  const entersNow = ({ token, verdict }: Decided): boolean =>
    verdict === "entered" && !earlier.has(token);

  // One statement inserts all. Only its answer tells which are refused, so the verdicts come after.
  const hoped = decideInTurn(moving, earlier, admit).filter(entersNow);
  const fresh = hoped.filter(({ row }) => !twins.has(row.id));
  const failed = await insert(db, fresh, route, by);
  const decided = decideInTurn(moving, earlier, (each) => failed[each.row.id] ?? admit(each));

  const back = decided.filter(entersNow).flatMap(({ row }) => twins.get(row.id) ?? []);
  if (back.length > 0) await release(db, seqsOf(back));
  await putBack(db, back, by, "keep the error");
  const entries = decided
    .filter(({ token }) => !earlier.has(token))
    .map((each) => arrivalEntry(each, route));
  await record(db, entries, by);
  for (const { row, verdict, isAcked } of decided)
    if (isAcked && verdict === "entered") await ack(db, { id: row.id }, row.ack_token ?? "");
  return decided;
}

/** Returns the verdicts that `takeIn` would give, for a dry run. It writes nothing. */
export async function foresee(
  db: Queries,
  moving: readonly Moving[],
  route: Route,
): Promise<Decided[]> {
  const twins = await twinsOf(db, moving);
  return decideInTurn(moving, await earlierVerdicts(db, moving), ({ row }) =>
    verdictOn(row, twins.get(row.id) ?? null, route),
  );
}

async function earlierVerdicts(
  db: Queries,
  moving: readonly Moving[],
): Promise<Map<string, Verdict>> {
  const found = await db.all<{ token: string; verdict: Verdict }>(
    `SELECT details::json ->> 'token' AS token, details::json ->> 'verdict' AS verdict
     FROM outbox.admin_events WHERE target_id = ANY ($ids::text[]) AND action = 'dispatch.move'`,
    { ids: moving.map(({ row }) => row.id) },
  );
  return new Map(found.map(({ token, verdict }) => [token, verdict]));
}

/** Finds the dispatches here with the id or dedup key of an arriving one, by the arriving id. */
async function twinsOf(db: Queries, moving: readonly Moving[]): Promise<Map<string, Twin>> {
  const found = await db.all<Twin & { arriving: string }>(
    `SELECT arriving, twin.*
     FROM unnest($ids::text[], $keys::text[]) a (arriving, key) CROSS JOIN LATERAL (
       SELECT ${TWIN} FROM outbox.dispatch_outbox
       WHERE id = arriving OR (dedup_key = key AND ${await holdsKey(db)}) LIMIT 1) twin`,
    { ids: moving.map(({ row }) => row.id), keys: moving.map(({ row }) => row.dedup_key) },
  );
  return new Map(found.map((twin) => [twin.arriving, twin]));
}

/** Returns the verdicts of those that do not get in, by id. */
function insert(
  db: Queries,
  moving: readonly Moving[],
  { from }: Route,
  { now, actor }: Operation,
): Promise<Record<string, Verdict>> {
  const arrivals = moving.map((each) => ({
    ...each.row,
    next_attempt_at: dueOnArrival(each, now),
    updated_at: now,
    reason_summary: `moved from ${from}`,
    actor,
  }));
  return db.value(`SELECT outbox.take_in($arrivals::json)`, { arrivals: jsonOf(arrivals) });
}
