/** How the client reads its arguments, and which it refuses. */
import { describe, expect } from "bun:test";
import { hostClock } from "../../src/platform/host.ts";
import { refusal, rows, type Shop, shop } from "../fixtures/shop.ts";
import { count } from "../support/basics.ts";
import { rareTest, test } from "../support/matrix.ts";

describe("a body", () => {
  const circular: Record<string, unknown> = {};
  circular["self"] = circular;

  const REFUSED: readonly (readonly [string, object, RegExp])[] = [
    ["circular", circular, /^data: .*serialized as JSON/],
    ["with a BigInt", { n: 1n }, /^data: .*serialized as JSON/],
    [
      "whose toJSON throws",
      { toJSON: () => JSON.parse("{") as unknown },
      /^data: .*serialized as JSON/,
    ],
    [
      "whose toJSON gives a text",
      { toJSON: () => "text" },
      /^data: the body is a string, not an object; /,
    ],
    ["whose toJSON gives nothing", { toJSON: () => undefined }, /^data: .*serialized as JSON/],
    ["that is an array", [1], /^data: the body is an array, not an object; /],
    ["that is a Date", new Date(0), /^data: .*type Date/],
    [
      "over the limit",
      { a: "x".repeat(1_048_576) },
      /^data: the body has at least \d+ bytes; the limit is 1048576; /,
    ],
  ];
  test.each(REFUSED)("%s is refused and nothing is stored", async (_, body, said) => {
    const { db, outbox } = await shop();
    expect(await refusal(() => outbox.enqueue(db, "ping", body))).toMatch(said);
    expect(rows(db)).toEqual([0, 0, 0]);
  });

  test("is serialized as JSON once, when it is enqueued", async () => {
    const { db, outbox } = await shop();
    let asked = 0;
    const body = { toJSON: () => ({ asked: (asked += 1) }) };
    const { id } = outbox.enqueue(db, "ping", body);
    expect(asked).toBe(1);
    expect(JSON.parse((await outbox.get(id))?.payload ?? "")).toMatchObject({
      dispatch_id: id,
      body: { asked: 1 },
    });
  });
});

describe("an ID", () => {
  test.each([
    "",
    "x",
    "-1",
    "1.5",
    "0x1",
    " 1",
    "D".repeat(32),
    "d".repeat(31),
    Number.NaN,
    -1,
    1.5,
    99,
  ])("%p matches no message", async (id) => {
    const { db, outbox } = await shop();
    outbox.enqueue(db, "ping", {});
    expect([
      await outbox.get(id),
      await outbox.ack(id, "x"),
      (await outbox.retry(id)).outcome,
      (await outbox.cancel(id)).outcome,
      (await outbox.purge(id)).outcome,
    ]).toEqual([null, "not_found", "not_found", "not_found", "not_found"]);
  });
});

describe("the origin of a process", () => {
  const ENV = {
    OUTBOX_TENANT_ID: "acme",
    OUTBOX_USER_ID: "u-1",
    OUTBOX_USER_ROLES: `reader,${"x".repeat(600)}`,
    OUTBOX_CORRELATION_ID: "",
  };
  const OWN = { tenant_id: "acme", user_id: "u-1", user_roles: "reader", correlation_id: null };
  /** As a command is started with it. */
  function within<T>(env: Readonly<Record<string, string>>, work: () => T): T {
    Object.assign(process.env, env);
    try {
      return work();
    } finally {
      for (const name of Object.keys(env)) delete process.env[name];
    }
  }

  test("applies to a request without an origin, however it is enqueued", async () => {
    const { db, outbox } = await shop();
    within(ENV, () => {
      outbox.enqueue(db, "ping", {});
      outbox.enqueueMany(db, [{ kind: "ping", body: {}, tenant_id: null, user_id: undefined }]);
      outbox.revive(db, ["seat-1"], { reset_epoch: 0 });
    });
    expect(await outbox.list()).toMatchObject([OWN, OWN, OWN]);
    outbox.enqueue(db, "ping", {});
    expect(await outbox.list({ limit: 1 })).toMatchObject([
      { tenant_id: null, user_id: null, user_roles: null, correlation_id: null },
    ]);
  });

  test("is never mixed with what a request names", async () => {
    const { db, outbox } = await shop();
    within(ENV, () => outbox.enqueue(db, "ping", {}, { user_id: "u-2" }));
    expect(await outbox.list()).toMatchObject([
      { tenant_id: null, user_id: "u-2", user_roles: null, correlation_id: null },
    ]);
  });

  test("differs from that of the first message of a key", async () => {
    const { db, outbox } = await shop();
    outbox.enqueue(db, "ping", {}, { dedup_key: "k" });
    expect(within(ENV, () => outbox.enqueue(db, "ping", {}, { dedup_key: "k" }).differs)).toEqual([
      "tenant_id",
      "user_id",
      "user_roles",
    ]);
  });

  test("is refused with the name of its variable if it is invalid", async () => {
    const { db, outbox } = await shop();
    expect(
      await refusal(() =>
        within({ OUTBOX_USER_ID: "x".repeat(65) }, () => outbox.enqueue(db, "ping", {})),
      ),
    ).toMatch(/^data: OUTBOX_USER_ID .*65.*64/);
    expect(await outbox.list()).toEqual([]);
  });
});

describe("list()", () => {
  test("returns the newest 50 by default", async () => {
    const { db, outbox } = await shop();
    for (let n = 0; n < 60; n++) outbox.enqueue(db, "ping", {});
    expect(await outbox.list()).toHaveLength(50);
    expect((await outbox.list())[0]?.seq).toBe(60);
    expect(await outbox.list({ limit: 0 })).toHaveLength(60);
    expect(
      (await outbox.list({ limit: 2, oldest_first: true, after: 10 })).map((row) => row.seq),
    ).toEqual([11, 12]);
    expect(
      await outbox.list({ status: "pending", reason: "enqueued", since: 0, before: 1 }),
    ).toEqual([]);
  });

  test("refuses an unknown status and an invalid limit", async () => {
    const { outbox } = await shop();
    const status = "done" as "pending"; // as JavaScript would pass it
    expect(await refusal(() => outbox.list({ status }))).toMatch(
      /^data: .*"done".*pending, delivering/,
    );
    for (const limit of [-1, 1.5, Number.NaN])
      expect(await refusal(() => outbox.list({ limit }))).toMatch(/^data: limit .*integer/);
  });
});

test("retry() refuses an invalid time", async () => {
  const { outbox } = await shop();
  for (const bad of [Number.NaN, -1, Infinity])
    expect(await refusal(() => outbox.retry(1, { expires_at: bad }))).toMatch(
      /^data: expires_at .*1970/,
    );
});

/** As JavaScript would call: any argument may be anything. */
const any = (value: unknown): never => value as never;

describe("an invalid argument is refused with a readable data error, and changes nothing", () => {
  const wrong: readonly (readonly [what: string, call: (it: Shop) => unknown, words: string])[] = [
    [
      "no message",
      ({ db, outbox }) => outbox.enqueueMany(db, [any(null)]),
      "messages[0]: expected { kind, body }",
    ],
    [
      "no options",
      ({ db, outbox }) => outbox.enqueue(db, "ping", {}, any(null)),
      "enqueue() options must be an object",
    ],
    [
      "a Map as body",
      ({ db, outbox }) => outbox.enqueue(db, "ping", new Map()),
      "a body of type Map",
    ],
    [
      "no list of seats",
      ({ db, outbox }) => outbox.revive(db, any("seat-1"), { reset_epoch: 0 }),
      "seats must be an array",
    ],
    [
      "no options of revive",
      ({ db, outbox }) => outbox.revive(db, ["a"], any(undefined)),
      "revive() options must be an object",
    ],
    [
      "a ttl in text",
      ({ db, outbox }) => outbox.revive(db, ["a"], any({ reset_epoch: 5, ttl_seconds: "5" })),
      "ttl_seconds must be a number",
    ],
    ["no token", ({ outbox }) => outbox.ack(1, any(undefined)), "token must be a string"],
    ["no id", ({ outbox }) => outbox.get(any(undefined)), "id must be a string or a number"],
    [
      "an object as id",
      ({ outbox }) => outbox.get(any({ seq: 1 })),
      "id must be a string or a number",
    ],
    [
      "a list of ids",
      ({ outbox }) => outbox.cancel(any([1, 2])),
      "id must be a string or a number",
    ],
    [
      "a filter of none of the names",
      ({ outbox }) => outbox.cancel(any({ seq: 1 })),
      'unknown key "seq" in the filters',
    ],
    ["a filter that names nothing", ({ outbox }) => outbox.purge({}), "the filter is empty"],
    [
      "a filter of empty lists",
      ({ outbox }) => outbox.purge({ kind: [], status: [] }),
      "the filter is empty",
    ],
    [
      "an empty list beside a filter",
      ({ outbox }) => outbox.purge({ kind: [], status: "pending" }),
      "kind must not be empty",
    ],
    ["an empty list", ({ outbox }) => outbox.list({ kind: [] }), "kind must not be empty"],
    [
      "a reason that is none",
      ({ outbox }) => outbox.cancel({ reason: "max_attempt" }),
      'invalid reason "max_attempt"',
    ],
    [
      "a whole reason code",
      ({ outbox }) => outbox.list({ reason: "dispatch.pending.enqueued" }),
      'invalid reason "dispatch.pending.enqueued"',
    ],
    [
      "a filter of all that is not all",
      ({ outbox }) => outbox.purge(any({ all: false })),
      "the filter is empty",
    ],
    [
      "all, and a filter",
      ({ outbox }) => outbox.purge(any({ all: true, kind: "ping" })),
      "all cannot be combined",
    ],
    [
      "a status that cannot be retried",
      ({ outbox }) => outbox.retry({ status: ["expired", "acked"] }),
      "cannot retry messages with status acked",
    ],
    [
      "a status that cannot be cancelled",
      ({ outbox }) => outbox.cancel({ status: "delivered" }),
      "cannot cancel messages with status delivered",
    ],
    [
      "a page of a filter",
      ({ outbox }) => outbox.purge(any({ kind: "ping", limit: 5 })),
      'unknown key "limit" in the filters',
    ],
    ["no filter", ({ outbox }) => outbox.list(any(null)), "the filters must be an object"],
    [
      "an unknown filter",
      ({ outbox }) => outbox.list(any({ to: "seat-1" })),
      'unknown key "to" in the filters',
    ],
    [
      "a number as kind",
      ({ outbox }) => outbox.list(any({ kind: ["a", 5] })),
      "kind must be a string or an array of strings",
    ],
    [
      "a time in text",
      ({ outbox }) => outbox.list(any({ since: "2026" })),
      "since must be a number",
    ],
    [
      "a page after an id",
      ({ outbox }) => outbox.list(any({ after: "x" })),
      "after must be a non-negative integer",
    ],
    [
      "an order in text",
      ({ outbox }) => outbox.list(any({ oldest_first: "no" })),
      "oldest_first must be a boolean",
    ],
    [
      "an actor that is no text",
      ({ outbox }) => outbox.retry(1, any({ actor: 5 })),
      "actor must be a string",
    ],
    ["an empty actor", ({ outbox }) => outbox.cancel(1, { actor: "" }), "actor is empty"],
    [
      "an unknown option of retry",
      ({ outbox }) => outbox.retry(1, any({ expires: 5 })),
      'unknown key "expires" in retry() options',
    ],
    [
      "a due time in text",
      ({ outbox }) => outbox.retry(1, any({ not_before: "5" })),
      "not_before must be a Unix time",
    ],
    [
      "a dry run in text",
      ({ outbox }) => outbox.purge(1, any({ dry_run: "no" })),
      "dry_run must be a boolean",
    ],
    [
      "force in text",
      ({ outbox }) => outbox.purge(1, any({ force: "no" })),
      "force must be a boolean",
    ],
  ];
  rareTest.each(wrong)("%s", async (_, call, words) => {
    const { db, outbox } = await shop();
    outbox.enqueue(db, "ping", {});
    expect(await refusal(() => call({ db, outbox }))).toStartWith(`data: ${words}`);
    expect(rows(db)).toEqual([0, 1, 1]);
    expect(count(db, "admin_events")).toBe(0);
  });

  test("deliver() without an answer, a function or a signal", async () => {
    const { db, outbox } = await shop();
    const answer = outbox.enqueue(db, "ping", {});
    const ping = (): void => {};
    expect(await refusal(() => outbox.deliver(any(null), { ping }))).toStartWith(
      "data: deliver() takes the result",
    );
    expect(await refusal(() => outbox.deliver(answer, { ping: any("x") }))).toMatch(
      /^data: the handler .*function/,
    );
    expect(await refusal(() => outbox.deliver(answer, { ping }, any({ signal: 5 })))).toMatch(
      /^data: signal .*AbortSignal/,
    );
    expect(await outbox.get(1)).toMatchObject({ status: "pending", attempt: 0 });
  });
});

test("heartbeats are due at their reset, unless the program says otherwise", async () => {
  const { db, outbox } = await shop();
  const options = { reset_epoch: 4e9, text: "go on", ack_required: true };
  const [first, second] = [
    outbox.revive(db, ["a"], options),
    outbox.revive(db, ["b"], { ...options, not_before: 0 }),
  ];
  expect((await outbox.get(first[0].id))?.next_attempt_at).toBe(4e9);
  expect((await outbox.get(second[0].id))?.next_attempt_at).toBeLessThanOrEqual(hostClock.now());
  expect((await outbox.get(1))?.payload).toEndWith(
    '"body":{"reset_epoch":4000000000,"text":"go on"}}',
  );
  expect((await outbox.get(1))?.ack_token).toBeString();
});

test("revive() delays pings and their expiry by margin_seconds", async () => {
  const { db, outbox } = await shop();
  const margin_seconds = 90;
  const before = hostClock.now();
  outbox.revive(db, ["a"], { reset_epoch: 4e9, margin_seconds });
  outbox.revive(db, ["b"], { reset_epoch: 0, margin_seconds });
  expect(await outbox.get(1)).toMatchObject({
    dedup_key: "revival:a:4000000000",
    next_attempt_at: 4e9 + 90,
    expires_at: 4e9 + 3_690,
  });
  expect((await outbox.get(2))?.next_attempt_at).toBeGreaterThanOrEqual(before + 90);
  expect((await outbox.get(2))?.expires_at).toBeNull();
  for (const wrong of [-1, Infinity])
    expect(() => outbox.revive(db, ["c"], { reset_epoch: 1, margin_seconds: wrong })).toThrow(
      /margin/,
    );
});
