/** A call that commits on its own, made while the application's SQLite connection has the lock. */
import { Database } from "bun:sqlite";
import { afterEach, beforeEach, describe, expect, mock, spyOn } from "bun:test";
import { OutboxClient } from "../../src/index.ts";
import { hostClock } from "../../src/platform/host.ts";
import { scratch } from "../support/basics.ts";
import { test, testMatrix } from "../support/matrix.ts";

// Each look at the clock takes a second, so that the waits for the lock end after a few tries.
beforeEach(() => {
  let nowMs = hostClock.monotonicMs();
  spyOn(hostClock, "monotonicMs").mockImplementation(() => (nowMs += 1_000));
  spyOn(process, "emitWarning").mockImplementation(() => {});
});
afterEach(() => mock.restore());

const quiet = { on_event() {} };
const CALLS = {
  ack: (outbox, { id, ack_token }) => outbox.ack(id, ack_token),
  retry: (outbox, { id }) => outbox.retry(id),
  cancel: (outbox) => outbox.cancel({ kind: "mail" }),
  purge: (outbox, { id }) => outbox.purge(id),
  hold: (outbox) => outbox.hold({ kind: "mail" }),
  resume: (outbox) => outbox.resume({ kind: "mail" }),
  release: (outbox) => outbox.release("mail"),
  "inbox.begin": (outbox, { id }) => outbox.inbox.begin("billing", id),
  deliver: (outbox, answer) => outbox.deliver(answer, { mail() {} }, quiet),
};

async function installed(db) {
  const outbox = new OutboxClient(db, { kinds: { mail: {} } });
  await outbox.install();
  return { outbox, answer: outbox.enqueue(db, "mail", {}, { ack_required: true }) };
}

describe.each(["wal", "delete", "memory"])("journal mode %s", (mode) => {
  // In memory, `deliver` leaves its messages to a worker instead of waiting.
  const names = Object.keys(CALLS).filter((name) => mode !== "memory" || name !== "deliver");

  testMatrix(1, names)("%s says to call after the commit", async (name) => {
    using directory = scratch();
    using db = new Database(mode === "memory" ? ":memory:" : directory.file("app.db"));
    db.run(`PRAGMA journal_mode = ${mode}`);
    const { outbox, answer } = await installed(db);

    db.run("BEGIN IMMEDIATE");
    outbox.enqueue(db, "mail", { isUncommitted: true });
    expect(await CALLS[name](outbox, answer).catch((error) => error)).toMatchObject({
      kind: "busy",
      message: expect.stringContaining("the client's own connection is in a transaction"),
      hint: expect.stringContaining("after the commit"),
    });

    db.run("COMMIT");
    expect(await outbox.list()).toMatchObject([{ status: "pending" }, { status: "pending" }]);
    await CALLS[name](outbox, answer);
  });
});

test("the lock of another connection is not blamed on the client's", async () => {
  using directory = scratch();
  using db = new Database(directory.file("app.db"));
  db.run("PRAGMA journal_mode = WAL");
  const { outbox, answer } = await installed(db);

  using other = new Database(directory.file("app.db"));
  other.run("BEGIN IMMEDIATE");
  expect(await CALLS.ack(outbox, answer).catch((error) => error)).toMatchObject({
    kind: "busy",
    message: expect.stringContaining("another process holds the write lock"),
  });
});

test("a claim is given back if each renewal takes longer than its lease", async () => {
  using directory = scratch();
  using db = new Database(directory.file("app.db"));
  const { outbox, answer } = await installed(db);
  await outbox.deliver(answer, { mail() {} }, { ...quiet, lease: "1s" });
  expect(await outbox.get(answer.id)).toMatchObject({
    attempt: 0,
    reason_code: "dispatch.pending.released",
  });
});
