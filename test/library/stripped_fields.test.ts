/** A webhook sends the stored body, whatever the kind's schema makes of it. */
import { expect, test } from "bun:test";
import * as v from "valibot";
import { typed } from "../../src/index.ts";
import { customers, ignore } from "../fixtures/customers.ts";
import { application } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { rareTest } from "../support/matrix.ts";

const user = { id: 7, password_hash: "s3cret" };
const User = v.object({ id: v.number() });

async function warningsFor(schema, body, wrap = (hook) => hook) {
  await using app = await application("memory");
  using server = await customers();
  using printed = output();
  const outbox = app.outbox({ event: { body: schema } });
  for (const deliver_to of ["one", "two"]) {
    await outbox.enqueue(app.db, "event", body, { deliver_to });
    expect(await outbox.drain({ event: wrap(server.hook()) })).toMatchObject({ delivered: 1 });
  }
  for (const request of server.requests) expect(request.body).toBe(JSON.stringify(body));
  return printed.warnings;
}

test.each([
  ["the body", User, user],
  ["an object", v.object({ user: User }), { user }],
  ["an array", v.object({ users: v.array(User) }), { users: [{ id: 1 }, user, user] }],
  ["a record", v.record(v.string(), User), { "s3cret@example.com": user }],
])("a field that is stripped from %s is named once, without data", async (_, schema, body) => {
  const warnings = await warningsFor(schema, body);
  expect(warnings).toEqual([expect.stringContaining('the field "password_hash"')]);
  expect(warnings.join()).not.toContain("s3cret");
});

rareTest(
  "there is no warning if the schema keeps all fields, or no webhook sends them",
  async () => {
    const asMap = v.pipe(
      v.any(),
      v.transform((it) => new Map(Object.entries(it))),
    );
    for (const schema of [
      undefined,
      typed(),
      v.looseObject({ n: v.optional(v.number(), 1) }),
      asMap,
    ])
      expect(await warningsFor(schema, { ...user, none: null })).toEqual([]);
    expect(await warningsFor(User, user, () => ignore)).toEqual([]);
  },
);

test("the warnings end if the keys are data", async () => {
  const keys = Object.fromEntries(Array.from({ length: 101 }, (_, n) => [`key${n}`, n]));
  expect(await warningsFor(v.object({}), keys)).toHaveLength(100);
});
