/** Calls every export that takes a SQLite connection. */
import assert from "node:assert/strict";
import * as outbox from "outbox";

export interface Connection {
  exec(sql: string): unknown;
  prepare(sql: string): { all(): unknown[] };
}

/** @param other a second connection to the same file */
export async function checkFunctions(db: Connection, other: Connection): Promise<void> {
  const request = { kind: "paid", deliver_to: "billing" };
  outbox.install(db);
  db.exec("DROP VIEW dispatch_turn");
  outbox.install(db);

  const { id, ack_token } = outbox.enqueue(db, { ...request, ack_required: true });
  assert.equal(outbox.get(db, id)?.seq, 1);
  assert.equal(outbox.get(db, 99), null);
  assert.equal(outbox.cancel(db, { kind: "paid" }).changed, 1);
  assert.equal(outbox.retry(db, id).outcome, "changed");
  assert.equal(outbox.ack(db, id, String(ack_token)), "acked");

  const begun = outbox.inbox.begin(db, "billing", id);
  assert.ok(begun.outcome === "begun");
  assert.equal(outbox.inbox.complete(db, begun.claim), "completed");
  assert.equal(outbox.inbox.abandon(db, begun.claim), "lost");
  assert.equal(outbox.inbox.begin(db, "billing", id).outcome, "duplicate");

  const { claim } = outbox.enqueue(db, request, { claim: true });
  assert.ok(claim);
  assert.equal((await outbox.deliver(db, claim, () => {})).outcome, "delivered");
  assert.equal(outbox.purge(db, { all: true }).changed, 2);
  outbox.revive(db, ["a", "b"], { reset_epoch: 0, replace: true });
  assert.deepEqual(
    outbox.list(db, { limit: 1 }).map((row) => row.deliver_to),
    ["b"],
  );
  assert.equal(outbox.countPending(db), 2);

  db.exec("PRAGMA busy_timeout = 0");
  other.exec("BEGIN IMMEDIATE");
  outbox.install(db);
  assert.throws(() => outbox.enqueue(db, request), { name: "OutboxError", kind: "busy" });
  other.exec("ROLLBACK");
}
