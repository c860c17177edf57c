/** The `deliver_to` of a kind. This runs on Node too. */
import { describe, expect, test } from "bun:test";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { onceOnPostgres } from "../support/long.ts";

const KINDS = { receipt: { deliver_to: "mailer" }, digest: { deliver_to: "mailer" }, other: {} };

describe.each([...ENGINES])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test("it is the default of enqueue and enqueueMany", async () => {
    await using app = await application(engine);
    const outbox = app.outbox(KINDS);
    await outbox.enqueue(app.db, "receipt", {});
    await outbox.enqueue(app.db, "receipt", {}, { deliver_to: "own" });
    await outbox.enqueueMany(app.db, [
      { kind: "digest", body: {}, deliver_to: undefined },
      { kind: "digest", body: {}, deliver_to: "own" },
      { kind: "other", body: {} },
    ]);
    const destinations = (await outbox.list({ oldest_first: true })).map((it) => it.deliver_to);
    expect(destinations).toEqual(["mailer", "own", "mailer", "own", "other"]);
  });

  test("it is the default of a schedule", async () => {
    await using app = await application(engine);
    const plain = { every: "1s", kind: "digest" };
    const schedules = { plain, long: { ...plain, deliver_to: "a" }, short: { ...plain, to: "b" } };
    const seen = {};
    const digest = ({ schedule, dispatch }) => (seen[schedule] = dispatch.deliver_to);
    const worker = app.outbox(KINDS).work({ digest }, { schedules });
    await until(() => Object.keys(seen).length === 3);
    await worker.stop();
    expect(seen).toEqual({ plain: "mailer", long: "a", short: "b" });
  });

  test("kinds with the same one share the worker's pace", async () => {
    await using app = await application(engine);
    const outbox = app.outbox(KINDS);
    for (const kind of ["receipt", "digest", "other"] as const)
      await outbox.enqueue(app.db, kind, {});
    const worker = outbox.work({ receipt() {}, digest() {}, other() {} }, { pace: "1h" });
    await until(async () => (await outbox.stats()).depth <= 1);
    await worker.stop();
    expect(await outbox.list({ status: "pending" })).toMatchObject([{ deliver_to: "mailer" }]);
  });
});

test.each([
  [7, "must be a string"],
  ["", "is empty"],
  [" ", "is blank"],
  ["x".repeat(8_193), "has 8193 bytes; the limit is 8192"],
])("an invalid one is refused (%#)", async (deliver_to, problem) => {
  await using app = await application("memory");
  const error = await errorOf(() => app.outbox({ receipt: { deliver_to } }));
  expect(error).toContain(`deliver_to ${problem}`);
});
