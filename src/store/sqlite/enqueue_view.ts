/** Enqueues over an asynchronous SQLite client. One INSERT does all the writing, so it is atomic. */
import type { Answer } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { type CheckedRequest, REQUEST_FIELDS } from "../../core/request.ts";
import { hostEntropy } from "../../platform/host.ts";
import { answer, differences, type Existing, EXISTING_FIELDS } from "./enqueue.ts";

type Query = (sql: string, values: (string | null)[]) => Promise<{ readonly rows: object[] }>;

const FIELDS = ["id", ...REQUEST_FIELDS];

// Both directions use JSON, because ORMs convert numbers and date-like strings in their own ways.
function insertInto(view: string, fields: readonly string[]): string {
  return `INSERT INTO main.${view} (${fields.join()})
  SELECT ${fields.map((field) => `value ->> '${field}'`).join()} FROM json_each(?) ORDER BY key`;
}

/**
 * The INSERT for each schema, newest first. An asynchronous client cannot migrate the file, so the
 * schema may be that of an earlier release.
 */
const INSERTS = [
  insertInto("dispatch_request", [...FIELDS, "limit_is_default"]),
  insertInto("dispatch_request", FIELDS),
  insertInto(
    "dispatch_enqueue_dedup",
    FIELDS.filter((field) => field !== "retry_limit"),
  ),
];
const UNMIGRATED = /no such table: main\.dispatch_request|no column named limit_is_default/;

const PAIRS = EXISTING_FIELDS.map((field) => `'${field}', o.${field}`);
/** Finds each new message, or the one that holds its dedup key. */
const SELECT = `SELECT json_object(${PAIRS.join()}) AS entered
  FROM json_each(?) j CROSS JOIN main.dispatch_outbox o
  WHERE o.seq = coalesce(
    (SELECT seq FROM main.dispatch_outbox WHERE id = j.value ->> 0),
    (SELECT seq FROM main.dispatch_outbox WHERE dedup_key = j.value ->> 1 AND dedup_released = 0))
  ORDER BY j.key`;

export async function enqueueThroughView(
  query: Query,
  requests: readonly CheckedRequest[],
): Promise<Answer[]> {
  const given = requests.map((request) => ({
    ...request,
    id: hostEntropy.id(),
    on_duplicate: request.replaces === "key" ? "replace" : null,
  }));

  const values = [JSON.stringify(given)];
  for (const insert of INSERTS) {
    try {
      await query(insert, values);
      break;
    } catch (error) {
      const cause = error instanceof OutboxError ? error.cause : error;
      if (insert === INSERTS.at(-1) || !UNMIGRATED.test(String(cause))) throw error;
    }
  }

  const keys = given.map(({ id, dedup_key }) => [id, dedup_key]);
  const { rows } = await query(SELECT, [JSON.stringify(keys)]);
  if (rows.length < given.length)
    throw new OutboxError("no", "a message was purged while enqueuing", "use a transaction");

  return given.map((request, at) => {
    const row = JSON.parse(String(Object.values(rows[at] ?? {})[0])) as Existing;
    return row.id === request.id
      ? answer(row, "created", [])
      : answer(row, "duplicate", differences(row, request));
  });
}
