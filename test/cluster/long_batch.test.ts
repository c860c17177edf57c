/** A batch that outlasts the deadline of a statement, with more keys than a server has locks. */
import { expect, test } from "bun:test";
import { TestHome } from "../support/home.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";

test("100,000 lines with 50,000 ordering keys are stored in order, by one commit", async () => {
  await using schema = await freshSchema();
  using place = new TestHome();
  // `xmin` would name the subtransaction of each INSERT, and not the transaction that commits.
  await schema.db.run(
    `ALTER TABLE outbox.dispatch_outbox ADD committed_by xid8 DEFAULT pg_current_xact_id()`,
  );
  const stdin = Array.from(
    { length: 100_000 },
    (_, at) => `{"dedup_key":"${at + 1}","ordering_key":"${at % 50_000}"}\n`,
  ).join("");
  const flags = ["--db", schema.address, "--kind", "k", "--to", "d", "--quiet"];
  await place.runInProcess(["enqueue", ...flags, "--batch", "-"], {}, { stdin });
  const stored = await schema.db.all(
    `SELECT count(*) AS lines, count(DISTINCT committed_by) AS commits
     FROM outbox.dispatch_outbox WHERE dedup_key = seq::text`,
  );
  expect(stored).toEqual([{ lines: 100_000, commits: 1 }]);
}, 600_000);
