/** Kinds that belong to handlers, as the command line sees them. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { application, ENGINES, until } from "../fixtures/library.ts";

setDefaultTimeout(30_000);

describe.each([...ENGINES])("%s", (engine) => {
  test("the default command leaves a handler's kind alone until it is released", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ enqueued: {}, command: { handler: false } });
    await app.cli("init");
    await app.outbox({ installed: {} }).install();
    await app.outbox().drain({ drained() {} });
    await outbox.enqueue(app.db, "enqueued", {});
    await outbox.enqueue(app.db, "command", {});
    await app.cli("enqueue", "--kind", "drained", "--to", "me");
    await app.cli("enqueue", "--kind", "installed", "--to", "me", "--now");
    const dryRun = await app.cli("run", "--dry-run");
    const delivered = async (): Promise<string[]> => {
      expect(await app.cli("run", "--once")).toMatchObject({ code: 0, stderr: "" });
      return (await outbox.list({ status: "delivered" })).map(({ kind }) => kind);
    };
    expect(await delivered()).toEqual(["command"]);
    expect(dryRun.stdout + dryRun.stderr).toContain("3 for other runners");
    expect([await outbox.release("drained"), await outbox.release("typo")]).toEqual([true, false]);
    expect(await delivered()).toEqual(["drained", "command"]);
  });

  test("status is well beside a busy worker, and names a kind that has none", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ paid: {}, shipped: {} });
    for (let n = 0; n < 2; n += 1) await outbox.enqueue(app.db, "paid", {});
    const gate = Promise.withResolvers<void>();
    const worker = outbox.work({ paid: () => gate.promise }, { concurrency: 1 });
    await until(async () => (await outbox.stats()).status.delivering === 1);
    await outbox.enqueue(app.db, "shipped", {});
    const second = outbox.work({ shipped: () => void second.stop() });
    await second.done;
    const healthy = await app.cli("status");
    await outbox.enqueue(app.db, "shipped", {});
    const lacking = await app.cli("status");
    await app.cli("init");
    await app.cli("enqueue", "--kind", "command", "--to", "me");
    const withCommand = await app.cli("status");
    gate.resolve();
    await worker.stop();
    expect(healthy.stdout).toContain("All is well");
    expect(lacking.stdout).toMatch(/1 message is waiting: no worker .*shipped/);
    expect(healthy.stdout + lacking.stdout).not.toMatch(/outbox (init|run|config)/);
    expect(withCommand.stdout).toContain("outbox run");
    expect(withCommand.stdout).not.toContain("has stopped");
  });
});
