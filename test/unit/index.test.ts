import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import {
  ack,
  cancel,
  countPending,
  deliver,
  enqueue,
  type EnqueueRequest,
  get,
  inbox,
  install,
  list,
  OutboxError,
  purge,
  retry,
  revive,
} from "../../src/index.ts";
import { hostClock } from "../../src/platform/host.ts";
import { output } from "../fixtures/output.ts";
import { count, scratch } from "../support/basics.ts";
import { rareTest } from "../support/matrix.ts";

const PING: EnqueueRequest = { kind: "ping", deliver_to: "seat-1" };

/** A program's database: a table of its own and the outbox. */
function shop(options?: ConstructorParameters<typeof Database>[1]): Database {
  const db = new Database(":memory:", options);
  db.run("CREATE TABLE orders (id INTEGER PRIMARY KEY, paid INTEGER)");
  install(db);
  return db;
}

function refusal(attempt: () => unknown): string {
  try {
    attempt();
  } catch (error) {
    if (error instanceof OutboxError) return `${error.kind}: ${error.message}; ${error.hint}`;
    throw error;
  }
  return "accepted";
}

const rows = (db: Database): number[] =>
  ["orders", "dispatch_outbox", "status_transitions"].map((table) => count(db, table));

describe("in the program's transaction", () => {
  test("messages and application data commit together", () => {
    const db = shop();
    db.transaction(() => {
      db.run("INSERT INTO orders VALUES (7, 1)");
      enqueue(db, PING);
      enqueue(db, PING);
    })();
    expect(rows(db)).toEqual([1, 2, 2]);
  });

  test("messages and application data roll back together", () => {
    const db = shop();
    const change = db.transaction(() => {
      db.run("INSERT INTO orders VALUES (7, 1)");
      enqueue(db, PING);
      enqueue(db, PING);
      throw new Error("changed its mind");
    });
    expect(() => change.immediate()).toThrow("changed its mind");
    expect(rows(db)).toEqual([0, 0, 0]);
  });

  test("a BEGIN of the program's own is left open", () => {
    const db = shop();
    db.run("BEGIN");
    enqueue(db, PING);
    revive(db, ["a", "b"], { reset_epoch: 0 });
    purge(db, 1);
    expect(db.inTransaction).toBe(true);
    db.run("ROLLBACK");
    expect(rows(db)).toEqual([0, 0, 0]);
  });

  test("a refused message leaves the transaction usable, with its earlier changes", () => {
    const db = shop();
    db.transaction(() => {
      db.run("INSERT INTO orders VALUES (7, 1)");
      expect(refusal(() => enqueue(db, { kind: "", deliver_to: "x" }))).toBe(
        "data: kind is empty; ",
      );
      expect(refusal(() => revive(db, ["a", ""], { reset_epoch: 1 }))).toStartWith(
        "data: the seat is empty",
      );
      expect(refusal(() => revive(db, ["a", "\t"], { reset_epoch: 1 }))).toStartWith(
        "data: the seat is blank",
      );
      expect(refusal(() => inbox.begin(db, " ", "0a".repeat(16)))).toStartWith(
        "data: consumer is blank",
      );
      enqueue(db, PING);
    })();
    expect(rows(db)).toEqual([1, 1, 1]);
  });

  test("a refusal by the database rolls back the whole call and nothing more", () => {
    const db = shop();
    db.run(
      "CREATE TRIGGER t BEFORE INSERT ON dispatch_outbox WHEN NEW.deliver_to = 'b' BEGIN SELECT RAISE(ABORT, 'not b'); END",
    );
    db.transaction(() => {
      enqueue(db, PING);
      expect(() => revive(db, ["a", "b"], { reset_epoch: 0 })).toThrow("not b");
    })();
    expect(rows(db)).toEqual([0, 1, 1]);
  });

  test("install is a part of it too", () => {
    const db = new Database(":memory:");
    db.run("CREATE TABLE orders (id)");
    db.run("BEGIN");
    install(db);
    db.run("ROLLBACK");
    expect(db.query("SELECT name FROM sqlite_schema").values()).toEqual([["orders"]]);
  });
});

describe("outside a transaction each call is atomic", () => {
  test("an audited deletion is not done without its audit row", () => {
    const db = shop();
    enqueue(db, PING);
    db.run(
      "CREATE TRIGGER t BEFORE INSERT ON admin_events BEGIN SELECT RAISE(ABORT, 'no audit'); END",
    );
    expect(() => purge(db, 1)).toThrow("no audit");
    expect(() => cancel(db, 1)).toThrow("no audit");
    expect(get(db, 1)?.status).toBe("pending");
    expect(rows(db)).toEqual([0, 1, 1]);
  });

  test("all seats or none", () => {
    const db = shop();
    db.run(
      "CREATE TRIGGER t BEFORE INSERT ON dispatch_outbox WHEN NEW.deliver_to = 'b' BEGIN SELECT RAISE(ABORT, 'not b'); END",
    );
    expect(() => revive(db, ["a", "b"], { reset_epoch: 0 })).toThrow("not b");
    expect(db.inTransaction).toBe(false);
    expect(rows(db)).toEqual([0, 0, 0]);
  });
});

describe.each([
  ["neither option", undefined],
  ["strict", { strict: true }],
  ["safeIntegers", { safeIntegers: true }],
  ["both", { strict: true, safeIntegers: true }],
] as const)("a handle opened with %s", (_, options) => {
  test("supports every function", () => {
    using _ = output();
    const db = shop(options);
    const first = enqueue(db, { ...PING, ack_required: true, dedup_key: "k" });
    expect(first).toMatchObject({
      seq: 1,
      outcome: "created",
      status: "pending",
      attempt: 0,
      differs: [],
    });
    expect(enqueue(db, { ...PING, dedup_key: "k" })).toMatchObject({
      id: first.id,
      outcome: "duplicate",
      differs: ["ack_required"],
    });
    expect(get(db, first.id)).toMatchObject({
      seq: 1,
      attempt: 0,
      max_attempts: 8,
      ack_required: 1,
    });
    expect(ack(db, first.id, "wrong")).toBe("mismatch");
    expect(ack(db, "1", first.ack_token ?? "")).toBe("acked");
    expect(ack(db, 1, first.ack_token ?? "")).toBe("already_acked");
    expect(
      revive(db, ["a", "b", "a"], { reset_epoch: 1_767_225_600.5, max_attempts: 3 }).map(
        (answer) => answer.seq,
      ),
    ).toEqual([2, 3, 2]);
    expect(list(db, { kind: "revival_ping", deliver_to: ["a", "c"] })).toMatchObject([
      { seq: 2, dedup_key: "revival:a:1767225600.5", max_attempts: 3 },
    ]);
    expect(cancel(db, 2, { actor: "anna" }).outcome).toBe("changed");
    expect(retry(db, 2).outcome).toBe("past_expiry");
    expect(retry(db, 2, { expires_at: 5e9, not_before: 4e9 }).outcome).toBe("changed");
    expect(get(db, 2)).toMatchObject({ status: "pending", next_attempt_at: 4e9, expires_at: 5e9 });
    expect(purge(db, 2, { dry_run: true }).outcome).toBe("changed");
    expect(purge(db, 2).outcome).toBe("changed");
    expect(get(db, 2)).toBeNull();
    expect(db.query("SELECT action, actor FROM admin_events").values()).toEqual([
      ["dispatch.cancel", "anna"],
      ["dispatch.retry", "library"],
      ["dispatch.purge", "library"],
    ]);
  });
});

test("heartbeats are due at their reset, unless the program says otherwise", () => {
  const db = shop();
  const options = { reset_epoch: 4e9, text: "go on", ack_required: true };
  const [first, second] = [
    revive(db, ["a"], options),
    revive(db, ["b"], { ...options, not_before: 0 }),
  ];
  const dueAt = [...first, ...second].map(({ id }) => get(db, id)?.next_attempt_at ?? 0);
  expect(dueAt[0]).toBe(4e9);
  expect(dueAt[1]).toBeLessThanOrEqual(hostClock.now());
  expect(get(db, 1)?.payload).toEndWith('"body":{"reset_epoch":4000000000,"text":"go on"}}');
  expect(get(db, 1)?.ack_token).toBeString();
});

test("a TEMP table of the application is ignored", () => {
  const db = shop();
  for (const table of ["dispatch_outbox", "dispatch_schema", "status_transitions", "admin_events"])
    db.run(`CREATE TEMP TABLE ${table} (version, id, status)`);
  const { id } = enqueue(db, PING);
  expect([get(db, id)?.seq, list(db).length, cancel(db, id).outcome]).toEqual([1, 1, "changed"]);
  expect([
    count(db, "main.dispatch_outbox"),
    count(db, "temp.dispatch_outbox"),
    count(db, "main.admin_events"),
  ]).toEqual([1, 0, 1]);
});

describe("a database that is not ready", () => {
  const CALLS: readonly (readonly [string, (db: Database) => unknown])[] = [
    ["enqueue", (db) => enqueue(db, PING)],
    ["revive", (db) => revive(db, ["a"], { reset_epoch: 0 })],
    ["ack", (db) => ack(db, 1, "x")],
    ["get", (db) => get(db, 1)],
    ["list", (db) => list(db)],
    ["countPending", (db) => countPending(db)],
    ["retry", (db) => retry(db, 1)],
    ["cancel", (db) => cancel(db, 1)],
    ["purge", (db) => purge(db, 1)],
  ];

  test.each(CALLS)("%s() says that the tables are missing, and how to get them", (_, call) => {
    const db = new Database(":memory:");
    const missing = /^no: .*no outbox tables.*outbox\.install\(\)/;
    expect(refusal(() => call(db))).toMatch(missing);
    db.run("CREATE TABLE orders (id)");
    expect(refusal(() => call(db))).toMatch(missing);
    expect(db.query("SELECT name FROM sqlite_schema").values()).toEqual([["orders"]]);
  });

  test.each(CALLS)("%s() works on a newer schema", (_, call) => {
    const db = shop();
    db.run("UPDATE dispatch_schema SET version = 99");
    expect(refusal(() => call(db))).toBe("accepted");
  });

  test("install() may be called at every start, also while others write", () => {
    using dir = scratch();
    using other = new Database(dir.file("shop.db"));
    install(other);
    using db = new Database(dir.file("shop.db"));
    other.run("BEGIN IMMEDIATE");
    install(db);
    other.run("UPDATE dispatch_schema SET version = 99; COMMIT");
    install(db);
    expect(count(db, "dispatch_schema")).toBe(1);
  });

  test("install() refuses an object that has one of our names", () => {
    const db = new Database(":memory:");
    db.run("CREATE TABLE admin_events (id)");
    expect(refusal(() => install(db))).toMatch(/^no: .*conflict.*admin_events/);
  });
});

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
    ["with half a character", { a: "\uD800" }, /^data: .*lone surrogate/],
    [
      "over the limit",
      { a: "x".repeat(1_048_576) },
      /^data: the body has at least \d+ bytes; the limit is 1048576; /,
    ],
  ];
  test.each(REFUSED)("%s is refused and nothing is stored", (_, body, said) => {
    const db = shop();
    expect(refusal(() => enqueue(db, { ...PING, body }))).toMatch(said);
    expect(rows(db)).toEqual([0, 0, 0]);
  });

  test("is serialized as JSON once, when it is enqueued", () => {
    const db = shop();
    let asked = 0;
    const body = { toJSON: () => ({ asked: (asked += 1) }) };
    const { id } = enqueue(db, { ...PING, body });
    expect(asked).toBe(1);
    expect(JSON.parse(get(db, id)?.payload ?? "")).toMatchObject({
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
  ])("%p matches no message", (id) => {
    const db = shop();
    enqueue(db, PING);
    expect([
      get(db, id),
      ack(db, id, "x"),
      retry(db, id).outcome,
      cancel(db, id).outcome,
      purge(db, id).outcome,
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

  test("applies to a request without an origin, however it is enqueued", () => {
    const db = shop();
    within(ENV, () => {
      enqueue(db, PING);
      enqueue(db, { ...PING, tenant_id: null, user_id: undefined }, { claim: true });
      revive(db, ["seat-1"], { reset_epoch: 0 });
    });
    expect(list(db)).toMatchObject([OWN, OWN, OWN]);
    enqueue(db, PING);
    expect(list(db, { limit: 1 })).toMatchObject([
      { tenant_id: null, user_id: null, user_roles: null, correlation_id: null },
    ]);
  });

  test("is never mixed with what a request names", () => {
    const db = shop();
    within(ENV, () => enqueue(db, { ...PING, user_id: "u-2" }));
    expect(list(db)).toMatchObject([
      { tenant_id: null, user_id: "u-2", user_roles: null, correlation_id: null },
    ]);
  });

  test("differs from that of the first message of a key", () => {
    const db = shop();
    enqueue(db, { ...PING, dedup_key: "k" });
    expect(within(ENV, () => enqueue(db, { ...PING, dedup_key: "k" }).differs)).toEqual([
      "tenant_id",
      "user_id",
      "user_roles",
    ]);
  });

  test("is refused with the name of its variable if it is invalid", () => {
    const db = shop();
    expect(
      refusal(() => within({ OUTBOX_USER_ID: "x".repeat(65) }, () => enqueue(db, PING))),
    ).toMatch(/^data: OUTBOX_USER_ID .*65.*64/);
    expect(list(db)).toEqual([]);
  });
});

describe("countPending()", () => {
  test("counts unfinished messages, claimed or not, within the caller's transaction", () => {
    const db = shop();
    expect(countPending(db)).toBe(0);
    enqueue(db, { kind: "k", deliver_to: "d" });
    enqueue(db, { kind: "k", deliver_to: "d", not_before: 4e9 });
    enqueue(db, { kind: "k", deliver_to: "d" }, { claim: true });
    cancel(db, 1);
    expect(countPending(db)).toBe(2);
    expect(() =>
      db.transaction(() => {
        enqueue(db, { kind: "k", deliver_to: "d" });
        expect(countPending(db)).toBe(3);
        throw new Error("back");
      })(),
    ).toThrow("back");
    expect(countPending(db)).toBe(2);
  });
});

describe("list()", () => {
  test("returns the newest 50 by default", () => {
    const db = shop();
    for (let n = 0; n < 60; n++) enqueue(db, PING);
    expect(list(db)).toHaveLength(50);
    expect(list(db)[0]?.seq).toBe(60);
    expect(list(db, { limit: 0 })).toHaveLength(60);
    expect(list(db, { limit: 2, oldest_first: true, after: 10 }).map((row) => row.seq)).toEqual([
      11, 12,
    ]);
    expect(list(db, { status: "pending", reason: "enqueued", since: 0, before: 1 })).toEqual([]);
  });

  test("refuses an unknown status and an invalid limit", () => {
    const db = shop();
    const status = "done" as "pending"; // as JavaScript would pass it
    expect(refusal(() => list(db, { status }))).toMatch(/^data: .*"done".*pending, delivering/);
    for (const limit of [-1, 1.5, Number.NaN])
      expect(refusal(() => list(db, { limit }))).toMatch(/^data: limit .*integer/);
  });
});

test("retry() refuses an invalid time", () => {
  const db = shop();
  for (const bad of [Number.NaN, -1, Infinity])
    expect(refusal(() => retry(db, 1, { expires_at: bad }))).toMatch(/^data: expires_at .*1970/);
});

test("an error of SQLite says which database and what to do", () => {
  const db = new Database("");
  install(db);
  db.run("PRAGMA query_only = ON");
  expect(refusal(() => enqueue(db, PING))).toStartWith("permission: ");
});

/** As JavaScript would call: any argument may be anything. */
const any = (value: unknown): never => value as never;

describe("an invalid argument is refused with a readable data error, and changes nothing", () => {
  const wrong: readonly (readonly [
    what: string,
    call: (db: Database) => unknown,
    words: string,
  ])[] = [
    ["no request", (db) => enqueue(db, any(null)), "the request is null, not an object"],
    [
      "an Error as body",
      (db) => enqueue(db, { ...PING, body: new Error("x") }),
      "a body of type Error",
    ],
    [
      "an unknown option of a claim",
      (db) => enqueue(db, PING, any({ claim: true, lease: 5 })),
      'unknown key "lease" in enqueue() options',
    ],
    [
      "a claim that is neither true nor false",
      (db) => enqueue(db, PING, any({ claim: "yes" })),
      "claim must be a boolean",
    ],
    [
      "no list of seats",
      (db) => revive(db, any("seat-1"), { reset_epoch: 0 }),
      "seats must be an array",
    ],
    [
      "no options of revive",
      (db) => revive(db, ["a"], any(undefined)),
      "revive() options must be an object",
    ],
    [
      "a ttl in text",
      (db) => revive(db, ["a"], any({ reset_epoch: 5, ttl_seconds: "5" })),
      "ttl_seconds must be a number",
    ],
    ["no token", (db) => ack(db, 1, any(undefined)), "token must be a string"],
    ["no id", (db) => get(db, any(undefined)), "id must be a string or a number"],
    ["an object as id", (db) => get(db, any({ seq: 1 })), "id must be a string or a number"],
    ["a list of ids", (db) => cancel(db, any([1, 2])), "id must be a string or a number"],
    [
      "a filter of none of the names",
      (db) => cancel(db, any({ seq: 1 })),
      'unknown key "seq" in the filters',
    ],
    ["a filter that names nothing", (db) => purge(db, {}), "the filter is empty"],
    [
      "a filter of empty lists",
      (db) => purge(db, { kind: [], status: [], since: undefined }),
      "the filter is empty",
    ],
    [
      "an empty list beside a filter",
      (db) => purge(db, { kind: [], status: "pending" }),
      "kind must not be empty",
    ],
    ["an empty list", (db) => list(db, { kind: [] }), "kind must not be empty"],
    [
      "a reason that is none",
      (db) => cancel(db, { reason: "max_attempt" }),
      'invalid reason "max_attempt"',
    ],
    [
      "a whole reason code",
      (db) => list(db, { reason: "dispatch.pending.enqueued" }),
      'invalid reason "dispatch.pending.enqueued"',
    ],
    [
      "a filter of all that is not all",
      (db) => purge(db, any({ all: false })),
      "the filter is empty",
    ],
    [
      "all, and a filter",
      (db) => purge(db, any({ all: true, kind: "ping" })),
      "all cannot be combined",
    ],
    [
      "a status that cannot be retried",
      (db) => retry(db, { status: ["expired", "acked"] }),
      "cannot retry messages with status acked",
    ],
    [
      "a status that cannot be cancelled",
      (db) => cancel(db, { status: "delivered" }),
      "cannot cancel messages with status delivered",
    ],
    [
      "a page of a filter",
      (db) => purge(db, any({ kind: "ping", limit: 5 })),
      'unknown key "limit" in the filters',
    ],
    ["no filter", (db) => list(db, any(null)), "the filters must be an object"],
    [
      "an unknown filter",
      (db) => list(db, any({ to: "seat-1" })),
      'unknown key "to" in the filters',
    ],
    [
      "a number as kind",
      (db) => list(db, any({ kind: ["a", 5] })),
      "kind must be a string or an array of strings",
    ],
    ["a time in text", (db) => list(db, any({ since: "2026" })), "since must be a number"],
    [
      "a page after an id",
      (db) => list(db, any({ after: "x" })),
      "after must be a non-negative integer",
    ],
    [
      "an order in text",
      (db) => list(db, any({ oldest_first: "no" })),
      "oldest_first must be a boolean",
    ],
    ["an actor that is no text", (db) => retry(db, 1, any({ actor: 5 })), "actor must be a string"],
    ["an empty actor", (db) => cancel(db, 1, { actor: "" }), "actor is empty"],
    [
      "an unknown option of retry",
      (db) => retry(db, 1, any({ expires_in: 5 })),
      'unknown key "expires_in" in retry() options',
    ],
    [
      "a due time in text",
      (db) => retry(db, 1, any({ not_before: "5" })),
      "not_before must be a Unix time",
    ],
    [
      "a dry run in text",
      (db) => purge(db, 1, any({ dry_run: "no" })),
      "dry_run must be a boolean",
    ],
    ["force in text", (db) => purge(db, 1, any({ force: "no" })), "force must be a boolean"],
  ];
  rareTest.each(wrong)("%s", (_, call, words) => {
    const db = shop();
    enqueue(db, PING);
    expect(refusal(() => call(db))).toStartWith(`data: ${words}`);
    expect(rows(db)).toEqual([0, 1, 1]);
    expect(count(db, "admin_events")).toBe(0);
  });

  test("deliver() without a claim or a function", async () => {
    const db = shop();
    const { claim } = enqueue(db, PING, { claim: true });
    const said = async (work: () => Promise<unknown>): Promise<string> => {
      const error: unknown = await work().catch((thrown: unknown) => thrown);
      return refusal(() => {
        throw error;
      });
    };
    expect(await said(() => deliver(db, any(null), () => 1))).toStartWith("data: invalid claim");
    expect(await said(() => deliver(db, any(claim), any("x")))).toMatch(
      /^data: handler .*function/,
    );
    expect(await said(() => deliver(db, any(claim), () => 1, any({ signal: 5 })))).toMatch(
      /^data: signal .*AbortSignal/,
    );
    expect(get(db, 1)).toMatchObject({ status: "delivering", attempt: 1 });
  });
});

test("revive() delays pings and their expiry by margin_seconds", () => {
  const db = shop();
  const margin_seconds = 90;
  const before = hostClock.now();
  revive(db, ["a"], { reset_epoch: 4e9, margin_seconds });
  revive(db, ["b"], { reset_epoch: 0, margin_seconds });
  expect(get(db, 1)).toMatchObject({
    dedup_key: "revival:a:4000000000",
    next_attempt_at: 4e9 + 90,
    expires_at: 4e9 + 3_690,
  });
  expect(get(db, 2)?.next_attempt_at).toBeGreaterThanOrEqual(before + 90);
  expect(get(db, 2)?.expires_at).toBeNull();
  for (const wrong of [-1, Infinity])
    expect(() => revive(db, ["c"], { reset_epoch: 1, margin_seconds: wrong })).toThrow(/margin/);
});
