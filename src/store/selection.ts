/** Turns a selection into SQL. Each engine supplies the forms that select its indexes. */
import { invariant } from "../core/errors.ts";
import { type FieldOf, type Filters, filtersIn } from "../core/filters.ts";
import { reasonCodes } from "./columns.ts";
import type { Selection } from "./view.ts";

/** A condition on the columns of `dispatch_outbox`. */
export interface Where {
  readonly where: string;
  readonly params: Readonly<Record<string, string | number>>;
}

/** Adds a parameter, and returns its placeholder. */
type Bind = (value: string | number) => string;

type NeedsSql = Exclude<Filters[keyof Filters], { readonly type: "column" | "text" }>["flag"];

export interface Dialect {
  readonly anyOf: (expression: string, values: readonly string[], bind: Bind) => string;
  /** Excludes messages that were replaced while running, which do not have that reason yet. */
  readonly notReplaced: string;
  /**
   * The condition of each filter that is not a plain column. It may use the `LISTED` columns,
   * without a table name. An OR needs parentheses.
   */
  readonly conditions: {
    readonly [F in FieldOf<NeedsSql>]: (value: NonNullable<Selection[F]>, bind: Bind) => string;
  };
}

/** The names of the parameters begin with `filter`. */
export function whereIn({ anyOf, notReplaced, conditions }: Dialect, selection: Selection): Where {
  const params: Record<string, string | number> = {};
  const bind: Bind = (value) => {
    const name = `filter${Object.keys(params).length}`;
    params[name] = value;
    return `$${name}`;
  };
  const parts = filtersIn(selection).map(({ key, field, type }) => {
    // Skipping the text would select too many messages.
    invariant(type !== "text", "a search text is matched outside the database");
    if (type === "column") return anyOf(key, selection[field] as readonly string[], bind);
    return conditions[field as keyof typeof conditions](selection[field] as never, bind);
  });
  const { status = [], exceptReason = [] } = selection;
  if (exceptReason.length > 0)
    parts.push(anyOf("reason_code NOT", reasonCodes(exceptReason), bind));
  // Other statuses skip the check, which would keep SQLite from using a covering index.
  if (status.includes("delivering") && exceptReason.includes("replaced")) parts.push(notReplaced);
  return { where: parts.join(" AND ") || "TRUE", params };
}
