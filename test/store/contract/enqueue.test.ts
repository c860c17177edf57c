/** What an enqueue stores and answers. */
import { expect } from "bun:test";
import { envelope } from "../../../src/core/envelope.ts";
import { checkRequest } from "../../../src/core/request.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { only, request } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";

/** The fields that have a column of their name. */
const STORED = {
  kind: "paid",
  deliver_to: "billing",
  ordering_key: "order 7",
  max_attempts: 3,
  expires_at: T0 + 100.1234567,
  session_id: "session",
  schedule_run_id: "run",
  tenant_id: "tenant",
  user_id: "user",
  user_roles: "a,b",
  correlation_id: "operation",
};
const FULL = {
  ...STORED,
  body: { a: "\0" },
  ack_required: true,
  not_before: T0 + 10,
  emitter_role: "cashier",
};

forEachEngine((open) => {
  test("every field is stored, with one row of history", async () => {
    await using world = await open();
    const answer = await world.enqueue({ ...FULL, dedup_key: "k" });
    const row = await world.row(1);
    expect(row).toMatchObject({ ...STORED, dedup_key: "k", ack_required: 1, created_at: T0 });
    expect(answer).toEqual({
      id: row.id,
      seq: 1,
      outcome: "created",
      status: "pending",
      attempt: 0,
      next_attempt_at: T0 + 10,
      expires_at: STORED.expires_at,
      ack_token: row.ack_token,
      differs: [],
    });
    expect(await world.sql("SELECT reason_summary, actor FROM status_transitions")).toEqual([
      { reason_summary: "enqueued kind=paid", actor: "enqueue_dispatch" },
    ]);
  });

  test.each([0, 0.001, 0.12, 0.999])("the envelope is exact at %d s", async (seconds) => {
    await using world = await open();
    await world.advanceClock(seconds);
    const ascii = String.fromCodePoint(...Array.from({ length: 127 }, (_, at) => at + 1));
    const odd = `${ascii}%s é\u2028\ufeff😀`;
    const body = '{"b":1.0,"b":1e400,"a":"\\u0000 \\/","n":12345678901234567890}';
    for (const role of [odd, null]) {
      const asked = { kind: odd, deliver_to: odd, emitter_role: role, ack_required: role !== null };
      const answer = only(await world.store.enqueue([checkRequest(asked, undefined, body)]));
      const { payload } = await world.row(answer.seq);
      expect(payload).toBe(
        envelope({
          signalId: /signal-\d+/.exec(payload)?.[0] ?? "none",
          createdAt: T0 + seconds,
          emitterRole: role,
          dispatchId: answer.id,
          kind: odd,
          deliverTo: odd,
          ackToken: answer.ack_token,
          body,
        }),
      );
    }
  });

  test("a message is not due before it exists, unless it has expired", async () => {
    await using world = await open();
    const answers = await world.enqueueAll([{}, { not_before: 5 }, { expires_at: 5 }]);
    expect(answers.map((each) => each.next_attempt_at)).toEqual([T0, T0, 5]);
  });

  test("a duplicate returns the first message, and uses up no number", async () => {
    await using world = await open();
    const first = await world.enqueue({ ...FULL, dedup_key: "a" });
    await world.advanceClock(1);
    expect(await world.enqueue({ ...FULL, dedup_key: "a" })).toEqual({
      ...first,
      outcome: "duplicate",
    });
    const batch = await world.enqueueAll(["b", "a", "b", "B"].map((dedup_key) => ({ dedup_key })));
    expect(batch.map(({ seq, outcome }) => `${seq} ${outcome}`)).toEqual([
      "2 created",
      "1 duplicate",
      "2 duplicate",
      "3 created",
    ]);
  });

  test("a duplicate names each field that differs, if it gave that field", async () => {
    await using world = await open();
    const first = { ...FULL, dedup_key: "k" };
    await world.enqueue(first);
    for (const [field, value] of Object.entries(FULL)) {
      const others: Record<string, unknown> = {
        string: "cash",
        number: Number(value) + 1,
        boolean: false,
        object: {},
      };
      expect((await world.enqueue({ ...first, [field]: others[typeof value] })).differs).toEqual([
        field,
      ]);
    }
    const bare = await world.enqueue({ dedup_key: "k" });
    expect(bare.differs).toEqual(["kind", "deliver_to", "ack_required"]);
  });

  test("a field that the first message lacks counts as different, except for the start time after a claim", async () => {
    await using world = await open();
    await world.enqueue({ dedup_key: "k" });
    await world.claim();
    const again = await world.enqueue({ dedup_key: "k", not_before: T0 + 5, user_id: "u" });
    expect(again).toMatchObject({ status: "delivering", attempt: 1, differs: ["user_id"] });
  });

  test("enqueueNew stores all or none", async () => {
    await using world = await open();
    const enqueueNew = (...keys: string[]) =>
      world.store.enqueueNew(keys.map((dedup_key) => request({ dedup_key })));
    expect(await enqueueNew()).toEqual({ outcome: "created", answers: [] });
    expect(await enqueueNew("a", "b")).toMatchObject({ answers: [{ seq: 1 }, { seq: 2 }] });
    expect(await enqueueNew("b")).toMatchObject({ outcome: "known", at: 0, answer: { seq: 2 } });
    expect(await enqueueNew("c", "b", "a")).toMatchObject({ at: 1, answer: { seq: 2 } });
    expect(await enqueueNew("d", "e", "d")).toMatchObject({ outcome: "known", at: 2 });
    expect(await world.count("dispatch_outbox")).toBe(2);
  });

  rareTest("a long batch keeps its order, or leaves nothing if its end is refused", async () => {
    await using world = await open();
    const batch = Array.from({ length: 501 }, (_, at) => request({ expires_at: at + 1 }));
    const answers = await world.store.enqueue(batch);
    expect(answers.filter(({ seq, expires_at }) => seq === expires_at)).toHaveLength(501);
    const refused = await world.store.enqueue([...batch, { ...request(), kind: "" }]).catch(String);
    expect(refused).toContain("kind");
    expect(await world.count("dispatch_outbox")).toBe(501);
  });

  test("endings are returned only for duplicates that have ended", async () => {
    await using world = await open();
    const { id } = await world.enqueue({ dedup_key: "a" });
    await world.advanceClock(2);
    await world.settle(only(await world.claim()));
    const answers = await world.enqueueAll(["a", "b", "b"].map((dedup_key) => ({ dedup_key })));
    const ending = {
      seq: 1,
      id,
      status: "delivered",
      reason_code: "dispatch.delivered.transport_ok",
      expires_at: null,
      updated_at: T0 + 2,
    } as const;
    expect([...(await world.store.endings(answers))]).toEqual([[id, ending]]);
  });
});
