/**
 * Checks what happened on a server: each claim by the invariant checker of the simulation, and the
 * history and the commands by the laws of the torture.
 */
import { wrongClaim } from "../sim/scenario/claims.ts";
import type { Entry, Row } from "../sim/scenario/journal.ts";
import { isOver, newState } from "../sim/scenario/state.ts";
import { virtualClock } from "../sim/time.ts";
import * as laws from "../torture/laws.ts";
import type { Server } from "./server.ts";

/**
 * Records changes in the order in which they are written. A claim sees only what was committed, and
 * so written, before it. What rolls back leaves no record.
 */
export const JOURNAL = `
  CREATE TABLE public.journal (n bigserial, what text, was jsonb, "is" jsonb, at float8);
  CREATE FUNCTION public.record() RETURNS trigger LANGUAGE plpgsql AS $$
  BEGIN
    INSERT INTO public.journal (what, was, "is", at)
    VALUES (
      TG_ARGV[0], to_jsonb(OLD) - 'payload', to_jsonb(NEW) - 'payload',
      extract(epoch FROM clock_timestamp()));
    RETURN NULL;
  END $$;
  CREATE TRIGGER record AFTER INSERT OR UPDATE OF status, next_attempt_at ON outbox.dispatch_outbox
  FOR EACH ROW EXECUTE FUNCTION public.record('row');
  CREATE TRIGGER record AFTER DELETE OR UPDATE OF open_until ON outbox.dispatch_destinations
  FOR EACH ROW EXECUTE FUNCTION public.record('circuit');
  CREATE TRIGGER record AFTER DELETE ON outbox.dispatch_passes
  FOR EACH ROW WHEN (OLD.xmin <> pg_current_xact_id()::xid)
  EXECUTE FUNCTION public.record('confirmation')`;

/** The condition that runners have skipped the sync, and confirmed their passes. */
export const HAS_CONFIRMED = `(
  SELECT count(*) >= 10 FROM public.journal WHERE what = 'confirmation')`;

/** No wait in these tests is so long, and the clocks of hosts are further off. */
const NEAR_S = 600;

/** A time in which a destination was certainly held. */
export interface Held {
  readonly to: string;
  readonly fromS: number;
  readonly untilS: number;
}

export interface Answers {
  readonly ids: readonly string[];
  readonly rolledBack: readonly string[];
  readonly holds: readonly Held[];
}

export interface Evidence extends Answers {
  readonly rows: readonly laws.Row[];
  readonly moves: readonly laws.Move[];
  readonly journal: readonly (Entry & { readonly at: number })[];
  readonly notes: readonly laws.Note[];
}

export async function evidenceOf(
  server: Server,
  notes: readonly laws.Note[],
  { ids, rolledBack, holds }: Answers,
): Promise<Evidence> {
  return {
    ids,
    rolledBack,
    holds,
    notes,
    rows: await server.all("SELECT * FROM outbox.dispatch_outbox ORDER BY seq"),
    moves: await server.all(
      `SELECT *, (metadata::json ->> 'attempt')::integer AS attempt
       FROM outbox.status_transitions WHERE entity_type = 'dispatch' ORDER BY id`,
    ),
    journal: await server.all("SELECT * FROM public.journal ORDER BY n"),
  };
}

/** Returns a sentence for each thing that is wrong. */
export function verdict(evidence: Evidence): string[] {
  const { rows, moves, notes, ids, rolledBack } = evidence;
  const known = new Set(rows.map(({ id }) => id));
  return [
    ...laws.unlawful(rows, moves),
    ...laws.lost(rows, moves, { ids, moves: [], gone: rolledBack }),
    ...laws.open(rows),
    ...laws.unclaimed(rows, withoutReleasedClaims(moves), notes),
    ...notes.filter(({ id }) => !known.has(id)).map(({ id }) => `${id}: sent, and not stored`),
    ...wrongChanges(evidence),
  ];
}

/** No command may have started under a claim that was given back. */
function withoutReleasedClaims(moves: readonly laws.Move[]): laws.Move[] {
  return [...Map.groupBy(moves, ({ entity_id }) => entity_id).values()].flatMap((own) =>
    own.filter((_, at) => own[at + 1]?.reason_code !== "dispatch.pending.released"),
  );
}

function wrongChanges({ journal, holds }: Evidence): string[] {
  const state = newState(virtualClock(0));
  const found: string[] = [];
  for (const { what, was, is, at } of journal) {
    if (what === "circuit" && was !== null) state.circuits.delete(was.deliver_to);
    if (what === "circuit" && is !== null) state.circuits.set(is.deliver_to, is);
    if (what !== "row" || is === null) continue;
    if (Math.max(Math.abs(is.updated_at - at), Math.abs(is.next_attempt_at - at)) > NEAR_S)
      found.push(`row ${is.seq} has a time of another clock`);
    if (was !== null && is.status === "delivering") {
      const isRenewal = was.lock_token === is.lock_token;
      // A renewal at the end of its lease may commit after a claim that took the lease to be over.
      if (isRenewal && at > was.next_attempt_at - 1) continue;
      const wrong = isRenewal ? null : (wrongClaim(state, was, is) ?? held(holds, is));
      if (wrong !== null) found.push(`row ${is.seq} was claimed, but ${wrong}`);
    }
    if (isOver(is)) state.rows.delete(is.seq);
    else state.rows.set(is.seq, is);
  }
  return found;
}

function held(holds: readonly Held[], { deliver_to, updated_at: at }: Row): string | null {
  const covers = ({ to, fromS, untilS }: Held): boolean =>
    to === deliver_to && fromS < at && at < untilS;
  return holds.some(covers) ? "it was held" : null;
}
