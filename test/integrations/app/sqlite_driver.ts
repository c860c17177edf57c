/** Checks the operator's methods, the inbox, repairs and locks on one SQLite driver. */
import assert from "node:assert/strict";
import { OutboxClient } from "outbox";

export interface Connection {
  exec(sql: string): unknown;
  prepare(sql: string): { all(): unknown[] };
}

/** @param other a second connection to the same file */
export async function checkDriver(db: Connection, other: Connection): Promise<void> {
  const outbox = new OutboxClient(db);
  await outbox.install();
  db.exec("DROP VIEW dispatch_turn");
  await outbox.install();

  const { id, ack_token } = outbox.enqueue(db, "paid", {}, { ack_required: true });
  assert.equal((await outbox.get(id))?.seq, 1);
  assert.equal(await outbox.get(99), null);
  assert.equal((await outbox.cancel({ kind: "paid" })).changed, 1);
  assert.equal((await outbox.retry(id)).outcome, "changed");
  assert.equal(await outbox.ack(id, String(ack_token)), "acked");

  const begun = await outbox.inbox.begin("billing", id);
  assert.ok(begun.outcome === "begun");
  assert.equal(await outbox.inbox.complete(begun.claim), "completed");
  assert.equal(await outbox.inbox.abandon(begun.claim), "lost");
  assert.equal((await outbox.inbox.begin("billing", id)).outcome, "duplicate");

  const answer = outbox.enqueue(db, "paid", {});
  assert.equal((await outbox.deliver(answer, { paid() {} })).delivered, 1);
  assert.equal((await outbox.purge({ all: true })).changed, 2);
  outbox.revive(db, ["a", "b"], { reset_epoch: 0, replace: true });
  assert.deepEqual(
    (await outbox.list({ limit: 1 })).map((row) => row.deliver_to),
    ["b"],
  );
  assert.equal((await outbox.stats()).depth, 2);

  db.exec("PRAGMA busy_timeout = 0");
  other.exec("BEGIN IMMEDIATE");
  await outbox.install();
  assert.throws(() => outbox.enqueue(db, "paid", {}), { name: "OutboxError", kind: "busy" });
  other.exec("ROLLBACK");
}
