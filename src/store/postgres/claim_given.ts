/**
 * Claims the messages that an application names, with server functions that released schemas have.
 *
 * Each check must see the claims before it, so each message needs a statement of its own after the
 * one that takes the claim lock. All statements travel in one request, which commits by itself. So
 * no round trip lies within the lock, and a frozen host cannot keep it. Such a request cannot have
 * parameters, so it contains only numbers and hex digits besides its SQL.
 */
import type { Entropy } from "../../core/clock.ts";
import type { Refusal } from "../delivery.ts";
import type { ClaimGivenOptions, GivenClaim, Untried } from "../given.ts";
import { claimOptions, dispatchesOf, newTokenPrefix, type TakenMessages } from "./claim.ts";
import type { Client } from "./connection/client.ts";
import { jsonOf } from "./queries.ts";
import { unansweredAt } from "./unanswered.ts";
import { SCHEMA_VERSION } from "./version.ts";

interface Reply extends TakenMessages {
  /** By `seq`. A message is missing, or has null, if others have locked or changed it. */
  readonly refusals: Readonly<Record<number, Refusal | null>> | null;
  readonly is_current: boolean;
}

export async function claimGiven(
  db: Client,
  messages: readonly Untried[],
  { holder, circuit, ...limits }: ClaimGivenOptions,
  entropy: Entropy,
): Promise<readonly GivenClaim[]> {
  const seqs = messages.map(({ seq }) => seq);
  const tokenPrefix = newTokenPrefix(entropy);
  const claim = { ...limits, atMost: 1, defaultLeaseS: null, forHandlers: true, inFlight: [] };
  const terms = claimOptions({ holder, circuit, dueBy: null, claim }, tokenPrefix);

  const unanswered = unansweredAt(db.address);
  const toRelease = unanswered.of(holder);
  try {
    const reply = await db.value<Reply>(request(seqs, terms, toRelease));
    unanswered.forget(holder, toRelease);
    if (!reply.is_current) return seqs.map(() => "outdated");

    const claims = await dispatchesOf(db, reply, { tokenPrefix, holder });
    return seqs.map(
      (seq) => claims.find((each) => each.seq === seq) ?? reply.refusals?.[seq] ?? "taken",
    );
  } catch (error) {
    unanswered.add(holder, tokenPrefix);
    throw error;
  }
}

/** The planner settings of `outbox.settle_and_claim`, until the commit. */
const PREFER_INDEXES = `SELECT set_config('plan_cache_mode', 'force_generic_plan', true),
  set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
  set_config('enable_sort', 'off', true)`;

/** A setting that passes the terms, with the time of the claim, from statement to statement. */
const SETTING = `'outbox_library.terms'`;
const SAVED = `current_setting(${SETTING})::jsonb`;
const termsFrom = (json: string): string =>
  `jsonb_populate_record(NULL::outbox.claim_terms, ${json})`;

/** `IS TRUE` keeps the planner from searching by the status instead of the `seq`. */
const IS_UNTRIED = `(status = 'pending' AND attempt = 0) IS TRUE`;
const IS_CURRENT = `EXISTS (SELECT FROM outbox.dispatch_schema WHERE version <= ${SCHEMA_VERSION})`;

function request(seqs: readonly number[], terms: object, unanswered: readonly string[]): string {
  const saved = `${termsFrom(SAVED)} t`;
  const lock = `SELECT set_config(${SETTING},
    to_json(outbox.begin_claim(${termsFrom(jsonLiteral(terms))}))::text, true) IS NULL`;
  const release = `SELECT outbox.release_unanswered(t, ${jsonLiteral(unanswered)}) FROM ${saved}`;
  const prepare = `SELECT outbox.end_holds(t.now), outbox.apply_terms(t) FROM ${saved}`;

  const isGiven = `seq IN (${seqs.join(", ")})`;
  const reply = `SELECT json_build_object(
      'taken', taken, 'dispatches', outbox.if_short(taken), 'is_current', ${IS_CURRENT},
      'refusals', (
        SELECT json_object_agg(seq, outbox.obstacle(t, o)) FROM outbox.dispatch_outbox o
        WHERE ${isGiven} AND ${IS_UNTRIED}))
    FROM ${saved}, LATERAL (SELECT ARRAY(
      SELECT seq FROM outbox.dispatch_outbox WHERE ${isGiven} AND starts_with(lock_token, t.seed))
    ) own (taken)`;

  const releases = unanswered.length > 0 ? [release] : [];
  return [PREFER_INDEXES, lock, ...releases, prepare, ...seqs.map(claimOne), reply].join(";\n");
}

/** @param position extends the token prefix, so that each claim gets a lock token of its own */
function claimOne(seq: number, position: number): string {
  const seed = `(${SAVED} ->> 'seed') || '${position.toString(16).padStart(4, "0")}'`;
  return `SELECT outbox.claim(t, ARRAY[${seq}::bigint])
    FROM ${termsFrom(`${SAVED} || jsonb_build_object('seed', ${seed})`)} t, (
      SELECT o FROM outbox.dispatch_outbox o WHERE seq = ${seq} AND ${IS_UNTRIED}
      FOR UPDATE SKIP LOCKED) locked
    WHERE ${IS_CURRENT} AND outbox.obstacle(t, locked.o) IS NULL`;
}

/** Hex digits need no quoting, and `Queries` cannot mistake them for a parameter or a schema. */
function jsonLiteral(value: object): string {
  const hex = Buffer.from(jsonOf(value)).toString("hex");
  return `convert_from(decode('${hex}', 'hex'), 'UTF8')::jsonb`;
}
