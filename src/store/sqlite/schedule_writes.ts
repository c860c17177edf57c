/**
 * The library's `schedule` and `unschedule` in the application's transaction, over a synchronous or
 * an asynchronous client. One statement changes the schedule, and its triggers do the rest.
 *
 * A statement takes one JSON text as `?`, which all clients accept, and returns one text, because
 * ORMs convert other types in their own ways.
 */
import type { ScheduleWrite, WriteOutcome } from "../stored_schedules.ts";
import { wait, type Work } from "../sql.ts";

/** Runs a statement, and returns its rows. */
export type Send = (sql: string, json: string) => object[] | Promise<object[]>;

const TABLE = "main.dispatch_stored_schedules";
const GIVEN = `(SELECT ? AS json) given`;
/** A call that differs in one of these is refused. */
const FIXED = ["tenant_id", "kind"];
const EDITED = ["deliver_to", "user_id", "timing", "paused", "options", "body"];
const NAMED = ["name", "id", ...FIXED, ...EDITED];
const field = (name: string): string => `json ->> '${name}'`;
const excluded = (name: string): string => `excluded.${name}`;
const NOW = `(${field("now_ms")}) / 1000.0`;

const USER = `iif(${field("keeps_user")},
  (SELECT user_id FROM ${TABLE} WHERE name = ${field("name")}), ${field("user_id")})`;
const newValue = (name: string): string => (name === "user_id" ? USER : field(name));

const PUT = `INSERT INTO ${TABLE} (${NAMED.join()}, body_length, created_at, updated_at, first_at)
  SELECT ${NAMED.map(newValue).join()}, length(${field("body")}), ${NOW}, ${NOW},
    iif(${field("paused")}, NULL, max(${field("first_at")}, ${NOW}))
  FROM ${GIVEN} WHERE true
  ON CONFLICT (name) DO UPDATE SET (${EDITED.join()}) = (${EDITED.map(excluded).join()}),
    body_length = excluded.body_length, revision = revision + 1, updated_at = excluded.updated_at,
    resumed_at = iif(excluded.paused < paused, excluded.updated_at, resumed_at)
  WHERE (${FIXED.join()}) IS (${FIXED.map(excluded).join()})
    AND (${EDITED.join()}) IS NOT (${EDITED.map(excluded).join()})
  RETURNING iif(revision = 1, 'created', 'changed') AS outcome`;

/** Finds the schedule of that name, unless it belongs to another tenant. */
const OF_TENANT = `FROM ${GIVEN} CROSS JOIN ${TABLE}
  WHERE name = ${field("name")} AND tenant_id IS ${field("tenant_id")}`;

const WHY_NOT_PUT = `SELECT iif(kind = ${field("kind")}, 'unchanged', 'other kind') AS outcome ${OF_TENANT}`;

/** As the view `dispatch_request` reserves the kind of a message. */
const RESERVE = `INSERT INTO main.dispatch_handler_kinds (kind, is_assumed)
  SELECT ${field("kind")}, ${field("reserves")} = 'assumed' FROM ${GIVEN}
  WHERE ${field("reserves")} = 'confirmed' OR ${field("kind")} NOT IN (SELECT kind FROM main.dispatch_routes)
  ON CONFLICT (kind) DO UPDATE SET is_assumed = 0 WHERE is_assumed AND NOT excluded.is_assumed`;

const IS_STORED = `SELECT 'yes' AS found ${OF_TENANT} AND kind = ${field("kind")}
  AND (${EDITED.join()}) IS (${EDITED.map(newValue).join()})
  AND (${field("reserves")} IS NULL OR kind IN (
    SELECT kind FROM main.dispatch_handler_kinds WHERE NOT is_assumed OR ${field("reserves")} = 'assumed'))`;

const REMOVE = `DELETE FROM ${TABLE} WHERE id = (
    SELECT id FROM ${GIVEN} CROSS JOIN ${TABLE}
    WHERE name = ${field("name")} AND coalesce(${field("tenant_id")}, tenant_id) IS tenant_id)
  RETURNING 'removed' AS outcome`;

/** Returns the value of the statement's first row; undefined if it has none. */
function* valueOf<Value>(send: Send, sql: string, given: object): Work<Value | undefined> {
  const [row = {}] = yield* wait(send(sql, JSON.stringify(given)));
  return Object.values(row)[0] as Value | undefined;
}

/**
 * The write comes before any read, because an ORM begins a deferred transaction. Once that has
 * read, it cannot wait for the write lock, and would fail whenever a worker fires.
 */
export function* storeSchedule(send: Send, write: ScheduleWrite, now: number): Work<WriteOutcome> {
  const { name, tenant_id, kind, reserves } = write;
  const outcome =
    (yield* valueOf<WriteOutcome>(send, PUT, { ...write, now_ms: Math.floor(now * 1_000) })) ??
    (yield* valueOf<WriteOutcome>(send, WHY_NOT_PUT, { name, tenant_id, kind })) ??
    "other tenant";
  if (outcome === "other tenant" || outcome === "other kind") return outcome;

  if (reserves !== null) yield* valueOf(send, RESERVE, { kind, reserves });
  return outcome;
}

/** Whether `storeSchedule` would change nothing. This needs no write lock. */
export function* isScheduleStored(send: Send, write: ScheduleWrite): Work<boolean> {
  return (yield* valueOf(send, IS_STORED, write)) !== undefined;
}

/** @param tenant_id null stands for any tenant */
export function* removeSchedule(send: Send, name: string, tenant_id: string | null): Work<boolean> {
  return (yield* valueOf(send, REMOVE, { name, tenant_id })) !== undefined;
}
