/** A message never outlives the transaction that ended while its body was being validated. */
import { expect, test } from "bun:test";
import { application, errorOf } from "../fixtures/library.ts";

test.each(["ROLLBACK", "COMMIT", "ROLLBACK; BEGIN", "ROLLBACK TO inner_part"])(
  "%s",
  async (end) => {
    await using app = await application("postgres");
    let validation = Promise.resolve();
    const validate = (value: unknown) => validation.then(() => ({ value: value as object }));
    const outbox = app.outbox({ k: { body: { "~standard": { validate } } } });
    await outbox.enqueue(app.db, "k", {});
    const client = await app.db.connect();
    using _ = { [Symbol.dispose]: () => client.release() };
    await outbox.enqueue(client, "k", {});
    await client.query("BEGIN");
    await Promise.all([outbox.enqueue(client, "k", {}), outbox.enqueue(client, "k", {})]);
    await client.query("COMMIT; BEGIN; SAVEPOINT inner_part");

    const gate = Promise.withResolvers<void>();
    validation = gate.promise;
    const errors = Promise.all([
      errorOf(() => outbox.enqueue(client, "k", {})),
      errorOf(() => outbox.enqueueMany(client, [{ kind: "k", body: {} }])),
    ]);
    await client.query(end);
    gate.resolve();
    for (const error of await errors) expect(error).toContain("the transaction ended");
    await client.query("COMMIT");
    expect((await outbox.stats()).depth).toBe(4);
  },
);
