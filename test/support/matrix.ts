/**
 * Divides the tests of a file between two suites, so that each test runs once: `npm test` gets the
 * ordinary cases, and `npm run test:slow` the rare ones. A plain `bun test` runs them all.
 */
import { test as declare } from "bun:test";

const WANTED = process.env["TEST_CASES"];

/** Declares an ordinary case. It also has `each` and `concurrent`. */
export const test = WANTED === "rare" ? declaringNothing() : declare;

/** Declares a rare or costly case of a feature whose ordinary case is a `test`. */
export const rareTest = WANTED === "ordinary" ? declaringNothing() : declare;

/** Returns `test` or `rareTest`, for a loop or a `describe.each` whose rounds differ. */
export function ordinaryIf(isOrdinary: boolean): typeof declare {
  return isOrdinary ? test : rareTest;
}

/** Like `test.each`. The first few rows are the ordinary cases, and the others are rare. */
export const testMatrix = ((few: number, rows: readonly unknown[]) =>
  (...declaration: Parameters<ReturnType<typeof declare.each>>): void => {
    test.each(rows.slice(0, few))(...declaration);
    rareTest.each(rows.slice(few))(...declaration);
  }) as TestMatrix;

interface TestMatrix {
  <Row extends readonly [unknown, ...unknown[]]>(few: number, rows: readonly Row[]): Declare<Row>;
  <Row extends readonly unknown[]>(few: number, rows: readonly Row[]): Declare<Row>;
  <Row>(few: number, rows: readonly Row[]): Declare<[Row]>;
}

type Declare<Arguments extends readonly unknown[]> = (
  title: string,
  body: (...row: Arguments) => unknown,
  timeoutMs?: number,
) => void;

function declaringNothing(): typeof declare {
  const ignore = (): void => {};
  const each = () => ignore;
  return Object.assign(ignore, { each, concurrent: ignore }) as unknown as typeof declare;
}
