/**
 * Shortens large tests for `npm test`. A test file that imports this module also runs in
 * `npm run test:slow`, and there, as under a plain `bun test`, it runs whole.
 */
const IS_QUICK = process.env["TEST_GROUP"] === "quick";

/** Returns the rows of a matrix. `npm test` gets only the first few, so put ordinary cases first. */
export function matrix<Row>(few: number, rows: readonly Row[]): Row[] {
  return rows.slice(0, IS_QUICK ? few : undefined);
}

/** Returns a number of random runs or of messages. `npm test` gets a tenth. */
export function scaled(count: number): number {
  return IS_QUICK ? Math.ceil(count / 10) : count;
}
