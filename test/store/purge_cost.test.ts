/** On SQLite, a purge reads what it deletes, and not the backlog beside it. */
import { expect, spyOn, test } from "bun:test";
import { candidates } from "../../src/store/sqlite/candidates.ts";
import { forgetDestinations } from "../../src/store/sqlite/change.ts";
import { enqueueOne, memory, T0, take } from "../support/basics.ts";

/** Message 1 is being sent, 3 waits behind it, and 2 and 4 are ready. */
function backlog() {
  const db = memory();
  enqueueOne(db, { kind: "a", deliver_to: "x", ordering_key: "k" });
  take(db, T0);
  enqueueOne(db, { kind: "a", deliver_to: "x" });
  enqueueOne(db, { kind: "a", deliver_to: "y", ordering_key: "k" });
  enqueueOne(db, { kind: "b", deliver_to: "z" });
  return db;
}

test.each([
  [{ kind: ["a", "a"] }, [2, 3]],
  [{ to: ["y", "z"] }, [3, 4]],
  [{ kind: ["a"], to: ["x", "z"] }, [2]],
])("the candidates of %j are only its pending messages", (filter, seqs) => {
  using db = backlog();
  expect(candidates(db, { ...filter, status: ["pending"] })).toEqual(seqs);
});

test("idle destinations are found without the index of all waiting messages", () => {
  using db = backlog();
  db.run("DELETE FROM dispatch_outbox WHERE seq = 4");
  const query = spyOn(db, "query");
  forgetDestinations(db, ["x", "y", "z"]);
  const plan = db
    .prepare(`EXPLAIN QUERY PLAN ${query.mock.calls[0]?.[0]}`)
    .all({ destinations: "[]" });
  expect(plan.map(({ detail }) => detail).join("\n")).not.toMatch(/dispatch_due|SCAN [od]\b/);
  expect(db.query("SELECT deliver_to FROM dispatch_destinations ORDER BY 1").values()).toEqual([
    ["x"],
    ["y"],
  ]);
});
