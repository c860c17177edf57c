/**
 * Shortens large tests for `npm test`. A test file that imports this module also runs in
 * `npm run test:slow`, and there, as under a plain `bun test`, it runs whole.
 */
import { test } from "bun:test";

const IS_QUICK = process.env["TEST_GROUP"] === "quick";

/** Returns the rows of a matrix. `npm test` gets only the first few, so put ordinary cases first. */
export function matrix<Row>(few: number, rows: readonly Row[]): Row[] {
  return rows.slice(0, IS_QUICK ? few : undefined);
}

/** Returns a number of random runs or of messages. `npm test` gets a tenth. */
export function scaled(count: number): number {
  return IS_QUICK ? Math.ceil(count / 10) : count;
}

/**
 * Declares a test that `npm test` leaves to `test:slow`: a rare or costly case of a feature whose
 * ordinary case is a plain `test`. It also has `each` and `concurrent`.
 */
export const rareTest = IS_QUICK ? declaringNothing() : test;

function declaringNothing(): typeof test {
  const ignore = (): void => {};
  const each = () => ignore;
  return Object.assign(ignore, { each, concurrent: ignore }) as unknown as typeof test;
}
