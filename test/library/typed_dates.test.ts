/** The warning about a `Date` in a `typed` body. This runs on Node too. */
import { describe, expect } from "bun:test";
import { typed } from "../../src/index.ts";
import { application, ENGINES } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { ordinaryIf, test } from "../support/matrix.ts";

const ends = new Date(0);

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("each kind warns once, from enqueue, a batch or a schedule", async () => {
    await using app = await application(engine);
    using seen = output();
    const body = typed();
    const outbox = app.outbox({ one: { body }, many: { body }, timed: { body } });
    const nested = { kind: "many" as const, body: { plans: [{ days: [ends] }] } };
    const schedules = { daily: { kind: "timed", every: "1d", body: { ends } } };
    const bodies: unknown[] = [];
    for (const _ of [1, 2]) {
      await outbox.enqueue(app.db, "one", { ends });
      await outbox.enqueueMany(app.db, [{ kind: "many", body: {} }, nested, nested]);
      await outbox.drain({ one: (message) => bodies.push(message.body) }, { schedules });
    }
    expect(seen.warnings).toEqual([
      expect.stringMatching(/kind "one" has a Date in the field "ends".* a string.*toISOString/),
      expect.stringContaining('kind "many" has a Date in the field "days"'),
      expect.stringContaining('kind "timed" has a Date in the field "ends"'),
    ]);
    expect(bodies).toEqual([{ ends: ends.toISOString() }, { ends: ends.toISOString() }]);
  });
});

test("a time as a string, a validator and a kind without a type get no warning", async () => {
  await using app = await application("memory");
  using seen = output();
  const validator = { "~standard": { validate: (value) => ({ value }) } };
  const outbox = app.outbox({ text: { body: typed() }, checked: { body: validator }, plain: {} });
  const cyclic = { toJSON: () => ends.toISOString(), ends, self: {} };
  cyclic.self = cyclic;
  await outbox.enqueue(app.db, "text", { ends: ends.toISOString(), none: null, cyclic });
  await outbox.enqueue(app.db, "checked", { ends });
  await outbox.enqueue(app.db, "plain", { ends });
  expect(seen.warnings).toEqual([]);
});

test("a body without a time is read only once", async () => {
  await using app = await application("memory");
  let reads = 0;
  const body = Object.defineProperty({}, "n", { enumerable: true, get: () => (reads += 1) });
  await app.outbox({ counted: { body: typed() } }).enqueue(app.db, "counted", body);
  expect(reads).toBe(1);
});
