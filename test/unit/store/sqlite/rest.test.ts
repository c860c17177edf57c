/** How long a rest is. test/sim/rest.test.ts checks what runners make of it. */
import { expect, test } from "bun:test";
import { Rest } from "../../../../src/store/sqlite/rest.ts";
import { handClock, memory } from "../../../support/basics.ts";

function connection() {
  const clock = handClock(0);
  const db = memory();
  const rest = new Rest(clock);
  const run = db.run.bind(db);
  return {
    clock,
    leftMs: () => Math.round(rest.leftMs(true)),
    write(heldMs: number, waitedMs = 0): void {
      db.run = (sql) => {
        if (sql === "BEGIN IMMEDIATE") clock.advance(waitedMs / 1_000);
        return run(sql);
      };
      rest.transaction(db, () => clock.advance(heldMs / 1_000));
    },
    [Symbol.dispose]: () => db.close(),
  };
}

test("a rest is as long as the transactions, less the credit of an idle runner", () => {
  using db = connection();
  db.write(15);
  expect(db.leftMs()).toBe(0);
  db.write(15);
  expect(db.leftMs()).toBe(10);
});

test("the wait for the lock earns no rest", () => {
  using db = connection();
  db.write(5, 90);
  expect(db.leftMs()).toBe(0);
});

test("a clock that fake timers have set back ends the rest", () => {
  using db = connection();
  db.write(2_000);
  expect(db.leftMs()).toBe(105);
  db.clock.advance(-2);
  expect(db.leftMs()).toBe(0);
});
