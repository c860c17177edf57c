import { expect, test } from "bun:test";
import { runInNewContext } from "node:vm";
import { withLists } from "../../../src/store/sql.ts";

test("a list from another realm, as a driver's rows are under Jest, is written as JSON", () => {
  const seqs: number[] = runInNewContext("[1, 2]");
  expect(withLists({ seqs, none: null, n: 3 })).toEqual({ seqs: "[1,2]", none: null, n: 3 });
});
