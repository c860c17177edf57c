/** Selects whole messages on every schema revision. */
import { fieldsWith } from "../../core/fields.ts";
import { LISTED } from "../columns.ts";

const ABSENT = fieldsWith("added").map((field) => `NULL::text AS ${field}`);

/**
 * A subquery with the columns of `Dispatch`. Where the table lacks a column that a migration adds,
 * the name resolves to the outer NULL. The view `dispatch_whole` cannot gain such a column: that
 * would break the prepared statements of running programs.
 */
export const WHOLE: string = `(
  SELECT whole.* FROM (SELECT ${ABSENT.join(", ")}) absent, LATERAL (
    SELECT ${LISTED}, ${fieldsWith("unlisted").join(", ")}
    FROM outbox.dispatch_outbox) whole)`;
