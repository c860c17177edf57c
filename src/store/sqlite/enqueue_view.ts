/** Enqueues over an asynchronous SQLite client. One INSERT does all the writing, so it is atomic. */
import type { Answer } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { type CheckedRequest, REQUEST_FIELDS } from "../../core/request.ts";
import { hostEntropy } from "../../platform/host.ts";
import { answer, differences, type Existing, EXISTING_FIELDS } from "./enqueue.ts";

type Query = (sql: string, values: (string | null)[]) => Promise<{ readonly rows: object[] }>;

const FIELDS = ["id", ...REQUEST_FIELDS];

// Both directions use JSON, because ORMs convert numbers and date-like strings in their own ways.
const INSERT = `INSERT INTO main.dispatch_enqueue_dedup (${FIELDS.join()})
  SELECT ${FIELDS.map((field) => `request ->> '${field}'`).join()} FROM (SELECT ? AS request)`;

const PAIRS = EXISTING_FIELDS.map((field) => `'${field}', ${field}`);
const SELECT = `SELECT json_object(${PAIRS.join()}) AS entered
  FROM (SELECT ? AS request) CROSS JOIN main.dispatch_outbox
  WHERE id = request ->> 'id' OR (dedup_key = request ->> 'dedup_key' AND dedup_released = 0)
  ORDER BY id = request ->> 'id' DESC`;

export async function enqueueThroughView(query: Query, request: CheckedRequest): Promise<Answer> {
  const id = hostEntropy.id();
  const on_duplicate = request.replaces === "key" ? "replace" : null;
  await query(INSERT, [JSON.stringify({ ...request, id, on_duplicate })]);
  const [found] = (await query(SELECT, [JSON.stringify({ id, dedup_key: request.dedup_key })]))
    .rows;
  if (found === undefined)
    throw new OutboxError("no", "the message was purged while enqueuing", "use a transaction");
  const row = JSON.parse(String(Object.values(found)[0])) as Existing;
  return row.id === id
    ? answer(row, "created", [])
    : answer(row, "duplicate", differences(row, request));
}
