/**
 * Checks what triggers keep beside the rows. A wrong cache of the claim (migration 0002) may only
 * delay a message, never send one that must wait. A wrong counter (migration 0003) only makes
 * `stats` wrong.
 */
import { type Handle, statement } from "../../src/store/sqlite/sqlite.ts";

export interface Breach {
  readonly what:
    | "ready is not the turn"
    | "due_at is not the first due time"
    | "the destination is missing"
    | "flight is not between"
    | "the lane is not listed"
    | Miscount["what"];
  /** The destination, if the breach is about one. */
  readonly deliver_to: string | null;
  /** The row, if the breach is about one. */
  readonly seq: number | null;
  /** The counter, if the breach is about one: its name, with reason and kind if it has them. */
  readonly counter: string | null;
}

/**
 * Returns every breach. Reads all rows and their history.
 * @param now epoch seconds
 */
export function breaches(db: Handle, now: number): Breach[] {
  return [
    ...cacheBreaches(db, now),
    ...recounted(db).map((reported) => ({ ...reported, deliver_to: null, seq: null })),
  ];
}

/**
 * Checks five rules. `ready` equals the view `dispatch_turn`. `due_at` is the least due time of a
 * destination's ready rows. Each destination with ready rows or live claims has a row. `flight` is
 * at least the number of live claims, and at most that of all claims. A kind's list of lanes has no
 * gap.
 */
function cacheBreaches(db: Handle, now: number): Breach[] {
  return statement<Breach>(
    db,
    `WITH live AS MATERIALIZED (
       SELECT deliver_to, min(next_attempt_at) FILTER (WHERE ready = 1) AS due_at, count(*) FILTER (WHERE status = 'delivering') AS delivering,
         count(*) FILTER (WHERE status = 'delivering' AND next_attempt_at > $now) AS flying
       FROM main.dispatch_outbox WHERE status IN ('pending', 'delivering') GROUP BY deliver_to)
     SELECT 'ready is not the turn' AS what, o.deliver_to, o.seq, NULL AS counter FROM main.dispatch_outbox o
       WHERE o.status IN ('pending', 'delivering') AND o.ready <> (SELECT t.may_go FROM main.dispatch_turn t WHERE t.seq = o.seq)
     UNION ALL
     SELECT 'due_at is not the first due time', d.deliver_to, NULL, NULL FROM main.dispatch_destinations d LEFT JOIN live l ON l.deliver_to = d.deliver_to
       WHERE d.due_at IS NOT l.due_at
     UNION ALL
     SELECT 'the destination is missing', l.deliver_to, NULL, NULL FROM live l
       WHERE (l.due_at IS NOT NULL OR l.flying > 0) AND NOT EXISTS (SELECT 1 FROM main.dispatch_destinations d WHERE d.deliver_to = l.deliver_to)
     UNION ALL
     SELECT 'the lane is not listed', o.deliver_to, o.seq, NULL FROM main.dispatch_outbox o
       WHERE o.status IN ('pending', 'delivering') AND o.ready = 1 AND o.deliver_to <> (
         SELECT min(a.deliver_to) FROM main.dispatch_aside_lanes a WHERE a.kind = o.kind AND a.deliver_to >= o.deliver_to)
     UNION ALL
     SELECT 'flight is not between', d.deliver_to, NULL, NULL FROM main.dispatch_destinations d LEFT JOIN live l ON l.deliver_to = d.deliver_to
       WHERE d.flight NOT BETWEEN coalesce(l.flying, 0) AND coalesce(l.delivering, 0)`,
  ).all({ now });
}

export interface Miscount {
  readonly what:
    | "the counter is not the count"
    | "the counter is less than the history tells"
    | "the counter cannot be";
  /** Its name, with reason and kind if it has them. */
  readonly counter: string;
}

type Counter = readonly [counter: string, n: number];

/**
 * Returns every wrong counter. Rows by status, dead letters by reason and open circuits must be
 * exact. Counters that only grow must be at least what the history tells, because purged messages
 * have no history. No counter is below 0. In the histogram of the lag, no bucket is smaller than
 * the one before it.
 */
export function recounted(db: Handle): Miscount[] {
  const counters = new Map([...metrics(db), ...rows(db)]);
  const now = new Map(counted(db));
  const of = (map: ReadonlyMap<string, number>, counter: string): number => map.get(counter) ?? 0;
  const dead = [...counters.keys()].filter((counter) => counter.startsWith("dead "));
  const exact = [...new Set([...NOW, ...dead, ...now.keys()])];
  return [
    ...exact
      .filter((counter) => of(counters, counter) !== of(now, counter))
      .map((counter) => ({ what: "the counter is not the count" as const, counter })),
    ...reported(db)
      .filter(([counter, n]) => of(counters, counter) < n)
      .map(([counter]) => ({
        what: "the counter is less than the history tells" as const,
        counter,
      })),
    ...impossible(db).map((counter) => ({ what: "the counter cannot be" as const, counter })),
  ];
}

const NOW = [
  "pending",
  "delivering",
  "delivered",
  "acked",
  "dead_letter",
  "expired",
  "open_circuits",
];

function metrics(db: Handle): Counter[] {
  const row = statement<Record<string, number>>(
    db,
    `SELECT pending, delivering, delivered, acked, dead_letter, expired, open_circuits FROM main.dispatch_figures WHERE one = 1`,
  ).get({});
  return Object.entries(row ?? {});
}

function rows(db: Handle): Counter[] {
  return counters(
    statement<{ counter: string; n: number }>(
      db,
      `SELECT concat_ws(' ', name, reason, nullif(kind, '')) AS counter, n FROM main.dispatch_counters`,
    ).all({}),
  );
}

/** Counts what there is now. */
function counted(db: Handle): Counter[] {
  return counters(
    statement<{ counter: string; n: number }>(
      db,
      `SELECT status AS counter, count(*) AS n FROM main.dispatch_outbox WHERE status IN ('pending', 'delivering') GROUP BY status
       UNION ALL
       SELECT status, count(*) FROM main.dispatch_outbox WHERE status NOT IN ('pending', 'delivering') GROUP BY status
       UNION ALL
       SELECT 'open_circuits', count(*) FROM main.dispatch_destinations WHERE open_until IS NOT NULL
       UNION ALL
       SELECT 'dead ' || reason_code, count(*) FROM main.dispatch_outbox
       WHERE status NOT IN ('pending', 'delivering') AND status = 'dead_letter' GROUP BY reason_code`,
    ).all({}),
  );
}

/** Counts what the history tells, as migration 0003 does. */
function reported(db: Handle): Counter[] {
  return counters(
    statement<{ counter: string; n: number }>(
      db,
      `SELECT concat_ws(' ', 'attempts', CASE
           WHEN t.status IN ('delivering', 'expired') OR (t.status = 'pending' AND t.reason_summary LIKE 'the runner % vanished') OR (t.reason_code = 'dispatch.dead_letter.max_attempts' AND t.actor <> (
             SELECT c.actor FROM main.status_transitions c WHERE c.entity_id = t.entity_id AND c.id < t.id ORDER BY c.id DESC LIMIT 1)) THEN 'lost'
           ELSE t.reason_code END, k.kind) AS counter, count(*) AS n
       FROM main.status_transitions t JOIN main.dispatch_outbox o ON o.id = t.entity_id LEFT JOIN main.dispatch_kinds k ON k.kind = o.kind
       WHERE t.entity_type = 'dispatch' AND t.previous_status = 'delivering' GROUP BY 1
       UNION ALL
       SELECT concat_ws(' ', 'dead_letters', t.reason_code, k.kind), count(*)
       FROM main.status_transitions t JOIN main.dispatch_outbox o ON o.id = t.entity_id LEFT JOIN main.dispatch_kinds k ON k.kind = o.kind
       WHERE t.entity_type = 'dispatch' AND t.status = 'dead_letter' GROUP BY 1`,
    ).all({}),
  );
}

function impossible(db: Handle): string[] {
  return statement<{ counter: string }>(
    db,
    `SELECT 'lag' AS counter FROM main.dispatch_figures
     WHERE NOT (lag_sum_s >= 0 AND 0 <= lag_100ms AND lag_100ms <= lag_500ms AND lag_500ms <= lag_1s AND lag_1s <= lag_5s AND lag_5s <= lag_15s
       AND lag_15s <= lag_1m AND lag_1m <= lag_5m AND lag_5m <= lag_15m AND lag_15m <= lag_1h AND lag_1h <= lag_6h
       AND lag_6h <= lag_1d AND lag_1d <= claims)
     UNION ALL
     SELECT concat_ws(' ', name, reason, nullif(kind, '')) FROM main.dispatch_counters
     WHERE n < 0 OR (kind <> '' AND (name = 'dead' OR kind NOT IN (SELECT kind FROM main.dispatch_kinds)))
     UNION ALL
     SELECT 'kinds' WHERE (SELECT count(*) FROM main.dispatch_kinds) > 100`,
  )
    .all({})
    .map(({ counter }) => counter);
}

function counters(found: readonly { readonly counter: string; readonly n: number }[]): Counter[] {
  return found.map(({ counter, n }) => [counter, n]);
}
