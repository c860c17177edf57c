/** The library refuses the same mistaken times as the CLI. */
import { describe, expect } from "bun:test";
import { OutboxClient } from "../../src/index.ts";
import { application, ENGINES, errorOf } from "../fixtures/library.ts";
import { ordinaryIf } from "../support/matrix.ts";

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("a number that must be a duration is refused as a time", async () => {
    await using app = await application(engine);
    const outbox = new OutboxClient(app.db, { schema: app.schema });
    const { id } = await outbox.enqueue(app.db, "k", {}, { not_before: 1, tenant_id: "acme" });

    for (const call of [
      () => outbox.enqueue(app.db, "k", {}, { not_before: 3_600 }),
      () => outbox.enqueue(app.db, "k", {}, { not_before: 604_800_000 }),
      () => outbox.enqueueMany(app.db, [{ kind: "k", body: {}, not_before: 2 }]),
      () => outbox.retry(id, { not_before: 60 }),
      () => outbox.revive(app.db, ["seat"], { reset_epoch: 3_600 }),
      () => outbox.revive(app.db, ["seat"], { reset_epoch: 0, not_before: 60 }),
      () => outbox.cancel({ since: 30 }),
      () => outbox.forTenant("acme").cancel({ since: 30 }),
      () => outbox.list({ before: 30 }),
      () => outbox.count({ due_before: 3_600 }),
    ])
      expect(await errorOf(call)).toMatch(/is in the year 19\d\d/);

    for (const since of [0, 1, new Date(0), new Date("1990-01-01")])
      expect(await outbox.list({ since })).toMatchObject([{ id, status: "pending" }]);
  });

  test("a change refuses a `before` in the future, unless it ends a range", async () => {
    await using app = await application(engine);
    const outbox = new OutboxClient(app.db, { schema: app.schema });
    await outbox.enqueue(app.db, "k", {}, { delay: "7d", tenant_id: "acme" });
    const ahead = (seconds: number): Date => new Date(Date.now() + seconds * 1_000);
    const before = ahead(86_400);

    for (const owner of [outbox, outbox.forTenant("acme")])
      for (const verb of ["cancel", "retry", "purge"] as const)
        expect(await errorOf(() => owner[verb]({ before }))).toMatch(/before is in the future/);

    expect(await outbox.list({ before })).toMatchObject([{ status: "pending" }]);
    for (const filter of [{ before: ahead(30) }, { since: "1h", before }])
      expect(await outbox.cancel(filter, { dry_run: true })).toMatchObject({ changed: 1 });
  });
});
