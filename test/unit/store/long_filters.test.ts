/** Binding the values of a filter takes linear work, because a filter can have thousands. */
import { expect, spyOn, test } from "bun:test";
import { POSTGRES } from "../../../src/store/postgres/dialect.ts";
import { Queries } from "../../../src/store/postgres/queries.ts";
import { whereIn } from "../../../src/store/selection.ts";

const VALUES = Array.from({ length: 1_000 }, (_, index) => `value${index}`);
/** A few passes over the values. One pass for each value would visit half a million. */
const MOST_VISITS = 10 * VALUES.length;

/** Counts the items that `act` visits by listing an object or searching an array. */
function visitsOf(act: () => void): number {
  const listings = (["keys", "values", "entries"] as const).map((name) => spyOn(Object, name));
  const searches = (["includes", "indexOf", "find", "findIndex"] as const).map((name) =>
    spyOn(Array.prototype, name),
  );
  try {
    act();
    const listed = listings.flatMap(({ mock }) => mock.results.map(({ value }) => value));
    const searched = searches.flatMap(({ mock }) => mock.contexts);
    return ([...listed, ...searched] as unknown[][]).reduce((sum, { length }) => sum + length, 0);
  } finally {
    for (const spy of [...listings, ...searches]) spy.mockRestore();
  }
}

test("naming the parameters of a long filter is linear", () => {
  let params = {};
  const visits = visitsOf(() => ({ params } = whereIn(POSTGRES, { kind: VALUES }, "circuit")));
  expect(Object.values(params)).toEqual(VALUES);
  expect(visits).toBeLessThan(MOST_VISITS);
});

test("numbering them for PostgreSQL is linear, and a repeated one keeps its number", () => {
  const sent: unknown[] = [];
  const queries = new Queries("outbox", async (text, values) => {
    sent.push(text, values);
    return { rows: [], rowCount: 0 };
  });
  const sql = [...VALUES, "value0"].map((name) => `$${name}`).join();
  const params = Object.fromEntries(VALUES.map((name) => [name, name]));

  const visits = visitsOf(() => void queries.run(sql, params));
  expect(sent).toEqual([expect.stringMatching(/,\$1000::text,\$1::text$/), VALUES]);
  expect(visits).toBeLessThan(MOST_VISITS);
});
