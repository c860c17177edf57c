/** Turns the filters of a selection into SQL. */
import { invariant } from "../../core/errors.ts";
import { type Status, STATUSES } from "../../core/lifecycle.ts";
import { reasonCodes } from "../columns.ts";
import { matchesDedupKey } from "../fanout.ts";
import { isWithdrawn, type Withdrawn } from "../operations.ts";
import type { Selection } from "../view.ts";

/** Makes a condition on the columns of `dispatch_outbox`. Its parameters begin with `filter`. */
export function whereOf(selection: Selection): {
  readonly where: string;
  readonly params: Readonly<Record<string, string | number>>;
} {
  const terms: string[] = [];
  const params: Record<string, string | number> = {};
  const bind = (value: string | number): string => {
    const name = `filter${Object.keys(params).length}`;
    params[name] = value;
    return `$${name}`;
  };
  const anyOf = (expression: string, values: readonly string[] = [], sqlOf = bind): void => {
    if (values.length > 0) terms.push(`${expression} IN (${values.map(sqlOf).join(", ")})`);
  };
  const { status = [], since, before } = selection;
  if (status.length > 0) terms.push(`(${status.map(hasStatus).join(" OR ")})`);
  anyOf("kind", selection.kind);
  anyOf("to_key", selection.to, (to) => `outbox.short_key(${bind(to)})`);
  const keys = (selection.dedupKey ?? []).map((key) => matchesDedupKey("dedup_key", bind(key)));
  if (keys.length > 0) terms.push(`(${keys.join(" OR ")})`);
  anyOf("ordering_key", selection.orderingKey);
  anyOf("reason_code", reasonCodes(selection.reason));
  anyOf("reason_code NOT", reasonCodes(selection.exceptReason));
  // A message that was replaced while running does not have that reason yet. Reading the row as
  // JSON also works before the migration that adds the column.
  if (status.includes("delivering") && selection.exceptReason?.includes("replaced"))
    terms.push(`seq NOT IN (SELECT seq FROM outbox.dispatch_outbox running
      WHERE status = 'delivering' AND to_json(running) ->> 'replaced_by' IS NOT NULL)`);
  if (since !== undefined) terms.push(`updated_at >= ${bind(since)}::float8`);
  if (before !== undefined) terms.push(`updated_at < ${bind(before)}::float8`);
  return { where: terms.length === 0 ? "TRUE" : terms.join(" AND "), params };
}

/** The status is a literal, so that every plan can use the partial index for it. */
function hasStatus(status: Status | Withdrawn): string {
  if (isWithdrawn(status)) {
    return `status = 'expired' AND reason_code = 'dispatch.expired.${status}'`;
  }
  invariant(STATUSES.includes(status), "a selection has only known statuses");
  return `status = '${status}'`;
}
