/** Validates the query parameters of the views. */
import * as v from "valibot";
import { OutboxError } from "../../core/errors.ts";

/** A parameter that takes one value. If it is repeated, the first value counts. */
export const single = v.pipe(
  v.array(v.string()),
  v.transform(([first]) => first),
);

/**
 * @param schema receives all values of each parameter
 * @param hint tells the user how to correct an invalid query
 * @throws OutboxError `usage`
 */
export function parseQuery<T>(
  schema: v.GenericSchema<unknown, T> & { readonly entries: v.ObjectEntries },
  query: URLSearchParams,
  hint = "",
): T {
  const values = Object.keys(schema.entries).map((name) => [name, query.getAll(name)]);
  const result = v.safeParse(schema, Object.fromEntries(values));
  if (result.success) return result.output;
  throw new OutboxError("usage", result.issues[0].message, hint);
}
