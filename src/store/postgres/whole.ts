/** Selects whole dispatches on every schema revision. */
import { LISTED } from "../columns.ts";

/**
 * A subquery with the columns of `Dispatch`. Where the table lacks `traceparent`, the name resolves
 * to the outer NULL. The view `dispatch_whole` cannot gain the column: that would break the
 * prepared statements of running programs.
 */
export const WHOLE: string = `(
  SELECT whole.* FROM (SELECT NULL::text AS traceparent) absent, LATERAL (
    SELECT ${LISTED}, payload, ack_token, lock_token, traceparent
    FROM outbox.dispatch_outbox) whole)`;
