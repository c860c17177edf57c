/**
 * Ends the messages that are overdue: those that have expired or have no attempt left. A hold, an
 * earlier message of the key or the destination does not keep them from ending.
 *
 * Whoever ends a message reports it, so that is left to the one who should:
 * - A worker ends its own kinds at once, because its listener expects their events.
 * - Everybody else leaves them to it for `LEFT_TO_WORKER_S`. If that wait has a price, it needs a
 *   worker that is known to be active: `outbox run` could raise an alert, and a message with an
 *   ordering key keeps the later ones waiting.
 * - An alert commits together with its loss, and only a runner knows where alerts go. So a worker
 *   never ends the kinds without a handler while a runner delivers from this database.
 */
import { type Clock, uptimeOf } from "../../core/clock.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { BEHIND_CIRCUIT, NO_SUCCESSOR, vanishedSummary } from "../../core/stored_text.ts";
import { activeRunners, type Processes } from "../../diagnostics/deliverer.ts";
import { LEFT_TO_WORKER_S, type SettleAndClaimOptions } from "../delivery.ts";
import { runners, runnersFor } from "../runners.ts";
import { runSync } from "../sql.ts";
import { keyOf } from "./circuits.ts";
import { type ClaimNextOptions, DUE, NOT_IN_FLIGHT, OURS, rowParams, VANISHED } from "./claim.ts";
import { reservationsIn } from "./handlers.ts";
import { sqlOf } from "./sql.ts";
import { COLUMNS, findsAny, type Handle, type Params, statement } from "./sqlite.ts";

/** How many messages one transaction ends, or passes over, so that it stays short. */
const ENDED_AT_ONCE = 256;

interface Surroundings extends Pick<SettleAndClaimOptions, "isGone"> {
  readonly clock: Clock;
}

/** Which overdue messages to end. */
interface Search {
  readonly among: keyof typeof SEARCHES;
  /** Only those that have been overdue for this long. */
  readonly forS?: number;
  /** With `all kinds`: the kinds to pass over. */
  readonly except?: readonly string[];
  /** With `all kinds`: further kinds, in which only messages with an ordering key are ended. */
  readonly exceptUnordered?: readonly string[];
}

const firstOf = (rows: string): string => `SELECT seq FROM (${rows} LIMIT ${ENDED_AT_ONCE})
  WHERE kind NOT IN (SELECT value FROM json_each($except))
    AND (ordering_key NOTNULL OR kind NOT IN (SELECT value FROM json_each($except_unordered)))`;

/** Each kind `k.kind` costs one index search. */
const ofKinds = (kinds: string, where: string): string => `SELECT o.seq FROM ${kinds} k
  CROSS JOIN main.dispatch_outbox o INDEXED BY dispatch_overdue
  WHERE o.kind = k.kind AND o.${OURS} AND (o.attempt >= o.max_attempts OR o.expires_at IS NOT NULL)
    AND CASE WHEN o.attempt >= o.max_attempts THEN o.next_attempt_at ELSE o.expires_at END <= $now
    AND ${where} AND ${DUE} AND ${NOT_IN_FLIGHT}
  LIMIT 1`;

const SEARCHES = {
  "all kinds": `${firstOf(`SELECT o.seq, o.kind, o.ordering_key
      FROM main.dispatch_outbox o INDEXED BY dispatch_expiry
      WHERE o.${OURS} AND o.expires_at IS NOT NULL AND o.expires_at <= $now
        AND ${DUE} AND ${NOT_IN_FLIGHT}
      ORDER BY o.expires_at`)}
    UNION ALL ${firstOf(`SELECT o.seq, o.kind, o.ordering_key
      FROM main.dispatch_outbox o INDEXED BY dispatch_spent
      WHERE o.${OURS} AND o.attempt >= o.max_attempts AND ${DUE} AND ${NOT_IN_FLIGHT}
      ORDER BY o.next_attempt_at`)}
    LIMIT 1`,
  "kinds of handlers": ofKinds(
    "main.dispatch_handler_kinds",
    "(NOT k.is_assumed OR o.deliver_to = k.kind)",
  ),
  "own kinds": ofKinds("(SELECT key AS kind FROM json_each($kinds))", "TRUE"),
};

const VANISHED_IN_LAST = vanishedSummary("' || attempt || '", "' || max_attempts || '");

const END = `UPDATE main.dispatch_outbox
  SET status = CASE
      WHEN replaced_by IS NOT NULL THEN 'expired'
      WHEN expires_at <= $now THEN 'expired' ELSE 'dead_letter' END,
    reason_code = CASE
      WHEN replaced_by = '${NO_SUCCESSOR}' THEN 'dispatch.expired.cancelled'
      WHEN replaced_by IS NOT NULL THEN 'dispatch.expired.replaced'
      WHEN expires_at <= $now THEN 'dispatch.expired.deadline'
      WHEN status = 'pending' AND ack_required = 1 THEN 'dispatch.dead_letter.ack_timeout'
      ELSE 'dispatch.dead_letter.max_attempts' END,
    reason_summary = CASE
      WHEN replaced_by = '${NO_SUCCESSOR}' THEN 'cancelled by the application'
      WHEN replaced_by IS NOT NULL THEN 'replaced by ' || replaced_by
      WHEN expires_at <= $now THEN 'expiry time reached' || CASE
        WHEN status = 'delivering' THEN '; ${VANISHED}'
        WHEN expires_at >= (SELECT opened_at FROM main.dispatch_destinations c WHERE open_until NOTNULL
          AND c.deliver_to = ${keyOf("dispatch_outbox.kind", "dispatch_outbox.deliver_to")})
          THEN '${BEHIND_CIRCUIT}'
        ELSE '' END
      WHEN status = 'delivering'
        THEN '${VANISHED_IN_LAST}'
      WHEN ack_required = 1
        THEN 'sent, ' || attempt || ' of ' || max_attempts
          || ' attempts used, no acknowledgement received'
      ELSE attempt || ' of ' || max_attempts || ' attempts used' END,
    last_error = CASE
      WHEN status = 'delivering' AND (expires_at IS NULL OR expires_at > $now)
        THEN 'the runner vanished during attempt ' || attempt
      ELSE last_error END,
    lock_token = NULL, holder = NULL, next_attempt_at = $now, updated_at = $now,
    source = 'scheduler', actor = $holder, metadata = json_object('attempt', attempt)
  WHERE seq = +$seq
  RETURNING ${COLUMNS}`;

export function endOverdue(db: Handle, rules: ClaimNextOptions, around: Surroundings): Dispatch[] {
  const ended: Dispatch[] = [];
  for (const search of searchesFor(db, rules, around))
    while (ended.length < ENDED_AT_ONCE) {
      const row = endNext(db, rules, search);
      if (row === null) break;
      ended.push(row);
    }

  countExpired(db, ended.filter((row) => row.reason_code === "dispatch.expired.deadline").length);
  return ended;
}

/** Ends one overdue message, and returns it; null if there is none. */
export function endNext(
  db: Handle,
  rules: ClaimNextOptions,
  search: Search = { among: "all kinds" },
): Dispatch | null {
  const next = statement<{ seq: number }>(db, SEARCHES[search.among]).get(paramsOf(rules, search));
  if (next === null) return null;
  return statement<Dispatch>(db, END).get({ seq: next.seq, now: rules.now, holder: rules.holder });
}

function searchesFor(db: Handle, rules: ClaimNextOptions, around: Surroundings): Search[] {
  if (!findsAny(db, SEARCHES["all kinds"], paramsOf(rules, {}))) return [];

  const isWorker = rules.forHandlers === true;
  const own: Search[] = isWorker ? [{ among: "own kinds" }] : [];
  const { hasRunner, workedKinds } = whoIsActive(db, rules.now, around);
  if (isWorker && hasRunner)
    return [...own, { among: "kinds of handlers", forS: LEFT_TO_WORKER_S }];

  const reserved = isWorker ? [...reservationsIn(db).keys()] : [];
  if (workedKinds.length + reserved.length === 0) return [{ among: "all kinds" }];
  return [
    ...own,
    { among: "all kinds", except: workedKinds, exceptUnordered: reserved },
    { among: "all kinds", forS: LEFT_TO_WORKER_S },
  ];
}

function paramsOf(rules: ClaimNextOptions, search: Omit<Search, "among">): Params {
  const { forS = 0, except, exceptUnordered } = search;
  return {
    ...rowParams({ ...rules, now: rules.now - forS }),
    except: except ? JSON.stringify(except) : null,
    except_unordered: exceptUnordered ? JSON.stringify(exceptUnordered) : null,
  };
}

/** Goes by the rule of `status`, for which cron counts as an active runner while it is on time. */
function whoIsActive(
  db: Handle,
  now: number,
  { clock, isGone }: Surroundings,
): { readonly hasRunner: boolean; readonly workedKinds: readonly string[] } {
  const processes: Processes = {
    standingOf: (holder, boot) => (isGone?.(holder, boot) === true ? "gone" : "unknown"),
    parseHolder: () => null,
    uptime: uptimeOf(clock),
  };
  const registered = runSync(runners(sqlOf(db, now)));
  const isActive = (kind: string | null): boolean =>
    activeRunners(runnersFor(kind, registered), now, processes).length > 0;

  const kinds = new Set(registered.running.flatMap((each) => each.kinds ?? []));
  return { hasRunner: isActive(null), workedKinds: [...kinds].filter(isActive) };
}

/** Adds to the count of expired messages. Only `endNext` lets messages expire. */
function countExpired(db: Handle, count: number): void {
  if (count === 0) return;
  statement(
    db,
    `UPDATE main.dispatch_figures SET expired_ever = expired_ever + $count WHERE one = 1`,
  ).run({ count });
}
