/** Turns a selection into SQL. Each engine supplies the forms that select its indexes. */
import { ALERT_CORRELATION_ID, ALERT_KIND } from "../core/alert.ts";
import { invariant } from "../core/errors.ts";
import { type FieldOf, type Filters, filtersIn, PENDING_FILTERS } from "../core/filters.ts";
import { FALLBACK_OF } from "../core/stored_text.ts";
import { reasonCodes } from "./columns.ts";
import type { Bind, Dialect } from "./dialect.ts";
import { isCopySql } from "./is_copy.ts";
import type { Selection } from "./view.ts";

/** A condition on the columns of `dispatch_outbox`. */
export interface Where {
  readonly where: string;
  readonly params: Readonly<Record<string, string | number>>;
}

type NeedsSql = Exclude<Filters[keyof Filters], { readonly type: "column" | "text" }>["flag"];

/** The condition of each filter that is not a plain column. It may use the `LISTED` columns. */
type Conditions = {
  readonly [F in FieldOf<NeedsSql>]: (value: NonNullable<Selection[F]>) => string;
};

/**
 * SQL: whether the latest attempt has a report. A claim that never started has none, but can have
 * an error from before an operator's retry.
 */
const HAS_RUN = `metadata LIKE '%"duration_ms":%'`;

/**
 * SQL: whether a pending message has failed. An attempt that was rate limited or could not start is
 * not counted, but leaves its error. After any other release, `attempt > 0` proves an earlier
 * failure. A message that needs an acknowledgement stays pending after a success too, so it must
 * also have an error.
 */
const HAS_FAILED = `reason_code IN ('dispatch.pending.retry_backoff', 'dispatch.pending.config_fault')
  OR reason_code = 'dispatch.pending.released'
    AND (${HAS_RUN} OR attempt > 0 AND (ack_required = 0 OR last_error IS NOT NULL))`;

/** True if the producer or an operator has set the due time, and not an attempt. */
export const UNTRIED: string = `reason_code IN ('${reasonCodes(PENDING_FILTERS.scheduled).join("', '")}')`;

/**
 * SQL: whether a message is an alert with a tenant or user, or the fallback copy of one. An alert
 * is recognized by its correlation ID, kind and dedup key, and a copy by its original. If the
 * original has been deleted, a copy with that correlation ID counts as an alert, and so stays
 * hidden from its tenant.
 */
export function ownedAlert({ schema }: Dialect): string {
  const isAlert = `kind = '${ALERT_KIND}' AND coalesce(dedup_key, '') LIKE '${ALERT_KIND}:%'`;
  return `CASE WHEN coalesce(correlation_id, '') <> '${ALERT_CORRELATION_ID}' THEN FALSE
    WHEN ${isCopySql("dedup_key")} THEN coalesce((
      SELECT is_alert FROM (SELECT id, ${isAlert} AS is_alert FROM ${schema}.dispatch_outbox) original
      WHERE original.id = substr(dedup_key, ${FALLBACK_OF.length + 1})), TRUE)
    ELSE ${isAlert} END`;
}

/** Returns the parameter `$tenants` of a dialect; null if no tenant is selected. */
export function tenantsIn({ tenantId = [] }: Selection): string | null {
  return tenantId.length === 0 ? null : JSON.stringify(tenantId);
}

/**
 * The names of the parameters begin with `filter`.
 * @param circuit SQL for the key of a message's circuit
 * @param now epoch seconds, for a database that has no clock of its own
 */
export function whereIn(
  dialect: Dialect,
  selection: Selection,
  circuit: string,
  now?: number,
): Where {
  const { anyOf, notReplaced } = dialect;
  const params: Record<string, string | number> = {};
  let bound = 0;
  const bind: Bind = (value) => {
    const name = `filter${bound}`;
    bound += 1;
    params[name] = value;
    return `$${name}`;
  };

  const time = (at: number): string => `CAST(${bind(at)} AS float8)`;
  const clock = (): string => (now === undefined ? dialect.clock : time(now));
  const isDue = (): string => `next_attempt_at <= ${clock()}`;
  // A circuit breaker counts as open even if its cooldown is over.
  const behindCircuit = `${circuit} IN (SELECT d.${dialect.to}
    FROM ${dialect.schema}.dispatch_destinations d WHERE d.open_until IS NOT NULL)`;
  const conditions: Conditions = {
    status: (statuses) => dialect.hasStatus(statuses, bind),
    to: (names) => anyOf(dialect.to, names, (name) => dialect.keyOf(bind(name))),
    dedupKey: (keys) => dialect.hasDedupKey(keys, bind),
    reason: (words) => anyOf("reason_code", reasonCodes(words), bind),
    since: (at) => `updated_at >= ${time(at)}`,
    before: (at) => `updated_at < ${time(at)}`,
    dueBefore: (at) => `status = 'pending' AND next_attempt_at < ${time(at)}`,
    scheduled: () => `status = 'pending' AND ${UNTRIED} AND NOT ${isDue()}`,
    failing: () => `status = 'pending'
      AND (${HAS_FAILED} OR attempt = 0 AND ${isDue()} AND ${behindCircuit})`,
  };

  const parts = filtersIn(selection).map(({ key, field, type }) => {
    // Skipping the text would select too many messages.
    invariant(type !== "text", "a search text is matched outside the database");
    if (type === "column") return anyOf(key, selection[field] as readonly string[], bind);
    return conditions[field as keyof Conditions](selection[field] as never);
  });

  const { status = [], exceptReason = [], isOwnedAlert, existedAt } = selection;
  if (existedAt !== undefined)
    parts.push(`(created_at <= ${time(existedAt)} OR created_at > ${clock()})`);
  if (isOwnedAlert !== undefined) parts.push(`${ownedAlert(dialect)} = ${isOwnedAlert}`);
  if (exceptReason.length > 0)
    parts.push(anyOf("reason_code NOT", reasonCodes(exceptReason), bind));
  // Other statuses skip the check, which would keep SQLite from using a covering index.
  if (status.includes("delivering") && exceptReason.includes("replaced")) parts.push(notReplaced);
  return { where: parts.join(" AND ") || "TRUE", params };
}
