/** `keep_while_unfinished` in the library. */
import { describe, expect } from "bun:test";
import { application, ENGINES, errorOf } from "../fixtures/library.ts";
import { ordinaryIf } from "../support/matrix.ts";

const SINGLE = { dedup_key: "sync:7", on_duplicate: "keep_while_unfinished" } as const;

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("a key is taken until its job has finished, even for that job's handler", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const enqueue = async () => (await outbox.enqueue(app.db, "sync", {}, SINGLE)).outcome;
    expect([await enqueue(), await enqueue()]).toEqual(["created", "duplicate"]);

    const inHandler: string[] = [];
    const sync = async () => void inHandler.push(await enqueue());
    expect(await outbox.drain({ sync })).toMatchObject({ delivered: 1 });
    expect(inHandler).toEqual(["duplicate"]);
    expect([await enqueue(), await enqueue()]).toEqual(["created", "duplicate"]);
  });

  test("a batch takes over a key once, and a rollback undoes that", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const { id } = await outbox.enqueue(app.db, "sync", {}, SINGLE);
    await outbox.drain({ sync() {} });

    await app.sql("BEGIN");
    const message = { kind: "sync", body: {}, ...SINGLE };
    const answers = await outbox.enqueueMany(app.db, [message, message]);
    expect(answers.map(({ outcome }) => outcome)).toEqual(["created", "duplicate"]);
    await app.sql("ROLLBACK");

    const plain = await outbox.enqueue(app.db, "sync", {}, { dedup_key: SINGLE.dedup_key });
    expect(plain).toMatchObject({ outcome: "duplicate", id });
  });

  test("it needs a key, and another spelling is refused", async () => {
    await using app = await application(engine);
    const refusal = (options: object) =>
      errorOf(() => app.outbox().enqueue(app.db, "sync", {}, { ...SINGLE, ...options }));
    expect(await refusal({ dedup_key: null })).toContain("on_duplicate requires dedup_key");
    expect(await refusal({ on_duplicate: "unfinished" })).toContain("keep_while_unfinished");
  });
});
