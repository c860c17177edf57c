/**
 * Leaves further seeds, older releases and the rest of large matrices to `npm run test:long`, which
 * runs every file that imports this module. Only repetitions belong there: each behaviour keeps a
 * test that always runs.
 */
import { test } from "bun:test";

const IS_LONG = process.env["TEST_LONG"] === "1";

/** Returns the first few rows, so put the most telling ones first. `test:long` gets them all. */
export function sample<Row>(few: number, rows: readonly Row[]): Row[] {
  return rows.slice(0, IS_LONG ? undefined : few);
}

/** Returns every second row of a list whose neighbours are alike. `test:long` gets them all. */
export function everyOther<Row>(rows: readonly Row[]): Row[] {
  return rows.filter((_, at) => IS_LONG || at % 2 === 0);
}

/** Returns a tenth of a number of random runs or of messages. `test:long` gets all of it. */
export function scaled(count: number): number {
  return IS_LONG ? count : Math.ceil(count / 10);
}

/** Chooses between the value for every run and the one for `test:long`. */
export function orLong<Value>(usual: Value, long: Value): Value {
  return IS_LONG ? long : usual;
}

/**
 * Returns a `test` for rules that both engines share, such as the wording of `status`. On
 * PostgreSQL it declares only its first case. `test:long` gets them all.
 */
export function onceOnPostgres(engine: string): typeof test {
  if (IS_LONG || /^sqlite$/i.test(engine)) return test;

  let isDeclared = false;
  const once =
    (declare: (...declaration: never[]) => void) =>
    (...declaration: never[]): void => {
      if (!isDeclared) declare(...declaration);
      isDeclared = true;
    };
  const each = (rows: readonly unknown[]) => once(test.each(rows.slice(0, 1)));
  return Object.assign(once(test), { each }) as unknown as typeof test;
}
