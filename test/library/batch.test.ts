/** `enqueueMany` stores what single calls store. test:integrations runs this on Node too. */
import { expect, jest, setSystemTime, test } from "bun:test";
import * as fc from "fast-check";
import type { Kinds, NewMessage } from "../../src/index.ts";
import { application, errorOf } from "../fixtures/library.ts";
import { orLong } from "../support/long.ts";

const AT = 4_000_000_000.123_456_5;
const TEXTS = ["", "\0", "\\u0000", '"\\\n\u0001', "é€😀\u2028", "x".repeat(300_000)];
const OPTIONS = [
  {},
  { ordering_key: "123" },
  { ordering_key: '😀\t"' },
  { deliver_to: "1e3" },
  { deliver_to: "null" },
  { ack_required: true },
  { not_before: AT },
  { expires_at: AT + 0.1 },
  { max_attempts: 3, tenant_id: "t" },
  { dedup_key: "kept" },
  { dedup_key: "replaced", on_duplicate: "replace" },
] as const;

const MESSAGES = OPTIONS.flatMap((options) =>
  TEXTS.map((text) => ({ kind: "7", body: { text }, ...options })),
).concat(Array.from({ length: 250 }, (_, n) => ({ kind: "k", body: { text: `${n}` } })));

async function stored(inOneCall: boolean): Promise<unknown> {
  await using app = await application("sqlite");
  const outbox = app.outbox();
  const answers = inOneCall ? await outbox.enqueueMany(app.db, MESSAGES) : [];
  for (const { kind, body, ...options } of inOneCall ? [] : MESSAGES)
    answers.push(await outbox.enqueue(app.db, kind, body, options));
  const rows = [];
  for (const { id } of answers) rows.push(await outbox.get(id));
  expect(rows.map((row) => row?.seq)).toEqual(answers.map(({ seq }) => seq));
  return comparable([answers, rows]);
}

/** IDs and tokens are random, so each is named by its first appearance. */
function comparable(value: unknown): string[] {
  const names = new Map<string, number>();
  return JSON.stringify(value)
    .replaceAll(/\b[\da-f]{8}(?:-?[\da-f]{4}){3}-?[\da-f]{12}\b/g, (id) =>
      String(names.get(id) ?? names.set(id, names.size).get(id)),
    )
    .split('"seq"');
}

test("a batch gets the same results, rows and history as single calls", async () => {
  setSystemTime(new Date(1_900_000_000_123));
  try {
    expect(await stored(true)).toEqual(await stored(false));
  } finally {
    setSystemTime();
  }
});

test("a batch keeps a byte order mark at the start of a dedup key", async () => {
  await using app = await application("sqlite");
  const outbox = app.outbox();
  // A batch stores its keys through JSON, but looks them up as bound texts.
  const keys = ["a", "\ufeffa", "\ufeffb", "c", "\ufffed", "e"];
  const batch = keys.map((dedup_key) => ({ kind: "k", body: {}, dedup_key }));
  const first = await outbox.enqueueMany(app.db, batch);
  const again = await outbox.enqueueMany(app.db, batch);
  expect(again).toMatchObject(first.map(({ id }) => ({ id, outcome: "duplicate" })));
  const rows = await outbox.list({ oldest_first: true });
  expect(rows.map(({ dedup_key }) => dedup_key)).toEqual(keys);
});

const NOW_S = 1_900_000_000.123;
/** An earlier expiry is refused. */
const YEAR_2000 = 946_684_800;
const rarely = <T>(value: fc.Arbitrary<T>) => fc.option(value, { freq: 2, nil: undefined });
const name = fc.constantFrom("a", "b", "1", "1.0", "1e3", "null", "[0]", 'é😀"\\', "a\tb");
/** Past and future, whole and not, and the few that a batch cannot carry exactly. */
const time = fc.oneof(
  fc.double({ min: NOW_S - 5, max: NOW_S + 1e6, noNaN: true }),
  fc.double({ min: 0, max: 2, noNaN: true }),
  fc.integer({ min: 0, max: 253_402_300_799 }),
);
const keyed = fc.record({
  dedup_key: fc.oneof(name, fc.nat(99).map(String)),
  on_duplicate: rarely(fc.constantFrom("replace", "keep_while_unfinished")),
  dedup_window_seconds: rarely(fc.constantFrom(1, 1_000)),
});
const anyMessage = fc
  .tuple(
    fc.record({
      kind: name,
      body: fc.record({
        text: fc.string({ unit: "grapheme" }),
        padding: fc.constantFrom(0, 0, 0, 0, 3_700, 4_090, 70_000).map((size) => "€".repeat(size)),
      }),
      deliver_to: rarely(name),
      ordering_key: rarely(name),
      ack_required: rarely(fc.boolean()),
      max_attempts: rarely(fc.integer({ min: 1, max: 9 })),
      session_id: rarely(name),
      schedule_run_id: rarely(name),
      emitter_role: rarely(name),
      tenant_id: rarely(fc.constantFrom("1", "t")),
      user_id: rarely(fc.constantFrom("1", "u")),
      user_roles: rarely(fc.constantFrom("1", "a,b")),
      correlation_id: rarely(fc.constantFrom("1", "c")),
      traceparent: rarely(fc.constant(`00-${"1".repeat(32)}-${"2".repeat(16)}-01`)),
    }),
    rarely(keyed),
    rarely(time),
    rarely(time),
  )
  .map(([fields, key, not_before, expires_at]) => ({
    ...fields,
    ...key,
    // The library refuses the numbers between these.
    not_before: (not_before ?? 0) > 1 && (not_before ?? 0) < YEAR_2000 ? 1 : not_before,
    expires_at: (expires_at ?? 0) > Math.max(not_before ?? 0, YEAR_2000) ? expires_at : undefined,
    // A key that conflicts would refuse a whole batch, but only one of the single calls.
    ...(key && {
      on_duplicate: key.on_duplicate ?? "keep",
      tenant_id: fields.tenant_id && "t",
    }),
    ...(key?.on_duplicate === "keep_while_unfinished" && {
      dedup_key: `${key.dedup_key} ${fields.kind} ${fields.deliver_to}`,
    }),
  }));
type Message = NewMessage<Kinds, string>;

/** Enqueues the batches ten seconds apart, and returns the answers and the rows of all tables. */
async function everything(batches: Message[][], inOneCall: boolean): Promise<string[]> {
  setSystemTime(new Date(NOW_S * 1_000));
  await using app = await application("memory");
  const outbox = app.outbox();
  await outbox.hold({ kind: "b" });
  const answers = [];
  for (const [at, batch] of batches.entries()) {
    setSystemTime(new Date((NOW_S + 10 * at) * 1_000));
    if (inOneCall) answers.push(...(await outbox.enqueueMany(app.db, batch)));
    for (const { kind, body, ...options } of inOneCall ? [] : batch)
      answers.push(await outbox.enqueue(app.db, kind, body, options));
    // This leaves a key without a holder, while a former holder may still be waiting.
    const holder = `SELECT max(seq) FROM dispatch_outbox WHERE dedup_key = 'a'
      GROUP BY dedup_key HAVING count(*) > 1`;
    await app.sql(`DELETE FROM dispatch_outbox WHERE seq = (${holder})`);
  }
  const all = (sql: string) => app.db.prepare(sql).all();
  const tables = all("SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name");
  return comparable([answers, tables.map((table) => all(`SELECT * FROM ${table.name}`))]);
}

test("random batches leave the same answers and the same rows in every table as single calls", async () => {
  const batches = fc.array(fc.array(anyMessage, { size: "medium" }), {
    minLength: 1,
    maxLength: 3,
  });
  const property = fc.property(batches, async (all) => {
    expect(await everything(all, true)).toEqual(await everything(all, false));
  });
  const plain = { kind: "a", body: {}, dedup_key: "a" };
  const replacesFormerHolder = [
    [plain],
    [{ ...plain, dedup_window_seconds: 1 }],
    [
      { ...plain, on_duplicate: "replace" },
      { ...plain, dedup_key: "b" },
    ],
  ];
  const warnings = jest.spyOn(process, "emitWarning").mockImplementation(() => {});
  try {
    const seed = Number(process.env["TEST_SEED"] ?? 1);
    await fc.assert(property, { seed, numRuns: orLong(7, 30), examples: [[replacesFormerHolder]] });
  } finally {
    warnings.mockRestore();
    setSystemTime();
  }
});

test("a lone surrogate in a key is refused before anything is written", async () => {
  await using app = await application("sqlite");
  const messages = [{}, { ordering_key: "\ud800" }].map((it) => ({ kind: "k", body: {}, ...it }));
  expect(await errorOf(() => app.outbox().enqueueMany(app.db, messages))).toContain("Unicode");
  expect(await app.outbox().list()).toEqual([]);
});

test.each([
  ["ABORT, 'not today'", "not today"],
  ["IGNORE", "returns its row"],
])("a trigger that raises %s for one message stores none", async (raise, text) => {
  await using app = await application("sqlite");
  await app.sql(`CREATE TRIGGER picky BEFORE INSERT ON dispatch_outbox WHEN NEW.kind = 'bad'
    BEGIN SELECT RAISE(${raise}); END`);
  const outbox = app.outbox();
  const messages = ["k", "k", "bad", "k"].map((kind) => ({ kind, body: {} }));
  const alone = await errorOf(() => outbox.enqueue(app.db, "bad", {}));
  expect(alone).toContain(text);
  expect(await errorOf(() => outbox.enqueueMany(app.db, messages))).toBe(alone);
  expect(await outbox.list()).toEqual([]);
});

test("a key that a trigger takes during the batch makes a later message a duplicate", async () => {
  await using app = await application("sqlite");
  await app.sql(`CREATE TRIGGER copies AFTER INSERT ON dispatch_outbox WHEN NEW.kind = 'first' BEGIN
    INSERT INTO dispatch_outbox (id, kind, deliver_to, dedup_key, payload, next_attempt_at, created_at, updated_at)
    VALUES ('${"0".repeat(32)}', 'k', 'k', 'taken', NEW.payload, 1, 1, 1); END`);
  const outbox = app.outbox();
  const answers = await outbox.enqueueMany(app.db, [
    { kind: "first", body: {} },
    { kind: "k", body: {}, dedup_key: "taken" },
    { kind: "k", body: {}, dedup_key: "free" },
  ]);
  expect(answers.map(({ outcome }) => outcome)).toEqual(["created", "duplicate", "created"]);
  expect(await outbox.list()).toHaveLength(3);
});
