/** What `outbox.deliver` writes on SQLite, while another connection locks or changes the file. */
import { Database } from "bun:sqlite";
import { describe, expect } from "bun:test";
import { once } from "node:events";
import {
  type EnqueueOptions,
  type Message,
  OutboxClient,
  type OutboxDeliverOptions,
  type WorkerEvent,
} from "../../src/index.ts";
import { hostClock } from "../../src/platform/host.ts";
import { claimThis } from "../../src/store/sqlite/claim.ts";
import { until } from "../fixtures/library.ts";
import { latch, output } from "../fixtures/output.ts";
import { claimOptions, row, scratch } from "../support/basics.ts";
import { rareTest, test } from "../support/matrix.ts";

const SHORT_LEASE = { lease: "1s" };
const TAKEN_OVER = { status: "delivering", attempt: 2, lock_token: "another token" };

/** An application that has committed one message, and another connection to its database. */
async function program(options: EnqueueOptions = {}) {
  using stack = new DisposableStack();
  const path = stack.use(scratch()).file("shop.db");
  const db = stack.use(new Database(path, { strict: true }));
  const other = stack.use(new Database(path, { strict: true }));
  db.run("PRAGMA journal_mode = WAL");
  const outbox = new OutboxClient(db);
  await outbox.install();
  const answer = outbox.enqueue(db, "ping", { n: 1 }, options);

  const events: WorkerEvent[] = [];
  const deliver = (ping: (message: Message) => unknown, given: OutboxDeliverOptions = {}) =>
    outbox.deliver(answer, { ping }, { ...given, on_event: (event) => events.push(event) });
  const stored = () => row(db, answer.seq);
  return Object.assign(stack.move(), { db, other, outbox, answer, events, deliver, stored });
}

/** A worker takes the message over, as if its lease were over. */
function takeOver(db: Database): void {
  db.run("BEGIN IMMEDIATE");
  db.run("UPDATE dispatch_outbox SET next_attempt_at = created_at");
  const options = {
    ...claimOptions(hostClock.now()),
    kinds: new Map([["ping", 600]]),
    forHandlers: true,
  };
  claimThis(db, 1, options, TAKEN_OVER.lock_token);
  db.run("COMMIT");
}

async function untilAborted({ signal }: Message): Promise<never> {
  if (!signal.aborted) await once(signal, "abort");
  throw signal.reason;
}

const never = (): never => {
  throw new Error("it ran");
};

describe("deliver runs nothing", () => {
  test("once a worker has claimed the message", async () => {
    using app = await program();
    takeOver(app.other);
    expect(await app.deliver(never)).toMatchObject({ attempted: 0 });
    expect(app.stored()).toMatchObject({ ...TAKEN_OVER, attempt: 1 });
  });

  test("after it has delivered the message", async () => {
    using app = await program();
    expect(await app.deliver(() => {})).toMatchObject({ delivered: 1 });
    expect(await app.deliver(never)).toMatchObject({ attempted: 0 });
  });

  test("when the caller's signal has aborted, and uses no attempt", async () => {
    using app = await program();
    expect(await app.deliver(never, { signal: AbortSignal.abort() })).toMatchObject({
      attempted: 0,
    });
    expect(app.stored()).toMatchObject({ status: "pending", attempt: 0 });
  });
});

describe("deliver writes the handler's outcome", () => {
  test("success, after a lease in the name of this process", async () => {
    using app = await program();
    const before = hostClock.now();
    let leased = app.stored();
    await app.deliver(() => (leased = row(app.other, 1)), { lease: "15s" });
    expect(leased).toMatchObject({
      status: "delivering",
      attempt: 1,
      holder: expect.stringMatching(/^\S+ .*\d+ \d+$/),
    });
    expect(leased.next_attempt_at).toBeWithin(before + 14.99, hostClock.now() + 15.01);
    expect(app.stored()).toMatchObject({ status: "delivered", attempt: 1, lock_token: null });
  });

  test("success that waits for its acknowledgement", async () => {
    using app = await program({ ack_required: true });
    await app.deliver(() => {});
    const { status, attempt, next_attempt_at, updated_at } = app.stored();
    expect([status, attempt]).toEqual(["pending", 1]);
    expect(next_attempt_at - updated_at).toBeGreaterThan(40);
  });

  test("an acknowledgement that arrives while the handler runs is kept", async () => {
    using app = await program({ ack_required: true });
    await app.deliver(({ id, dispatch }) => app.outbox.ack(id, dispatch.ack_token ?? ""));
    expect(app.stored()).toMatchObject({ status: "acked" });
  });

  test.each<[string, () => unknown, string]>([
    ["throws", never, "it ran"],
    ["rejects", () => Promise.reject(new Error("no answer")), "no answer"],
    ["says nothing", () => Promise.reject(new Error("")), "failed with no error message"],
  ])("a handler that %s is a failed attempt", async (_, handler, said) => {
    using app = await program();
    expect(await app.deliver(handler)).toMatchObject({ retried: 1 });
    expect(app.stored()).toMatchObject({
      status: "pending",
      attempt: 1,
      last_error: said,
      reason_code: "dispatch.pending.retry_backoff",
    });
  });

  test("a failure at the last attempt is a dead letter", async () => {
    using app = await program({ max_attempts: 1 });
    const error = new Error("no");
    expect(await app.deliver(() => Promise.reject(error))).toMatchObject({ dead_letter: 1 });
    expect(app.events).toMatchObject([{ type: "dead_letter", error }]);
    expect(app.stored()).toMatchObject({ status: "dead_letter" });
  });

  test("the caller's signal ends a handler that would never end", async () => {
    using app = await program();
    using _ = output();
    const stop = new AbortController();
    const ping = (message: Message) => (stop.abort(), untilAborted(message));
    expect(await app.deliver(ping, { signal: stop.signal })).toMatchObject({ attempted: 1 });
    expect(app.stored()).toMatchObject({ status: "pending", attempt: 0 });
  });

  test.each([
    ["a lock that another process has for a while", "other"],
    ["the transaction that the handler left open on the handle, never in it", "db"],
  ] as const)("after %s", async (_, who) => {
    using app = await program();
    const locked = latch();
    const delivery = app.deliver(() => (app[who].run("BEGIN IMMEDIATE"), locked.open()));
    await locked.opened;
    await hostClock.sleep(60);
    expect(app.stored()).toMatchObject({ status: "delivering" });
    app[who].run("ROLLBACK");
    expect(await delivery).toMatchObject({ delivered: 1 });
    expect(app.stored()).toMatchObject({ status: "delivered" });
  });

  rareTest("after a lock that outlasts the lease", async () => {
    using app = await program();
    const delivery = app.deliver(() => app.other.run("BEGIN IMMEDIATE"), SHORT_LEASE);
    await until(() => app.other.inTransaction && app.stored().next_attempt_at < hostClock.now());
    app.other.run("COMMIT");
    expect(await delivery).toMatchObject({ delivered: 1 });
  });
});

describe("while the handler runs", () => {
  rareTest("the lease is renewed, so that the handler outlasts it", async () => {
    using app = await program();
    const outlastsLease = ({ dispatch }: Message) =>
      until(() => app.stored().next_attempt_at > dispatch.next_attempt_at + 1.5);
    expect(await app.deliver(outlastsLease, SHORT_LEASE)).toMatchObject({ delivered: 1 });
  });

  rareTest("a failed renewal aborts it, and its outcome changes nothing", async () => {
    using app = await program();
    let reason: unknown;
    await app.deliver(async (message) => {
      takeOver(app.other);
      reason = await untilAborted(message).catch(String);
    }, SHORT_LEASE);
    expect(reason).toContain("lease");
    expect(app.events).toMatchObject([{ type: "lost" }]);
    expect(app.stored()).toMatchObject(TAKEN_OVER);
  });
});
