/**
 * The fields of a message, from which both engines derive their column lists. To add a field, add
 * it here, to `Dispatch`, and to the table of each engine in a migration.
 */
import type { Dispatch } from "./dispatch.ts";

/**
 * - `given`: the producer supplies the value, and `outbox move` carries it to the other database.
 * - `unlisted`: lists omit the field.
 * - `explained`: the field is needed to explain why the message is waiting or has ended.
 */
type Trait = "given" | "unlisted" | "explained";

/** The order is public: JSON output has its keys in this order. */
const FIELDS = {
  seq: ["explained"],
  id: ["given"],
  kind: ["given", "explained"],
  deliver_to: ["given", "explained"],
  payload: ["given", "unlisted"],
  dedup_key: ["given"],
  ordering_key: ["given"],
  status: ["explained"],
  attempt: ["explained"],
  max_attempts: ["given", "explained"],
  next_attempt_at: ["given", "explained"],
  ack_required: ["given", "explained"],
  ack_token: ["given", "unlisted"],
  lock_token: ["unlisted"],
  holder: ["explained"],
  unresolved: [],
  session_id: ["given"],
  schedule_run_id: ["given"],
  tenant_id: ["given"],
  user_id: ["given"],
  user_roles: ["given"],
  correlation_id: ["given"],
  last_error: ["explained"],
  created_at: ["given"],
  expires_at: ["given", "explained"],
  updated_at: ["explained"],
  reason_code: ["explained"],
  reason_summary: [],
  source: [],
  actor: ["explained"],
  metadata: [],
  traceparent: ["given", "unlisted"],
  retry_limit: ["given", "unlisted"],
  limit_is_default: ["given", "unlisted"],
} as const satisfies Record<keyof Dispatch, readonly Trait[]>;

type Field = keyof Dispatch;

/** The names of the fields that have a trait. */
export type FieldWith<T extends Trait> = {
  [F in Field]-?: T extends (typeof FIELDS)[F][number] ? F : never;
}[Field];

export const MESSAGE_FIELDS = Object.keys(FIELDS) as readonly Field[];

export function fieldsWith(trait: Trait): Field[] {
  return MESSAGE_FIELDS.filter((field) => has(field, trait));
}

export function fieldsWithout(trait: Trait): Field[] {
  return MESSAGE_FIELDS.filter((field) => !has(field, trait));
}

function has(field: Field, trait: Trait): boolean {
  const traits: readonly Trait[] = FIELDS[field];
  return traits.includes(trait);
}
