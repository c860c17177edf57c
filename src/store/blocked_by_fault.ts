/**
 * Finds a message that only a route's fault keeps from being sent. It reads only a few
 * messages of each lane (one kind for one destination), so its cost does not grow with a backlog.
 */
import { ALERT_KIND } from "../core/alert.ts";
import type { BlockedMessage } from "../core/fault_alert.ts";
import { withKinds } from "./backlog_sample.ts";
import { NOW } from "./blockers.ts";
import type { Dialect, LaneIndex } from "./dialect.ts";
import type { KindSet } from "./fallbacks.ts";
import { isForHandlerSql } from "./handler_kinds.ts";
import type { Sql, Work } from "./sql.ts";

/** The messages that a fault affects. */
export interface FaultScope {
  readonly kinds: KindSet;
  /** Null for all destinations. */
  readonly deliverTo: string | null;
}

/** Both times are in epoch seconds. */
export interface BlockedOptions extends FaultScope {
  /** The message must have been waiting at this time already. */
  readonly waitingSince: number;
  /** If set, no message of its kind that was due by `waitingSince` may have been tried since. */
  readonly untriedSince?: number;
}

/** How many lanes are read, how many messages of each, and how many attempts with each result. */
const MOST = { lanes: 1_000, messages: 20, attempts: 10_000 } as const;

/** A claim that meets a fault is given back at once, so an older one is a running attempt. */
const NEW_CLAIM_S = 10;

export function* blockedByFault(db: Sql, options: BlockedOptions): Work<BlockedMessage | null> {
  const { kinds, deliverTo, waitingSince, untriedSince } = options;
  const values = {
    now: yield* db.now(),
    kinds: kinds.listed,
    to: deliverTo,
    waiting_since: waitingSince,
    untried_since: untriedSince ?? null,
  };

  const isInScope = `o.kind ${kinds.isInverse ? "NOT IN" : "IN"} (${db.textsIn("kinds")})
    ${deliverTo === null ? "" : "AND o.deliver_to = $to"}`;
  const conditions = [isInScope, couldBeSent(db)];
  if (untriedSince !== undefined)
    conditions.push(`o.kind NOT IN (${triedKindsSql(db, isInScope)})`);

  const claimed = `SELECT seq FROM ${db.by("dispatch_flight")} WHERE status = 'delivering'`;
  const samples = [...db.lanes.map((index) => sampleSql(db, index, options)), claimed];

  return yield* db.get<BlockedMessage>(
    `SELECT o.seq, o.id, o.kind, o.deliver_to, o.attempt, o.tenant_id, o.user_id
     FROM (${unionAll(samples)}) f ${db.joinMessage}
     WHERE ${conditions.join(" AND ")} LIMIT 1`,
    values,
  );
}

/** SQL: message `o` has been waiting since `$waiting_since`, and a sound route would send it now. */
function couldBeSent(db: Sql): string {
  const { schema } = db;

  // If only an attempt finds the fault, the message is claimed and put off again and again. That
  // does not end its wait.
  const isPutOffByFault = `(o.reason_code = 'dispatch.pending.config_fault'
    OR (o.status = 'delivering' AND o.updated_at > ${NOW} - ${NEW_CLAIM_S}))`;
  const isDue = `(o.next_attempt_at <= ${NOW} OR ${isPutOffByFault})`;
  const waitingSince = `CASE WHEN o.attempt = 0 OR ${isPutOffByFault}
    THEN coalesce(o.first_due_at, o.next_attempt_at) ELSE o.next_attempt_at END`;

  const isHeld = `EXISTS (SELECT 1 FROM ${schema}.dispatch_holds h
    WHERE coalesce(h.deliver_to = o.deliver_to, TRUE) AND coalesce(h.kind = o.kind, TRUE)
      AND (h.ordering_key IS NULL OR h.ordering_key = o.ordering_key)
      AND coalesce(h.ends_at > ${NOW}, TRUE))`;
  const isMoving = `EXISTS (SELECT 1 FROM (${db.moving}) m WHERE m.seq = o.seq)`;
  const isPaused = `EXISTS (SELECT 1 FROM ${schema}.dispatch_destinations c
    WHERE c.${db.to} = ${db.circuitKey} AND (c.open_until > ${NOW} OR c.throttled_until > ${NOW}))`;
  const isFirstOfKey = `(o.ordering_key IS NULL OR o.seq = (
    SELECT p.seq FROM ${db.by("dispatch_line", "dispatch_outbox p")}
    WHERE p.status IN ('pending', 'delivering')
      AND p.ordering_key >= o.ordering_key AND p.ordering_key <= o.ordering_key
    ORDER BY p.ordering_key, p.seq LIMIT 1))`;

  return `${isDue} AND ${waitingSince} <= CAST($waiting_since AS float8)
    AND coalesce(o.expires_at > ${NOW}, TRUE)
    AND o.kind <> '${ALERT_KIND}' AND NOT ${isForHandlerSql(schema, "o")}
    AND NOT ${isHeld} AND NOT ${isMoving} AND NOT ${isPaused} AND ${isFirstOfKey}`;
}

/** Selects the `seq` of some messages of each lane in the scope, by jumping through an index. */
function sampleSql(db: Dialect, lanes: LaneIndex, { kinds, deliverTo }: FaultScope): string {
  const { to } = db;
  const from = `FROM ${db.by(lanes.index)} WHERE ${lanes.where}`;
  const ofKind = `${from} AND ${lanes.kind} = x.of_kind`;
  const order = `ORDER BY ${lanes.kind}, ${to}`;

  // Without the cast, SQLite would sort all messages of a kind at each jump.
  const kindsInScope = kinds.isInverse
    ? `${withKinds(from, lanes.kind, order)}
       SELECT of_kind FROM kinds WHERE of_kind NOT IN (${db.textsIn("kinds")})`
    : `SELECT CAST(value AS text) AS of_kind FROM (${db.textsIn("kinds")}) listed`;
  const lanesInScope =
    deliverTo === null
      ? `WITH RECURSIVE walk (of_kind, name) AS (
           SELECT of_kind, (SELECT ${to} ${ofKind} ${order} LIMIT 1) FROM (${kindsInScope}) x
           UNION ALL
           SELECT of_kind, (SELECT ${to} ${ofKind} AND ${to} > x.name ${order} LIMIT 1)
           FROM walk x WHERE name IS NOT NULL)
         SELECT * FROM walk WHERE name IS NOT NULL`
      : `SELECT of_kind, ${db.keyOf("$to")} AS name FROM (${kindsInScope}) x`;

  // With `=` instead of a range, PostgreSQL may walk another index through the whole backlog.
  return db.each(
    `(${lanesInScope} LIMIT ${MOST.lanes}) x`,
    `SELECT seq ${ofKind} AND ${to} >= x.name AND ${to} <= x.name ${order} LIMIT ${MOST.messages}`,
  );
}

/**
 * Selects the kinds in the scope whose backlog some runner has attempted since `$untried_since`.
 * Newer messages prove nothing, because `enqueue --now` sends its own past a backlog.
 */
function triedKindsSql(db: Dialect, isInScope: string): string {
  const isRecent = "updated_at >= CAST($untried_since AS float8)";
  const columns = "kind, deliver_to, updated_at, first_due_at";

  const finished = ["delivered", "acked", "dead_letter"].map(
    (status) => `SELECT ${columns} FROM ${db.by("dispatch_finished")}
      WHERE status NOT IN ('pending', 'delivering') AND status = '${status}' AND ${isRecent}
      ORDER BY updated_at DESC LIMIT ${MOST.attempts}`,
  );
  const unfinished = ["pending.retry_backoff", "delivered.transport_ok"].map(
    (reason) => `SELECT ${columns} FROM ${db.by("dispatch_tried")}
      WHERE status = 'pending' AND reason_code <> 'dispatch.pending.enqueued'
        AND reason_code = 'dispatch.${reason}' LIMIT ${MOST.attempts}`,
  );
  return `SELECT DISTINCT o.kind FROM (${unionAll([...finished, ...unfinished])}) o
    WHERE ${isRecent} AND ${isInScope} AND o.first_due_at <= CAST($waiting_since AS float8)`;
}

function unionAll(queries: readonly string[]): string {
  return queries.map((query) => `SELECT * FROM (${query}) part`).join(" UNION ALL ");
}
