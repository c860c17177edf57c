/** Which purges delete unfinished messages, and which count those that they leave. */
import { describe, expect } from "bun:test";
import { application, ENGINES } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { ordinaryIf, rareTest, testMatrix } from "../support/matrix.ts";

const ANN = "ann@example.com";

/** Ann and Bob each have a dead letter, and a message that has failed once and waits. */
async function mailbox(engine: (typeof ENGINES)[number]) {
  const app = await application(engine);
  const outbox = app.outbox({ mail: { backoff: { base: "1h", max: "1h" } } });
  for (const to of [ANN, "bob@example.com"])
    for (const max_attempts of [1, 2]) {
      const keys = { dedup_key: `${to} ${max_attempts}`, ordering_key: to, correlation_id: to };
      await outbox.enqueue(app.db, "mail", { to }, { deliver_to: to, max_attempts, ...keys });
    }

  using _ = output();
  await outbox.drain({
    mail: ({ body }) => Promise.reject(new Error(`no mailbox ${String(body.to)}`)),
  });
  return { ...app, outbox };
}

describe.each(ENGINES)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  testMatrix(engine === "sqlite" ? 1 : 0, [
    { deliver_to: ANN },
    { deliver_to: [ANN, "nobody"], kind: "mail", since: 0 },
    { dedup_key: [`${ANN} 1`, `${ANN} 2`] },
    { ordering_key: ANN },
    { correlation_id: ANN },
    { search: ANN },
    { error: ANN },
  ])("a purge by %j counts the unfinished message that it leaves", async (filter) => {
    await using app = await mailbox(engine);
    const { outbox } = app;
    const left = { changed: 1, refused: 0, unfinished: 1 };
    expect(await outbox.purge(filter, { dry_run: true })).toEqual(left);
    expect(await outbox.purge(filter)).toEqual(left);
    expect(await outbox.purge(filter)).toEqual({ ...left, changed: 0 });

    await outbox.cancel(filter);
    expect(await outbox.purge(filter)).toStrictEqual({ changed: 1, refused: 0 });
    expect((await outbox.list()).map(({ seq }) => seq)).toEqual([4, 3]);
  });

  test("an erased user gets no message, and the CLI exits 1 while an attempt is running", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ mail: {} });
    await outbox.enqueue(app.db, "mail", {}, { user_id: "ann" });
    await outbox.enqueue(app.db, "mail", {}, { user_id: "ann", delay: "1h" });
    const purge = (...flags: string[]) => app.cli("purge", "--user-id", "ann", ...flags);

    const results: unknown[] = [];
    using _ = output();
    await outbox.drain({
      async mail() {
        results.push(await purge("--dry-run", "--json"), await purge());
        results.push(await outbox.purge({ user_id: "ann" }));
        throw new Error("down");
      },
    });
    expect(results).toMatchObject([
      { code: 1, stdout: expect.stringMatching(/"changed":1,"refused":0,.*"unfinished":1/) },
      {
        code: 1,
        stdout: "1 message purged: 1 pending\n",
        stderr: expect.stringMatching(/^[^\n]*being delivered.*not be repeated.*purge again.*\n$/),
      },
      { changed: 0, refused: 0, unfinished: 1 },
    ]);
    expect(await purge()).toEqual({ code: 0, stdout: "1 message purged: 1 expired\n", stderr: "" });
    expect(await outbox.list()).toEqual([]);
  });

  rareTest("a program that cancels before it purges leaves nothing either", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ mail: {} });
    const acme = outbox.forTenant("acme");
    for (const delay of [null, "1h"])
      await outbox.enqueue(app.db, "mail", {}, { tenant_id: "acme", delay });

    let result: unknown;
    using _ = output();
    await outbox.drain({
      async mail() {
        await acme.cancel({ all: true }, { force: true });
        result = await acme.purge({ all: true });
      },
    });
    expect(result).toStrictEqual({ changed: 2, refused: 0 });
    expect(await outbox.list()).toEqual([]);
  });

  test("a routine cleanup does not count the backlog", async () => {
    await using app = await mailbox(engine);
    const before = new Date(Date.now() + 30_000);
    const dry = (filter: object) => app.outbox.purge(filter, { dry_run: true });
    for (const filter of [
      { deliver_to: ANN, before },
      { search: ANN, before },
      { deliver_to: ANN, status: "dead_letter" },
    ])
      expect(await dry(filter)).toStrictEqual({ changed: 1, refused: 0 });
    for (const filter of [{ before }, { kind: "mail" }, { all: true }])
      expect(await dry(filter)).toStrictEqual({ changed: 2, refused: 0 });
  });

  rareTest("a purge by destination counts held, delayed and running messages", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ mail: {}, sms: {} });
    await outbox.hold({ kind: "sms" });
    await outbox.enqueue(app.db, "sms", {}, { deliver_to: ANN });
    await outbox.enqueue(app.db, "mail", {}, { deliver_to: ANN, delay: "1h" });
    await outbox.enqueue(app.db, "mail", {}, { deliver_to: ANN });

    let result: unknown;
    await outbox.drain({ mail: async () => (result = await outbox.purge({ deliver_to: ANN })) });
    expect(result).toEqual({ changed: 0, refused: 0, unfinished: 3 });
  });
});
