/** `count` as an application uses it. test/store/contract/count.test.ts compares it with `list`. */
import { Database } from "bun:sqlite";
import { afterEach, describe, expect, jest, spyOn } from "bun:test";
import { type Kinds, OutboxClient } from "../../src/index.ts";
import { Count } from "../../src/store/count/count.ts";
import { COUNT_REACH } from "../../src/store/count/part.ts";
import { application, ENGINES } from "../fixtures/library.ts";
import { freshRole } from "../fixtures/postgres/database.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

type Application = Awaited<ReturnType<typeof application>>;

const NONE = {
  pending: 0,
  due: 0,
  delivering: 0,
  delivered: 0,
  acked: 0,
  dead_letter: 0,
  expired: 0,
};
/** Enough for three parts. */
const MANY = 2 * COUNT_REACH.walked + 1;

function clientOf({ db, schema }: Application, kinds: Kinds = { k: {} }) {
  return new OutboxClient(db, { kinds, schema });
}

async function withMany(app: Application) {
  const outbox = clientOf(app);
  for (let left = MANY; left > 0; left -= 1_000)
    await outbox.enqueueMany(
      app.db,
      Array.from({ length: Math.min(left, 1_000) }, () => ({ kind: "k", body: {} })),
    );
  return outbox;
}

/** Calls back as each part of any count begins. */
function onPart(listener: () => void): void {
  const readPart = Reflect.get(Count.prototype, "readPart");
  spyOn(Count.prototype, "readPart").mockImplementation(function (this: Count, db) {
    listener();
    return readPart.call(this, db);
  });
}

describe.each([...ENGINES, "memory"] as const)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("each kind has a row, and a declared one has zeros", async () => {
    await using app = await application(engine);
    const outbox = clientOf(app, { sms: {}, email: {} });
    expect(await outbox.count()).toEqual(["email", "sms"].map((kind) => ({ kind, ...NONE })));

    await outbox.enqueue(app.db, "email", {}, { tenant_id: "acme" });
    await outbox.drain({ email() {} });
    await outbox.enqueue(app.db, "email", {}, { delay: "1h" });
    await outbox.cancel((await outbox.enqueue(app.db, "email", {})).id);
    await app.outbox().enqueue(app.db, "other", {});
    await outbox.hold({ kind: "other" });

    expect(await outbox.count()).toEqual([
      { kind: "email", ...NONE, pending: 1, delivered: 1, expired: 1 },
      { kind: "other", ...NONE, pending: 1, due: 1 },
      { kind: "sms", ...NONE },
    ]);
    expect(await outbox.count({ kind: ["email", "unknown"], status: "cancelled" })).toEqual([
      { kind: "email", ...NONE, expired: 1 },
    ]);
    expect(await outbox.forTenant("acme").count({ since: new Date(0) })).toEqual([
      { kind: "email", ...NONE, delivered: 1 },
      { kind: "sms", ...NONE },
    ]);
  });

  rareTest("counts take turns with other work, also under fake timers", async () => {
    await using app = await application(engine);
    const outbox = await withMany(app);
    const events: string[] = [];
    const reads: Promise<unknown>[] = [];
    onPart(() => {
      events.push("part");
      setImmediate(() => events.push("turn"));
      reads.push(outbox.get(1).then(() => events.push("read")));
    });

    const expected = [{ kind: "k", ...NONE, pending: MANY, due: MANY }];
    const counts = await Promise.all([outbox.count(), outbox.count(), outbox.count()]);
    await Promise.all(reads);
    expect(counts).toEqual([expected, expected, expected]);
    for (const other of ["turn", "read"])
      expect(events.filter((it) => it === "part" || it === other).join(" ")).toStartWith(
        `${`part ${other} `.repeat(8)}part`,
      );

    jest.restoreAllMocks();
    jest.useFakeTimers();
    expect(await outbox.count()).toMatchObject([{ pending: MANY }]);
  });
});

test.each([
  [{ limit: 5 }, 'unknown key "limit"', "a count has no pages"],
  [{ after: 5 }, 'unknown key "after"', "a count has no pages"],
  [{ oldest_first: true }, 'unknown key "oldest_first"', "a count has no pages"],
  [{ search: "x" }, 'unknown key "search"', "use list()"],
  [{ error: "x" }, 'unknown key "error"', "use list()"],
  [{ all: true }, 'unknown key "all"', "omit the filter"],
  [{ state: "pending" }, 'unknown key "state"', /valid keys: status, .* user_id$/],
  [{ status: "failed" }, 'invalid status "failed"', "valid statuses"],
  [{ kind: [] }, "kind must not be empty", "omit it"],
  ["email", "the filters of count() must be an object", ""],
  [null, "the filters of count() must be an object", ""],
])("the filter %j is refused", async (filter, message, hint) => {
  using db = new Database(":memory:");
  const outbox = new OutboxClient(db);
  for (const caller of [outbox, outbox.forTenant("acme")]) {
    const error = await caller.count(filter).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ kind: "data", message: expect.stringContaining(message) });
    expect(error.hint).toMatch(hint);
  }
});

rareTest("on SQLite, a lock repeats only one part", async () => {
  await using app = await application("memory");
  const outbox = await withMany(app);
  let parts = 0;
  // The application has a transaction open when the second and the third part are first tried.
  onPart(() => {
    if ((parts += 1) >= 3) return;
    setImmediate(() => {
      void app.sql("BEGIN");
      setTimeout(() => void app.sql("COMMIT"), 20);
    });
  });
  expect(await outbox.count()).toMatchObject([{ pending: MANY }]);
  expect(parts).toBe(3);
});

rareTest("on PostgreSQL, the role `look` may count", async () => {
  await using app = await application("postgres");
  await clientOf(app).enqueue(app.db, "k", {}, { tenant_id: "acme", dedup_key: "key" });
  const user = await freshRole();
  expect(await app.cli("migrate", "--grant", user, "look")).toMatchObject({ code: 0 });

  await using pool = app.pool({ user });
  const outbox = new OutboxClient(pool, { schema: app.schema });
  const expected = [{ kind: "k", ...NONE, pending: 1, due: 1 }];
  for (const filter of [{}, { status: "pending" }, { dedup_key: "key" }] as const) {
    expect(await outbox.count(filter)).toEqual(expected);
    expect(await outbox.forTenant("acme").count(filter)).toEqual(expected);
  }
  expect(await outbox.count({ failing: true })).toEqual([]);
});
