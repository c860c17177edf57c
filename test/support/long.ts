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

/** Returns a tenth of a number of random runs or of messages. `test:long` gets all of it. */
export function scaled(count: number): number {
  return IS_LONG ? count : Math.ceil(count / 10);
}

/** Chooses between the value for every run and the one for `test:long`. */
export function orLong<Value>(usual: Value, long: Value): Value {
  return IS_LONG ? long : usual;
}

type Declare = (title: string, body: () => Promise<void>) => void;

/**
 * Returns a `test` for rules that both engines share, such as the wording of `status`. On PostgreSQL
 * it declares only its first few tests. `test:long` gets them all.
 */
export function fewOnPostgres(engine: string, few = 1): Declare {
  let left = /^postgres/i.test(engine) && !IS_LONG ? few : Infinity;
  return (title, body) => {
    if (left > 0) test(title, body);
    left -= 1;
  };
}
