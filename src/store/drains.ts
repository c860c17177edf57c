/**
 * Finds the attempts that an application has made without a worker, as with `drain`. Such a call
 * does not register itself, but the history names its process as the actor of each attempt. So an
 * attempt counts if that process is not known as a runner, or as a worker for the message's kind.
 */
import { parseOrText } from "../core/json.ts";
import { LATE_S, MOST_SKEW_S, type RunnerReport } from "../diagnostics/deliverer.ts";
import { NOW } from "./blockers.ts";
import { capabilities, REPORT_TOPIC } from "./runners.ts";
import type { Sql, Work } from "./sql.ts";

/** How many messages of each status are read. Attempts at further ones are not found. */
export const MOST_SEARCHED = 10_000;

/** Of those, the history is read for this many of each kind, the latest first. */
const HISTORIES_PER_KIND = 100;

/** The latest attempt of one process at one kind. */
interface Attempt {
  readonly kind: string;
  readonly at: number;
  /** From the registration of the process; null if it has none. */
  readonly path: string | null;
  readonly ended_at: number | null;
  /** Its `RunnerReport`, which stays when a later runner deletes the registration. */
  readonly report: string | null;
}

/** Returns when each of these kinds was last drained, if that was at most `LATE_S` ago. */
export function* drainedAt(db: Sql, kinds: readonly string[]): Work<ReadonlyMap<string, number>> {
  const attempts = yield* db.all<Attempt>(attemptsSql(db), { kinds, now: yield* db.now() });
  // The attempts are in order of time, so the map keeps the latest of each kind.
  return new Map(attempts.filter(isOfDrain).map(({ kind, at }) => [kind, at]));
}

function isOfDrain({ kind, at, path, ended_at, report }: Attempt): boolean {
  const reported = Object(parseOrText(report ?? "")) as Partial<RunnerReport>;
  const knownPath = path ?? reported.path;
  if (knownPath === undefined) return true;

  // A process may drain beside its worker for other kinds, or after its worker has stopped.
  const { kinds } = capabilities(knownPath);
  const isCommandRunner = kinds === undefined;
  return !isCommandRunner && (!kinds.includes(kind) || at > (ended_at ?? Infinity));
}

function attemptsSql(db: Sql): string {
  const since = `${NOW} - ${LATE_S}`;
  const part = (index: string, where: string, order: string): string => `SELECT * FROM (
    SELECT id, kind, updated_at FROM ${db.by(index)}
    WHERE ${where} ORDER BY ${order} LIMIT ${MOST_SEARCHED}) part`;

  const finished = ["delivered", "acked", "dead_letter", "expired"].map((status) =>
    part(
      "dispatch_finished",
      `status NOT IN ('pending', 'delivering') AND status = '${status}' AND updated_at >= ${since}`,
      "updated_at DESC",
    ),
  );
  const tried = part(
    "dispatch_tried",
    "status = 'pending' AND reason_code <> 'dispatch.pending.enqueued'",
    "reason_code, attempt",
  );

  // Any runner may expire or dead-letter a message of any kind, so those moves prove nothing.
  const startsOrEndsAttempt = `t.reason_code IN ('dispatch.delivering.attempt',
    'dispatch.delivered.transport_ok', 'dispatch.pending.retry_backoff')`;

  return `WITH changed AS MATERIALIZED (
      SELECT id, kind FROM (
        SELECT id, kind, row_number() OVER (PARTITION BY kind ORDER BY updated_at DESC) AS place
        FROM (${[...finished, tried].join(" UNION ALL ")}) parts
        WHERE updated_at >= ${since} AND kind IN (${db.textsIn("kinds")})) ranked
      WHERE place <= ${HISTORIES_PER_KIND}),
    attempts AS (
      SELECT m.kind, t.actor, max(t.created_at) AS at
      FROM changed m CROSS JOIN ${db.by("status_transitions_of_entity", "status_transitions t")}
      WHERE t.entity_id = m.id AND ${startsOrEndsAttempt}
        AND t.created_at BETWEEN ${since} AND ${NOW} + ${MOST_SKEW_S}
      GROUP BY m.kind, t.actor)
    SELECT a.kind, a.at, r.path, r.ended_at, (SELECT text FROM ${db.schema}.dispatch_told
      WHERE ${db.topic} = ${db.keyOf(`'${REPORT_TOPIC}' || a.actor`)}) AS report
    FROM attempts a LEFT JOIN ${db.schema}.dispatch_runners r ON r.holder = a.actor
    ORDER BY a.at`;
}
