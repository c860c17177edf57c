/** The `name` of a worker in the history. This runs on Node too. */
import { describe, expect, test } from "bun:test";
import { Permanent, RetryAfter, Snooze } from "../../src/index.ts";
import { batch, ignore } from "../fixtures/customers.ts";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";

/** Returns the name in the transition that follows the first claim. */
async function nameIn(outbox, id): Promise<unknown> {
  const { history } = await outbox.get(id);
  return JSON.parse(history[2].metadata).worker;
}

describe.each([...ENGINES])("%s", (engine) => {
  test("every outcome has the name, and actor stays the process", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const fail = (thrown: Error) => () => Promise.reject(thrown);
    const handlers = {
      ok() {},
      failed: fail(new Error("down")),
      rejected: fail(new Permanent("no")),
      snoozed: fail(new Snooze("1h")),
      delayed: fail(new RetryAfter("1h")),
      paused: fail(new RetryAfter("1m", { pause: true })),
      async cancelled() {
        await outbox.cancelByKey(app.db, "cancelled");
        throw new Error("too late");
      },
    };
    const answers = await outbox.enqueueMany(app.db, [
      ...Object.keys(handlers).map((kind) => ({ kind, body: {}, dedup_key: kind })),
      { kind: "failed", body: {}, max_attempts: 1 },
      { kind: "ok", body: {}, ack_required: true },
    ]);
    await outbox.drain(handlers, { name: "billing", on_event: ignore });
    for (const { id } of answers) expect(await nameIn(outbox, id)).toBe("billing");
    const [, claim, outcome] = (await outbox.get(1)).history;
    expect(outcome.actor).toBe(claim.actor);
    expect(outcome.actor).not.toContain("billing");
  });

  test("outcomes that are written together have the name, and show prints it as text", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const answers = await outbox.enqueueMany(app.db, batch("mail", 40, "me"));
    const name = `é "'\\\n\u001b[2J`;
    const worker = outbox.work({ mail() {} }, { name, concurrency: 40 });
    await until(async () => (await outbox.stats()).depth === 0);
    await worker.stop();
    for (const { id } of answers) expect(await nameIn(outbox, id)).toBe(name);
    const { stdout } = await app.cli("show", "1");
    expect(stdout).toMatch(/attempt 1: finished after .*, by é "'\\.+\[2J\n/);
    expect(stdout).toMatch(/transport_ok +é "'.+\[2J/);
    expect(stdout).not.toContain("\u001b");

    const { id } = await outbox.enqueue(app.db, "mail", {});
    await outbox.drain({ mail() {} });
    expect(await nameIn(outbox, id)).toBeUndefined();
  });

  test("deliver takes a name too", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    for (const mail of [ignore, () => Promise.reject(new Error("down"))]) {
      const answer = await outbox.enqueue(app.db, "mail", {});
      await outbox.deliver(answer, { mail }, { name: "checkout", on_event: ignore });
      expect(await nameIn(outbox, answer.id)).toBe("checkout");
    }
  });
});

test.each([
  [7, "must be a string"],
  [" ", "is blank"],
  ["a\0", "contains a NUL"],
  ["x".repeat(256), "has 256 bytes; the limit is 255"],
])("an invalid name is refused (%#)", async (name, problem) => {
  await using app = await application("memory");
  const answer = await app.outbox().enqueue(app.db, "mail", {});
  for (const call of [
    () => app.outbox().work({ mail() {} }, { name }),
    () => app.outbox().drain({ mail() {} }, { name }),
    () => app.outbox().deliver(answer, { mail() {} }, { name }),
  ])
    expect(await errorOf(call)).toContain(`name ${problem}`);
});
