/** `enqueueMany` stores what single calls store. test:integrations runs this on Node too. */
import { expect, setSystemTime, test } from "bun:test";
import { application, errorOf } from "../fixtures/library.ts";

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
  // IDs and tokens are random, so each is named by its first appearance.
  const names = new Map<string, number>();
  return JSON.stringify([answers, rows])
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

test("a lone surrogate is refused before anything is written", async () => {
  await using app = await application("sqlite");
  for (const message of [{ body: { text: "\ud800" } }, { body: {}, ordering_key: "\ud800" }]) {
    const messages = [{ body: {} }, message].map((each) => ({ kind: "k", ...each }));
    expect(await errorOf(() => app.outbox().enqueueMany(app.db, messages))).toContain("Unicode");
  }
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
