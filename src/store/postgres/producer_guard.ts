/**
 * Keeps calls in the application's transaction from running on a schema below `PRODUCER_REVISION`,
 * which could misread their options. Such a call opens no connection, so the check travels in its
 * own statement. It yields null instead of raising an error, which would abort the transaction.
 */
import { producerNeedsMigration } from "../schema_errors.ts";
import { PRODUCER_REVISION } from "./version.ts";

/**
 * Every migration also makes its revision the default of that column. Unlike the row, the default
 * is readable without a privilege on the table, and survives a test cleaner's TRUNCATE.
 */
const REVISION = `(SELECT pg_get_expr(adbin, adrelid)::integer
  FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum)
  WHERE adrelid = 'outbox.dispatch_schema'::regclass AND attname = 'revision')`;

export class ProducerGuard {
  /** There are no downgrades, so the check ends once it has passed. */
  private hasPassed = false;

  /** @param call an SQL expression that is never null */
  around(call: string): string {
    return this.hasPassed ? call : `CASE WHEN ${REVISION} >= ${PRODUCER_REVISION} THEN ${call} END`;
  }

  /**
   * Returns the value of a guarded call.
   * @throws OutboxError `settings` if the call was not made
   */
  check(value: string | null | undefined): string {
    if (value == null) throw producerNeedsMigration();
    this.hasPassed = true;
    return value;
  }
}
