/** Reading PostgreSQL's call stack. test/library/foreign_code.test.ts has a real server. */
import { describe, expect, test } from "bun:test";
import { postgresFunctions } from "../../../scripts/build/revision.ts";
import { ServerError } from "../../../src/store/postgres/driver.ts";
import { foreignFunctionOf } from "../../../src/store/postgres/foreign_code.ts";
import recorded from "../../../src/store/postgres/schema/functions.json";

function blamedFor(where: string): string | null {
  const cause = Object.assign(new Error('relation "gone" does not exist'), { where });
  return foreignFunctionOf(new ServerError("42P01", cause), "outbox");
}

test("`npm run revision` has recorded the names of our functions", () => {
  expect(recorded).toEqual(postgresFunctions());
  expect(recorded.withArguments).toContain("enqueue");
  expect(recorded.withoutArguments).toContain("dispatch_enters");
});

// These are PostgreSQL 15's own translations.
describe.each([
  "PL/pgSQL function NAME line 1 at SQL statement",
  "PL/pgSQL-Funktion NAME Zeile 1 bei SQL-Anweisung",
  "fonction PL/pgSQL NAME, ligne 1 à PERFORM",
  "NAME PL/pgSQL fonksiyonu, 1. satır, PERFORM içinde",
  "PL/pgSQL関数NAMEの1行目 - PERFORM",
])("in %s", (line) => {
  test("an application's function is named", () => {
    for (const name of ["audit", "app.audit", "app.clock", '"My App"."Audit"'])
      expect(blamedFor(line.replace("NAME", `${name}()`))).toBe(name);
  });

  test("ours is not, with or without its schema and quotes", () => {
    for (const ours of ["outbox.clock()", "clock()", '"outbox"."clock"()', '"handled"(text,text)'])
      expect(blamedFor(line.replace("NAME", ours))).toBeNull();
  });
});

test.each([
  'PL/pgSQL expression "gone(1)"',
  'PL/pgSQL assignment "n := "outbox".gone(1) + abs(2)"',
  'PL/pgSQL expression ""outbox".gone(1)"',
  "PL/pgSQL-Ausdruck »gone(1)«",
])("a function in %s is not taken for the one that failed", (line) => {
  expect(blamedFor(`${line}\nPL/pgSQL function outbox.clock() line 1 at IF`)).toBeNull();
  expect(blamedFor(`${line}\nPL/pgSQL function audit() line 1 at IF`)).toBe("audit");
});
